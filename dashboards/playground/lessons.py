"""The lessons of the playground: questions, each with a script whose play answers it.

`experiments.teaching.narrator` tells the answer from what happens in the play. So a lesson claims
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

_BIDS = (f"{10 + 0.8 * bid:.1f}ms suspect replica {1 + bid % 2}" for bid in range(9))
"""Each reaches the other candidate before that has its promises."""

LESSONS = (
    Lesson(
        "1",
        "One request",
        "Who copies your request to the other hosts?",
        "In JPaxos a request goes to the leader, which copies it. In S-Paxos it goes to any host, "
        "which copies it, and the leader only orders its id.",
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
        "How many hosts may crash before work stops?",
        "A value is decided when a majority has voted for it. Hosts crash one after the other.",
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
        "Without a leader nothing is ordered. The others notice that it is silent.",
        {"duration_ms": 90, "faults": "0.012 kill host 0; 0.06 restart host 0"},
    ),
    Lesson(
        "survivor",
        "The request that survives",
        "Can a crash lose a request that was accepted?",
        "All hosts have accepted it, but only the leader would have learnt that. It crashes just "
        "before.",
        {**_BASICS, "hosts": 5, "duration_ms": 60, "faults": "0.0055 kill host 0"},
    ),
    Lesson(
        "raft",
        "Raft and Paxos",
        "What must a new leader do before it may decide?",
        "The last request has reached all hosts but host 1. Then the leader crashes, and host 1 "
        "wants to lead. The Raft paper would not elect it. Here its voters send what it lacks.",
        {
            **_BASICS,
            "protocols": "raft,jpaxos",
            "hosts": 5,
            "duration_ms": 50,
            "faults": "0.0045 cut host 0 from host 1; 0.0055 kill host 0; 0.03 suspect replica 1",
        },
    ),
    Lesson(
        "two-leaders",
        "Two leaders, one truth",
        "Can two leaders decide different things?",
        "The leader is cut off from the others. It does not know, and goes on.",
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
        "What if a message of an old leader arrives late?",
        "The network delays the last proposals of the leader. Then the leader crashes.",
        {
            **_BASICS,
            "duration_ms": 90,
            "faults": "0.003 slow host 0 by 70ms; 0.0055 kill host 0",
        },
    ),
    Lesson(
        "candidates",
        "Two candidates",
        "What if two hosts want to lead at the same time?",
        "They outbid each other before either has enough promises. That is always safe, but it "
        "could go on for ever: no protocol can rule it out (Fischer, Lynch and Paterson, 1985).",
        {
            **_BASICS,
            "duration_ms": 40,
            "faults": "; ".join(("0.005 kill host 0", *_BIDS)),
        },
    ),
    Lesson(
        "2",
        "Many clients",
        "What if the network of the leader is full?",
        "Clients send requests as fast as they get replies. Then remove the limit of the network, "
        "and compare again.",
        {"clients": 24, "network_mbit_s": 16, "duration_ms": 160},
    ),
    Lesson(
        "4",
        "Break it yourself",
        "Can you make two hosts disagree?",
        "Click a host, a link or a message to break it. Then go back in time and try something "
        "else.",
        {"hosts": 5, "clients": 5, "duration_ms": 120},
    ),
)
"""In the order of a lecture. The numbered keys are those of released links."""
