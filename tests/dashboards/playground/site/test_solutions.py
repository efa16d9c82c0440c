"""The site has the exercises, but not their solutions."""

import difflib
import json
import tarfile

import pytest

from dashboards import playground_site
from experiments.extras.teaching.exercises.catalogue import EXERCISES, Exercise
from experiments.extras.teaching.play_requests import FILES, answer_edited
from tests.experiments.extras.teaching.exercises.solutions import solution


@pytest.fixture(scope="module")
def texts(tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    """Return the lines of each text on a site, also of those in its archive, without spaces."""
    folder = tmp_path_factory.mktemp("site")
    playground_site.write(folder)
    with tarfile.open(folder / "paxoscope.tar.xz") as archive:
        packed = [file.read() for file in map(archive.extractfile, archive) if file]
    pages = [path.read_bytes() for path in folder.rglob("*") if path.suffix in {".html", ".js"}]
    return [_squeezed(text.decode()) for text in (*packed, *pages)]


def _squeezed(text: str) -> str:
    return "\n".join("".join(line.split()) for line in text.splitlines())


@pytest.mark.long
@pytest.mark.parametrize("exercise", EXERCISES, ids=lambda each: each.name)
def test_no_text_of_the_site_contains_a_solution(exercise: Exercise, texts: list[str]) -> None:
    gap, right = (_squeezed(each).splitlines() for each in (exercise.source, solution(exercise)))
    matcher = difflib.SequenceMatcher(None, gap, right, autojunk=False)
    added = [
        "\n".join(right[max(0, first - 1) : last])  # Some solutions only change the order.
        for change, _, _, first, last in matcher.get_opcodes()
        if change in {"insert", "replace"}
    ]
    assert added
    assert not any(all(part in text for part in added) for text in texts)


def test_the_editor_opens_the_first_exercise_and_not_a_protocol_that_solves_it() -> None:
    assert [*FILES.values()][: len(EXERCISES)] == [*EXERCISES]


@pytest.mark.parametrize("exercise", EXERCISES, ids=lambda each: each.name)
def test_the_play_beside_a_right_solution_shows_no_violation(exercise: Exercise) -> None:
    query = f"protocols={exercise.name}&hosts={exercise.hosts[0]}&clients=2&duration_ms=60"
    (played,) = json.loads(answer_edited(query, exercise.name, solution(exercise)))["plays"]
    assert played["safety"] == "ok"
