"""Which host names are answered, and which requests may start sweeps."""

from pathlib import Path

import pytest

from dashboards.app import activity, server
from dashboards.app.access import Access
from dashboards.app.result_index import ResultIndex
from experiments.errors import ArgumentError
from tests.support.pages.dashboard_server import PUBLIC


@pytest.mark.parametrize("name", ["hub.example", "Hub.Example:443", "https://hub.example/user/"])
@pytest.mark.parametrize("prefix", ["proxy/8050", "/proxy/8050/"])
def test_options_are_read_as_people_type_them(name: str, prefix: str) -> None:
    assert Access.parse("::1", [name], prefix) == Access("::1", ["hub.example"], "/proxy/8050")


@pytest.mark.parametrize("prefix", ["https://hub.example/proxy", "/a/../b", "/a?b", "/a#b"])
def test_a_prefix_that_is_not_a_path_is_refused(prefix: str) -> None:
    with pytest.raises(ArgumentError, match="prefix"):
        Access.parse("::1", [], prefix)


@pytest.mark.parametrize("name", ["", "*", "*.example", ".example", "a.example,b.example", "["])
def test_anything_but_a_single_host_name_is_refused(name: str) -> None:
    with pytest.raises(ArgumentError, match="allow-host"):
        Access.parse("::1", [name], "")


@pytest.mark.parametrize("host", ["127.0.0.1", PUBLIC.host])
def test_the_refusal_of_a_host_name_says_how_to_allow_it(host: str, tmp_path: Path) -> None:
    client = server.create(ResultIndex(tmp_path), Access(host, ["a.example"])).server.test_client()
    assert client.get("/", headers={"Host": "a.example:8443"}).status_code == 200
    refusal = client.get("/", headers={"Host": "b.example"})
    assert refusal.status_code == 400
    assert "--allow-host b.example" in refusal.text


@pytest.mark.parametrize(
    ("access", "headers", "can_start"),
    [
        (Access(), {"Origin": "http://localhost:9000"}, True),
        (Access(), {"Origin": "null"}, True),
        (Access(), {"Origin": "https://hub.example"}, False),
        (Access(), {"X-Forwarded-For": "127.0.0.1"}, False),
        (Access(), {"Forwarded": "proto=https"}, False),
        (Access(prefix="/proxy"), {}, False),
        (Access(allowed_hosts=["hub.example"]), {}, False),
        (PUBLIC._replace(allowed_hosts=["localhost"]), {}, False),
    ],
)
def test_only_a_direct_request_on_loopback_can_start_sweeps(
    access: Access, headers: dict[str, str], can_start: bool, tmp_path: Path
) -> None:
    results = ResultIndex(tmp_path)
    app = server.create(results, access).server
    with app.test_request_context(headers=headers):
        assert activity.can_start_suites(results) == can_start
    if not can_start:
        refusal = app.test_client().post("/activity/start", json={"name": "demo"}, headers=headers)
        assert "--prefix" in refusal.get_json()["error"]
        assert results.background.running is None
