"""Runs suites, and loads and compares their results."""

import json
from numbers import Integral
from os import PathLike, fspath

from actors.operating_system import expand_home
from experiments.analysis.regressions import THRESHOLD_PERCENT, Comparison
from experiments.errors import ArgumentError
from experiments.runner.preparation import prepare_sweep
from experiments.runner.rerun import warn_of_other_hardware
from experiments.runner.suite_run import run_suite
from experiments.signals import signals_as_exceptions
from experiments.storage import store
from experiments.suite.overrides import Setting, from_python, remarks_on_python
from experiments.suite.parsing import suite_of_settings
from experiments.suite.unused import unused_arguments
from experiments.terminal import Terminal, note
from paxoscope._arguments import check_single_values
from paxoscope._results import Results, paired


def run(
    suite: str | PathLike[str] | None = None,
    /,
    *,
    out: str | PathLike[str] | None = None,
    address: str | None = None,
    parallel: int | None = None,
    **settings: Setting,
) -> Results:
    """Run a suite, and return its results.

    Runs already in the result folder are not repeated, unless they failed or other programs
    disturbed them. So the same call resumes an interrupted sweep. A folder of another release is
    renamed, unless it has finished this very suite.
    Progress and notes, such as on an ignored argument, are printed to standard error.

    Args:
        suite: The name of a built-in suite, such as `"demo"`, or the path of a TOML file.
            Without it, the settings alone describe a suite named `"sweep"`.
        out: The result folder. By default, `results/<suite>`.
        address: The address of a Ray cluster, or `"local"` for this machine. By default, the
            cluster in `RAY_ADDRESS` or the one to which the script was submitted, and otherwise
            this machine.
        parallel: How many simulated runs may run at the same time. By default, one per core.
        **settings: Settings that override the suite's, such as `backend="simulation"`. A list, a
            range or an array is swept: `clients=[3, 500]` runs both values. `peak=True` searches
            for each protocol's peak throughput by choosing the clients, windows and batch sizes
            that are not set.

    Returns:
        The `Results` of all runs of the suite, including those that were finished earlier. A failed
        run raises no error, but makes the results falsy.

    Raises:
        InputError: The suite, a setting or an argument is invalid.
        RunFailed: No run can start.
        ConnectionFailed: The connection to the cluster was lost.
        Interrupted: You pressed Ctrl-C. All finished runs are saved.

    Example:
        >>> results = paxoscope.run("demo", backend="simulation", case="100 Mbit/s hosts",
        ...                         clients=24, duration_s=0.2)
        >>> throughput = results.points.set_index("protocol")["throughput_rps"]
        >>> print(throughput["spaxos"] > throughput["jpaxos"])
        True
    """
    check_single_values(suite=suite, out=out, address=address)
    if parallel is not None and not (isinstance(parallel, Integral) and parallel > 0):
        raise ArgumentError("parallel", parallel, "must be a whole number from 1")
    if "suite" in settings:
        raise ArgumentError("suite", settings["suite"], "must come first, without its keyword")
    overrides = from_python(settings)
    note(*remarks_on_python(overrides))
    console = Terminal(stderr=True, highlight=False)
    # After an interruption, the user is shown this very call, which resumes the suite.
    given = {**overrides, "out": out and fspath(out), "address": address, "parallel": parallel}
    keywords = [f"{key}={value!r}" for key, value in given.items() if value is not None]
    named = [] if suite is None else [repr(fspath(suite))]
    call = f"paxoscope.run({', '.join([*named, *keywords])})"
    with signals_as_exceptions():
        source = suite_of_settings(overrides) if suite is None else fspath(suite)
        sweep = prepare_sweep(source, None if out is None else expand_home(out), console, overrides)
        note(*unused_arguments(sweep.suite, overrides, parallel))
        path_or_name = fspath(suite or sweep.folder / store.SUITE_FILE)
        words = ["run", path_or_name, "--out", str(sweep.folder)]
        words += [
            "--peak" if key == "peak" else f"--set={key}={json.dumps(value, default=str)}"
            for key, value in overrides.items()
            if value or key != "peak"
        ]
        warn_of_other_hardware(console, sweep, words, address)
        ended = run_suite(sweep, console, address=address, parallel=parallel, command=call)
    return Results(ended.folder, ended.runs, is_complete=ended.is_complete)


def load(folder: str | PathLike[str]) -> Results:
    """Load the results in a folder, without running anything.

    Args:
        folder: A result folder, written by `run` or `paxoscope run`.

    Returns:
        The `Results` of the whole folder, including runs with earlier settings. They are falsy if
        the sweep is unfinished.

    Raises:
        ResultsError: The folder has no readable results.

    Example:
        >>> results = paxoscope.load("results/demo")
        >>> results.points.to_csv("points.csv", index=False)
    """
    path = store.result_folder(expand_home(folder))
    is_complete = store.is_finished(path)  # First, because the sweep may finish meanwhile.
    return Results(path, store.read_runs(path), is_complete=is_complete)


def compare(
    a: Results | str | PathLike[str],
    b: Results | str | PathLike[str],
    /,
    *,
    threshold: float = THRESHOLD_PERCENT,
) -> Comparison:
    """Compare two sets of results point by point, to find out whether the second is worse.

    A setting that has a single value on each side, but not the same one, is taken as the change
    under test. Two points match if they agree in all other settings. Earlier runs in a reused
    folder are left out only if they would hide that change.

    Args:
        a: The baseline, as `Results` or as the path of a result folder.
        b: The results to compare with the baseline, in either form.
        threshold: How far throughput may fall or p99 latency may rise, in percent, before a point
            counts as worse.

    Returns:
        A `Comparison`. It is falsy if a point is worse in `b`, or has valid runs in `a` but
        only failed runs in `b`. It is also falsy if either sweep is unfinished, or if the two
        share no request rate at which to compare latency.

    Raises:
        InputError: The two have no point in common, or a folder cannot be read.

    Example:
        >>> after = paxoscope.run("demo", out="results/after", backend="simulation",
        ...                       case="100 Mbit/s hosts", clients=24, duration_s=0.2,
        ...                       request_bytes=12_000)
        >>> comparison = paxoscope.compare("results/demo", after, threshold=10)
        >>> comparison.points["verdict"].tolist()
        ['worse', 'worse']
    """
    check_single_values(threshold=threshold)
    before = a if isinstance(a, Results) else load(a)
    after = b if isinstance(b, Results) else load(b)
    unfinished = [name for name, each in (("A", before), ("B", after)) if not each.is_complete]
    return Comparison.of(*paired(before, after).sweeps_to_judge, threshold, unfinished)
