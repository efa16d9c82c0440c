"""Connections to a Ray cluster that requires a token."""

import os
import shutil
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest
import ray
from ray._private.ray_constants import ENABLE_RAY_CLUSTERS_ENV_VAR as LOOPBACK_ONLY
from ray._raylet import get_authentication_mode

from experiments.errors import InputError
from experiments.runner.on_ray import ray_connection
from experiments.runner.on_ray.ray_connection import FOLDER_PREFIX, RayConnection
from tests.support import ray_head
from tests.support.loopback import refusing_address
from tests.support.on_ray import TIMEOUT_S
from tests.support.ray_head import Head

pytestmark = pytest.mark.ray(own_cluster=True)

RIGHT, WRONG = "0" * 64, "1" * 64

CONNECT = """
from experiments.runner.on_ray.ray_connection import RayConnection
with RayConnection("auto"):
    print("in")
"""


# --- A local Ray --------------------------------------------------------------------------------

START = """
import os, ray
from experiments.runner.on_ray.ray_connection import RayConnection
with RayConnection():
    folder = os.path.dirname(ray.get_runtime_context().get_temp_dir())
    print(ray.get(ray.remote(lambda: 7).remote()), folder, oct(os.stat(folder).st_mode))
"""


@pytest.mark.parametrize(
    "odd",
    [
        # A container whose user has neither a name nor a home, on a network with a proxy.
        {"HOME": "/proc", "RAY_ADDRESS": "NOWHERE", "http_proxy": "http://NOWHERE"},
        {"TMPDIR": 70 * "x"},
        {"RAY_TMPDIR": "/proc"},
    ],
    ids=["container", "long path of temporary files", "no folder for temporary files"],
)
@pytest.mark.long
def test_a_local_ray_starts_in_any_environment(tmp_path: Path, odd: dict[str, str]) -> None:
    """If it needs a folder of its own, that is private and does not stay."""
    if "TMPDIR" in odd:
        (tmp_path / odd["TMPDIR"]).mkdir()
        odd = {"TMPDIR": str(tmp_path / odd["TMPDIR"])}
    with refusing_address() as nowhere:
        ended = _run(START, {name: each.replace("NOWHERE", nowhere) for name, each in odd.items()})
    assert ended.stderr == ""
    answer, folder, mode = ended.stdout.split()
    assert answer == "7"
    if "HOME" not in odd:
        assert (Path(folder).name[: len(FOLDER_PREFIX)], mode) == (FOLDER_PREFIX, "0o40700")
        assert not Path(folder).exists()


def test_the_folder_of_a_local_ray_is_on_a_disk_with_free_space(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """On a full disk Ray would not start, and not say why."""
    free_bytes = {str(tmp_path / "full"): 0, str(tmp_path / "free"): 10**9}
    for folder in free_bytes:
        Path(folder).mkdir()
    monkeypatch.setattr(ray_connection, "_FOLDERS", [*free_bytes])
    monkeypatch.setattr(
        shutil, "disk_usage", lambda folder: SimpleNamespace(free=free_bytes[folder])
    )
    with ray_connection._private_folder() as chosen:
        assert Path(chosen).parent == tmp_path / "free"
    free_bytes |= dict.fromkeys(free_bytes, 0)
    with pytest.raises(OSError, match=r"No space left on device: .*/full"):
        ray_connection._private_folder()


def test_nothing_is_left_of_a_ray_that_does_not_start() -> None:
    """Its agents would outlive a dead raylet by a minute, and write to its folder."""
    before = psutil.Process().children(recursive=True)
    raylet = subprocess.Popen(
        ["/bin/sh", "-c", "sleep 1000 & echo $!"], stdout=subprocess.PIPE, process_group=0
    )
    with raylet:
        assert raylet.stdout is not None
        agent = psutil.Process(int(raylet.stdout.readline()))
        os.waitid(os.P_PID, raylet.pid, os.WEXITED | os.WNOWAIT)
        ray_connection._kill_children(before)
        agent.wait(TIMEOUT_S)


INTERRUPTED_START = """
import signal, subprocess, psutil, ray
from experiments.errors import Terminated
from experiments.runner.on_ray.ray_connection import RayConnection
from experiments.signals import signals_as_exceptions

def fail(**_):
    subprocess.Popen(["sleep", "1000"])
    signal.raise_signal(signal.SIGTERM)
    raise Exception("too slow")

ray.init = fail
try:
    with signals_as_exceptions(), RayConnection():
        pass
except Terminated:
    started = psutil.Process().children()
    print(len(started), psutil.wait_procs(started, 5)[1])
"""


@pytest.mark.long
def test_a_signal_during_a_start_that_fails_leaves_no_processes() -> None:
    """A slow start is when users press Ctrl-C."""
    assert _run(INTERRUPTED_START, {}).stdout == "1 []\n"


# --- A cluster with a token ---------------------------------------------------------------------


@pytest.fixture(scope="module")
def guarded() -> Iterator[Head]:
    with ray_head.head(token=RIGHT) as started:
        yield started


@pytest.mark.parametrize(
    ("mode", "token", "reason"),
    [
        ("disabled", RIGHT, ""),
        (None, None, "it requires a token; "),
        ("token", WRONG, "it rejects this token; "),
    ],
    ids=["right", "none", "wrong"],
)
@pytest.mark.sampled(every=3, first=1)
def test_access_depends_only_on_the_token_whatever_the_auth_mode(
    guarded: Head, mode: str | None, token: str | None, reason: str
) -> None:
    """Ray prints no messages of its own."""
    ended = _connect(guarded, mode, token)
    last = ended.stderr.splitlines()[-1:]
    if reason:
        assert "gcs_client" not in ended.stderr
        (line,) = last
        assert line.endswith(
            f"InputError: cannot connect to {guarded.gcs}, as RAY_ADDRESS says: {reason}"
            "set RAY_AUTH_TOKEN to what `ray get-auth-token` shows on the head"
        )
    else:
        assert (ended.stdout, ended.stderr) == ("in\n", "")


@pytest.mark.long
def test_a_ray_client_can_connect_with_the_token(guarded: Head) -> None:
    ended = _connect(guarded._replace(gcs=guarded.client), None, RIGHT)
    assert ended.stdout == "in\n", ended.stderr


@contextmanager
def _listening(answer: bytes) -> Iterator[int]:
    """Listen on a free port, yield it, and send `answer` on each connection."""

    class Answer(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            self.request.sendall(answer)
            self.request.recv(1 << 16)
            self.request.recv(1 << 16)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Answer) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@pytest.fixture
def _auth_mode(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Restore the mode of this process: other tests may use Ray in it."""
    mode = "token" if get_authentication_mode() else "disabled"
    monkeypatch.setenv("RAY_AUTH_MODE", mode)
    yield
    ray_connection._set_auth_mode(mode)


@pytest.mark.usefixtures("_auth_mode")
@pytest.mark.parametrize("scheme", ["", "ray://"])
@pytest.mark.parametrize("answer", [b"", b"HTTP/1.1 400 Bad Request\r\n\r\n"])
def test_a_server_other_than_ray_is_recognized(
    monkeypatch: pytest.MonkeyPatch, scheme: str, answer: bytes
) -> None:
    monkeypatch.setattr(ray_connection, "CONNECT_TIMEOUT_S", 0.1)
    with _listening(answer) as port, pytest.raises(InputError, match="is not Ray"):
        ray_connection._check_reachable(f"{scheme}127.0.0.1:{port}")


# --- Addresses ---


@pytest.mark.parametrize(
    ("address", "parsed"),
    [
        ("head:6379", ("head", 6379)),
        ("10.0.0.1:1", ("10.0.0.1", 1)),
        ("ray://head.example:65535", ("head.example", 65535)),
        ("[::1]:6379", ("::1", 6379)),
    ],
)
def test_an_address_of_a_cluster_has_a_host_and_a_port(
    address: str, parsed: tuple[str, int]
) -> None:
    assert ray_connection.parse_address(address) == parsed


def test_an_invalid_address_in_the_environment_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    """The address is valid for other Ray commands."""
    monkeypatch.setenv("RAY_ADDRESS", "http://head:8265")
    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    monkeypatch.setattr(ray, "shutdown", lambda: None)
    reason = "^cannot connect to http://head:8265, as RAY_ADDRESS says: the address must look like "
    with pytest.raises(InputError, match=reason):
        RayConnection("auto").__enter__()


@pytest.mark.parametrize(
    "address",
    [
        *("", "head", "head:", ":6379", "head:0", "head:65536", "head:-1", "head:6379/x"),
        *(
            "http://head:6379",
            "ray://head",
            "ray://",
            "a b:1",
            "::1:6379",
            "head:\uff11",
            "head:1\n",
        ),
        "head:" + "9" * 5000,
    ],
)
@pytest.mark.sampled(every=6, first=4)
def test_invalid_addresses_of_clusters_are_refused(address: str) -> None:
    with pytest.raises(
        InputError, match=r"^the address must look like HOST:6379 or ray://HOST:10001, with"
    ):
        ray_connection.parse_address(address)


def _connect(head: Head, mode: str | None, token: str | None) -> subprocess.CompletedProcess[str]:
    """Connect in a separate process that has only this token and this auth mode."""
    ours = {"HOME": str(head.folder), "RAY_ADDRESS": head.gcs}
    # Another test may have set this variable, which decides where the head listens.
    ours |= {each: os.environ[each] for each in (LOOPBACK_ONLY,) if each in os.environ}
    ours |= {"RAY_AUTH_MODE": mode} if mode else {}
    ours |= {"RAY_AUTH_TOKEN": token} if token else {}
    return _run(CONNECT, ours)


def _run(program: str, environment: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Run a program with no other environment variables than these."""
    return subprocess.run(
        [sys.executable, "-c", program],
        env={"PATH": os.environ["PATH"], **environment},
        capture_output=True,
        text=True,
        check=False,
        timeout=TIMEOUT_S,
    )
