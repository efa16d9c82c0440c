"""The lessons of the playground: questions, each with a script whose play answers it.

`experiments.teaching.narrator` derives the answer from what happens in the play. So a lesson claims
nothing itself, and stays right when a reader changes its script.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from experiments.teaching.playground import Script

REQUEST_BYTES = Script().request_bytes
"""Size of the requests of all lessons."""


class Lesson(NamedTuple):
    """A question, and a script to begin with."""

    key: str
    """Its name in links."""
    name: str
    title: str
    text: str
    script: Mapping[str, Any]


_BASICS = {"protocols": "jpaxos", "accept_to": "leader", "clients": 1}
"""One protocol, and as few messages as possible."""

_DUEL = (f"{10 + 0.8 * turn:.1f}ms suspect replica {1 + turn % 2}" for turn in range(9))
"""Each `Prepare` reaches the other candidate before that one has a quorum of promises."""

LESSONS = (
    Lesson(
        "1",
        "One request",
        "Who sends a request to the other hosts?",
        "In JPaxos, the leader receives the request and proposes it to all others. In S-Paxos, any "
        "host disseminates it, and the leader orders only its id.",
        {
            "accept_to": "leader",
            "hosts": 5,
            "clients": 1,
            "leader": 1,
            "duration_ms": 7,
            "one_request": True,
        },
    ),
    Lesson(
        "majority",
        "Why a majority?",
        "How many crashes can Paxos tolerate?",
        "A value is chosen once a quorum, here a majority, has accepted it. Three of the five "
        "hosts crash, one after the other.",
        {
            **_BASICS,
            "hosts": 5,
            "duration_ms": 100,
            "faults": "0.01 kill host 4; 0.02 kill host 3; 0.03 kill host 2; 0.07 restart host 2",
        },
    ),
    Lesson(
        "3",
        "The leader crashes",
        "What happens when the leader crashes?",
        "Without a leader, no request is ordered. The others miss its heartbeats and suspect it, "
        "and one of them runs phase 1 with a higher ballot.",
        {"duration_ms": 90, "faults": "0.012 kill host 0; 0.06 restart host 0"},
    ),
    Lesson(
        "survivor",
        "The request that survives",
        "Can a crash lose a value that was chosen?",
        "All hosts have accepted the value, so it is chosen. But the leader crashes before their "
        "votes arrive, so no host has learned that.",
        {**_BASICS, "hosts": 5, "duration_ms": 60, "faults": "0.0055 kill host 0"},
    ),
    Lesson(
        "raft",
        "Raft and Paxos",
        "What does a new leader do with old entries?",
        "The last request reaches all hosts but host 1. Then the leader crashes, and host 1 starts "
        "an election. Paxos elects it, and the promises report the missing value. Raft refuses it, "
        "because its log is out of date, so another host must time out.",
        {
            **_BASICS,
            "protocols": "raft,jpaxos",
            "hosts": 5,
            "duration_ms": 75,
            "faults": "0.0045 cut host 0 from host 1; 0.0055 kill host 0; 0.03 suspect replica 1",
        },
    ),
    Lesson(
        "two-leaders",
        "Two leaders, one truth",
        "Can two leaders choose different values?",
        "A partition isolates the leader. It keeps proposing, while the majority elects another "
        "leader with a higher ballot.",
        {
            **_BASICS,
            "hosts": 5,
            "clients": 3,
            "duration_ms": 150,
            "faults": "0.01 cut host 0; 0.12 heal",
        },
    ),
    Lesson(
        "late",
        "The late message",
        "What if a proposal from an old leader arrives late?",
        "The network delays the leader's last proposals, and then the leader crashes. They arrive "
        "after the others have promised a higher ballot.",
        {
            **_BASICS,
            "duration_ms": 90,
            "faults": "0.003 slow host 0 by 70ms; 0.0055 kill host 0",
        },
    ),
    Lesson(
        "candidates",
        "Two candidates",
        "What if two hosts run phase 1 at the same time?",
        "Each preempts the other with a higher ballot: dueling proposers. This is safe, but it can "
        "go on forever. No deterministic protocol guarantees termination in an asynchronous system "
        "with crashes (Fischer, Lynch and Paterson, 1985).",
        {
            **_BASICS,
            "duration_ms": 40,
            "faults": "; ".join(("0.005 kill host 0", *_DUEL)),
        },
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
        "4",
        "Break it yourself",
        "Can you make two replicas disagree?",
        "Click a host, a link or a message to inject a fault. Then go back in time and try "
        "another one.",
        {"hosts": 5, "clients": 5, "duration_ms": 120},
    ),
)
"""In the order of a lecture. The numbered keys are those of released links."""
