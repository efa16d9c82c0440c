"""The comparison of the ways to offload a leader is fair."""

from itertools import combinations

from actors.protocols.clients import regions
from experiments.model.capacity import batch_settings
from experiments.suite import load_suite
from experiments.suite.region_file import expand

PRICES = [*load_suite("design_prices").points()]


def test_a_design_has_one_configuration_for_its_peaks_and_its_prices() -> None:
    found: dict[tuple, set[tuple]] = {}
    for name in ("designs", "design_prices"):
        for config, fixed in load_suite(name).asked():
            names = batch_settings(config)
            keys = names.window, names.size, names.delay, "accept_to", "protocol_options"
            assert fixed >= {*keys}, "no search may choose them"
            design = config.protocol, config.groups, config.group_replicas
            found.setdefault(design, set()).add(tuple(getattr(config, key) for key in keys))
    assert [*map(len, found.values())] == [1] * 6


def test_a_single_leader_is_in_the_best_region_of_aws_2020() -> None:
    """A request takes a round trip to the leader, and one from there to the second nearest host."""
    (text,) = {each.regions for each in PRICES} - {""}
    places, published = regions.parse(text), regions.parse(expand("aws-2020"))
    for pair in combinations(range(5), 2):
        same = (published.names.index(places.name(each)) for each in pair)
        assert places.delay_ms(*pair) == published.delay_ms(*same)
    delays = [sorted(places.delay_ms(leader, each) for each in range(5)) for leader in range(5)]
    latencies = [sum(each) / 5 + each[2] for each in delays]
    assert latencies[0] == min(latencies)
