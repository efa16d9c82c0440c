from pathlib import Path

import pytest

from experiments.errors import InputError
from experiments.suite import Suite, expand, load_suite
from experiments.suite.profile_file import Profile

MINE = Profile("mine", {"egress_mbit_s": 20.0, "modelled_cores": 2, "network_delay_ms": 0.1}, 4.5)


def suite_with(path: Path, content: str, **settings: float) -> Suite:
    path.write_text(content)
    return load_suite("throughput", {"profile": str(path), **settings})


def test_a_file_sets_limits_that_single_settings_override(tmp_path: Path) -> None:
    config = next(suite_with(tmp_path / "a.toml", MINE.to_toml(), modelled_cores=4).points())
    assert (config.egress_mbit_s, config.modelled_cores) == (20, 4)
    assert Profile.of(config.profile) == MINE


def test_the_content_identifies_runs_and_the_path_does_not(tmp_path: Path) -> None:
    faster = MINE._replace(limits={**MINE.limits, "egress_mbit_s": 21.0})
    first, moved, changed = (
        {run.run_id for run in expand(suite_with(tmp_path / name, profile.to_toml()))}
        for name, profile in (("a.toml", MINE), ("b.toml", MINE), ("a.toml", faster))
    )
    assert first == moved
    assert not first & changed


def test_the_suite_that_a_job_gets_needs_no_file(tmp_path: Path) -> None:
    suite = suite_with(tmp_path / "a.toml", MINE.to_toml())
    (tmp_path / "a.toml").unlink()
    (tmp_path / "suite.toml").write_text(suite.to_toml())
    assert expand(load_suite(str(tmp_path / "suite.toml"))) == expand(suite)


@pytest.mark.parametrize(
    ("content", "named"),
    [
        ("egres_mbit_s = 1", "egress_mbit_s"),
        ("clients = 1", "clients"),
        ("egress_mbit_s = -1", "egress_mbit_s"),
        ("egress_mbit_s = [", "TOML"),
    ],
)
def test_a_wrong_file_is_refused_in_one_line(tmp_path: Path, content: str, named: str) -> None:
    with pytest.raises(InputError, match=rf"^.*a\.toml.*{named}.*$"):
        suite_with(tmp_path / "a.toml", content)


def test_a_missing_file_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="No such file"):
        load_suite("throughput", {"profile": str(tmp_path / "a.toml")})
