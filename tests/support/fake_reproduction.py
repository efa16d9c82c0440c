"""Runs `paxoscope reproduce` on fake backends."""

from pathlib import Path

from typer.testing import CliRunner, Result

from experiments.cli.app import app
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import FakeBackend, measured


class Stage:
    """A folder for a reproduction, and backends that need no cluster."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.behave = measured
        self.backends: list[FakeBackend] = []
        self.addresses: list[str | None] = []

    def backend(self, address: str | None) -> FakeBackend:
        self.addresses.append(address)
        self.backends.append(FakeBackend(self.behave))
        return self.backends[-1]

    def run(self, *options: str) -> Result:
        return invoke("reproduce", "--out", str(self.folder), *options)

    @property
    def ran(self) -> list[RunConfig]:
        return [config for backend in self.backends for config in backend.ran]


def invoke(*arguments: str) -> Result:
    return CliRunner(env={"COLUMNS": "200"}).invoke(app, list(arguments))
