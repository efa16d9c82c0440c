"""Describes what a `Decision` rests on: assumptions, and the model's accuracy."""

from collections.abc import Iterator

from actors.notation.formatting import format_rounded, listed
from experiments.extras.advice.accuracy import Accuracy
from experiments.extras.advice.decision import Decision, Doubt
from experiments.extras.advice.phrases import describe_quantity, describe_single_thread
from experiments.extras.advice.question import Question
from experiments.extras.advice.what_if import Quantity
from experiments.model.model_errors import Statistic

_MEASURE_EXECUTION = "Measure it: divide a follower's CPU time by the request count."

_HOW_TO_MEASURE = {
    Quantity.LINK: "Measure it with iperf3 between two hosts.",
    Quantity.REQUEST: "Measure it: divide the bytes that a follower receives by the request count.",
    Quantity.CPU: "Measure it: (leader CPU time - follower CPU time) / request count.",
    Quantity.EXECUTION: _MEASURE_EXECUTION,
    Quantity.CPU_IS_EXECUTION: _MEASURE_EXECUTION,
    Quantity.CORES: "Count the cores that your leader keeps busy at its peak.",
    Quantity.HOSTS_DOWN: "Say how many crashes you must tolerate.",
    Quantity.DELAY: "Measure it: halve the round trip that ping shows.",
}


def assumption_notes(decision: Decision) -> Iterator[str]:
    """Yield the assumptions, and then a paragraph for each one that decides the answer."""
    question = decision.question
    if decision.subject is None:
        return
    assumed = [describe_quantity(*assumption) for assumption in decision.assumptions.items()]
    if question.disk is None and not question.has_disk:
        assumed.append("no disk")
    if assumed:
        yield f"Assumed by default: {listed(assumed)}."
    if decision.subject.design.tuning:
        yield (
            "Windows and batch sizes were tuned for these hosts. Your system may need tuning, too."
        )
    for doubt in decision.doubts:
        quantity = doubt.outcome.quantity
        condition = describe_quantity(quantity, doubt.outcome.value)
        yield f"With {condition}, {_describe_effect(question, doubt)}. {_HOW_TO_MEASURE[quantity]}"
    if decision.one_thread_rps:
        yield describe_single_thread(decision.one_thread_rps)
    config = question.config()
    if config.service == "kv" and config.kv_writes == "update" and config.kv_get_fraction < 1:
        yield "As in YCSB, an update writes only a tenth of a record."


def _describe_effect(question: Question, doubt: Doubt) -> str:
    """Return how the recommendation may change. Which larger change would pass is unknown."""
    other_name = doubt.outcome.design
    if doubt.endangered:
        return f"{doubt.endangered.name} may no longer be clearly enough"
    if question.has_load_or_latency:
        return f"{other_name} may be enough"
    if doubt.outcome.quantity is Quantity.CPU_IS_EXECUTION:  # A larger part may change it again.
        return f"the answer may change, at first to {other_name}"
    return f"the answer would be {other_name}"


def model_errors(decision: Decision) -> str:
    """Return the model's error on external systems that resemble the answer's design."""
    accuracy, subject = decision.accuracy, decision.subject
    if accuracy is None or subject is None:
        return ""
    name = subject.design.name
    sentences = [*_describe_peak_errors(accuracy, name), *_describe_latency_errors(accuracy)]
    if accuracy.peak or accuracy.latency:
        sentences.append("Errors are relative to external systems; positive means too high.")
    if decision.question.has_disk:
        sentences.append("Measurements have not confirmed the disk model.")
    return " ".join(sentences)


def _describe_peak_errors(accuracy: Accuracy, name: str) -> Iterator[str]:
    if peak := accuracy.peak:
        yield f"Where {peak.situation.text}, the model's peak was off by {peak.errors.span}."
    if accuracy.lacks_cpu_calibration:
        yield (
            f"The peak of {name} rests on CPU costs that were not fitted to your system, so its "
            "error there is unknown. Calibrate the model to find out."
        )
    elif not peak:
        yield f"The peak of {name} has not been validated on external systems with this bottleneck."
    if accuracy.calibrated_percent is not None:
        yield f"The model was within {accuracy.calibrated_percent:g}% of your measured peaks."


def _describe_latency_errors(accuracy: Accuracy) -> Iterator[str]:
    if accuracy.statistic is None:
        return
    name = "mean latency" if accuracy.statistic is Statistic.MEAN else accuracy.statistic.value
    if latency := accuracy.latency:
        situation = latency.situation.text
        yield f"Where {situation}, the model's {name} was off by {latency.errors.span}."
    else:
        yield (
            f"The model's {name} was not compared with external systems for this load and "
            "bottleneck."
        )
    if accuracy.external_p99_ms_max:
        p99_ms = format_rounded(accuracy.external_p99_ms_max)
        yield f"So yours may be up to {p99_ms} ms: measure it."
