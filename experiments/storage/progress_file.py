"""The progress of a command: a file in its folder that exists while its sweeps run.

A command has one progress file, even if it runs several suites into folders below its own.
`experiments.runner.progress.monitor` writes it about twice a second. The dashboard reads it, also
on another machine that sees the same files.

A second file names the Ray jobs that fill the folder, until a local command takes it over.
"""

import time
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from actors.faults.schedule import EventRow
from actors.notation.text_files import SIDE_FILE
from experiments.storage.atomic_files import replace_file
from experiments.storage.run_placement import Placement
from experiments.suite.run_config import RunConfig

PROGRESS_FILE = "progress.json"

JOB_FILE = ".job.json"
"""See `experiments.jobs.job_file`."""

STALE_AFTER_S = 5.0
"""A sweep whose file is older than this was killed."""


class HostUsage(Struct, frozen=True):
    """The recent usage of one host."""

    cpu_cores: float
    network_mbit_s_out: float
    network_mbit_s_in: float


class ProgressSample(Struct, frozen=True, kw_only=True):
    """Recent metrics of the clients and hosts of a run. Latencies are None without replies."""

    time_s: float
    """The time since the clients began."""
    throughput_rps: float
    latency_ms_p50: float | None
    latency_ms_p99: float | None
    hosts: dict[int, HostUsage]
    """The usage of each host that has sent metrics, by its number."""


class CurrentRun(Struct, frozen=True, kw_only=True):
    """A run in progress."""

    run_id: str
    name: str
    """The text that distinguishes this run from the others of its suite."""
    config: RunConfig
    moments: tuple[ProgressSample, ...] = ()
    """The latest samples, in order."""
    events: tuple[EventRow, ...] = ()
    """The latest faults and their consequences, in order, as in the table of events."""
    repeat_reason: str = ""
    """Why the run was retried, or was added to the repeats that the suite asks for."""
    placement: Placement | None = None
    """The run's Ray nodes, once its actors are placed. The first sample adds each node's load."""

    @property
    def is_live(self) -> bool:
        """Whether the run has `moments`. Runs in virtual time have none."""
        return self.config.backend == "ray"

    @property
    def has_lines(self) -> bool:
        """Whether the run has enough `moments` to be plotted."""
        return len(self.moments) > 1


class Progress(Struct, frozen=True, kw_only=True):
    """The progress of a command. Counts and the remaining time cover all its sweeps."""

    suite: str
    """The name of the suite that is running."""
    name: str = ""
    """The name of the command, if it differs from the suite's name."""
    sweep_folder: str = "."
    """The result folder of the suite that is running, relative to the folder of this file."""
    runs: int
    ended: int
    """It includes the runs that earlier commands have stored."""
    uncounted: int = 0
    """The number of ended trials and corrections, which are in neither `runs` nor `ended`."""
    failed: int
    """The number of ended runs that are not valid."""
    updated_at_s: float
    """The time of this record since the epoch, by the clock of the machine that runs the sweep."""
    remaining_s: float
    run: CurrentRun | None = None
    """The run in progress that started first."""
    other_running: int = 0
    """The number of other runs in progress."""
    previous_run: CurrentRun | None = None
    """The last run with lines, unless that is `run`."""
    waiting_for: str = ""
    """The other sweeps that have the nodes of the next run."""

    @property
    def stored(self) -> int:
        """A number that grows with each result that the command writes."""
        return self.ended + self.uncounted

    @property
    def is_only_correcting(self) -> bool:
        """Whether all runs have a result, and only corrections of their settings are left."""
        return 0 < self.runs <= self.ended and (self.run is not None or self.remaining_s > 0)

    @property
    def title(self) -> str:
        """The name of the command, or else of its suite."""
        return self.name or self.suite


class ProgressFile:
    """Writes the progress file of a folder. Errors are ignored, since nothing depends on it."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._last: Progress | None = None

    def write(self, progress: Progress) -> None:
        """Replace the file."""
        with suppress(OSError):
            write(self._folder, progress)
            self._last = progress

    @property
    def has_other_writer(self) -> bool:
        """Whether the file is another command's, and not stale."""
        found = load(self._folder)
        if found is None or found == self._last:
            return False
        return abs(time.time() - found.updated_at_s) < STALE_AFTER_S

    @property
    def has_written(self) -> bool:
        """Whether this object has ever written the file."""
        return self._last is not None

    def remove(self) -> None:
        """Remove the file, unless another process has written it since."""
        if self._last is None or load(self._folder) == self._last:
            with suppress(OSError):
                (self._folder / PROGRESS_FILE).unlink(missing_ok=True)


def forget_jobs(folder: Path) -> None:
    """Record that a local command fills a folder, which awaits no job. Errors are ignored."""
    with suppress(OSError):
        (folder / JOB_FILE).unlink()


def write(folder: Path, progress: Progress) -> None:
    """Replace the file of a folder. Raises OSError."""
    replace_file(folder / PROGRESS_FILE, msgspec.json.encode(progress), is_synced=False)


def load(folder: Path) -> Progress | None:
    """Return the progress in a folder, or None if it has no valid progress file."""
    path = folder / PROGRESS_FILE
    try:
        if path.is_symlink() or not path.is_file():  # A pipe would block.
            return None
        return msgspec.json.decode(SIDE_FILE.read(path), type=Progress)
    except OSError, ValueError, RecursionError:
        return None
