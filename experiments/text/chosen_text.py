"""Describes what Paxoscope has chosen for a suite, for the dry run and the methods paragraph."""

from collections.abc import Iterable, Iterator, Sequence

from actors.notation.formatting import format_span, listed
from experiments.suite.definition import Chosen
from experiments.suite.fitted import asked_values
from experiments.suite.run_config import RunConfig

_WORDS = {
    "clients": "the load",
    "requests_per_frame_max": "the request framing",
    "soft_quota_cores": "the CPU share per host",
    "kv_start": "the store's initial contents",
}
"""The prose name of each of `Chosen.settings`."""


def chosen_lines(chosen: Chosen | None, points: Sequence[RunConfig]) -> Iterator[str]:
    """Yield a line for each choice, which begins with the key that overrides it."""
    chosen = chosen or Chosen()
    if chosen.load:
        yield "clients: a search finds each peak; latency is measured at a light load"
    if chosen.clients:
        yield f"clients: {chosen.clients:,}, so that queues neither overflow nor slow a failover"
    if chosen.frames:
        yield "requests_per_frame_max: 1, as if each client had its own connection"
    if chosen.cpus:
        yield "soft_quota_cores: equal CPU shares, unless each host gets its own core"
    if chosen.store:
        yield "kv_start: filled, so that reads find their keys"
    if chosen.repeats:
        yield f"repeats: {chosen.repeats}, because runs on Ray vary"
    for key in _fitted_keys(point.fitted for point in points):
        values = sorted({getattr(point, key) for point in points})
        text = listed(values, "or") if isinstance(values[0], str) else format_span(values)
        yield f"{key}: {text}, to fit the load"


def chosen_words(chosen: Chosen | None) -> str:
    """Return what was chosen for a whole suite as a phrase, or "" if nothing was."""
    return listed(_WORDS[key] for key in chosen.settings) if chosen else ""


def chosen_sentences(chosen: Chosen | None, fitted: Iterable[str]) -> Iterator[str]:
    """Yield the sentences of a methods paragraph, given the `fitted` text of each run."""
    if words := chosen_words(chosen):
        yield f"Paxoscope chose {words}."
    if keys := [key for key in _fitted_keys(fitted) if key != "soft_quota_cores"]:
        yield f"Paxoscope fitted {listed(keys)} to each point's load."


def _fitted_keys(fitted: Iterable[str]) -> list[str]:
    return sorted({key for text in fitted for key in asked_values(text)})
