import pytest

from experiments.errors import InputError
from experiments.runner.on_ray.duet_partners import duets_of
from experiments.suite import Suite, expand, load_suite


def test_partners_differ_only_in_their_protocol_and_their_clients() -> None:
    cases = {"J": {"protocol": "jpaxos", "clients": 5}, "S": {"protocol": "spaxos", "clients": 15}}
    axes = {"replicas": [3, 5], "request_bytes": [20, 200]}
    duets = duets_of(expand(Suite(name="s", repeats=2, axes=axes, cases=cases)))
    assert len(duets) == 8
    for duet in duets:
        assert [run.config.protocol for run in duet] == ["jpaxos", "spaxos"]
        assert (
            len({(run.repeat, run.config.replicas, run.config.request_bytes) for run in duet}) == 1
        )


def test_each_load_has_its_own_duet() -> None:
    axes = {"protocol": ["raft", "jpaxos"], "clients": [9, 1]}
    duets = duets_of(expand(Suite(name="s", axes=axes)))
    assert [[run.config.clients for run in duet] for duet in duets] == [[1, 1], [9, 9]]


@pytest.mark.parametrize(
    "other",
    ["profile=tcp-10mbit", "crash_model=full", "cores_per_host=1", "peak=true", "precision=5"],
)
def test_runs_that_would_share_cores_files_or_a_plan_are_no_duet(other: str, tmp_path) -> None:
    (path := tmp_path / "duet.toml").write_text('[base]\npairing = "duet"\n')
    assert load_suite(str(path)).base["pairing"] == "duet"
    with pytest.raises(InputError, match="in_turn"):
        load_suite(str(path), [other])
