"""Extend, narrow, interrupt, kill, copy and damage one folder at random: every answer stays.

Some runs violate safety, and some commands meet a second one.
"""

import shutil
import threading
from contextlib import suppress
from itertools import count
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.storage import store
from experiments.storage.record import write_record
from experiments.suite import config_of
from tests.properties.drawn import Draw
from tests.support.fake_real_hosts import FakeRealHosts, queueing
from tests.support.manual import runs_that_count

ENDINGS = ["finish", "interrupt", "interrupt", "kill", "kill", "violate", "race"]
CHOICES = {
    "protocol": [["jpaxos"], ["spaxos"], ["jpaxos", "spaxos"]],
    "replicas": [[3], [3, 5], [5]],
    "p99_limit_ms": [0, 5, 7],
    "repeats": [1, 2],
}
QUESTION = ["protocol", "replicas", "peak_role", "arrival_rate_rps"]


class Stopped(KeyboardInterrupt):
    pass


def accepted_runs(folder: Path) -> pd.DataFrame:
    """Read the answers with pandas alone, as the manual shows."""
    runs = pd.read_parquet(folder / "runs.parquet")
    return runs[runs["run_id"].isin(runs_that_count(folder))]


def answers_in(runs: pd.DataFrame) -> set[tuple]:
    return {*runs.loc[runs["peak_role"] != "trial", [*QUESTION, "repeat"]].itertuples(index=False)}


def interrupt(hosts: FakeRealHosts, settings: dict, runs: int) -> None:
    def behave(config):
        if len(hosts.ran) > runs:
            raise Stopped
        return queueing(config)

    hosts.behave = behave
    hosts.run(**settings)


def kill(hosts: FakeRealHosts, settings: dict, writes: int) -> None:
    """Leave the folder as it is just before a file is renamed into place, without any clean-up."""
    frozen, numbers, rename = hosts.folder.with_name("frozen"), count(), Path.replace

    def freeze(path: Path, target: Path):
        if threading.current_thread() is threading.main_thread() and next(numbers) == writes:
            shutil.copytree(hosts.folder, frozen, ignore=shutil.ignore_patterns(".progress*"))
            raise Stopped
        return rename(path, target)

    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Path, "replace", freeze)
            hosts.run(**settings)
    finally:
        if frozen.exists():
            shutil.rmtree(hosts.folder)
            frozen.rename(hosts.folder)


def violate(hosts: FakeRealHosts, settings: dict) -> None:
    """Let each open loop violate safety while the machine stalls."""
    hosts.behave = lambda config: (
        queueing(config)._replace(safety="replicas diverged", outcome="the machine stood still")
        if config.arrival_rate_rps
        else queueing(config)
    )
    hosts.run(**settings)


def race(hosts: FakeRealHosts, settings: dict) -> None:
    """Start a second command during the first run."""

    def behave(config):
        if len(hosts.ran) == 1:
            with pytest.raises(store.FolderInUse):
                paxoscope.run(
                    "real_hosts", out=hosts.folder, address="local", **settings | {"seed": 9}
                )
        return queueing(config)

    hosts.behave = behave
    hosts.run(**settings)


def copy_without_hidden_files(hosts: FakeRealHosts, step: int) -> None:
    write_record(hosts.folder, store.record_of(hosts.folder))  # The spare is a hidden file.
    copy = hosts.folder.with_name(f"copy-{step}")
    hosts.folder = shutil.copytree(hosts.folder, copy, ignore=shutil.ignore_patterns(".*"))


@pytest.mark.system
@pytest.mark.provokes_violation
def test_no_answer_disappears(draw: Draw, tmp_path: Path) -> None:
    hosts = FakeRealHosts(tmp_path / "results")
    settings = {key: draw.choice(values) for key, values in CHOICES.items()}
    hosts.behave, history = queueing, [dict(settings)]
    hosts.run(**settings)
    for step, ending in enumerate([*draw.sample(ENDINGS, len(ENDINGS)), "finish"]):
        before, stored = accepted_runs(hosts.folder), store.all_runs(hosts.folder)
        key = draw.choice([*CHOICES])
        settings[key] = draw.choice(CHOICES[key])
        if ending in ("violate", "race"):  # They need a run.
            settings["repeats"] = int(stored["repeat"].max()) + 2
        history.append((dict(settings), ending))
        hosts.behave, has_finished = queueing, False
        with suppress(KeyboardInterrupt):
            if ending == "interrupt":
                interrupt(hosts, settings, draw.randrange(6))
            elif ending == "kill":
                kill(hosts, settings, draw.randrange(40))
            elif ending == "finish":
                hosts.run(**settings)
            else:
                {"violate": violate, "race": race}[ending](hosts, settings)
            has_finished = True
        if draw.random() < 0.5:
            copy_without_hidden_files(hosts, step)
        elif draw.random() < 0.7:
            record = hosts.folder / "record.json"
            record.write_text(record.read_text()[: draw.randrange(1000)])

        assert not {*hosts.ran} & {*map(config_of, stored.to_dict("records"))}, history
        after, results = accepted_runs(hosts.folder), paxoscope.load(hosts.folder)
        rows = store.all_runs(hosts.folder)
        pd.testing.assert_frame_equal(
            rows[: len(stored)], stored, check_dtype=False, check_like=True, obj=str(history)
        )
        unsafe_ids = rows.loc[rows["safety"] == "replicas diverged", "run_id"]
        assert set(results.failures["run_id"]) == set(unsafe_ids), history
        assert answers_in(before) <= answers_in(after), history
        measures = ["throughput_rps", "latency_ms_p99"]
        medians = after.groupby(QUESTION)[measures].median()
        points = (
            results.points.query("peak_role != 'trial'").set_index(QUESTION)[measures].sort_index()
        )
        pd.testing.assert_frame_equal(points, medians, check_index_type=False, obj=str(history))
        if hosts.ran:
            assert results.is_complete == has_finished, history
        if has_finished or hosts.ran:
            is_asked = [after[key].isin(settings[key]) for key in ("protocol", "replicas")]
            shown = Sweep(results.runs, SweepContext.read(hosts.folder), hosts.folder).runs
            assert answers_in(after[is_asked[0] & is_asked[1]]) <= answers_in(shown), history
