"""Every quorum of promises shares a replica with every quorum of votes."""

import itertools

import pytest

from actors.protocols.quorums import Grid, Majority, Quorums, bits

SIZES = (1, 3, 5, 7, 9)


@pytest.mark.parametrize("kind", [Majority, Grid])
@pytest.mark.parametrize("replicas", SIZES)
def test_each_quorum_of_promises_intersects_each_quorum_of_votes(
    kind: type[Quorums], replicas: int
) -> None:
    quorums = kind(replicas)  # type: ignore[call-arg]
    sets = range(1 << replicas)
    promising = [each for each in sets if quorums.can_promise(each)]
    deciding = [each for each in sets if quorums.can_decide(each)]
    assert promising
    assert deciding
    assert all(one & other for one in promising for other in deciding)


@pytest.mark.parametrize("kind", [Majority, Grid])
@pytest.mark.parametrize("replicas", SIZES)
def test_quorums_survive_only_the_tolerated_number_of_crashes(
    kind: type[Quorums], replicas: int
) -> None:
    quorums = kind(replicas)  # type: ignore[call-arg]
    all_replicas = range(replicas)
    for crashed in itertools.combinations(all_replicas, quorums.crashes_tolerated):
        survivors = bits(set(all_replicas) - set(crashed))
        assert quorums.can_promise(survivors)
        assert quorums.can_decide(survivors)
    too_many = itertools.combinations(all_replicas, quorums.crashes_tolerated + 1)
    remaining = [bits(set(all_replicas) - set(crashed)) for crashed in too_many]
    assert not all(
        quorums.can_promise(survivors) and quorums.can_decide(survivors) for survivors in remaining
    )


def test_a_grid_is_as_square_as_possible() -> None:
    assert [[*column] for column in Grid(9).columns] == [[0, 3, 6], [1, 4, 7], [2, 5, 8]]
    assert [[*column] for column in Grid(5).columns] == [[0, 2], [1, 3]]
    tolerated = [Grid(replicas).crashes_tolerated for replicas in (3, 5, 9, 15, 25)]
    assert tolerated == [1, 1, 2, 2, 4]
