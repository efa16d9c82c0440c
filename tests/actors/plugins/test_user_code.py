"""The digest of a user's module changes with everything of theirs that it imports."""

import sys
from pathlib import Path

import pytest

from actors.plugins.user_code import digest_module

FILES = {
    "chain.py": "import json, numpy, beside\nfrom mine import near\nfrom mine.deep import *\n",
    "beside.py": "",
    "mine/__init__.py": "",
    "mine/near.py": "from . import further\n",
    "mine/further.py": "def late():\n    import latest\n",
    "mine/deep.py": "from .further import late\n",
    "latest.py": "",
    "unrelated.py": "",
    "json.py": "",  # Python's module is imported instead.
}


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)
    monkeypatch.delitem(sys.modules, "chain", raising=False)  # Other tests import a `chain`.
    return tmp_path


@pytest.mark.parametrize("name", FILES)
def test_a_digest_covers_the_imported_modules_of_the_user(folder: Path, name: str) -> None:
    before = digest_module("chain")
    assert len(before) == 12
    (folder / name).write_text(f"{FILES[name]}\nx = 1\n")
    assert (digest_module("chain") != before) == (name not in {"unrelated.py", "json.py"})


def test_a_digest_depends_neither_on_line_ends_nor_on_the_place(folder: Path) -> None:
    before = digest_module("chain")
    (folder / "chain.py").write_text(FILES["chain.py"], newline="\r\n")
    assert digest_module("chain") == before
    (folder / "chain.py").rename(folder / "copy.py")
    assert digest_module("copy", str(folder / "copy.py")) == before


def test_a_module_may_be_merged_into_another(folder: Path) -> None:
    before = digest_module("chain")
    (folder / "chain.py").write_text("import latest\n")
    (folder / "beside.py").unlink()
    assert digest_module("chain") not in (before, "")


def test_modules_of_paxoscope_have_a_commit_instead() -> None:
    assert digest_module("actors.services.kv") == ""
