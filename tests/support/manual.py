"""Runs code as the manual prints it."""

import re
from pathlib import Path

GUIDE = Path(__file__).parents[2] / "docs" / "reference" / "public.md"


def runs_that_count(folder: Path) -> list[str]:
    """Return the ids of the valid runs that the manual's pandas recipe selects in a folder."""
    blocks = re.findall(r"```python\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.DOTALL)
    (recipe,) = (block for block in blocks if "question_id" in block)
    names: dict = {}
    exec(recipe.replace("results/demo", folder.as_posix()), names)  # noqa: S102 - Our manual.
    return names["counted"]["run_id"].tolist()
