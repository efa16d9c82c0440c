"""A search applies the fix for a warning about a value that it has chosen, at most twice."""

from itertools import count

import pytest
from msgspec.structs import replace

from experiments.storage import store
from tests.support.fake_backend import FakeBackend
from tests.support.fake_real_hosts import ONE_RATE, retrying, served

pytestmark = pytest.mark.system


def timeouts_ms(hosts) -> list[float]:
    return [config.client_timeout_ms for config in hosts.ran if config.arrival_rate_rps]


def test_a_fix_replaces_the_point_before_its_other_repeats_run(hosts) -> None:
    hosts.behave = retrying(timeout_ms=5000)
    results = hosts.run(**ONE_RATE, repeats=3)
    first, *corrected = timeouts_ms(hosts)
    assert corrected == [4 * first] * 3
    assert results.warnings.empty
    assert set(results.runs.query("arrival_rate_rps > 0")["client_timeout_ms"]) == {4 * first}
    assert len(store.all_runs(hosts.folder)) == len(hosts.ran), "the replaced attempt stays"
    hosts.run(**ONE_RATE, repeats=3)
    assert not hosts.ran


def test_the_warning_appears_after_two_fixes_have_failed(hosts) -> None:
    hosts.behave = retrying(timeout_ms=1e9)
    results = hosts.run(**ONE_RATE)
    assert len(timeouts_ms(hosts)) == 3
    assert "lost-messages" in set(results.warnings["rule"])
    hosts.run(**ONE_RATE)
    assert not hosts.ran


def test_a_backlog_from_the_warm_up_is_corrected(hosts) -> None:
    def behave(config):
        has_backlog = config.arrival_rate_rps == 20_000 and config.warmup_s < 3
        return served(config, 22_000 if has_backlog else None)

    hosts.behave = behave
    results = hosts.run(protocol="jpaxos", reference_rate_rps=20_000)
    assert results.runs.query("arrival_rate_rps == 20_000")["warmup_s"].min() >= 3
    assert "draining-backlog" not in set(results.warnings["rule"])


def test_a_correction_keeps_the_windows_of_its_first_attempt(hosts, monkeypatch) -> None:
    def piloted(run):
        if run.has_final_windows or not run.config.planned:
            return run
        return run._replace(config=replace(run.config, window=next(windows)))

    windows, run_all = count(5), FakeBackend.run_all
    monkeypatch.setattr(
        FakeBackend, "run_all", lambda self, runs: run_all(self, map(piloted, runs))
    )
    hosts.behave = retrying(timeout_ms=5000)
    hosts.run(**ONE_RATE)
    assert [config.window for config in hosts.ran if config.arrival_rate_rps] == [5, 5]


def test_a_value_of_the_user_stays_and_gets_the_warning(hosts) -> None:
    hosts.behave = retrying(timeout_ms=5000)
    results = hosts.run(**ONE_RATE, client_timeout_ms=2000)
    assert timeouts_ms(hosts) == [2000]
    assert "lost-messages" in set(results.warnings["rule"])


def test_a_latency_that_no_result_shows_is_not_corrected(hosts) -> None:
    hosts.behave = lambda config: served(config, retried=int(config.peak_role == "at"))
    hosts.run(**ONE_RATE)
    assert [config.peak_role for config in hosts.ran].count("at") == 1
