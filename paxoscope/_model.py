"""Uses the model to recommend a design, or to predict a measured system's speedup."""

from collections.abc import Mapping
from os import PathLike
from pathlib import Path

from actors.operating_system import expand_home
from actors.plugins.extensions import importing_users_code
from dashboards import folder_report
from experiments.errors import ArgumentError
from experiments.extras.advice import advise as simulation
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.question import Question
from experiments.extras.calibration import calibrate as calibration
from experiments.extras.calibration.calibration_file import Calibration
from experiments.signals import signals_as_exceptions
from experiments.suite.overrides import Setting, from_python, remarks_on_python
from experiments.terminal import Terminal, note
from paxoscope._arguments import check_single_values
from paxoscope._results import Results


def advise(
    *,
    replicas: int = 3,
    link_mbit_s: float | str | None = None,
    request_bytes: int | str | None = None,
    cpu_us: float | str | None = None,
    execution_us: float | str | None = None,
    cores: int | None = None,
    delay_ms: float | str | None = None,
    disk: str | None = None,
    regions: str | None = None,
    workload: str | PathLike[str] | None = None,
    profile: str | PathLike[str] | None = None,
    one_order: bool | None = None,
    crashes: int | None = None,
    load_rps: float | str | None = None,
    p99_ms: float | str | None = None,
    out: str | PathLike[str] | None = None,
    **settings: Setting,
) -> Advice:
    """Simulate changes to a single-leader service; recommend the smallest that meets your targets.

    With `load_rps` or `p99_ms`, the designs run under that load, both with all hosts up and with
    some down. Without them, the recommendation is the design with the highest peak. It keeps every
    guarantee of a single leader that you do not give up with `one_order` or `crashes`.

    Args:
        replicas: The number of hosts, at least 3.
        link_mbit_s: The bandwidth of each host in each direction, in Mbit/s or as a string such as
            `"10 Gbit/s"`. By default, 1 Gbit/s.
        request_bytes: The request size, in bytes or as a string such as `"2 kB"`. By default, 1,000
            bytes.
        cpu_us: The CPU time per request on the serving host, in µs. By default, 12.7 µs.
        execution_us: The CPU time to execute a request on each replica. By default, 1.4 µs.
        cores: Cores per host. By default, one.
        delay_ms: The one-way network delay. By default, 0.1 ms.
        disk: `"ssd"` or `"cloud-volume"`, to sync requests to a disk. By default, none.
        regions: The round-trip times between host and client regions, such as `"aws-2020"`. By
            default, all are in one region.
        workload: A key-value workload, such as `"ycsb-a"`, or the path of a YCSB file.
        profile: The limits of the hosts, such as the `profile` of a `Calibration`.
        one_order: True if all requests must be in one total order. False allows designs that
            split the keys over several logs.
        crashes: How many crashed hosts the design must tolerate. The load and latency targets must
            also be met while they are down. By default, as many as one leader tolerates.
        load_rps: The requests per second that you must serve, as a positive number or a string such
            as `"20k"`.
        p99_ms: The highest acceptable p99 latency under that load, in ms or as a string such as
            `"30 s"`.
        out: The folder for the runs and their report. By default, a folder below `results`.
        **settings: Additional run settings, each with a single value.

    Returns:
        An `Advice`. Its `table` compares the designs, and its `sentence` is the recommendation. Its
        `decision` has the reasons as structured data.

    Raises:
        InputError: An argument or a setting is invalid, or the two contradict each other.

    Example:
        >>> advice = paxoscope.advise(replicas=5, request_bytes="2 kB")  # doctest: +SKIP
        >>> advice.recommended.name  # doctest: +SKIP
        'shared dissemination'
    """
    check_single_values(one_order=one_order, out=out)
    given = {
        "replicas": replicas,
        "link_mbit_s": link_mbit_s,
        "cpu_us": cpu_us,
        "disk": disk,
        "request_bytes": request_bytes,
        "workload": workload,
        "regions": regions,
        "profile": profile,
        "crashes": crashes,
        "load_rps": load_rps,
        "p99_ms": p99_ms,
        "execution_us": execution_us,
        "cores": cores,
        "delay_ms": delay_ms,
    }
    plain = from_python({key: value for key, value in given.items() if value is not None})
    further = from_python(settings)
    note(*remarks_on_python({**plain, **further}))
    with importing_users_code():
        question = Question.of({**plain, "one_order": one_order}, further)
    folder = None if out is None else expand_home(out)
    with signals_as_exceptions():
        found = simulation.advise(question, folder, command="the same call")
    folder_report.write(Path(found.folder))
    return found


def calibrate(
    results: Results | str | PathLike[str],
    /,
    *,
    out: str | PathLike[str] | None = None,
    system: str | None = None,
    like: str | None = None,
    hold_out: Mapping[str, Setting] | None = None,
    **settings: Setting,
) -> Calibration:
    """Fit the host model to a measured system, and predict the speedup from offloading its leader.

    Args:
        results: The measured runs, as `Results` or as the path of a result folder.
        out: The folder for the fitted profile and the report. By default, the name of the result
            folder with `-calibration` appended.
        system: The system to fit, named as in the `protocol` setting. By default, the only external
            system in the results.
        like: The protocol that the simulator runs in place of the system, such as `"raft"`. By
            default, the one that the system resembles.
        hold_out: Settings whose points are kept out of the fit, so that they can test it, such as
            `{"replicas": 5}`.
        **settings: Further settings for which to predict the peak, such as
            `egress_mbit_s=[100, 1000]`.

    Returns:
        A `Calibration`, with the fitted `profile`, its `error_percent`, and the predictions.

    Raises:
        InputError: An argument is invalid, or the runs cannot be fitted.
        RunFailed: A simulation failed.

    Example:
        >>> fit = paxoscope.calibrate("results/etcd_peaks")  # doctest: +SKIP
        >>> results = paxoscope.run("mine.toml", profile=fit.profile)  # doctest: +SKIP
    """
    check_single_values(out=out, system=system, like=like)
    if not isinstance(hold_out, Mapping | None):
        raise ArgumentError("hold_out", hold_out, "must map settings to values")
    asked = from_python(settings)
    note(*remarks_on_python(asked))
    with signals_as_exceptions():
        found = calibration.calibrate(
            results.folder if isinstance(results, Results) else expand_home(results),
            out=None if out is None else expand_home(out),
            system=system,
            like=like,
            hold_out=from_python(hold_out or {}),
            asked=asked,
            console=Terminal(stderr=True, highlight=False),
        )
    folder_report.write(Path(found.folder))
    return found
