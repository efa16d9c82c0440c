"""No command that writes several files into a folder destroys a user's file."""

from pathlib import Path

import plotly.graph_objects as go
import pytest
from typer.testing import CliRunner, Result

from dashboards import playground_site
from dashboards.export import images
from experiments.cli.app import app
from experiments.storage.generated_files import BACKUP_FOLDER, LEDGER_FILE
from experiments.storage.store import ResultsWriter
from tests.support.results.folders import SYNTHETIC, contents_of, write_results
from tests.support.results.result_set import runs_of

pytestmark = pytest.mark.system


@pytest.fixture(autouse=True)
def _beside_results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work beside the result folder r. Skip what is slow: drawing images and recording lessons."""

    def render(figures: dict[Path, go.Figure], width_cm: float, *_: int) -> dict[Path, bytes]:
        return dict.fromkeys(figures, b"%g" % width_cm)

    monkeypatch.setattr(images, "render", render)
    monkeypatch.setattr(playground_site, "_recorded_lessons", dict)
    monkeypatch.chdir(tmp_path)
    write_results(Path("r"), runs_of(clients=(10,), repeats=1))


def invoke(command: str) -> Result:
    return CliRunner().invoke(app, command.split(), catch_exceptions=False)


def assert_refused(command: str, *names: str) -> None:
    before = contents_of(Path())
    result = invoke(command)
    assert result.exit_code == 2, result.output
    (line,) = result.stderr.splitlines()
    assert all(name in line for name in names), line
    assert contents_of(Path()) == before


@pytest.mark.parametrize(
    ("command", "folder", "names"),
    [
        ("paper r --out mine", "mine", ["references.bib", "results.tex"]),
        ("bundle r", "r/paper", ["results.md"]),
        ("site mine", "mine", ["index.html", "site.css"]),
        ("report r", "r", ["report.html"]),
        ("run intro --out mine", "mine", ["suite.toml"]),
        ("reproduce --quick --out mine", "mine", ["commands.txt"]),
        ("reproduce validation --out mine", "mine", ["validation.json"]),
    ],
)
def test_hand_written_files_are_refused(command: str, folder: str, names: list[str]) -> None:
    Path(folder).mkdir(exist_ok=True)
    for name in names:
        Path(folder, name).write_text("@article{mine,")
    assert_refused(command, *names)


OUTPUTS = [
    ("paper r --out mine", "mine/results.tex"),
    ("site mine", "mine/index.html"),
    ("report r", "r/report.html"),
]


@pytest.mark.parametrize(("command", "file"), OUTPUTS)
def test_own_output_is_regenerated_until_it_is_edited(command: str, file: str) -> None:
    invoke(command)
    write_results(Path("r"), runs_of(clients=(20,), repeats=1))
    again = invoke(command)
    assert (again.exit_code, again.stderr) == (0, "")
    Path(file).write_text(f"{Path(file).read_text()} edited")
    assert_refused(command, Path(file).name)


@pytest.mark.parametrize(("command", "file"), OUTPUTS)
def test_output_of_an_earlier_release_is_replaced_after_a_backup(command: str, file: str) -> None:
    invoke(command)
    path = Path(file)
    generated = path.read_text()
    path.with_name(LEDGER_FILE).unlink()
    path.write_text(f"{generated} edited")
    result = invoke(command)
    assert result.exit_code == 0
    assert BACKUP_FOLDER in result.stderr
    assert path.read_text() == generated
    assert (path.parent / BACKUP_FOLDER / path.name).read_text() == f"{generated} edited"


def test_hand_written_references_beside_an_earlier_export_are_refused() -> None:
    invoke("paper r")
    Path("r/paper", LEDGER_FILE).unlink()
    Path("r/paper/references.bib").write_text("@article{mine, title={Mine}}")
    assert_refused("paper r", "references.bib")


def test_a_bundle_keeps_an_edited_paper_unless_the_results_have_changed() -> None:
    invoke("paper r")
    Path("r/paper/results.md").write_text("edited")
    assert invoke("bundle r").exit_code == 0
    write_results(Path("r"), runs_of(clients=(20,), repeats=1))
    assert_refused("bundle r", "results.md")


def test_an_edited_suite_gets_a_backup_before_its_folder_runs_again() -> None:
    stored = Path("r/suite.toml").read_text()
    with ResultsWriter("r", SYNTHETIC):
        assert not Path("r/paxoscope-backup").exists()
    Path("r/suite.toml").write_text(f"# Mine\n{stored}")
    with ResultsWriter("r", SYNTHETIC):
        assert Path("r/paxoscope-backup/suite.toml").read_text() == f"# Mine\n{stored}"


def test_exercises_leave_existing_files_alone() -> None:
    Path("small_quorum.py").write_text("my solution")
    assert invoke("exercises .").exit_code == 0
    assert Path("small_quorum.py").read_text() == "my solution"


@pytest.mark.parametrize("command", ["figure r throughput --out x.pdf", "bundle r --out x.pdf"])
def test_one_file_that_the_user_names_is_replaced(command: str) -> None:
    Path("x.pdf").write_bytes(b"mine")
    assert invoke(command).exit_code == 0
    assert Path("x.pdf").read_bytes() != b"mine"
