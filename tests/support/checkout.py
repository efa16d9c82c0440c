"""Creates a user's clone of Paxoscope, with secrets that git does not track."""

import subprocess
from pathlib import Path

from experiments.storage.environment import ROOT
from experiments.storage.source_files import copy_files, git

SECRET = "the secret of this clone"

SECRET_FILES = (
    ".env",
    "secret.txt",
    "credentials.py",
    "docs/cluster/key.pem",
    "docs/notes.md",
    "actors/.env",
    "actors/protocols/id_rsa",
    "dashboards/app/credentials.json",
    "experiments/secrets.toml",
    "experiments/storage/token.txt",
    "experiments/.private/keys.py",
    "paxoscope/.token.py",
)
"""Untracked files that contain `SECRET`."""


def clone_with_secrets(folder: Path) -> Path:
    """Commit this checkout's files, but not its tests, in a new folder. Then add the secrets."""
    names = git(ROOT, "ls-files", "--cached", "--others", "--exclude-standard", ":!tests")
    files = [Path(name) for name in names.splitlines() if (ROOT / name).is_file()]
    copy_files(files, ROOT, folder)
    identity = ("-c", "user.name=x", "-c", "user.email=x@example.org")
    for arguments in (["init"], ["add", "."], [*identity, "commit", "--message", "x"]):
        subprocess.run(["git", *arguments], cwd=folder, check=True, capture_output=True)
    for name in SECRET_FILES:
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(f"# {SECRET}\n")
    return folder


def files_with_secret(folder: Path) -> list[Path]:
    """Return the files below a folder that contain `SECRET`."""
    files = (path for path in folder.rglob("*") if path.is_file() and not path.is_symlink())
    return [file for file in files if SECRET.encode() in file.read_bytes()]
