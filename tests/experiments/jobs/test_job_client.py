"""The client of Ray's job server, against a local HTTP server with fixed answers."""

import json
import re
import socket
import threading
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest
import requests
from ray._raylet import AuthenticationTokenLoader
from ray.job_submission import JobDetails, JobStatus

from experiments.errors import ConnectionFailed, InputError
from experiments.jobs import job_client
from experiments.jobs.job_client import RayJobClient, exit_code
from experiments.runner.on_ray import ray_internals
from tests.support.loopback import refusing_address


@pytest.fixture(autouse=True)
def _read_token_again() -> Iterator[None]:
    """Ray reads a token once in each process."""
    AuthenticationTokenLoader.instance().reset_cache()
    yield
    AuthenticationTokenLoader.instance().reset_cache()


@contextmanager
def dashboard(answers: Mapping[str, object], token: str = "") -> Iterator[str]:
    """Serve `answers` by path to clients that send `token`. An HTTPStatus is sent as an error.

    An iterator has one answer for each request. Uploads are accepted, unless they have an answer.
    """

    class Handler(BaseHTTPRequestHandler):
        def _accept(self) -> None:
            self.rfile.read(int(self.headers["content-length"]))
            if f"{self.command} {self.path}" in answers:
                self._answer(answers[f"{self.command} {self.path}"])
                return
            self.send_response(HTTPStatus.OK if self._is_allowed() else HTTPStatus.UNAUTHORIZED)
            self.end_headers()
            self.wfile.write(b'{"job_id": "x", "submission_id": "x"}')

        do_PUT = do_POST = _accept  # noqa: N815 - the names that the server calls.

        def _is_allowed(self) -> bool:
            return self.headers.get("authorization", "") == token

        def do_GET(self) -> None:
            is_open = self.path == "/api/authentication_mode"
            allowed = is_open or self._is_allowed()
            answer = answers.get(self.path, HTTPStatus.NOT_FOUND)
            self._answer(answer if allowed else HTTPStatus.UNAUTHORIZED)

        def _answer(self, answer: object) -> None:
            if isinstance(answer, Iterator):
                answer = next(answer)
            if isinstance(answer, threading.Event):  # The connection stalls.
                answer.wait()
            elif isinstance(answer, HTTPStatus):
                self.send_error(answer)  # As a page of HTML, like a gateway.
            else:
                self.send_response(HTTPStatus.OK)
                self.end_headers()
                self.wfile.write(json.dumps(answer).encode())

        def log_message(self, *_: Any) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()


def _answers(mode: str) -> dict[str, object]:
    return {
        "/api/authentication_mode": {"authentication_mode": mode},
        "/api/version": {"ray_version": "2.60.0", "version": "4"},
        "/api/jobs/failing": HTTPStatus.INTERNAL_SERVER_ERROR,
    }


@pytest.fixture
def client() -> Iterator[RayJobClient]:
    with dashboard(_answers("disabled")) as address:
        yield RayJobClient(f"{address}/")


def test_a_cluster_without_authentication_gets_no_token(
    client: RayJobClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("RAY_AUTH_TOKEN", "secret")
    assert client.ray_version() == "2.60.0"


@pytest.mark.parametrize("where", ["RAY_AUTH_TOKEN", "RAY_AUTH_TOKEN_PATH", "HOME"])
def test_a_cluster_with_authentication_gets_the_token_that_ray_would_send(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, where: str
) -> None:
    (tmp_path / ".ray").mkdir()
    path = tmp_path / ".ray" / "auth_token"
    path.write_text("secret\n")
    for name in ("RAY_AUTH_TOKEN", "RAY_AUTH_TOKEN_PATH"):
        monkeypatch.delenv(name, raising=False)
    values = {"RAY_AUTH_TOKEN": "secret", "RAY_AUTH_TOKEN_PATH": path, "HOME": tmp_path}
    monkeypatch.setenv(where, str(values[where]))
    with dashboard(_answers("token"), token="Bearer secret") as address:
        assert RayJobClient(address).ray_version() == "2.60.0"


@pytest.mark.parametrize(("token", "reason"), [("", "needs a"), ("wrong", "rejects this")])
def test_a_missing_or_wrong_token_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, token: str, reason: str
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("RAY_AUTH_TOKEN", token)
    with (
        dashboard(_answers("token"), token="Bearer secret") as address,
        pytest.raises(InputError, match=f"{reason} token; set RAY_AUTH_TOKEN"),
    ):
        RayJobClient(address).ray_version()


def test_a_missing_token_file_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("RAY_AUTH_TOKEN", raising=False)
    monkeypatch.setenv("RAY_AUTH_TOKEN_PATH", "/nowhere/token")
    with (
        dashboard(_answers("token")) as address,
        pytest.raises(InputError, match=r"^RAY_AUTH_TOKEN_PATH .* /nowhere/token$"),
    ):
        RayJobClient(address)


@pytest.mark.parametrize("token", ["", "secret"])
def test_other_passwords_of_the_user_are_not_sent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, token: str
) -> None:
    """Neither with requests nor with uploads."""
    (tmp_path / ".netrc").write_text("default login me password mine\n")
    (tmp_path / "package").mkdir()
    (tmp_path / "package" / "code.py").touch()
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("RAY_AUTH_TOKEN", token)
    monkeypatch.setenv("RAY_API_SERVER_ADDRESS", "")  # Submitting sets it.
    mode, expected = ("token", f"Bearer {token}") if token else ("disabled", "")
    with dashboard(_answers(mode), token=expected) as address:
        client = RayJobClient(address)
        assert client.ray_version() == "2.60.0"
        client.submit("x", "true", {"working_dir": str(tmp_path / "package")})


# --- Proxies ------------------------------------------------------------------------------------


@pytest.fixture
def proxy(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """Configure a proxy that reaches no server, and return its address."""
    with dashboard({}) as address:
        monkeypatch.setenv("http_proxy", address.replace("//", "//me:secret@"))
        monkeypatch.delenv("no_proxy", raising=False)
        yield address


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_a_head_on_this_machine_needs_no_proxy(proxy: str, host: str) -> None:
    with dashboard(_answers("disabled")) as address:
        client = RayJobClient(address.replace("127.0.0.1", host))
        assert client.ray_version() == "2.60.0"


def test_errors_name_the_proxy_without_its_password(proxy: str) -> None:
    with pytest.raises(InputError) as raised:
        RayJobClient("http://head.invalid:8265")
    where = f"http://head.invalid:8265 through the proxy {proxy}"
    reason = (
        "(set no_proxy=head.invalid to avoid it): not Ray's dashboard, such as http://HEAD:8265"
    )
    assert str(raised.value) == f"{where} {reason}"


def test_hosts_in_no_proxy_are_reached_directly(
    proxy: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with (
        refusing_address() as address,
        pytest.raises(ConnectionFailed, match=f"^http://{address}: does not respond"),
    ):
        RayJobClient(f"http://{address}")


# --- Wrong addresses ----------------------------------------------------------------------------


def test_rays_own_port_is_refused_as_a_dashboard_address() -> None:
    """Ray answers there with the bytes of another protocol."""
    with (
        socket.create_server(("127.0.0.1", 0)) as gcs,
        ThreadPoolExecutor() as threads,
    ):
        threads.submit(_answer_in_http_2, gcs)
        address = f"http://127.0.0.1:{gcs.getsockname()[1]}"
        with pytest.raises(InputError) as raised:
            RayJobClient(address)
    assert str(raised.value) == f"{address}: not Ray's dashboard, such as http://HEAD:8265"


def _answer_in_http_2(server: socket.socket) -> None:
    connection, _ = server.accept()
    with connection:
        connection.recv(1 << 16)
        connection.sendall(b"\0\0\6\4\0\0\0\0\0\0\5\0\0\x40\0\r\n")


@pytest.mark.parametrize(
    "address", ["", "auto", "head:8265", "ray://head:10001", "http://", "http://head:x"]
)
def test_an_address_that_is_not_http_is_refused(address: str) -> None:
    with pytest.raises(InputError, match="not Ray's dashboard, such as http://HEAD:8265"):
        RayJobClient(address)


def test_an_unreachable_address_is_reported_with_the_right_port() -> None:
    with (
        refusing_address() as address,
        pytest.raises(ConnectionFailed, match=r"does not respond: \[Errno .*port 8265"),
    ):
        RayJobClient(f"http://{address}")


def test_an_unknown_host_is_reported_with_the_right_port(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object, **__: object) -> None:
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    monkeypatch.setattr(socket, "getaddrinfo", fail)
    with pytest.raises(ConnectionFailed, match=r"does not respond: \[Errno .*port 8265"):
        RayJobClient("http://nobody.invalid:8265")


@pytest.mark.parametrize("answers", [{}, {"/api/authentication_mode": "what?"}])
def test_a_server_that_is_not_rays_dashboard_is_refused(answers: dict[str, object]) -> None:
    with (
        dashboard(answers) as address,
        pytest.raises(InputError, match="not Ray's dashboard"),
    ):
        RayJobClient(address)


@pytest.mark.parametrize("job_id", ["", ".", "..", "a/b", "a?b", "a b"])
def test_an_id_that_would_change_the_url_is_refused(client: RayJobClient, job_id: str) -> None:
    with pytest.raises(InputError, match=f"^{re.escape(repr(job_id))}: not a job ID"):
        client.job(job_id)


def test_a_failing_head_is_not_taken_for_a_missing_job(client: RayJobClient) -> None:
    with pytest.raises(InputError):
        client.job("nobody")
    with pytest.raises(ConnectionFailed):
        client.job("failing")


def _lose_connection(client: RayJobClient, monkeypatch: pytest.MonkeyPatch, tries: int) -> None:
    """Let the next requests of a client fail before they reach the head."""
    request, lost = client._session.request, iter(range(tries))

    def fail_at_first(*arguments: Any, **options: Any) -> requests.Response:
        if next(lost, None) is not None:
            raise requests.ConnectionError("connection lost")
        return request(*arguments, **options)

    monkeypatch.setattr(client._session, "request", fail_at_first)


def test_reading_continues_when_a_lost_connection_is_back(
    client: RayJobClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A job may take days, and its results are fetched at the end."""
    monkeypatch.setattr(job_client, "POLL_S", 0.0)
    _lose_connection(client, monkeypatch, tries=3)
    assert client.ray_version() == "2.60.0"


@pytest.mark.parametrize("status", [*map(HTTPStatus, [429, 502, 503, 504])])
def test_a_gateway_error_is_retried_and_then_named(
    monkeypatch: pytest.MonkeyPatch, status: HTTPStatus
) -> None:
    monkeypatch.setattr(job_client, "POLL_S", 0.0)
    logs = {"/api/jobs/a/logs": iter([status, status, {"logs": "ok"}]), "/api/jobs/b/logs": status}
    with dashboard(_answers("disabled") | logs) as address:
        client = RayJobClient(address)
        assert client.log("a") == "ok"
        monkeypatch.setattr(job_client, "RECONNECT_S", 0.0)
        with pytest.raises(ConnectionFailed, match=f"HTTP {status.value} {status.phrase}$"):
            client.log("b")


@pytest.mark.parametrize(
    ("status", "error"),
    [
        (HTTPStatus.GATEWAY_TIMEOUT, ConnectionFailed),
        (HTTPStatus.REQUEST_ENTITY_TOO_LARGE, InputError),
    ],
)
def test_a_gateway_error_is_not_taken_for_a_refused_job(
    monkeypatch: pytest.MonkeyPatch, status: HTTPStatus, error: type[Exception]
) -> None:
    """The head may have started the job, so its folder has to await it."""
    monkeypatch.setenv("RAY_API_SERVER_ADDRESS", "")  # Submitting sets it.
    with (
        dashboard(_answers("disabled") | {"POST /api/jobs/": status}) as address,
        pytest.raises(error, match=f"HTTP {status.value} {status.phrase}$"),
    ):
        RayJobClient(address).submit("x", "true")


def test_submitting_gives_up_if_the_connection_stalls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAY_API_SERVER_ADDRESS", "")
    has_given_up = threading.Event()
    with dashboard(_answers("disabled") | {"POST /api/jobs/": has_given_up}) as address:
        client = RayJobClient(address)
        monkeypatch.setattr(job_client, "TIMEOUTS_S", (0.2, 0.2))
        try:
            with pytest.raises(ConnectionFailed, match="timed out"):
                client.submit("x", "true")
        finally:
            has_given_up.set()


def test_only_live_nodes_with_cpus_and_submitted_jobs_are_listed() -> None:
    nodes = [
        {"node_id": name, "node_ip": name, "state": state, "resources_total": resources}
        for name, state, resources in [
            ("head", "ALIVE", {}),
            ("worker", "ALIVE", {"CPU": 8.0}),
            ("lost", "DEAD", {"CPU": 8.0}),
        ]
    ]
    job = {"type": "SUBMISSION", "status": "RUNNING", "entrypoint": ""}
    answers = _answers("disabled") | {
        "/api/v0/nodes?limit=10000": {"data": {"result": {"result": nodes}}},
        "/api/jobs/": [
            job | {"submission_id": "a"},
            job | {"type": "DRIVER"},
            job | {"submission_id": "malformed", "status": "?"},
            None,
        ],
    }
    with dashboard(answers) as address:
        client = RayJobClient(address)
        assert {name: node.cpus for name, node in client.nodes().items()} == {"worker": 8}
        assert client.node_ips() == {"head", "worker"}
        assert [each.submission_id for each in client.jobs()] == ["a"]


def test_a_request_that_changes_a_job_is_never_retried(
    client: RayJobClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The head may have received it."""
    _lose_connection(client, monkeypatch, tries=1)
    with pytest.raises(ConnectionFailed, match="does not respond: connection lost"):
        client.stop("x")


def test_a_head_that_accepts_connections_but_does_not_respond_is_unreachable(
    client: RayJobClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(job_client, "TIMEOUTS_S", (0.2, 0.2))
    monkeypatch.setattr(job_client, "RECONNECT_S", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        client.address = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with pytest.raises(ConnectionFailed, match=r"does not respond: timed out$"):
            client.job("x")


@pytest.mark.parametrize(
    ("status", "code", "expected"),
    [
        (JobStatus.SUCCEEDED, 0, 0),
        (JobStatus.FAILED, 2, 2),
        (JobStatus.FAILED, -9, 137),
        (JobStatus.FAILED, None, 1),
        (JobStatus.STOPPED, None, 143),
    ],
)
def test_the_exit_code_of_the_job_is_returned(
    status: JobStatus, code: int | None, expected: int
) -> None:
    job = JobDetails(type="SUBMISSION", status=status, entrypoint="", driver_exit_code=code)
    assert exit_code(job) == expected


def test_the_token_is_sent_even_if_ray_lacks_its_private_loader(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("RAY_AUTH_TOKEN", "abc")
    with_loader = ray_internals.authorization()
    monkeypatch.delattr("ray._raylet.AuthenticationTokenLoader")
    assert ray_internals.authorization() == with_loader == "Bearer abc"
