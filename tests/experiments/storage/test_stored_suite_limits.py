"""A suite that comes with results, or from a cluster's head, has limits like a user's."""

from pathlib import Path

import pytest

from actors.notation.text_files import STORED_SUITE
from experiments.storage.store import SUITE_FILE, read_suite
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite


@pytest.mark.parametrize(
    ("text", "limit"),
    [("a." * 2000 + "a = 1", "levels"), ("#" * (STORED_SUITE.bytes_max + 1), str(STORED_SUITE))],
    ids=["deep", "large"],
)
def test_a_deep_or_large_stored_suite_is_refused(tmp_path: Path, text: str, limit: str) -> None:
    (tmp_path / SUITE_FILE).write_text(text)
    with pytest.raises(ResultsError, match=limit):
        read_suite(tmp_path)
    with pytest.raises(ValueError, match=limit):
        Suite.from_toml(text)
