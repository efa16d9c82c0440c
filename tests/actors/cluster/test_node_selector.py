"""Selectors of Ray nodes by their labels."""

import pytest

from actors.cluster.node_selector import NodeSelector, format_selectors, parse_for_hosts


@pytest.mark.parametrize(
    ("text", "matching", "others"),
    [
        ("role=host", [{"role": "host", "zone": "a"}], [{"role": "client"}, {}]),
        ("role!=client", [{"role": "host"}, {}], [{"role": "client"}]),
        ("role=host,zone!=b", [{"role": "host"}], [{"role": "host", "zone": "b"}, {"zone": "a"}]),
        ("role!=client,role!=head", [{"role": "host"}, {}], [{"role": "client"}, {"role": "head"}]),
        ("", [{}, {"role": "host"}], []),
    ],
)
def test_a_selector_matches_if_all_its_conditions_hold(
    text: str, matching: list[dict[str, str]], others: list[dict[str, str]]
) -> None:
    selector = NodeSelector.parse(text)
    assert all(map(selector.matches, matching))
    assert not any(map(selector.matches, others))


def test_each_host_may_have_its_own_selector() -> None:
    text = "zone=a; ; ray.io/node-id!=b,role=host"
    zone_a, anywhere, not_b = parse_for_hosts(text)
    assert zone_a == NodeSelector.parse(" zone = a ")
    assert anywhere == NodeSelector()
    assert not not_b.matches({"ray.io/node-id": "b", "role": "host"})
    assert format_selectors((zone_a, anywhere, not_b)) == text


@pytest.mark.parametrize(
    "text", ["role", "role=", "=x", "role=a b", "a=b,", "a==b", "a=b;c=d", "-a=b", "a=b c=d"]
)
def test_an_invalid_selector_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"^must "):
        NodeSelector.parse(text)
