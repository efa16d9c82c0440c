"""The registry finds services by name in `actors.services`, or by full name in any module."""

import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

import actors.services
from actors.plugins.extensions import importing_users_code
from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import U32
from actors.services import kv, null
from actors.services.registry import SERVICES

ONE_FILE = """
from actors.services.null import NullService, NullWorkload
from actors.services.registry import ServiceDefinition

SERVICE = ServiceDefinition(
    name="{name}", description="", service=NullService, workload=NullWorkload
)
NOT_A_SERVICE = 1
"""


@pytest.fixture(autouse=True)
def _importing() -> Iterator[None]:
    with importing_users_code():
        yield


def test_the_services_of_the_package_are_found() -> None:
    known = SERVICES.built_in()
    assert list(known) == ["kv", "null"]
    assert SERVICES.find("kv") is known["kv"] is kv.SERVICE
    assert SERVICES.find("null") is known["null"] is null.SERVICE


@pytest.mark.parametrize("name", ["kv", "null"])
def test_every_service_executes_its_own_workload(name: str) -> None:
    service = SERVICES.find(name)
    clients = sequences = np.array([1, 2, 3], U32)
    commands = service.workload(WorkloadConfig(service=name)).commands(clients, sequences)
    assert service.service().execute(commands).count == 3


def test_a_new_file_in_the_package_is_a_new_service(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "added_service.py").write_text(ONE_FILE.format(name="added"))
    monkeypatch.setattr(actors.services, "__path__", [*actors.services.__path__, str(tmp_path)])
    assert list(SERVICES.built_in()) == ["added", "kv", "null"]


def test_two_services_with_the_same_name_are_rejected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "second_kv.py").write_text(ONE_FILE.format(name="kv"))
    monkeypatch.setattr(actors.services, "__path__", [*actors.services.__path__, str(tmp_path)])
    with pytest.raises(AssertionError, match="two services have the same name"):
        SERVICES.built_in()


def test_the_error_for_an_unknown_name_lists_the_existing_names() -> None:
    with pytest.raises(LookupError, match="'nul': there are kv, null"):
        SERVICES.find("nul")


def test_an_unknown_name_is_reported_as_a_missing_file() -> None:
    with pytest.raises(LookupError, match=r"; there is no counting\.py in this folder$"):
        SERVICES.find("counting")


def test_a_service_can_be_in_any_module(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "elsewhere_by_test.py").write_text(ONE_FILE.format(name="elsewhere"))
    monkeypatch.syspath_prepend(tmp_path)
    assert SERVICES.find("elsewhere_by_test:SERVICE").name == "elsewhere"
    with pytest.raises(LookupError, match="that is a int"):
        SERVICES.find("elsewhere_by_test:NOT_A_SERVICE")
    with pytest.raises(LookupError, match="has no attribute 'OTHER'"):
        SERVICES.find("elsewhere_by_test:OTHER")


@pytest.mark.parametrize("name", ["no_such_module:SERVICE", ":SERVICE", "actors.services.kv:"])
def test_an_invalid_full_name_raises_a_lookup_error(name: str) -> None:
    with pytest.raises(LookupError, match=name):
        SERVICES.find(name)


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("1 / 0", "ZeroDivisionError: division by zero"),
        ("import sys; sys.exit(0)", "SystemExit: 0"),
        ("raise RuntimeError('two\\nlines')", "RuntimeError: two lines"),
        ("def", "SyntaxError: invalid syntax (raises_by_test.py, line 1)"),
        ("import no_such_module", "ModuleNotFoundError: No module named 'no_such_module'"),
    ],
)
def test_a_failed_import_raises_a_lookup_error_with_one_line(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, source: str, reason: str
) -> None:
    (tmp_path / "raises_by_test.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(LookupError) as caught:
        SERVICES.find("raises_by_test:SERVICE")
    assert str(caught.value) == f"no service 'raises_by_test:SERVICE': {reason}"


def test_a_file_in_the_current_folder_is_found_by_its_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source = f"import beside_by_test\n{ONE_FILE.format(name='any')}"
    (tmp_path / "named_by_test.py").write_text(source)
    (tmp_path / "beside_by_test.py").touch()
    (tmp_path / "no_service.py").write_text("raise AssertionError('imported')")
    (tmp_path / "kv.py").write_text("raise AssertionError('imported')")
    monkeypatch.chdir(tmp_path)
    assert SERVICES.in_current_folder() == ["named_by_test"]
    with pytest.raises(LookupError, match="did you mean named_by_test"):
        SERVICES.find("name_by_test")
    assert SERVICES.find("named_by_test").name == "any"
    assert SERVICES.find("kv") is kv.SERVICE


@pytest.mark.parametrize("name", ["queue", "test", "token", "sys"])
def test_a_file_is_found_even_if_python_has_a_module_of_its_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    import queue

    source = f"from queue import SimpleQueue\n{ONE_FILE.format(name='own')}"
    (tmp_path / f"{name}.py").write_text(source)
    monkeypatch.chdir(tmp_path)
    assert SERVICES.find(name).name == "own"
    assert SERVICES.find(name) is SERVICES.find(name)
    assert sys.modules["queue"] is queue
