"""An HTTP client that submits, reads and stops the jobs of a Ray cluster.

It talks only to Ray's dashboard on the head node, so no other port of the cluster has to be open.
It uses Ray's own client only to submit, and turns all errors into one-line messages.
"""

import http
import logging
import os
import re
import time
from collections.abc import Callable
from contextlib import suppress
from http.client import BadStatusLine
from ipaddress import ip_address
from itertools import chain
from typing import Any
from urllib.parse import urlsplit

import requests
from ray.exceptions import AuthenticationError
from ray.job_submission import JobDetails, JobStatus, JobSubmissionClient
from requests.utils import get_environ_proxies, select_proxy

from actors.cluster.demand import Nodes, RayNode
from experiments.errors import (
    EXIT_FAILED,
    EXIT_TERMINATED,
    ConnectionFailed,
    InputError,
    NotOnHeadError,
)
from experiments.runner.on_ray import ray_internals
from experiments.runner.on_ray.ray_connection import TOKEN_HINT

POLL_S = 1.0

TIMEOUTS_S = (5.0, 20.0)
"""The timeouts to connect and to get a response. A busy head is slow to respond."""

UPLOAD_BYTES_S_MIN = 25_000
"""An upload extends both timeouts by the time that it takes at this rate."""

FILE_TIMEOUT_S = 600

RECONNECT_S = 60.0
"""How long to retry a request after the connection was lost."""

JOB_ID = r"[A-Za-z0-9_-]+"
"""The pattern of a job ID. Other characters could change a URL."""

_NODES_MAX = 10_000
"""The most nodes that Ray lists. By default it lists 100."""

_OUTAGES = (
    http.HTTPStatus.TOO_MANY_REQUESTS,
    http.HTTPStatus.BAD_GATEWAY,
    http.HTTPStatus.SERVICE_UNAVAILABLE,
    http.HTTPStatus.GATEWAY_TIMEOUT,
)
"""The statuses with which a gateway reports a lost connection, or a head reports overload."""


class RayJobClient:
    """Submits, reads and stops the jobs of the cluster at `address`, such as http://HEAD:8265.

    Every method, and the constructor, raises ConnectionFailed if the head does not respond, and
    InputError if it refuses the request, or if the address is not Ray's dashboard. If the
    connection is lost later, read-only methods retry for `RECONNECT_S` if the client `reconnects`.
    """

    def __init__(self, address: str, *, reconnects: bool = True) -> None:
        self.address = address.rstrip("/")
        self._reconnects = reconnects
        self._has_responded = False
        self._session = requests.Session()
        # With `trust_env`, `requests` would replace the token by a password of ~/.netrc.
        self._session.trust_env = False
        # So the user's certificates and proxies must be passed on explicitly.
        certificates = os.environ.get("REQUESTS_CA_BUNDLE") or os.environ.get("CURL_CA_BUNDLE")
        self._session.verify = certificates or True
        try:
            self._session.proxies = _proxies_for(self.address)
            mode = self._request("GET", "/api/authentication_mode").json()["authentication_mode"]
        except ConnectionFailed as error:
            hint = "use the address of Ray's dashboard on the head, by default port 8265"
            raise ConnectionFailed(f"{error}; {hint}") from error
        except (LookupError, TypeError, ValueError) as error:
            reason = "not Ray's dashboard, such as http://HEAD:8265"
            raise InputError(f"{self._address_for_errors}: {reason}") from error
        self._has_responded = True
        # The header is set even if it is empty, because otherwise Ray's client adds its own.
        self._session.headers["Authorization"] = _authorization() if mode == "token" else ""

    def ray_version(self) -> str:
        """Return the version of Ray that the cluster runs."""
        return str(self._request("GET", "/api/version").json()["ray_version"])

    def submit(
        self,
        job_id: str,
        entrypoint: str,
        runtime_env: dict[str, Any] | None = None,
        metadata: dict[str, str] | None = None,
    ) -> None:
        """Start a job. Uploads the working directory of its runtime environment."""
        os.environ["RAY_API_SERVER_ADDRESS"] = self.address  # Ray prefers it to its argument.
        logging.disable(logging.INFO)  # Ray logs every upload.
        try:
            _Submitter(self.address, self._session, self._send_for_ray).submit_job(
                submission_id=job_id,
                entrypoint=entrypoint,
                runtime_env=runtime_env,
                metadata=metadata,
            )
        except OSError as error:
            raise self._unreachable_error(error) from error
        except RuntimeError as error:
            raise InputError(
                f"{self._address_for_errors}: {' '.join(str(error).split())}"
            ) from error
        finally:
            logging.disable(logging.NOTSET)

    def job(self, job_id: str) -> JobDetails:
        """Return the state of a job."""
        return JobDetails(**self._request("GET", _job_path(job_id)).json())

    def jobs(self) -> list[JobDetails]:
        """Return the state of all submitted jobs that decode, also of other programs."""
        jobs = []
        for fields in self._request("GET", "/api/jobs/").json():
            with suppress(TypeError, ValueError):
                jobs.append(JobDetails(**fields))
        return [job for job in jobs if job.submission_id]

    def nodes(self) -> Nodes:
        """Return the live nodes that have CPUs."""
        return {
            node["node_id"]: RayNode(node.get("labels") or {}, cpus)
            for node in self._live_nodes()
            if (cpus := int(node["resources_total"].get("CPU", 0)))
        }

    def node_ips(self) -> set[str]:
        """Return the IP addresses of the live nodes."""
        return {node["node_ip"] for node in self._live_nodes()}

    def wait(self, job_id: str) -> JobDetails:
        """Return the state of a job once it has ended."""
        while not (job := self.job(job_id)).status.is_terminal():
            time.sleep(POLL_S / 5)
        return job

    def log(self, job_id: str) -> str:
        """Return all that a job has printed so far."""
        return str(self._request("GET", f"{_job_path(job_id)}/logs").json()["logs"])

    def stop(self, job_id: str) -> None:
        """Send SIGTERM to a job. Ray kills what is left of it after 3 s."""
        self._request("POST", f"{_job_path(job_id)}/stop")

    def read_result_file(self, job: JobDetails, name: str) -> bytes | None:
        """Return a file of the result folder of a job, or None if there is none.

        The job has linked the folder into Ray's log directory, under its own ID.
        """
        if job.driver_node_id is None:  # It has not started.
            return None
        query = {
            "node_id": job.driver_node_id,
            "filename": f"{job.submission_id}/{name}",
            "lines": -1,  # The whole file.
            "timeout": FILE_TIMEOUT_S,
        }
        try:
            content = self._request("GET", "/api/v0/logs/file", params=query).content
        except ConnectionFailed as error:
            if "A file is not found" in str(error):  # Ray reports that as an internal error.
                return None
            raise
        return content or None  # Ray sometimes serves a missing file as empty.

    def list_result_files(self, job: JobDetails) -> list[str]:
        """Return the relative paths of the files in the result folder of a job, two levels deep."""
        if job.driver_node_id is None:  # It has not started.
            return []
        paths: list[str] = []
        for pattern in ("*", "*/*"):
            query = {"node_id": job.driver_node_id, "glob": f"{job.submission_id}/{pattern}"}
            by_kind = self._request("GET", "/api/v0/logs", params=query).json()["data"]["result"]
            paths.extend(chain.from_iterable(by_kind.values()))
        files = [path for path in paths if not path.endswith("/")]
        return [path.removeprefix(f"{job.submission_id}/") for path in files]

    def _live_nodes(self) -> list[dict[str, Any]]:
        answer = self._request("GET", "/api/v0/nodes", params={"limit": _NODES_MAX}).json()
        return [node for node in answer["data"]["result"]["result"] if node["state"] == "ALIVE"]

    def _request(self, method: str, path: str, **options: Any) -> requests.Response:
        """Return the response to a request, unless it is an error."""
        response = self._send(method, path, **options)
        if response.ok:
            return response
        if response.status_code in (http.HTTPStatus.UNAUTHORIZED, http.HTTPStatus.FORBIDDEN):
            has_sent_one = bool(self._session.headers.get("Authorization"))
            reason = "rejects this token" if has_sent_one else "needs a token"
            raise InputError(f"{self._address_for_errors}: {reason}; {TOKEN_HINT}")
        reason = _reason(response)
        if response.status_code >= http.HTTPStatus.INTERNAL_SERVER_ERROR:
            raise ConnectionFailed(f"{self._address_for_errors}: internal error: {reason}")
        is_unknown = response.status_code == http.HTTPStatus.NOT_FOUND
        raise (NotOnHeadError if is_unknown else InputError)(
            f"{self._address_for_errors}: {reason}"
        )

    def _send_for_ray(self, method: str, path: str, **options: Any) -> requests.Response:
        """Send a request of Ray's own client, which asks whether the head has a package."""
        response = self._send(method, path, **options)
        if response.ok or (method, response.status_code) == ("GET", http.HTTPStatus.NOT_FOUND):
            return response
        raise InputError(f"{self._address_for_errors}: {_reason(response)}")

    def _send(self, method: str, path: str, **options: Any) -> requests.Response:
        """Return the head's response to a request. Raise ConnectionFailed if there is none."""
        upload_s = len(options.get("data") or b"") / UPLOAD_BYTES_S_MIN
        connect_s, response_s = (timeout_s + upload_s for timeout_s in TIMEOUTS_S)
        is_repeatable = method == "GET" and self._has_responded and self._reconnects
        until_s = time.monotonic() + (RECONNECT_S if is_repeatable else 0.0)
        while True:
            try:
                response = self._session.request(
                    method, self.address + path, timeout=(connect_s, response_s), **options
                )
            except ValueError:  # The address is malformed.
                raise
            except requests.RequestException as error:
                if time.monotonic() >= until_s:
                    raise self._unreachable_error(error) from error
            else:
                if response.status_code not in _OUTAGES:
                    return response
                if time.monotonic() >= until_s:
                    reason = _reason(response)
                    raise ConnectionFailed(f"{self._address_for_errors}: is unavailable: {reason}")
            time.sleep(POLL_S)

    def _unreachable_error(self, error: BaseException) -> Exception:
        """Return the error that the user sees for a request without a response."""
        while error.__context__:  # `requests` wraps the first cause in several long messages.
            error = error.__context__
        if isinstance(error, BadStatusLine) and not isinstance(error, ConnectionError):
            return InputError(f"{self._address_for_errors}: not a web server")
        return ConnectionFailed(f"{self._address_for_errors}: does not respond: {error}")

    @property
    def _address_for_errors(self) -> str:
        """The address, and the proxy if there is one: the response may come from the proxy."""
        proxy = select_proxy(self.address, self._session.proxies)
        if not proxy:
            return self.address
        without_password = re.sub("//.*@", "//", proxy)
        way_out = f"set no_proxy={urlsplit(self.address).hostname} to avoid it"
        return f"{self.address} through the proxy {without_password} ({way_out})"


class _Submitter(JobSubmissionClient):
    """Ray's own client, which leaves its requests to `RayJobClient`."""

    def __init__(
        self, address: str, session: requests.Session, send: Callable[..., requests.Response]
    ) -> None:
        self._send = send
        super().__init__(address, headers={"Authorization": str(session.headers["Authorization"])})

    def _do_request(
        self,
        method: str,
        endpoint: str,
        *,
        data: bytes | None = None,
        json_data: dict[str, Any] | None = None,
        **options: Any,
    ) -> requests.Response:
        return self._send(method, endpoint, data=data, json=json_data, **options)


def _reason(response: requests.Response) -> str:
    """Return why a request has failed: Ray's last line, or else the status."""
    text = response.text.strip()
    if not text or text.startswith("<"):  # Gateways send a page of HTML.
        return f"HTTP {response.status_code} {response.reason}".strip()
    return text.splitlines()[-1]  # The end of a traceback.


def _authorization() -> str:
    """Return the header with the token that Ray would send, if there is any."""
    try:
        return ray_internals.authorization()
    except AuthenticationError as error:  # Such as a wrong RAY_AUTH_TOKEN_PATH.
        first_sentence, _, _ = str(error).partition(". ")
        raise InputError(first_sentence) from error


def _proxies_for(address: str) -> dict[str, str]:
    """Return the proxies of the environment for an address; none for this machine."""
    host = urlsplit(address).hostname or ""
    is_this_machine = host == "localhost"
    with suppress(ValueError):  # The host is a name, not an IP address.
        is_this_machine = ip_address(host).is_loopback
    return {} if is_this_machine else get_environ_proxies(address)


def has_failed(job: JobDetails) -> bool:
    """Return whether a job has ended with an error. A stopped job has not."""
    return bool(job.status == JobStatus.FAILED)


def exit_code(job: JobDetails) -> int:
    """Return the exit code of a job that has ended, as a shell would."""
    if job.status == JobStatus.SUCCEEDED:
        return 0
    if job.status == JobStatus.STOPPED:
        return EXIT_TERMINATED
    code = job.driver_exit_code or EXIT_FAILED
    return code if code > 0 else 128 - code  # A negative code is the number of a signal.


def _job_path(job_id: str) -> str:
    if not re.fullmatch(JOB_ID, job_id):
        raise InputError(f"{job_id!r}: not a job ID, such as paxoscope-0123456789ab")
    return f"/api/jobs/{job_id}"
