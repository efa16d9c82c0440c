"""Answers the playground's requests as JSON, on a server or in a browser that runs Python.

A `query` is the query string of the playground's address, and describes a *script*: the hosts,
load and faults to play. A reader may also edit the `source` of an exercise, and have it played or
tested.

An answer with an `error` says in one sentence what is wrong with the request.
"""

import io
import json
import re
from collections.abc import Mapping
from contextlib import redirect_stdout
from typing import Any
from urllib.parse import parse_qsl

from actors.checker.violations import proof_of
from experiments.errors import InputError
from experiments.extras.checking.case_options import read_case
from experiments.extras.teaching.exercises.catalogue import EXERCISES, TUTORIAL
from experiments.extras.teaching.exercises.judge import Verdict, failure, judge_for
from experiments.extras.teaching.exercises.submission import Mistake, line_of, load
from experiments.extras.teaching.playground import play, play_case, read_script

FILES = {exercise.name: exercise for exercise in (*EXERCISES, TUTORIAL)}
"""The protocols that readers may edit, by name. The tutorial is last: it solves exercise 1."""

PRINTED_MAX = 50_000
"""The most characters of a protocol's output that readers see."""


def answer_plays(query: str) -> str:
    """Return the plays of a script, one for each protocol."""
    try:
        return _encode(_play_query(query))
    except InputError as error:
        return _encode({"error": str(error)})


def answer_edited(query: str, name: str, source: str) -> str:
    """Return the `plays` of a script after loading an edited protocol, and what it printed.

    An error is returned with its line.
    """
    answer: dict[str, Any]
    with redirect_stdout(_LimitedOutput()) as printed:
        try:
            load(FILES[name], source)
            answer = {"plays": _play_query(query)}
        except InputError as error:
            line = line_of(error.__cause__ or error, FILES[name])
            answer = {"error": str(error), "line": line}
        except Mistake as mistake:
            verdict = failure(FILES[name], str(mistake), line=mistake.line)
            answer = {"error": verdict.reason, "line": verdict.line}
    return _encode({**answer, "printed": printed.getvalue()})


def answer_verdict(name: str, source: str) -> str:
    """Return the verdict on an edited protocol, with the play of its first failure."""
    with redirect_stdout(_LimitedOutput()):  # Nobody could read what all the tests print.
        verdict = judge_for(FILES[name], source)
    text = "All tests pass." if verdict.passed else verdict.reason
    with redirect_stdout(_LimitedOutput()) as printed:
        shown = _show_failure(verdict, FILES[name].title) if verdict.play else None
    answer = {"text": text, "line": verdict.line, "passed": verdict.passed, "play": shown}
    return _encode({**answer, "printed": printed.getvalue()})


class _LimitedOutput(io.StringIO):
    """Captures what a reader's protocol prints, up to `PRINTED_MAX` characters."""

    def write(self, text: str) -> int:
        super().write(text[: PRINTED_MAX - self.tell()])
        return len(text)


def _play_query(query: str) -> list[dict[str, Any]]:
    script = read_script(dict(parse_qsl(query)))
    names = dict.fromkeys(script.protocols.split(","))
    return [play(name.strip(), script) for name in names]


def _show_failure(verdict: Verdict, title: str) -> dict[str, Any]:
    """Return the test case that an edited protocol fails, as the playground shows it."""
    case = read_case(verdict.play)
    played = {**play_case(case), "safety": verdict.reason}
    about = f"Test {verdict.cases} of your code, with {case.replicas} hosts."
    return _as_lesson(played, f"{title}: a test fails", about, verdict.moment_ms)


def read_recorded_case(settings: Mapping[str, str], label: str) -> dict[str, Any]:
    """Return a test case of `paxoscope check` as the playground shows it. Raises InputError.

    It opens at the time `t` of the link, or else at the last event that proves its violation.
    """
    case = read_case({name: value for name, value in settings.items() if name != "t"})
    played = play_case(case)
    moment_ms = None
    if re.fullmatch(r"\d{1,9}(\.\d+)?", settings.get("t", "")):
        moment_ms = float(settings["t"])
    elif proof := proof_of(played["safety"]):
        moment_ms = 1e3 * proof[-1].at_s
    result = "passes all checks" if played["safety"] == "ok" else "fails"
    return _as_lesson(
        played,
        f"Seed {case.seed} of {label} {result}",
        f"A test case of paxoscope check, in the scenario {case.scenario}.",
        moment_ms,
    )


def _as_lesson(
    played: dict[str, Any], title: str, about: str, moment_ms: float | None
) -> dict[str, Any]:
    """Return a played test case with a title and a text, in the form of the playground's lessons.

    The timeline opens at `moment_ms`, if that is given.
    """
    # Round like the play's times. A slightly earlier time would show the previous state.
    opening_time = {} if moment_ms is None else {"time": round(moment_ms, 3)}
    where = "The timeline is at the violation. " if opening_time else ""
    faults = [f"{at_ms / 1e3:g} {' '.join(words).strip()}" for at_ms, *words in played["faults"]]
    return {
        **opening_time,
        "lesson": {
            "title": title,
            "text": f"{about} {where}Step through the messages with the arrow keys.",
        },
        "script": {
            "hosts": played["hosts"],
            "clients": "",  # Their number is drawn from the seed.
            "faults": "; ".join(faults),
        },
        "plays": [played],
    }


def _encode(answer: Any) -> str:
    return json.dumps(answer, separators=(",", ":"))
