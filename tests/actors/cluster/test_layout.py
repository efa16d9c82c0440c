"""The choice of a node for each actor, and when an actor may move."""

import random

import pytest

from actors.cluster.demand import Demand, Fit, Nodes, RayNode
from actors.cluster.layout import Layout, are_clients_apart, lay_out
from actors.cluster.node_selector import NodeSelector, parse_for_hosts

THREE = Demand((NodeSelector(),) * 3, client_actors=1)


def nodes_with(**cpus: int) -> Nodes:
    return {name: RayNode({"name": name}, count) for name, count in cpus.items()}


def layout_of(demand: Demand, nodes: Nodes, *earlier: Layout) -> Layout:
    (layout,) = lay_out(demand, nodes, [earlier])
    return layout


def test_the_head_goes_to_the_clients() -> None:
    nodes = nodes_with(b=4, c=4, d=4) | {"a": RayNode({}, 4, is_head=True)}
    assert layout_of(THREE, nodes) == Layout(("b", "c", "d"), ("a",))


def test_a_cluster_that_restarts_with_new_ids_gets_the_same_machines() -> None:
    def addresses(ids: str) -> list[str]:
        nodes = {name: RayNode({}, 4, address=f"10.0.0.{8 + at}") for at, name in enumerate(ids)}
        layout = layout_of(THREE, dict(sorted(nodes.items())))
        return [nodes[name].address for name in layout.hosts + layout.clients]

    assert addresses("abcd") == addresses("zxwy")


def started(generation: str, *addresses: int) -> Nodes:
    """Return a node at each address. Their ids descend, and differ between generations."""
    return {
        f"{generation}{99 - number:06}{generation}": RayNode({}, 4, address=f"10.0.0.{address}")
        for number, address in enumerate(addresses)
    }


def addresses_of(layout: Layout, nodes: Nodes) -> list[str]:
    return [nodes[name].address for name in layout.hosts + layout.clients]


@pytest.mark.parametrize("nodes_per_machine", [1, 2])
def test_a_stored_layout_finds_its_machines_after_a_restart(nodes_per_machine: int) -> None:
    machines = sorted([*range(8)] * nodes_per_machine)
    before, after = started("a", *machines), started("b", *machines)
    demand = THREE._replace(client_actors=8)
    first = layout_of(demand, dict([*before.items()][-5:]))
    resumed = layout_of(demand, after, Layout.parse(str(first)))
    assert addresses_of(resumed, after) == addresses_of(first, before)
    assert len(resumed.nodes) == len(first.nodes)


def test_nodes_at_one_address_are_used_after_a_restart_as_they_were_before() -> None:
    def cpus(generation: str, *earlier: Layout) -> tuple[Layout, list[int]]:
        nodes = started(generation, *[1] * 5)
        nodes[min(nodes)] = nodes[min(nodes)]._replace(cpus=8)
        layout = layout_of(THREE._replace(client_actors=4), nodes, *earlier)
        return layout, [nodes[name].cpus for name in layout.hosts + layout.clients]

    first, before = cpus("a")
    assert cpus("b", Layout.parse(str(first)))[1] == before


def test_the_host_of_a_lost_node_displaces_nobody_at_its_address() -> None:
    nodes = started("a", *[1] * 5)
    before = layout_of(THREE, nodes)
    del nodes[before.hosts[0]]
    after = layout_of(THREE, nodes, before)
    assert (after.hosts[1:], after.clients) == (before.hosts[1:], before.clients)


def test_a_host_that_has_moved_stays_when_its_former_machine_rejoins() -> None:
    nodes = started("a", *range(5))
    first = layout_of(THREE, nodes)
    del nodes[first.hosts[0]]
    moved = layout_of(THREE, nodes, first)
    assert layout_of(THREE, nodes | started("b", 0), first, moved) == moved


def test_a_layout_of_release_1_1_has_no_addresses() -> None:
    assert Layout.parse("a1 b2 c3; d4 d4") == Layout(("a1", "b2", "c3"), ("d4", "d4"))


def test_only_the_host_of_a_lost_node_moves() -> None:
    before = Layout(("a", "b", "c"), ("d",))
    nodes = nodes_with(b=4, c=4, d=4, e=8)
    assert layout_of(THREE, nodes, before) == Layout(("e", "b", "c"), ("d",))


def test_clients_move_to_a_node_that_joins_and_the_hosts_stay() -> None:
    before = layout_of(THREE, nodes_with(b=4, c=4, d=4))
    after = layout_of(THREE, nodes_with(a=1, b=4, c=4, d=4), before)
    assert (after.hosts, after.clients) == (before.hosts, ("a",))


def test_further_hosts_displace_neither_hosts_nor_clients() -> None:
    nodes = nodes_with(a=4, b=4, c=4, d=4, e=4, f=4)
    small = layout_of(THREE, nodes)
    large = layout_of(THREE._replace(hosts=THREE.hosts[:1] * 5), nodes, small)
    assert (large.hosts[:3], large.clients) == (small.hosts, small.clients)


def test_clients_without_a_node_avoid_the_leader_even_if_it_has_most_room() -> None:
    layout = layout_of(THREE._replace(client_actors=4), nodes_with(a=8, b=2, c=2))
    assert layout == Layout(("a", "b", "c"), ("c",) * 4, cpus_per_client=0.25)


def test_a_node_that_will_be_killed_is_neither_the_head_nor_that_of_the_clients() -> None:
    nodes = nodes_with(b=4, c=4) | {"a": RayNode({}, 4, is_head=True)}
    (layout,) = lay_out(THREE, nodes, victims=[2])
    assert layout.hosts[2] not in ("a", *layout.clients)


def test_pinned_clients_share_the_cores_of_their_node_rather_than_join_a_host() -> None:
    nodes = {name: RayNode({}, 8, cores=2) for name in "abcd"}
    assert are_clients_apart([layout_of(THREE._replace(client_actors=4, is_pinned=True), nodes)])


def test_no_two_hosts_of_a_duet_share_a_node() -> None:
    duet = Demand(THREE.hosts * 2, client_actors=2, is_strict=True)
    nodes = nodes_with(**dict.fromkeys("abcdefg", 2))
    layouts = lay_out(duet, nodes, [[], []])
    assert [len(layout.hosts) for layout in layouts] == [3, 3]
    assert are_clients_apart(layouts)
    assert lay_out(duet, nodes_with(**dict.fromkeys("abcde", 2)), [[], []]) == []


def test_a_stored_layout_finds_its_nodes_by_the_ends_of_their_ids() -> None:
    nodes = nodes_with(**{f"node{name * 52}": 4 for name in "abcde"})
    _, *others = reversed(nodes)
    layout = Layout(tuple(others[:3]), (others[3],))
    assert layout_of(THREE, nodes, Layout.parse(str(layout))) == layout


@pytest.mark.parametrize("seed", range(3))
def test_any_layout_is_possible_as_good_as_the_fit_and_stable(seed: int) -> None:
    draw = random.Random(seed)
    selectors = ["", "", "rack=a", "rack!=a"]
    for _ in range(200):
        nodes = {
            name: RayNode({"rack": draw.choice("ab")}, draw.choice([1, 2, 8]))
            for name in "abcdefg"[: draw.randint(1, 7)]
        }
        hosts = parse_for_hosts(";".join(draw.choices(selectors, k=draw.choice([1, 3, 5]))))
        demand = Demand(hosts, NodeSelector.parse(draw.choice(selectors)), draw.randint(1, 4))
        fit, layouts = demand.fit(nodes), lay_out(demand, nodes)
        assert layouts or fit < Fit.CLIENTS_CROWDED
        for layout in layouts:
            for selector, name in zip(demand.actors, layout.hosts + layout.clients, strict=True):
                assert selector.matches(nodes[name].labels)
                for_clients = layout.cpus_per_client * layout.clients.count(name)
                assert layout.hosts.count(name) + for_clients <= nodes[name].cpus
            assert (len(set(layout.hosts)) == len(hosts)) == (fit >= Fit.HOSTS_APART)
            assert are_clients_apart(layouts) == (fit >= Fit.CLIENTS_CROWDED)
            assert layout_of(demand, nodes, layout) == layout
            for doubled in lay_out(demand._replace(client_actors=8), nodes, [layouts]):
                assert doubled.hosts == layout.hosts
                assert doubled.clients[: demand.client_actors] == layout.clients
