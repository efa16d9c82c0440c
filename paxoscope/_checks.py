"""Checks protocols by deterministic simulation testing, and histories for linearizability."""

from collections.abc import Iterable, Sequence
from numbers import Integral
from os import PathLike, fspath

from actors.operating_system import expand_home
from actors.protocols.registry import PROTOCOLS
from actors.protocols.verdict.history_verdict import HistoryVerdict
from experiments.errors import ArgumentError
from experiments.extras.checking.case_options import remarks_on_scenario
from experiments.extras.checking.judging import FailedCas, judge_file
from experiments.extras.checking.seeds import CheckResult, check_seeds
from experiments.signals import signals_as_exceptions, with_hint
from experiments.terminal import Terminal, note
from paxoscope._arguments import check_single_values


def check(
    *protocols: str | PathLike[str],
    seeds: int | Iterable[int] = range(1, 441),
    replicas: int | Iterable[int] = (),
    faults: str = "all",
    address: str | None = None,
) -> CheckResult:
    """Test protocol safety and liveness by deterministic simulation.

    Each case is one simulated run, with faults determined by its seed. The check stops early once
    20 cases have failed.

    Args:
        *protocols: Protocol names, or paths to your own protocol files. By default, all built-in
            protocols that replicate.
        seeds: The seeds to test. A single number is one seed, not a seed count.
        replicas: The replica counts to test. By default, 3, 5 and 7 in turn.
        faults: The kind of faults to inject, such as `"none"`, `"network"` or `"crash"`. `"all"`
            uses all kinds in turn. `paxoscope check --help` lists them.
        address: The address of a Ray cluster that runs the cases, as for `run`.

    Returns:
        A `CheckResult`. A failing case raises no error, but makes the result falsy.

    Raises:
        InputError: An argument is invalid, or a protocol cannot be loaded.
        Interrupted: You pressed Ctrl-C. The message has the results so far.

    Example:
        >>> paxoscope.check("raft", seeds=range(2), replicas=3, faults="network")
        2 cases, no failure
    """
    check_single_values(faults=faults, address=address)
    for protocol in protocols:
        if not isinstance(protocol, str | PathLike):
            reason = "must be names or files, one in each argument"
            raise ArgumentError("protocols", protocol, reason)
    names = [PROTOCOLS.name_of(fspath(protocol)) for protocol in protocols]
    sizes = _whole_numbers("replicas", replicas)
    numbers = _whole_numbers("seeds", seeds)
    note(*remarks_on_scenario(names, faults, "faults="))
    result = CheckResult()
    console = Terminal(stderr=True, highlight=False)
    with signals_as_exceptions(), with_hint(lambda: repr(result)):
        check_seeds(names, sizes, numbers, faults, address=address, console=console, into=result)
    if not result:  # Outside of pytest, `assert` does not show its value.
        console.print_progress(repr(result))
    return result


def judge(
    file: str | PathLike[str], *, initial: object = None, failed_cas: FailedCas = "ignored"
) -> HistoryVerdict:
    """Check whether a history of register operations is linearizable.

    Args:
        file: The history as Jepsen stores it: in EDN, in JSON, or as the lines of its log.
        initial: The initial value of every register, such as 0. By default, registers start empty.
            A string is read as EDN, like the option `--initial`. So `"0"` is the number 0, and
            `'"0"'` is a string.
        failed_cas: What it means if a compare-and-set fails without an error. With `"ignored"`,
            it means only that the operation had no effect. With `"observed"`, it also means that
            the register did not have the expected value.

    Returns:
        A `HistoryVerdict`, which is truthy only if the history is linearizable. Its `decision` is
        `"linearizable"`, `"not linearizable"` with a `proof`, or `"undecided"`.

    Raises:
        InputError: The file cannot be read, or contains no register history.

    Example:
        >>> with open("stale.edn", "w") as file:
        ...     print("{:process 0, :type :invoke, :f :write, :value 1}", file=file)
        ...     print("{:process 0, :type :ok, :f :write, :value 1}", file=file)
        ...     print("{:process 1, :type :invoke, :f :read, :value nil}", file=file)
        ...     print("{:process 1, :type :ok, :f :read, :value 0}", file=file)
        >>> paxoscope.judge("stale.edn", initial=0).decision
        'not linearizable'
    """
    if not isinstance(file, str | PathLike):
        raise ArgumentError("file", file, "must be the path of a history")
    check_single_values(failed_cas=failed_cas)
    return judge_file(expand_home(file), initial=initial, failed_cas=failed_cas)


def _whole_numbers(name: str, given: int | Iterable[int]) -> Sequence[int]:
    """Return one number, or several, as a sequence. Raise ArgumentError for anything else."""
    if isinstance(given, range):
        return given
    numbers = list(given) if isinstance(given, Iterable) and not isinstance(given, str) else [given]
    for number in numbers:
        if not isinstance(number, Integral):
            raise ArgumentError(name, number, "must be a whole number, or a list of them")
    return [int(number) for number in numbers]
