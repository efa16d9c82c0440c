"""Finds what a user has asked for that has no effect on a suite.

None of it is refused, because a script may pass the same arguments to several suites. The commands
and `paxoscope.run` print a note instead.
"""

from collections.abc import Iterator

from experiments.suite.definition import Suite
from experiments.suite.overrides import Overrides


def unused_arguments(
    suite: Suite, overrides: Overrides, parallel: int | None = None, parallel_name: str = "parallel"
) -> Iterator[str]:
    """Yield a sentence for each argument that is ignored: its name and the reason.

    `suite` has the `overrides` applied. Most keys count only as overrides, because a file may keep
    them for another use, such as `repeats_max` for `--precision`. `parallel_name` is what the
    caller's user calls `parallel`.
    """
    if "repeats_max" in overrides and not suite.precision:
        yield "repeats_max is ignored, because the suite has no precision"
    if "peak" in overrides and suite.load:
        yield "peak is ignored, because load = auto always finds the peaks"
    if "reference_rate_rps" in overrides and not suite.load:
        yield "reference_rate_rps is ignored, because the suite has no load = auto"
    if suite.p99_limit_ms and not suite.load:
        yield "p99_limit_ms is ignored, because the suite has no load = auto"
    if "loads_below_peak" in overrides and (reason := _why_no_loads_below_peak(suite)):
        yield f"loads_below_peak is ignored, because {reason}"
    if suite.subject and suite.subject not in suite.varying_settings:
        yield f"subject = {suite.subject} is ignored, because the suite has no such axis"
    if parallel and all(point.backend != "simulation" for point in suite.points()):
        reason = "no run is simulated. Ray runs execute one at a time"
        yield f"{parallel_name} is ignored, because {reason}"


def _why_no_loads_below_peak(suite: Suite) -> str:
    """Return why a suite measures no client counts below its peaks, or "" if it does."""
    if suite.load:
        return "load = auto measures request rates"
    if not suite.peak:
        return "there is no peak search"
    if all("clients" in given for _, given in suite.asked()):
        return "the suite sets its clients"
    return ""
