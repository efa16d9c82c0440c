"""Each lesson of the playground shows what it promises, in virtual time."""

import re
from functools import cache

import pytest

from actors.simulation.recording import ReplicaState
from dashboards.playground.lessons import LESSONS, Lesson
from experiments.extras.teaching.playground import play, read_script
from tests.support.captions import caption, claims, false_claims, told
from tests.support.mentions import mentions
from tests.support.pages.playground import Play, terms

WITH_ONE_LOG = [each for each in LESSONS if "groups" not in each.script]
"""The lessons whose captions `false_claims` can check. `test_groups` checks the others."""


@cache
def lesson(key: str, protocol: str = "jpaxos", hosts: str = "") -> Play:
    (found,) = [each for each in LESSONS if each.key == key]
    script = {
        **found.script,
        **found.for_hosts.get(hosts, {}),
        **({"hosts": hosts} if hosts else {}),
    }
    return play(protocol, read_script({name: str(value) for name, value in script.items()}))


def protocols(each: Lesson) -> list[str]:
    return str(each.script.get("protocols", "jpaxos,spaxos")).split(",")


def states(a_play: Play, at_ms: float) -> dict[int, ReplicaState]:
    """Return the states of the hosts that are up."""
    latest = {host: state for at, host, state in a_play["states"] if at <= at_ms}
    return {host: state for host, state in latest.items() if state is not None}


def leaders(a_play: Play, at_ms: float) -> set[int]:
    return {host for host, state in states(a_play, at_ms).items() if state.is_leader}


def replies(a_play: Play, from_ms: float, to_ms: float) -> int:
    return sum(from_ms < at <= to_ms for at, _ in a_play["completed"])


def proposals(a_play: Play) -> set[tuple[int, int, str]]:
    """Return the instance, the ballot and the value of each proposal."""
    rows = (a_play["contents"][each[-1]] for each in a_play["messages"] if each[2] == "Propose")
    return {(instance, view, value) for view, instance, value, _ in rows}


def fault_ms(a_play: Play, verb: str) -> list[float]:
    return [at for at, event, *_ in a_play["faults"] if event == verb]


def story(a_play: Play, at_ms: float) -> str:
    """Return what the story says at this time."""
    return str(dict(a_play["story"])[at_ms])


def elected_ms(a_play: Play, host: int) -> float:
    return float(min(at for at, *_ in a_play["states"] if host in leaders(a_play, at)))


@pytest.mark.parametrize("each", LESSONS, ids=lambda each: each.name)
@pytest.mark.sampled(every=6)
def test_every_lesson_ends_with_replicas_that_agree(each: Lesson) -> None:
    for protocol in protocols(each):
        assert (lesson(each.key, protocol)["safety"] == "ok") == (protocol != "careless_paxos")


def test_the_path_begins_with_paxos_and_reaches_spaxos_after_the_load_of_the_leader() -> None:
    shown = [protocols(each) for each in LESSONS]
    load = [each.key for each in LESSONS].index("load")
    assert shown[0] == shown[load] == ["jpaxos"]
    assert min(at for at, names in enumerate(shown) if "spaxos" in names) == load + 1
    ((_, sent),) = told(lesson("load"), "sent_most")
    assert (sent.host, sent.share > 90) == (0, True)


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("each", WITH_ONE_LOG, ids=lambda each: each.name)
def test_every_caption_is_true_at_every_step_and_fits_the_screen(each: Lesson) -> None:
    for protocol in protocols(each):
        a_play = lesson(each.key, protocol)
        assert [*false_claims(a_play)] == []
        assert max(len(text) for _, text in (*a_play["story"], *a_play["updates"])) <= 280


def test_a_divergence_is_announced_when_a_second_value_is_learned() -> None:
    careless, correct = (lesson("highest-ballot", each) for each in ("careless_paxos", "jpaxos"))
    first_learned_ms: dict[str, float] = {}
    for at, _, state in careless["states"]:
        for instance, _, value in state.learned if state else ():
            if instance == 1:
                first_learned_ms.setdefault(value, at)
    assert 0 < first_learned_ms["B"] < first_learned_ms["A"] == careless["verdict_ms"]
    assert correct["verdict_ms"] == correct["duration_ms"]


@pytest.mark.parametrize("each", LESSONS, ids=lambda each: each.name)
def test_no_caption_counts_other_votes_than_the_picture(each: Lesson) -> None:
    """That includes a leader that is cut off while it collects votes."""
    for protocol in protocols(each):
        a_play = lesson(each.key, protocol)
        for at, text in (*a_play["story"], *a_play["updates"]):
            for said in re.findall(r"(\d+) of \d+ votes", text):
                hosts = states(a_play, at).values()
                shown = {cell.votes.bit_count() for host in hosts for cell in host.accepted}
                assert int(said) in shown, (at, text)


def test_a_caption_that_outlives_its_state_is_found() -> None:
    """Without updates, a caption gives host 2 the higher ballot while host 1 has it."""
    assert [*false_claims({**lesson("candidates"), "updates": []})]


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_one_request_begins_with_empty_logs_and_is_chosen_before_it_is_learned(
    protocol: str,
) -> None:
    a_play = lesson("1", protocol)
    before = states(a_play, -0.5).values()
    assert {(each.first_undecided, each.accepted) for each in before} == {(1, ())}
    assert a_play["first_instance"] == 1
    ((chosen_ms, chosen),), ((learned_ms, learned),) = (
        told(a_play, "chosen"),
        told(a_play, "learned"),
    )
    assert (chosen.instance, chosen.value) == (learned.instance, learned.value) == (1, "A")
    assert chosen_ms < learned_ms


def test_work_goes_on_after_two_of_five_crashes_and_stops_after_the_third() -> None:
    a_play = lesson("majority")
    _, second, third = fault_ms(a_play, "kill")
    (restart,) = fault_ms(a_play, "restart")
    assert replies(a_play, second, third) > 0
    assert replies(a_play, third + 2, restart) == 0
    (waiting,) = states(a_play, restart - 1)[0].accepted
    assert (waiting.votes.bit_count(), a_play["votes_needed"]) == (2, 3)
    assert replies(a_play, restart, 1e9) > 0
    stalled = claims(story(a_play, third))["cannot_decide"]
    assert (stalled.votes, stalled.all, stalled.needed) == (2, 5, 3)


@pytest.mark.parametrize("hosts", [3, 5, 7])
def test_one_crash_too_many_stalls_any_number_of_hosts(hosts: int) -> None:
    a_play = lesson("majority", hosts=str(hosts))
    *tolerated, last = fault_ms(a_play, "kill")
    assert len(tolerated) == hosts // 2
    assert [at for at, _ in told(a_play, "cannot_decide")] == [last]
    assert [at for at, _ in told(a_play, "campaign")] == [at for at, _ in told(a_play, "reported")]
    assert replies(a_play, last + 5, 1e9) > 0
    assert [*false_claims(a_play)] == []


@pytest.mark.parametrize("key", ["one-value", "highest-ballot"])
def test_single_decree_paxos_runs_both_phases_in_one_instance(key: str) -> None:
    a_play = lesson(key)
    assert {instance for instance, _, _ in proposals(a_play)} == {1}
    steps = [told(a_play, step)[-1][0] for step in ("campaign", "elected", "learned")]
    assert steps == sorted(set(steps))


def test_two_leaders_propose_different_values_in_one_instance_and_only_one_is_chosen() -> None:
    a_play = lesson("two-leaders")
    ((at, _),), (heal,) = told(a_play, "conflict"), fault_ms(a_play, "heal")
    assert leaders(a_play, at) == leaders(a_play, heal) == {0, 1}
    (old,), (new,) = (states(a_play, at)[host].accepted for host in (0, 1))
    assert (old.instance, old.value, new.instance, new.value) == (1, "A", 1, "B")
    assert [each[1:] for each in a_play["chosen"] if each[0] > 0] == [(1, 1, "B"), (2, 1, "A")]
    assert [each.votes for each in states(a_play, heal)[0].accepted] == [0b1]
    ((_, replaced),) = told(a_play, "replaced")
    assert (replaced.hosts, replaced.old, replaced.value) == ({0}, "A", "B")
    assert leaders(a_play, heal + 10) == {1}


@pytest.mark.parametrize(("protocol", "value"), [("jpaxos", "B"), ("careless_paxos", "A")])
def test_only_the_value_of_the_highest_ballot_keeps_replicas_in_agreement(
    protocol: str, value: str
) -> None:
    a_play = lesson("highest-ballot", protocol)
    promises = [m for m in a_play["messages"] if m[1:3] == ("r2", "PrepareOk") and m[6]]
    assert [a_play["contents"][each[-1]][2] for each in promises] == [
        "B in instance 1 with ballot 1",
        "A in instance 1 with ballot 0",
    ]
    assert proposals(a_play) == {(1, 0, "A"), (1, 1, "B"), (1, 2, value)}
    learned = {each.value for at, _, state in a_play["states"] if at > 0 for each in state.learned}
    assert learned == {"B", value}
    said = {key for _, text in a_play["story"] for key in claims(text)}
    assert ("found_highest" in said) == (value == "B") != ("disagreement" in said)


def test_late_proposals_of_the_old_leader_are_refused_after_the_election() -> None:
    a_play = lesson("late")
    elected = elected_ms(a_play, 1)
    refused = [a_play["messages"][number - a_play["first"]] for number in a_play["refused"]]
    assert {message[1] for message in refused} == {"r1", "r2"}
    for sender, receiver, kind, _, sent, _, arrived, row in refused:
        view, instance, value, _ = a_play["contents"][row]
        assert (sender, kind, view) == ("r0", "Propose", 0)
        assert sent < elected < arrived
        assert mentions(story(a_play, arrived)) == {
            "host 0",
            "host 1",
            "host 2",
            "ballot 0",
            "ballot 1",
        }
        known = states(a_play, arrived)[int(receiver[-1])]
        assert instance < known.first_undecided
        (decided,) = {each[2] for each in proposals(a_play) if each[:2] == (instance, 1)}
        assert decided != value, "accepting it would do no harm"


def test_two_candidates_preempt_each_other_until_one_waits() -> None:
    a_play = lesson("candidates")
    first, second, third, *_ = fault_ms(a_play, "suspect")
    elected = elected_ms(a_play, 1)
    campaigns = [claims(story(a_play, at))["campaign"] for at in (first, second, third)]
    assert [(each.host, each.view) for each in campaigns] == [(1, 1), (2, 2), (1, 4)]
    last = claims(caption(a_play, fault_ms(a_play, "suspect")[-1]))
    assert (last["campaign"].view, last["higher"].other, last["higher"].other_view) == (13, 2, 11)
    assert mentions(story(a_play, elected)) == {"ballot 13", "host 1"}
    views = [state.view for at, _, state in a_play["states"] if state and first < at < elected]
    assert len(set(views)) >= 8
    assert not any(leaders(a_play, at) for at, *_ in a_play["states"] if first < at < elected)
    assert leaders(a_play, elected) == {1}
    assert replies(a_play, elected, 1e9) > 0


def test_a_decided_request_survives_although_nobody_learned_it() -> None:
    a_play = lesson("survivor")
    (crash,) = fault_ms(a_play, "kill")
    before = states(a_play, crash - 0.1)
    instance = before[0].first_undecided
    accepted = [each.accepted[0].instance for each in before.values() if each.accepted]
    assert accepted == [instance] * 5, "all have accepted it, none knows that it is decided"
    elected = elected_ms(a_play, 1)
    assert claims(story(a_play, crash)).keys() >= {"chosen", "unlearned"}
    found = claims(story(a_play, elected))["found"]
    assert (found.instance, found.value) == (instance, before[0].accepted[0].value)
    assert states(a_play, elected)[1].accepted[0].instance == instance
    assert states(a_play, elected + 5)[1].first_undecided > instance


@pytest.mark.parametrize(("protocol", "found"), [("raft", "entry 2"), ("jpaxos", "instance 2")])
def test_a_new_leader_of_raft_counts_votes_only_for_its_own_entry(
    protocol: str, found: str
) -> None:
    a_play = lesson("raft", protocol)
    (crash,) = fault_ms(a_play, "kill")
    before = states(a_play, crash - 0.1)
    ends = {host: state.accepted[-1].instance for host, state in before.items()}
    assert ends == {0: 2, 1: 1, 2: 2, 3: 2, 4: 2}, "host 1 has missed the last request"
    (host,), is_raft = leaders(a_play, a_play["duration_ms"]), protocol == "raft"
    assert (host == 1) != is_raft, "only Paxos elects a host with an older log"
    elected = elected_ms(a_play, host)
    assert found in mentions(story(a_play, elected))
    leader = states(a_play, elected)[host]
    in_own_view = {each.instance: each.view == leader.view for each in leader.accepted}
    assert in_own_view == ({2: False, 3: True} if is_raft else {2: True})
    end = leader.accepted[-1].instance + 1
    ((at, learned),) = told(a_play, "learned")
    assert states(a_play, at)[host].first_undecided == end == learned.instance + 1
    assert (leader.accepted[-1].value == "no-op") == is_raft


def test_a_host_without_a_link_to_the_leader_is_not_counted_as_a_voter() -> None:
    for protocol in ("raft", "jpaxos"):
        a_play = lesson("raft", protocol)
        (cut,) = fault_ms(a_play, "cut")
        assert claims(story(a_play, cut), is_raft=protocol == "raft")["can_decide"].votes == 4


def test_two_election_timers_split_the_vote_and_the_next_term_has_a_leader() -> None:
    a_play = lesson("split-vote", "raft")
    assert fault_ms(a_play, "suspect") == [], "the timers expire by themselves"
    ((split_ms, split),), ((elected_at, elected),) = told(a_play, "split"), told(a_play, "elected")
    assert {each.host for _, each in told(a_play, "voted_itself")} == {1, 2}
    assert (split.view, elected.view) == (1, 2)
    assert split_ms < elected_at
    assert replies(a_play, elected_at, 1e9) > 0


def test_a_log_of_the_same_length_loses_by_its_last_term_and_is_overwritten() -> None:
    a_play = lesson("old-log", "raft")
    ((at, refusal),) = told(a_play, "older_term")
    assert (refusal.hosts, refusal.other, refusal.other_view, refusal.view) == ({2}, 0, 0, 1)
    assert terms(a_play, at)[::2] == [[0, 0], [0, 1]]
    assert [(when, each.host) for when, each in told(a_play, "lost")] == [(at, 0)]
    assert [(each.hosts, each.instance) for _, each in told(a_play, "replaced")] == [({0}, 2)]


def test_a_leader_lowers_next_index_after_each_rejection_until_the_logs_match() -> None:
    a_play = lesson("log-repair", "raft")
    rejected, lowered = told(a_play, "mismatch"), told(a_play, "backs_up")
    assert [(each.hosts, each.instance) for _, each in rejected] == [({0}, 2), ({0}, 1)]
    assert [(each.hosts, each.instance) for _, each in lowered] == [({0}, 2), ({0}, 1)]
    ((replaced_ms, replaced),) = told(a_play, "replaced")
    assert rejected[0][0] < lowered[0][0] < rejected[1][0] < lowered[1][0] < replaced_ms
    assert (replaced.old, terms(a_play, lowered[1][0])[0]) == ("A", [0])
    assert terms(a_play, replaced_ms) == [[1, 1, 2]] * 3
    assert "CatchUpQuery" not in a_play["kinds"]


def test_a_duplicate_request_in_the_raft_log_is_explained() -> None:
    a_play = lesson("raft", "raft")
    assert [value for *_, value in a_play["chosen"][1:5]] == ["A", "B", "no-op", "B"]
    ((_, repeated),) = told(a_play, "repeated")
    assert (repeated.value, repeated.other_instance, repeated.instance) == ("B", 2, 4)


def test_figure_8_loses_a_request_that_a_majority_has_stored() -> None:
    """The logs are those of the paper from index 2 on. Index 1 is the no-op of term 2."""
    a_play = lesson("figure-8", "raft")
    a, b, c = fault_ms(a_play, "kill")
    assert terms(a_play, a) == [[2, 2], [2, 2], [2], [2], [2]]
    assert terms(a_play, b) == [[2, 2], [2, 2], [2], [2], [2, 3]]
    assert terms(a_play, c) == [[2, 2, 4], [2, 2], [2, 2], [2], [2, 3]]
    assert terms(a_play, a_play["duration_ms"])[1:] == [[2, 3, 5]] * 4
    (stored_ms, stored), *_ = told(a_play, "uncommitted")
    ((lost_ms, lost),) = told(a_play, "replaced")
    assert (stored.instance, stored.other_view) == (lost.instance, lost.other_view) == (2, 2)
    assert b < stored_ms < c < lost_ms
    assert lost.old == "A"
    assert "A" not in {value for *_, value in a_play["chosen"]}


def test_in_figure_8e_an_entry_of_the_leaders_term_commits_the_request_and_bars_the_rival() -> None:
    a_play = lesson("figure-8e", "raft")
    *_, e = fault_ms(a_play, "kill")
    assert terms(a_play, e) == [[2, 2, 4]] * 3 + [[2], [2, 3]]
    assert [each[1:] for each in a_play["chosen"] if each[-1] == "A"] == [(2, 2, "A")]
    assert [(each.host, each.view) for _, each in told(a_play, "lost")] == [(4, 5)]
    assert told(a_play, "replaced") == []


def test_the_crash_of_an_idle_owner_stalls_all_hosts_of_mencius_until_it_is_revoked() -> None:
    a_play = lesson("mencius", "mencius")
    (crash,) = fault_ms(a_play, "kill")
    ((skipped_ms, skipped),) = told(a_play, "skipped")
    (gap_ms, gap), *_ = told(a_play, "gap")
    ((closed_ms, closed),) = told(a_play, "gap_closed")
    assert skipped.host == gap.host == closed.host == gap.instance % 3 == 2
    assert (closed.instance, closed.value) == (gap.instance, "no-op")
    assert skipped_ms < crash < gap_ms < closed_ms
    assert "Revoke" in {each.kind for _, each in told(a_play, "own_message")}
    periods = (0, crash), (gap_ms, closed_ms), (closed_ms, 1e9)
    assert [replies(a_play, *each) > 0 for each in periods] == [True, False, True]


def test_a_restarted_leader_does_not_take_the_lead_back() -> None:
    """If it did, readers would take that for a rule of Paxos."""
    for protocol in ("jpaxos", "spaxos"):
        a_play = lesson("3", protocol)
        (restart,) = fault_ms(a_play, "restart")
        assert leaders(a_play, restart) == leaders(a_play, a_play["duration_ms"]) == {1}
