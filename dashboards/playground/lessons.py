"""The lessons of the playground: questions, each with a short simulation that answers it.

The answer to a question is not stored here. `experiments.extras.teaching.narrator` derives it from
the play, so that it stays right when a reader changes the script.

`faults` in a script is a list of "<time> <action>", separated by semicolons. A time without a unit
is in seconds. "cut" disconnects a host, "heal" reconnects all, and "suspect replica 1" makes that
replica suspect the leader, so that it tries to lead. `requests` says when a host receives a
request. In the comments, A and B are the values that these requests become.

Readers share plays as links, which hold the key of a lesson and its script.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple


class Lesson(NamedTuple):
    """A question, and a script to begin with."""

    key: str
    """The lesson's name in links. A number is only a name, not the lesson's position."""
    name: str
    """The short name in the list of lessons."""
    title: str
    """The question that the lesson answers."""
    text: str
    """The introduction, which says what to watch."""
    script: Mapping[str, Any]
    """The fields of `experiments.extras.teaching.playground.Script` that the lesson sets."""
    part: str = ""
    """The heading under which the lesson is listed."""
    for_hosts: Mapping[str, Mapping[str, Any]] = {}
    """Overrides of the script's settings, by the host count that a reader chooses."""


_JPAXOS = {"protocols": "jpaxos"}

_BASICS = {**_JPAXOS, "accept_to": "leader", "clients": 1}
"""One protocol, and as few messages as possible: votes go only to the leader."""

_FIVE_HOSTS = {**_BASICS, "hosts": 5}

_ONE_REQUEST = {"hosts": 5, "leader": 1, "one_request": True}

_RAFT = {"protocols": "raft", "clients": 1}

_GROUPS = {"protocols": "raft", "hosts": 5, "groups": 0, "clients": 5}
"""One Raft group for each host."""

_DUEL = [f"{10 + 0.8 * turn:.1f}ms suspect replica {1 + turn % 2}" for turn in range(9)]
"""Faults that make hosts 1 and 2 run phase 1 in turn, every 0.8 ms from 10 ms on.

Each `Prepare` reaches the other candidate before that one has a quorum of promises.
"""


def _lose_majority(hosts: int) -> dict[str, str]:
    """Return faults that crash hosts until no majority is left, and then restart the last one."""
    survivors = hosts // 2  # One fewer than a majority.
    crashed = list(reversed(range(survivors, hosts)))
    kills = [f"{0.01 * turn:g} kill host {host}" for turn, host in enumerate(crashed, 1)]
    return {"faults": "; ".join([*kills, f"0.07 restart host {crashed[-1]}"])}


_THREE_BALLOTS = (
    # Host 0 and its value A reach only host 4.
    *(f"0.5ms cut host 0 from host {host}" for host in (1, 2, 3)),
    # Host 1 leads hosts 2 and 3. Only it learns that B is chosen.
    "3ms cut host 0; 3ms cut host 1 from host 4; 4ms suspect replica 1; 10.5ms cut host 1",
    # Host 2 leads hosts 3 and 4.
    "14ms suspect replica 2",
)
"""Faults after which the third leader finds both A and B among its promises."""

_FIGURE_8 = (
    # (a) Host 0 leads term 2, and its entry A reaches only host 1.
    "0.5ms suspect replica 0",
    *(f"9ms cut host 0 from host {host}" for host in (2, 3, 4)),
    # (b) It crashes. Host 4 wins term 3, and its entry reaches nobody.
    "11ms kill host 0; 12ms heal; 13ms suspect replica 4; 15.5ms cut host 4; 17ms kill host 4",
    # (c) Host 0 returns and wins term 4. It repairs the log of host 2, one entry at a time.
    "18ms heal; 18ms restart host 0; 28ms suspect replica 0; 30.5ms cut host 0 from host 3",
)
"""The faults for steps (a) to (c) of figure 8 in the Raft paper, shared by both endings."""


def _figure_8_script(*faults: str) -> dict[str, Any]:
    """Return the script of figure 8 of the Raft paper, with the faults of one ending."""
    script = {**_RAFT, "hosts": 5, "leader": 1, "requests": "8.5ms host 0", "small_repairs": True}
    return {**script, "duration_ms": 50, "faults": "; ".join((*_FIGURE_8, *faults))}


_PAXOS_LESSONS = (
    Lesson(
        "one-value",
        "One value",
        "How does Paxos choose one value?",
        "This is single-decree Paxos: one instance. In phase 1, a host gets a quorum to promise "
        "its ballot. In phase 2, it gets a quorum to accept its value. Click a message to open it.",
        {
            **_FIVE_HOSTS,
            "duration_ms": 12,
            "faults": "1ms suspect replica 1",
            "requests": "5ms host 1",
        },
    ),
    Lesson(
        "majority",
        "Why a majority?",
        "How many crashes can Paxos tolerate?",
        "A value is chosen once a quorum has accepted it. Any two majorities share a host, so a "
        "majority is a quorum. Hosts crash one after the other, until too few remain.",
        {**_FIVE_HOSTS, "duration_ms": 100, **_lose_majority(5)},
        for_hosts={str(hosts): _lose_majority(hosts) for hosts in (3, 7)},
    ),
    Lesson(
        "3",
        "The leader crashes",
        "What happens when the leader crashes?",
        "A ballot is a number that belongs to one host. To lead, a host picks a higher one, and "
        "asks the others to promise that they will reject all lower ones: phase 1.",
        {**_JPAXOS, "duration_ms": 90, "faults": "0.012 kill host 0; 0.06 restart host 0"},
    ),
    Lesson(
        "survivor",
        "The request that survives",
        "Can a crash lose a value that was chosen?",
        "All hosts have accepted the value, so it is chosen. But the leader crashes before their "
        "votes arrive, so no host has learned that.",
        {**_FIVE_HOSTS, "duration_ms": 60, "faults": "0.0055 kill host 0"},
    ),
    Lesson(
        "two-leaders",
        "Two leaders, one truth",
        "Can two leaders choose different values?",
        "A partition isolates the leader, which keeps proposing. The majority elects another "
        "leader. Compare their values in the same instance: which one can get a quorum?",
        {
            **_FIVE_HOSTS,
            "clients": 2,
            "duration_ms": 75,
            "faults": "0.5ms cut host 0; 55ms heal",
            "requests": "0ms host 0, 47ms host 1",
        },
    ),
    Lesson(
        "highest-ballot",
        "The highest ballot",
        "What if the promises report different values?",
        "Two hosts accept A. Then B is chosen with a higher ballot. Which must the next leader "
        "propose? Careless Paxos ignores ballots.",
        {
            **_FIVE_HOSTS,
            "clients": 2,
            "protocols": "jpaxos,careless_paxos",
            "duration_ms": 28,
            "faults": "; ".join(_THREE_BALLOTS),
            "requests": "0ms host 0, 8ms host 1",
        },
    ),
    Lesson(
        "late",
        "The late message",
        "What if a proposal from an old leader arrives late?",
        "The network delays the leader's last proposals, and then the leader crashes. Compare "
        "their ballot with the one that the others have promised when they arrive. Which value is "
        "decided in instance 2 by then?",
        {
            **_BASICS,
            "clients": 2,
            "duration_ms": 90,
            "faults": "0.003 slow host 0 by 70ms; 0.0055 kill host 0",
        },
    ),
    Lesson(
        "candidates",
        "Two candidates",
        "What if two hosts run phase 1 at the same time?",
        "Each preempts the other with a higher ballot. This is safe, but it can go on forever: no "
        "deterministic protocol guarantees a decision in an asynchronous system in which one host "
        "may crash (Fischer, Lynch and Paterson, 1985).",
        {**_BASICS, "duration_ms": 40, "faults": "; ".join(("0.005 kill host 0", *_DUEL))},
    ),
)

_RAFT_LESSONS = (
    Lesson(
        "split-vote",
        "A split vote",
        "What if two election timers expire at the same time?",
        "Raft's ballots are called terms. Any host may be a candidate in a term, but each has only "
        "one vote in it. The leader crashes: watch the election timers of the others.",
        {**_RAFT, "duration_ms": 150, "faults": "0.0075 kill host 0", "seed": 27},
    ),
    Lesson(
        "old-log",
        "An old log",
        "Why does this candidate lose?",
        "A host votes only for a candidate whose log is at least as up to date as its own. Host 0 "
        "is cut off while the others commit an entry of a higher term. Then it campaigns.",
        {
            **_RAFT,
            "duration_ms": 100,
            "faults": "3.5ms cut host 0; 10ms suspect replica 1; 16ms kill host 1; 17ms heal; "
            "30ms suspect replica 0",
        },
    ),
    Lesson(
        "log-repair",
        "Log repair",
        "How does a leader repair the log of a follower?",
        "Each AppendEntries names the entry before its own. A follower that lacks it rejects the "
        "message, and the leader lowers its nextIndex until the logs match. Watch host 0.",
        {
            **_RAFT,
            "duration_ms": 30,
            "faults": "0.5ms cut host 0; 2ms kill host 0; 3ms suspect replica 1; 16ms heal; "
            "16ms restart host 0; 18ms suspect replica 2",
            "requests": "0ms host 0",
        },
    ),
    Lesson(
        "raft",
        "Raft and Paxos",
        "What does a new leader do with old entries?",
        "The last request reaches all hosts but host 1. Then the leader crashes, and host 1 wants "
        "to lead. In Paxos, the promises report the missing value. Raft elects another host.",
        {
            **_FIVE_HOSTS,
            "protocols": "raft,jpaxos",
            "duration_ms": 75,
            "faults": "0.0045 cut host 0 from host 1; 0.0055 kill host 0; 0.03 suspect replica 1",
        },
    ),
    Lesson(
        "figure-8",
        "Figure 8",
        "Is an entry safe once a majority stores it?",
        "Not if it is of an earlier term. This is figure 8 of the Raft paper, (a) to (d); S1 to S5 "
        "are hosts 0 to 4. Watch A at index 2. Unlike in the paper, index 1 is of term 2.",
        _figure_8_script(
            "30.5ms cut host 0 from host 1",
            # (d) Host 0 crashes before its own entry has spread. Host 4 returns and wins term 5.
            "33.5ms kill host 0; 34ms restart host 4; 38ms suspect replica 4",
        ),
    ),
    Lesson(
        "figure-8e",
        "Figure 8, the other end",
        "When is an entry of an earlier term safe?",
        "Once a majority stores a later entry of the leader's own term. This is (e) of figure 8: "
        "host 0 gets that far before it crashes. Can host 4 still win, and overwrite A?",
        _figure_8_script("35.5ms kill host 0; 37ms restart host 4; 47ms suspect replica 4"),
    ),
)

_OFFLOADING_LESSONS = (
    Lesson(
        "load",
        "The leader's load",
        "Which host limits the throughput?",
        "The leader sends each request to all other hosts, which send back only votes. Requests "
        "queue at its uplink, while theirs are idle.",
        {**_FIVE_HOSTS, "clients": 3, "network_mbit_s": 16, "duration_ms": 50},
    ),
    Lesson(
        "1",
        "One request",
        "Who sends a request to the other hosts?",
        "In JPaxos, the leader proposes the request to all others. In S-Paxos, any host "
        "disseminates it, and the leader proposes only its id. Click a message to look inside.",
        {**_ONE_REQUEST, "accept_to": "leader", "clients": 1, "duration_ms": 7},
    ),
    Lesson(
        "2",
        "Many clients",
        "What if the leader's uplink is saturated?",
        "Closed-loop clients send their next request as soon as they get a reply. Compare the "
        "throughput, then remove the bandwidth limit and compare again.",
        {"clients": 24, "network_mbit_s": 16, "duration_ms": 160},
    ),
    Lesson(
        "mencius",
        "Taking turns",
        "What if every host leads?",
        "In Mencius, the hosts own the instances in turn. Host 2 has no clients, so it skips its "
        "own. Then it crashes. Can the others go on without a host that only skipped?",
        {"protocols": "mencius", "clients": 2, "duration_ms": 60, "faults": "0.0105 kill host 2"},
    ),
    Lesson(
        "groups",
        "Groups",
        "What if every host leads a log of its own?",
        "Multi-Raft splits the keys among groups, each with its own log and leader. A cell is a "
        "host's replica of one group: g2 is group 2. Compare how much the hosts send.",
        {**_GROUPS, "network_mbit_s": 16, "duration_ms": 80},
    ),
    Lesson(
        "groups-of-three",
        "Groups of three",
        "What if each group is on only three hosts?",
        "A leader sends each request to only two followers, however many hosts there are. Then two "
        "hosts crash, one after the other. Can every group go on?",
        {
            **_GROUPS,
            "group_replicas": 3,
            "duration_ms": 220,
            "faults": "30ms kill host 1; 140ms kill host 2",
        },
    ),
)

_FREE_PLAY = Lesson(
    "4",
    "Break it yourself",
    "Can you make two replicas disagree?",
    "Click a host, a link or a message to inject a fault. Then go back in time and try another.",
    {"hosts": 5, "clients": 5, "duration_ms": 120},
)

_PARTS = {
    "Paxos": _PAXOS_LESSONS,
    "Raft": _RAFT_LESSONS,
    "Offloading the leader": _OFFLOADING_LESSONS,
    "On your own": (_FREE_PLAY,),
}

LESSONS = tuple(
    lesson._replace(part=part) for part, lessons in _PARTS.items() for lesson in lessons
)
"""All lessons, in the order of a lecture."""
