"""Generated files replace only unedited files of the same output."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from experiments.errors import InputError
from experiments.storage.generated_files import BACKUP_FOLDER, LEDGER_FILE, Output
from tests.support.results.folders import contents_of

OLD = {"a.tex": b"old a", "sub/b.pdf": b"old b"}
NEW = {"a.tex": b"new a", "sub/b.pdf": b"new b", "c.bib": b"new c"}


@pytest.fixture
def output(tmp_path: Path) -> Output:
    return Output("paper", tmp_path / "out", "use --out")


def visible(folder: Path) -> dict[str, bytes]:
    return {name: content for name, content in contents_of(folder).items() if name != LEDGER_FILE}


def test_own_files_are_replaced_silently(
    output: Output, capsys: pytest.CaptureFixture[str]
) -> None:
    output.write(OLD)
    (output.folder / "mine.tex").write_bytes(b"mine")
    (output.folder / "a.tex").unlink()
    output.write(NEW)
    assert visible(output.folder) == NEW | {"mine.tex": b"mine"}
    assert capsys.readouterr() == ("", "")


def test_nothing_is_written_if_files_were_edited_or_added(output: Output) -> None:
    output.write(OLD | {"stale.pdf": b""})
    (output.folder / "sub/b.pdf").write_bytes(b"edited")
    (output.folder / "c.bib").write_bytes(b"added")
    before = contents_of(output.folder)
    for attempt in (output.check, output.write):
        with pytest.raises(InputError, match=r"c\.bib and sub/b\.pdf.*use --out"):
            attempt(NEW)
    assert contents_of(output.folder) == before


def test_a_file_of_another_output_is_not_replaced(output: Output) -> None:
    output.write(OLD)
    other = output._replace(name="site")
    with pytest.raises(InputError):
        other.write(NEW)
    other.write({"index.html": b""})
    assert visible(output.folder) == OLD | {"index.html": b""}


def test_files_that_are_no_longer_generated_stay(output: Output) -> None:
    output.write(NEW)
    output.write({"a.tex": b"a"})
    assert visible(output.folder) == NEW | {"a.tex": b"a"}


def test_files_of_an_earlier_release_get_one_backup(
    output: Output, capsys: pytest.CaptureFixture[str]
) -> None:
    output.write(OLD)
    (output.folder / LEDGER_FILE).unlink()
    (output.folder / BACKUP_FOLDER).write_bytes(b"taken")
    output = output._replace(looks_generated=lambda _: True)
    output.write(NEW)
    backup = output.folder / f"{BACKUP_FOLDER}-2"
    assert contents_of(backup) == OLD
    assert str(backup) in capsys.readouterr().err
    assert visible(output.folder).items() >= NEW.items()
    (output.folder / "a.tex").write_bytes(b"edited")
    with pytest.raises(InputError):
        output.write(NEW)


@pytest.mark.parametrize("name", ["a.tex", "sub", LEDGER_FILE])
@pytest.mark.parametrize("target", ["../elsewhere", "../elsewhere/a.tex", "../nowhere", "nowhere"])
def test_a_link_is_neither_replaced_nor_followed(
    output: Output, tmp_path: Path, name: str, target: str
) -> None:
    output._replace(folder=tmp_path / "elsewhere").write(OLD)
    output.folder.mkdir()
    (output.folder / name).symlink_to(target)
    before = contents_of(tmp_path)
    with pytest.raises(InputError, match=name):
        output._replace(looks_generated=lambda _: True).write(NEW)
    assert contents_of(tmp_path) == before
    assert (output.folder / name).is_symlink()


def test_an_interrupted_write_does_not_block_the_next(
    output: Output, monkeypatch: pytest.MonkeyPatch
) -> None:
    output.write(OLD)
    rename = Path.replace

    def rename_and_stop(path: Path, target: Path) -> None:
        rename(path, target)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):  # noqa: PT012 - one step.
        patch.setattr(Path, "replace", rename_and_stop)
        output.write(NEW)
    assert visible(output.folder) == OLD | {"a.tex": NEW["a.tex"]}
    with (output.folder / LEDGER_FILE).open("a") as ledger:
        ledger.write('["paper", "half a li')
    for content in (b"third", b"fourth"):
        output.write(dict.fromkeys(NEW, content))
    assert visible(output.folder) == dict.fromkeys(NEW, b"fourth")


def test_concurrent_writers_do_not_refuse_each_other(output: Output) -> None:
    contents = [{"report.html": b"%d" % number} for number in range(40)]
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(output.write, contents))
    assert visible(output.folder) in contents
