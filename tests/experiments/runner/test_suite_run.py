"""A command of several sweeps has one progress, and starts its backends once."""

import io
import re
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from queue import SimpleQueue

import pytest

from experiments.jobs import job_file
from experiments.runner import suite_run
from experiments.runner.observer import SweepObserver
from experiments.runner.preparation import prepare_sweep
from experiments.runner.progress import monitor
from experiments.runner.suite_run import Command
from experiments.storage import progress_file, store
from experiments.storage.journal import Row
from experiments.storage.progress_file import PROGRESS_FILE, Progress
from experiments.suite import RunSpec, Suite
from experiments.terminal import Terminal
from tests.support.fake_backend import FakeBackend, use_fake_backends
from tests.support.records import mark_unfinished

FIRST = Suite(name="first", description="Two loads.", axes={"clients": [1, 2]})
SECOND = Suite(name="second", description="Three loads.", axes={"clients": [1, 2, 3]})
PEAKS = Suite(
    name="peaks",
    peak=True,
    loads_below_peak=2,
    base={"backend": "simulation", "profile": "ethernet-100mbit", "protocol": "jpaxos"},
)


@pytest.fixture
def made() -> list[FakeBackend]:
    """Return the list of the backends that sweeps have opened."""
    made: list[FakeBackend] = []

    def backend(_: str | None) -> FakeBackend:
        made.append(FakeBackend())
        return made[-1]

    use_fake_backends(backend)
    return made


def run_all(folder: Path, *suites: Suite, observers: Sequence[SweepObserver] = ()) -> list[str]:
    """Run suites as one command, and return the lines that it prints."""
    pipe = io.StringIO()
    with Command("both", folder, Terminal(file=pipe, width=200)) as command:
        command.plan({folder / suite.name: suite for suite in suites})
        for suite in suites:
            assert command.run(suite, folder / suite.name, observers).is_complete
    return [line for line in pipe.getvalue().splitlines() if not line.endswith(" left")]


@pytest.mark.system
@pytest.mark.usefixtures("made")
def test_a_local_sweep_ends_the_wait_for_a_job(tmp_path: Path) -> None:
    job_file.add_job(tmp_path, "earlier")
    suite_run.run_suite(prepare_sweep(FIRST, tmp_path), Terminal(file=io.StringIO()))
    assert job_file.read_jobs(tmp_path) is None


@pytest.mark.system
@pytest.mark.usefixtures("made")
def test_the_runs_of_all_suites_are_announced_once_and_counted_together(tmp_path: Path) -> None:
    lines = run_all(tmp_path, FIRST, SECOND)
    assert lines[0].startswith("both: 5 runs, about ")
    beginnings = [line.split()[0] for line in lines[1:]]
    assert beginnings == ["first:", "[1/5]", "[2/5]", "second:", "[3/5]", "[4/5]", "[5/5]"]


@pytest.mark.long
@pytest.mark.usefixtures("made")
def test_a_finished_suite_is_counted_but_neither_announced_nor_named(tmp_path: Path) -> None:
    run_all(tmp_path, FIRST)
    lines = run_all(tmp_path, FIRST, SECOND)
    assert [line.split()[0] for line in lines] == ["both:", "second:", "[3/5]", "[4/5]", "[5/5]"]
    assert lines[0].startswith("both: 3 runs, about ")


@pytest.mark.long
@pytest.mark.usefixtures("made")
def test_a_search_and_the_runs_after_it_are_counted_together(tmp_path: Path) -> None:
    lines = run_all(tmp_path, PEAKS, FIRST)
    assert lines[0].startswith("both: roughly 5 runs, about ")
    counts = re.findall(r"^\[(\d+)/(\d+)\]", "\n".join(lines), re.MULTILINE)
    assert [int(ended) for ended, _ in counts] == list(range(1, len(counts) + 1))
    assert all(int(ended) < int(runs) for ended, runs in counts[:-1])
    assert int(counts[-1][1]) == len(counts)


class Reader(SweepObserver):
    """Waits after each run until the progress file shows it."""

    def __init__(self, written: SimpleQueue[tuple[Path, Progress]]) -> None:
        self.seen: list[tuple[Path, Progress]] = []
        self._written = written

    def finished(self, run: RunSpec, row: Row) -> None:
        self.seen.append(next(each for each in self._files() if each[1].ended > len(self.seen)))

    def _files(self) -> Iterator[tuple[Path, Progress]]:
        while True:
            yield self._written.get(timeout=60)


@pytest.mark.long
@pytest.mark.usefixtures("made")
def test_one_file_has_the_progress_of_the_whole_command(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    written: SimpleQueue[tuple[Path, Progress]] = SimpleQueue()
    write = progress_file.write

    def keep(folder: Path, progress: Progress) -> None:
        write(folder, progress)
        written.put((folder, progress))

    monkeypatch.setattr(progress_file, "write", keep)
    monkeypatch.setattr(monitor, "POLL_INTERVAL_S", 0.01)
    # The clock of the estimate stands still, or the short time of fake runs would be used up.
    state = partial(suite_run.CommandProgress, clock_s=lambda: 0.0)
    monkeypatch.setattr(suite_run, "CommandProgress", state)
    reader = Reader(written)
    run_all(tmp_path, FIRST, SECOND, observers=[reader])
    assert {(folder, each.title, each.runs) for folder, each in reader.seen} == {
        (tmp_path, "both", 5)
    }
    assert [each.sweep_folder for _, each in reader.seen] == ["first"] * 2 + ["second"] * 3
    assert reader.seen[1][1].remaining_s > 0, "the second suite is still to come"
    assert not list(tmp_path.rglob(PROGRESS_FILE))


class Ender(SweepObserver):
    """Ends a command with an error after its first run."""

    def __init__(self, error: type[BaseException]) -> None:
        self._error = error

    def finished(self, run: RunSpec, row: Row) -> None:
        raise self._error


@pytest.mark.long
@pytest.mark.usefixtures("made")
@pytest.mark.parametrize("error", [KeyboardInterrupt, ZeroDivisionError])
def test_a_folder_is_marked_until_its_command_has_tried_all_runs(
    error: type[BaseException], tmp_path: Path
) -> None:
    with pytest.raises(error):
        run_all(tmp_path, FIRST, SECOND, observers=[Ender(error)])
    assert not store.is_finished(tmp_path / "second")
    run_all(tmp_path, FIRST, SECOND)
    assert all(store.is_finished(tmp_path / name) for name in ("first", "second"))
    assert {path.name for path in tmp_path.iterdir()} == {"first", "second"}


@pytest.mark.system
@pytest.mark.usefixtures("made")
def test_a_command_without_runs_removes_what_a_killed_one_has_left(tmp_path: Path) -> None:
    run_all(tmp_path, FIRST)
    (tmp_path / PROGRESS_FILE).touch()
    mark_unfinished(tmp_path / "first")
    run_all(tmp_path, FIRST)
    assert store.is_finished(tmp_path / "first")
    assert [path.name for path in tmp_path.iterdir()] == ["first"]


@pytest.mark.long
def test_all_sweeps_use_the_backend_of_the_first(tmp_path: Path, made: list[FakeBackend]) -> None:
    run_all(tmp_path, FIRST, SECOND)
    assert [len(backend.ran) for backend in made] == [5]
    assert not made[0].is_open
    assert len(store.read_runs(tmp_path / "second")) == 3
