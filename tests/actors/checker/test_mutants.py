"""Tests of mutants, which patch a bug into a protocol, and of the search for failing seeds."""

import itertools
import math
from inspect import signature
from pkgutil import resolve_name

import pytest

import paxoscope
from actors.checker.mutant import HUNT_S, JPAXOS, Mutant, cases, find_failing_seed
from actors.checker.mutants import MUTANTS, limits
from actors.checker.scenarios import Case, run_case
from actors.checker.violations import checker_of
from actors.protocols.log.log import Entry
from actors.protocols.quorums import Quorums
from experiments.extras.checking.seeds import cases as cases_of_seeds

QUICK = (
    "quorum-short", "dedup-dropped", "unstable-proposed", "accepted-erased", "accepted-forgotten",
    "accepted-moved-up", "executed-when-accepted", "lead-without-catch-up", "lowest-view-learnt",
    "earlier-view-counted", "longest-log-wins", "late-message-truncates", "relay-speaks-for-all",
    "row-incomplete", "old-proposal-relayed", "sent-before-synced", "votes-not-replayed",
    "lease-for-a-former-leader", "reads-no-more", "cut-beyond-stable",
)  # fmt: skip
"""Some mutants of each kind that the first cases find."""

SEEDS_MAX = 300


def _named(name: str) -> Mutant:
    return next(mutant for mutant in MUTANTS if mutant.name == name)


def test_mutants_have_unique_names() -> None:
    assert len({mutant.name for mutant in MUTANTS}) == len(MUTANTS) >= 12


def _current_method(mutant: Mutant) -> object:
    """Return the method that is now in place of the original one."""
    return resolve_name(f"{mutant.original.__module__}:{mutant.original.__qualname__}")


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_a_mutant_is_active_only_within_its_context(mutant: Mutant) -> None:
    assert _current_method(mutant) is mutant.original
    with mutant.patched():
        assert _current_method(mutant) is mutant.faulty
    assert _current_method(mutant) is mutant.original


def test_a_mutant_is_named_and_described_by_its_function() -> None:
    mutant = _named("stale-accept")
    assert mutant.what == "an Accept of a lower view counts in the present one"


def test_an_exception_removes_the_mutant() -> None:
    before = vars(Entry)["has_quorum"]
    with pytest.raises(ZeroDivisionError), _named("quorum-short").patched():
        raise ZeroDivisionError
    assert vars(Entry)["has_quorum"] is before


def test_assertions_are_disabled_only_within_the_context() -> None:
    """So the checkers have to find an instance with two decided values."""
    entry = Entry()
    entry.accept(2, b"a")
    with _named("quorum-short").patched():
        entry.accept(1, b"b")
    entry.accept(2, b"a")
    with pytest.raises(AssertionError):
        entry.accept(1, b"b")


@pytest.mark.sampled(every=13)
@pytest.mark.parametrize("name", QUICK)
def test_a_mutant_is_found_and_its_cases_pass_without_it(name: str) -> None:
    mutant = _named(name)
    catch = find_failing_seed(mutant, SEEDS_MAX, seconds=math.inf)
    assert catch is not None
    assert catch.case == next(itertools.islice(cases(mutant), catch.seeds - 1, None))
    for case in itertools.islice(cases(mutant), catch.seeds):
        assert run_case(case).problems == []


@pytest.mark.release
@pytest.mark.timeout(4 * HUNT_S)  # That is CPU time, and other tests share the cores.
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_every_mutant_is_found(mutant: Mutant) -> None:
    assert find_failing_seed(mutant) is not None


@pytest.mark.sampled(every=11, first=6)
@pytest.mark.parametrize(
    ("name", "protocol"),
    [
        ("read-after-a-column", "compartmentalized"),
        ("lease-since-its-grant", "jpaxos"),
        ("read-at-a-new-leader", "jpaxos"),
        ("late-read-index", "jpaxos"),
        ("promise-too-large", "jpaxos"),
        ("probe-unanswered", "spaxos"),
        ("promises-not-replayed", "jpaxos"),
        ("checkpoint-ends-at-a-gap", "pigpaxos"),
        ("backoff-without-limit", "spaxos"),
        ("timeout-never-reset", "jpaxos"),
        ("rows-and-columns-mixed-up", "compartmentalized"),
        ("collections-kept", "pigpaxos"),
        ("awaited-relays-kept", "pigpaxos"),
        ("leader-replaced-by-one", "spaxos"),
        ("accepted-told-as-decided", "jpaxos"),
        ("next-index-never-lowered", "raft"),
        ("mismatch-acknowledged", "raft"),
        ("two-votes-in-a-term", "raft"),
        ("vote-not-stored", "raft"),
        ("longer-log-preferred", "raft"),
        ("pre-vote-without-check-quorum", "raft"),
        ("election-without-pre-votes", "raft"),
        ("timeout-without-randomness", "raft"),
        ("former-holder-counted", "spaxos"),
        ("source-never-given-up", "spaxos"),
        ("implicit-skip", "mencius"),
        ("skip-not-synced", "mencius"),
        ("revoked-suggestion-accepted", "mencius"),
        ("revoker-ignores-votes", "mencius"),
        ("revoker-proposes-request", "mencius"),
        ("revocation-promise-not-stored", "mencius"),
        ("chunks-of-two-snapshots", "jpaxos"),
        ("same-holder-asked-again", "jpaxos"),
        ("dead-successor-awaited", "raft"),
        ("proposals-kept-without-limit", "jpaxos"),
        ("batches-kept-without-limit", "spaxos"),
        ("ids-kept-without-limit", "spaxos"),
        ("snapshot-kept-for-a-dead-receiver", "spaxos"),
        ("lost-batch-queried-for-ever", "spaxos"),
        ("snapshot-without-replies", "jpaxos"),
        ("ids-kept-while-recovering", "spaxos"),
        ("former-holder-of-a-new-origin", "spaxos"),
    ],
)
def test_the_default_check_finds_a_mutant(name: str, protocol: str) -> None:
    """To save time, run only the cases with one of the mutant's scenarios."""
    mutant = _named(name)
    seeds = signature(paxoscope.check).parameters["seeds"].default
    default = cases_of_seeds([protocol], (), seeds, "all")
    likely = (case for case in default if case.scenario in mutant.scenarios)
    with mutant.patched():
        failed = next((case for case in likely if run_case(case).problems), None)
    assert failed is not None
    assert run_case(failed).problems == []


@pytest.mark.long
@pytest.mark.parametrize(
    "mutant",
    [each for each in MUTANTS if each.faulty.__module__ == limits.__name__],
    ids=lambda mutant: mutant.name,
)
def test_the_default_check_finds_a_bug_at_each_limit(mutant: Mutant) -> None:
    test_the_default_check_finds_a_mutant(mutant.name, "spaxos")


@pytest.mark.sampled(every=12, first=8)
@pytest.mark.parametrize(
    ("name", "protocol"),
    [
        ("query-taken-as-proof", "jpaxos"),
        ("query-taken-as-proof", "spaxos"),
        ("incarnations-not-recovered", "jpaxos"),
        ("late-promise-counted", "spaxos"),
        ("skips-not-replayed", "mencius"),
        ("fill-not-replayed", "mencius"),
        ("late-fill-accepted", "mencius"),
        ("cut-promise-taken-as-whole", "mencius"),
        ("revoker-ignores-no-ops", "mencius"),
        ("checkpoint-without-last-vote", "jpaxos"),
        ("term-of-follower-ignored", "raft"),
        ("idle-leader-replaced", "raft"),
        ("checkpoint-without-candidate", "raft"),
        ("checkpoint-raises-views", "jpaxos"),
        ("checkpoint-without-no-ops", "mencius"),
        ("snapshot-ends-at-a-gap", "spaxos"),
        ("snapshot-hides-a-gap", "spaxos"),
        ("log-truncated-during-a-transfer", "jpaxos"),
        ("snapshots-spliced", "spaxos"),
    ],
)
@pytest.mark.parametrize("count", [1, pytest.param(2, marks=pytest.mark.long)])
def test_several_of_the_first_300_cases_find_a_mutant(name: str, protocol: str, count: int) -> None:
    """So the default check does not depend on one lucky seed."""
    mutant = _named(name)
    first = itertools.islice(cases_of_seeds([protocol], (), itertools.count(1), "all"), 300)
    likely = (case for case in first if case.scenario in mutant.scenarios)
    with mutant.patched():
        failed = [*itertools.islice((case for case in likely if run_case(case).problems), count)]
    assert [run_case(case).problems for case in failed] == count * [[]]


@pytest.mark.long
@pytest.mark.parametrize("name", ["answer-of-an-earlier-term", "snapshot-without-its-leader"])
def test_several_cases_of_the_default_check_find_a_mutant_of_an_extra_scenario(name: str) -> None:
    """An extra scenario runs once per rotation: only eight times in the first 300 cases."""
    mutant = _named(name)
    seeds = signature(paxoscope.check).parameters["seeds"].default
    default = cases_of_seeds(["raft"], (), seeds, "all")
    likely = (case for case in default if case.scenario in mutant.scenarios)
    with mutant.patched():
        failed = [*itertools.islice((case for case in likely if run_case(case).problems), 3)]
    assert [run_case(case).problems for case in failed] == [[], [], []]


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("name", ["acknowledged-while-recovering", "stable-while-recovering"])
def test_the_general_generator_finds_a_mutant_that_no_scenario_was_written_for(name: str) -> None:
    assert _named(name).scenarios == ("swarm",)
    assert find_failing_seed(_named(name), SEEDS_MAX, seconds=math.inf) is not None


@pytest.mark.system
def test_clients_that_linger_at_a_dead_host_are_found_although_they_get_their_replies() -> None:
    catch = find_failing_seed(_named("dead-host-awaited"), SEEDS_MAX, seconds=math.inf)
    assert "client actor" in catch.problem


@pytest.mark.system
def test_execution_after_a_gap_is_found_in_the_log_before_a_snapshot() -> None:
    mutant = _named("executed-after-gap")
    catch = find_failing_seed(mutant, SEEDS_MAX, seconds=math.inf)
    assert catch is not None
    with mutant.patched():
        problem, *_ = run_case(catch.case).problems
    assert " before a snapshot executes " in problem


@pytest.mark.system
def test_a_key_lost_in_a_snapshot_is_found_before_any_client_reads_it() -> None:
    with _named("snapshot-short-of-a-key").patched():
        found = (run_case(Case(seed, "spaxos", 5, "full")).problems for seed in range(SEEDS_MAX))
        assert any({*map(checker_of, each)} == {"state", "verdict"} for each in found)


@pytest.mark.long
def test_a_key_lost_in_a_snapshot_is_found_although_a_later_write_restores_it() -> None:
    with _named("snapshot-short-of-a-key").patched():
        found = (run_case(Case(seed, "spaxos", 5, "full")).problems for seed in range(SEEDS_MAX))
        assert any({*map(checker_of, each)} == {"state"} for each in found)


def test_the_search_stops_after_the_maximum_number_of_seeds() -> None:
    harmless = Mutant(Entry.has_quorum, ("none",), JPAXOS, (3, 5), _is_chosen)
    assert find_failing_seed(harmless, seeds_max=2) is None


def _is_chosen(entry: Entry, quorums: Quorums) -> bool:
    return entry.votes.view == entry.accepted_view and quorums.can_decide(entry.votes.voters)


@pytest.mark.long
def test_the_search_is_deterministic() -> None:
    mutant = _named("accept-in-lower-view")
    assert (
        find_failing_seed(mutant, SEEDS_MAX, seconds=math.inf)
        == find_failing_seed(mutant, SEEDS_MAX)
        is not None
    )
