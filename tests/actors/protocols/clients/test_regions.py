"""Regions: delays between hosts and clients, and their effect on latency."""

from pathlib import Path

import pytest

from actors.protocols.clients.regions import TABLES, normal_form, parse
from actors.protocols.config import WorkloadConfig
from actors.simulation.run import simulate_run

CUSTOM_TABLE = "paris tokyo 220, paris ohio 90, tokyo ohio 150"


def test_hosts_and_client_actors_are_assigned_to_regions_in_turn() -> None:
    regions = parse(CUSTOM_TABLE)
    assert [regions.name(number) for number in range(4)] == ["paris", "tokyo", "ohio", "paris"]
    assert (regions.delay_ms(0, 1), regions.delay_ms(2, 1), regions.delay_ms(0, 3)) == (110, 75, 0)
    assert regions.nearest_among(5, range(5)) == [2]
    assert regions.nearest_among(0, range(5)) == [0, 3]


def test_without_regions_all_hosts_are_equally_near() -> None:
    assert parse("").nearest_among(1, range(3)) == [0, 1, 2]
    assert parse("").delay_ms(0, 1) == 0


@pytest.mark.parametrize("name", TABLES)
def test_named_tables_have_five_regions(name: str) -> None:
    assert len(parse(name).names) == 5


@pytest.mark.parametrize(
    "text",
    [
        " paris tokyo  220.0, ohio paris 90 , tokyo ohio 150, ",
        "paris tokyo 220ms\nparis ohio 90 ms\ntokyo ohio 0.15 s\n",
        "paris,tokyo,220\r\nparis,ohio,90\r\ntokyo,ohio,150\r\n",
        '"paris","tokyo","220"\n"paris","ohio","90"\n"tokyo","ohio","150"\n',
        "paris;tokyo;220;\nparis;ohio;90;\ntokyo;ohio;150;",
        "paris\ttokyo\t220\nparis\tohio\t90\ntokyo\u00a0ohio\u202f150",
    ],
)
def test_a_table_may_have_any_separators_and_units(text: str) -> None:
    assert normal_form(text) == CUSTOM_TABLE


def test_a_named_table_keeps_its_name() -> None:
    assert [normal_form(text) for text in ("aws-2020 ", "AWS 2021", "")] == [
        *("aws-2020", "aws-2021", "")
    ]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (
            "aws",
            r"'aws' must be two regions \(one word each\) and a round-trip time in ms, as in "
            "paris tokyo 220.5, or aws-2020, aws-2021",
        ),
        ("a a 3", "'a a 3' must be two regions"),
        ("a b x", "'a b x' must be two regions"),
        ("a b -3", "'a b -3' must be two regions"),
        ("a b 3, a c", "'a c' must be two regions"),
        ("a b 10.1s", "10.1s must be a round trip from 0 to 10,000 ms"),
        ("a b 3, b a 4", "b and a have two round trips"),
        ("a b 3, b c 4", "there is no round trip between a and c"),
    ],
)
def test_an_invalid_table_is_rejected(text: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        parse(text)


def _mean_ms(protocol: str, replicas: int) -> list[float]:
    """Return the mean latency of the clients of each AWS region in virtual time, in ms."""
    config = WorkloadConfig(
        protocol=protocol,
        replicas=replicas,
        regions="aws-2020",
        network_delay_ms=0.1,
        clients=5,
        client_actors=5,
        window=64,
        dissemination_window=64,
        retransmit_timeout_ms=1000,
        catch_up_delay_ms=1000,
        fetch_delay_ms=1000,
    )
    run = simulate_run(config, load_s=10)
    return [
        1e3 * table.latency_sum_s.sum() / table.completed.sum() for table in run.latencies.values()
    ]


@pytest.mark.parametrize("replicas", [3, 5])
@pytest.mark.long
def test_latencies_match_the_round_trips_between_regions(replicas: int) -> None:
    """Hosts execute a request when a majority has accepted it. They never wait for its payload."""
    regions, majority = parse("aws-2020"), replicas // 2 + 1
    hosts = range(replicas)

    def path_ms(*numbers: int) -> float:
        return sum(map(regions.delay_ms, numbers, numbers[1:], strict=False))

    def quorum(times: list[float]) -> float:
        return sorted(times)[majority - 1]

    for client, measured in enumerate(_mean_ms("jpaxos", replicas)):
        accepted = quorum([path_ms(0, host, 0) for host in hosts])
        assert measured == pytest.approx(path_ms(client, 0, client) + accepted, abs=3)
    for client, measured in enumerate(_mean_ms("spaxos", replicas)):
        (origin, *_) = regions.nearest_among(client, range(replicas))
        stable = quorum([path_ms(origin, host, 0) for host in hosts])
        executed = quorum([max(path_ms(0, host, origin), path_ms(0, origin)) for host in hosts])
        assert measured == pytest.approx(path_ms(client, origin, client) + stable + executed, abs=3)


@pytest.mark.parametrize(
    "text", ["aws-2020: california, virginia, oregon", "AWS 2020 :California,VIRGINIA, oregon,"]
)
def test_regions_are_picked_from_a_preset_in_the_given_order(text: str) -> None:
    table = "california virginia 59.9, california oregon 21.1, virginia oregon 72.5"
    assert normal_form(text) == table


@pytest.mark.parametrize("picked", ["paris, ireland", "ireland", "irland, california"])
@pytest.mark.parametrize("preset", TABLES)
def test_a_wrong_pick_lists_the_regions_of_the_preset(preset: str, picked: str) -> None:
    with pytest.raises(ValueError, match=", ".join(parse(preset).names)):
        parse(f"{preset}: {picked}")


def test_a_region_is_picked_only_once() -> None:
    with pytest.raises(ValueError, match="tokyo is chosen twice"):
        parse("aws-2020: tokyo, oregon, Tokyo")


def test_a_table_may_name_a_region_like_a_preset() -> None:
    assert normal_form("aws-2020: tokyo 20") == "aws-2020: tokyo 20"


@pytest.mark.parametrize("page", ["guides/sweeps.md", "reference/settings.md"])
@pytest.mark.parametrize("preset", TABLES)
def test_the_manual_lists_the_regions_of_each_preset(preset: str, page: str) -> None:
    text = (Path(__file__).parents[4] / "docs" / page).read_text()
    assert ", ".join(f"`{name}`" for name in parse(preset).names) in text
