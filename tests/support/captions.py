"""Reads the captions of a play back into claims, and checks each against the picture.

The picture is rebuilt from the rows of the play, without the narrator's `Scene`. Sentences are
recognised by their templates, so a change of wording changes no test.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from functools import cache
from string import Formatter
from types import SimpleNamespace
from typing import Any

from actors.simulation.recording import ReplicaState
from experiments.extras.teaching.captions import sentences
from tests.support.mentions import numbers

Play = Mapping[str, Any]

_HOSTS = r"[Hh]osts? \d(?:, \d)*(?: and \d)?"
_VALUE = r"[A-Z]+|a no-op"
_PATTERNS = {"hosts": _HOSTS, "others": _HOSTS, "value": _VALUE, "old": _VALUE}
_PATTERNS |= {"groups": r"[Gg]roups? \d(?:, \d)*(?: and \d)?", "crashes": r"\w+ crash(?:es)?"}
_PATTERNS |= {"delay": r"[\d.,]+", "fault": r"\w+", "kind": r"\w+", "caption": "[^.]+"}


def caption(a_play: Play, at_ms: float) -> str:
    """Return the caption that is shown at a time."""
    shown = [each for each in (*a_play["story"], *a_play["updates"]) if each[0] <= at_ms]
    return str(max(shown, default=(0, ""))[1])


def claims(text: str, *, is_raft: bool = False) -> dict[str, SimpleNamespace]:
    """Return the sentences of a caption by their keys, each with its fields."""
    return dict(_parse(text, is_raft))


def group_claims(text: str) -> dict[str, SimpleNamespace]:
    """Return the sentences about groups in a caption by their keys, each with its fields."""
    return {
        key: SimpleNamespace(
            **{name: _read(name, field) for name, field in found.groupdict().items()}
        )
        for key, template in sentences.GROUPS.items()
        if (found := _pattern(template).search(text))
    }


def told(a_play: Play, key: str) -> list[tuple[float, SimpleNamespace]]:
    """Return when the clock stops for a sentence, and its fields."""
    return [
        (at, fields)
        for at, text in a_play["story"]
        for its, fields in _parse(text, a_play["is_raft"])
        if its == key
    ]


def false_claims(a_play: Play) -> Iterator[str]:
    """Yield each sentence that is shown at a time at which the picture does not support it."""
    rows = ("story", "updates", "states", "faults", "completed")
    times = {row[0] for name in rows for row in a_play[name]}
    times |= {at for row in a_play["messages"] for at in row[4:7] if at is not None}
    picture = _Picture(a_play)
    for at in sorted(each for each in times if -1 <= each <= a_play["duration_ms"]):
        picture.advance(at)
        text = caption(a_play, at)
        if not text:
            yield f"{at} ms: no caption"
        for key, fields in _parse(text, a_play["is_raft"]):
            if not _TRUTHS[key](picture, fields):
                yield f"{at} ms: {key} is false in: {text}"


@cache
def _parse(text: str, is_raft: bool) -> list[tuple[str, SimpleNamespace]]:
    if not text:
        return []
    templates = (sentences.RAFT if is_raft else sentences.PAXOS).items()
    # The caption of a protocol's own message may be any text.
    for key, template in sorted(templates, key=lambda each: each[0] == "own_message"):
        if found := _pattern(template).match(text):
            fields = {name: _read(name, each) for name, each in found.groupdict().items()}
            return [(key, SimpleNamespace(**fields)), *_parse(text[found.end() :].strip(), is_raft)]
    raise AssertionError(f"no template for: {text}")


@cache
def _pattern(template: str) -> re.Pattern[str]:
    pattern, seen = "", set()
    for text, name, *_ in Formatter().parse(template):
        pattern += re.sub(r"\\\[(.*?)\\\|(.*?)\\\]", r"(?:\1|\2)", re.escape(text))
        if name:
            form = _PATTERNS.get(name, r"-?\d+")
            pattern += f"(?P={name})" if name in seen else f"(?P<{name}>{form})"
            seen.add(name)
    return re.compile(pattern)


def _read(name: str, text: str) -> object:
    if name in ("hosts", "others", "groups"):
        return set(numbers(text))
    return text.removeprefix("a ") if name in _PATTERNS else int(text)


def _host(end: str) -> int | None:
    return None if end == "clients" else int(end[1:])


class _Picture:
    """What a reader sees at a time, and all votes that were cast by then."""

    def __init__(self, a_play: Play) -> None:
        self.play, self.now = a_play, -2.0
        self.up: dict[int, ReplicaState] = {}
        self.logs: dict[int, dict[int, tuple[Any, Any]]] = defaultdict(dict)
        self.accepted: dict[tuple[Any, ...], set[int]] = defaultdict(set)
        self.learned: dict[int, set[Any]] = defaultdict(set)
        self.paused: set[int] = set()
        self.cut: set[frozenset[int]] = set()
        self.needed = a_play["votes_needed"] or 0

    def advance(self, now: float) -> None:
        for at, host, state in self.play["states"]:
            if self.now < at <= now:
                self._apply(host, state)
        for at, event, target, detail in self.play["faults"]:
            if self.now < at <= now:
                host, *other = numbers(f"{target} {detail}") or [0]
                if event == "cut":
                    self.cut |= {frozenset({host, each}) for each in other or range(9)} - {
                        frozenset({host})
                    }
                elif event == "heal":
                    self.cut.clear()
                elif event == "pause":
                    self.paused.add(host)
                elif event in ("resume", "kill"):
                    self.paused.discard(host)
        self.now = now

    def _apply(self, host: int, state: ReplicaState | None) -> None:
        before = self.up.pop(host, None)
        if state is None:
            return
        self.up[host], log = state, self.logs[host]
        for instance in [each.instance for each in before.accepted] if before else [*log]:
            del log[instance]
        for instance, view, *_, value in (*state.accepted, *state.learned):
            log[instance] = view, value
            if not self.play["is_raft"] or view == state.view:
                self.accepted[instance, view, value].add(host)
        for instance, _, value in state.learned:
            self.learned[instance].add(value)

    @property
    def running(self) -> set[int]:
        return self.up.keys() - self.paused

    def leads(self, host: int, view: int | None = None) -> bool:
        return host in self.up and self.up[host].is_leader and view in (None, self.up[host].view)

    def campaigns(self, host: int, view: int) -> bool:
        return host in self.up and self.up[host].view == view and self.up[host].promises > 0

    def rivals(self, other: int) -> list[int]:
        return [state.view for host, state in self.up.items() if state.promises and host != other]

    def reached(self, host: int) -> set[int]:
        return {each for each in self.running if frozenset({host, each}) not in self.cut}

    def voters(self, host: int) -> int:
        return sum(self.up[each].view <= self.up[host].view for each in self.reached(host))

    def are_in(self, hosts: set[int], view: int) -> bool:
        return all(host in self.up and self.up[host].view == view for host in hosts)

    def sent(self, *kinds: str, **ends: int) -> list[SimpleNamespace]:
        """Return the messages so far, with their fields. `ends` may name sender and receiver."""
        found = []
        for sender, receiver, kind, _, sent, _, arrived, row in self.play["messages"]:
            its = {"sender": _host(sender), "receiver": _host(receiver)}
            if kind in kinds and sent <= self.now and ends.items() <= its.items():
                fields = dict(
                    zip(self.play["kinds"][kind][0], self.play["contents"][row], strict=True)
                )
                fields.setdefault("view", fields.get("term"))
                is_here = arrived is not None and arrived <= self.now
                found.append(SimpleNamespace(**its, **fields, is_here=is_here))
        return found

    def promisers(self, host: int, view: int) -> int:
        promises = self.sent("PrepareOk", "VoteGranted", receiver=host)
        return len(
            {host} | {each.sender for each in promises if each.view == view and each.is_here}
        )

    def last(self, host: int) -> tuple[int, int]:
        index = max(self.logs[host])
        return self.logs[host][index][0], index

    def quorum_accepted(self, instance: int, **part: object) -> bool:
        return any(
            at == instance and part.items() <= {"view": view, "value": value}.items()
            for (at, view, value), hosts in self.accepted.items()
            if len(hosts) >= self.needed
        )

    def knows(self, host: int, instance: int) -> bool:
        state = self.up.get(host)
        if state is None:
            return False
        is_open = any(each.instance == instance for each in state.accepted)
        return instance < state.first_undecided or (instance in self.logs[host] and not is_open)

    def had(self, event: str, host: int) -> bool:
        faults = self.play["faults"]
        return any(
            at <= self.now and (its, numbers(who)) == (event, [host]) for at, its, who, _ in faults
        )

    def timer_has_expired(self, host: int) -> bool:
        rows = [row for row in self.play["timers"] if row[1] == host]
        return any(
            expires is not None and expires <= min(self.now, until) + 1
            for (_, _, expires), (until, *_) in zip(rows, [*rows[1:], (self.now,)], strict=True)
        )

    def outage_ms(self) -> float:
        times = [0, *(at for at, _ in self.play["completed"] if at <= self.now)]
        return float(
            next(b - a for a, b in zip(times[-2::-1], times[::-1], strict=False) if b - a > 15)
        )

    def shares(self) -> dict[int, int]:
        sent: dict[int, int] = defaultdict(int)
        for sender, receiver, _, size, *_ in self.play["messages"]:
            if sender[-1] != receiver[-1] and "client" not in sender + receiver:
                sent[int(sender[-1])] += size
        return {host: round(100 * size / sum(sent.values())) for host, size in sent.items()}


def _has_votes(p: _Picture, c: Any) -> bool:
    facts = p.voters(c.host), p.play["hosts"], p.needed
    return p.leads(c.host, c.view) and facts == (c.votes, c.all, c.needed)


def _is_stale(p: _Picture, c: Any, *kinds: str) -> bool:
    arrived = {
        each.receiver
        for each in p.sent(*kinds, sender=c.other)
        if each.is_here
        and each.view == c.other_view
        and vars(c).get("value") in (None, vars(each).get("value"))
    }
    return c.other_view < c.view and p.are_in(c.hosts, c.view) and c.hosts <= arrived


def _has_voted(p: _Picture, c: Any) -> bool:
    votes = {each.sender for each in p.sent("VoteGranted", receiver=c.host) if each.view == c.view}
    own = {each.sender for each in p.sent("RequestVote", sender=c.host) if each.view == c.view}
    return c.host != c.other and p.are_in(c.hosts, c.view) and c.hosts <= votes | own


def _never_leads(p: _Picture, view: int, host: int | None = None) -> bool:
    return not any(
        state and state.is_leader and state.view == view and host in (None, its)
        for _, its, state in p.play["states"]
    )


def _has_found(p: _Picture, c: Any) -> bool:
    part = {"value": c.value} if "value" in vars(c) else {"view": c.other_view}
    was_accepted = any(key[:2] == (c.instance, c.other_view) for key in p.accepted)
    return was_accepted and any(
        state.view > c.other_view and part.items() <= each._asdict().items()
        for state in p.up.values()
        for each in state.accepted
        if state.is_leader and each.instance == c.instance
    )


def _is_highest(p: _Picture, c: Any, value: str, view: int) -> bool:
    """Return whether the leader has a promise with this value, and none with a higher ballot."""
    leader = max((state.view, host) for host, state in p.up.items() if state.is_leader)[1]
    promises = [each.accepted for each in p.sent("PrepareOk", receiver=leader)]
    reported = re.findall(rf"in instance {c.instance} with ballot (\d+)", " ".join(promises))
    is_accepted = (c.instance, view, value) in p.accepted
    proposes = p.logs[leader][c.instance][1] == c.value != c.old
    return is_accepted and proposes and all(int(each) <= view for each in reported)


def _was_replaced(p: _Picture, c: Any) -> bool:
    place, old, new = (
        (0, {"view": c.other_view}, c.view) if p.play["is_raft"] else (1, {"value": c.old}, c.value)
    )
    has_new = all(p.logs[host][c.instance][place] == new for host in c.hosts)
    return has_new and not p.quorum_accepted(c.instance, **old)


def _lacks_previous_entry(p: _Picture, c: Any) -> bool:
    rejections = p.sent("AppendRejected", receiver=c.other)
    senders = {each.sender for each in rejections if each.prev_log_index == c.instance}
    terms = {p.logs[host].get(c.instance, [None])[0] for host in c.hosts}
    return c.hosts <= senders and c.other_view not in terms


def _has_backed_up(p: _Picture, c: Any) -> bool:
    rejections = [each for each in p.sent("AppendRejected", receiver=c.host) if each.is_here]
    retries = p.sent("AppendEntries", sender=c.host)
    senders = {each.sender for each in rejections if each.prev_log_index >= c.instance}
    receivers = {each.receiver for each in retries if each.prev_log_index == c.instance - 1}
    return bool(c.hosts <= senders & receivers)


def _is_repeated(p: _Picture, c: Any) -> bool:
    places = [{at for at, (_, value) in log.items() if value == c.value} for log in p.logs.values()]
    was_resent = sum(each.requests == c.value for each in p.sent("Requests")) > 1
    return was_resent and any({c.other_instance, c.instance} <= each for each in places)


def _is_uncommitted(p: _Picture, c: Any) -> bool:
    holders = sum(log.get(c.instance, [None])[0] == c.other_view for log in p.logs.values())
    is_committed = any(map(p.quorum_accepted, range(c.instance, c.instance + 9)))
    leads = any(p.leads(host, c.view) for host in p.up)
    return holders >= p.needed and c.other_view < c.view and leads and not is_committed


def _is_unlearned(p: _Picture, _: Any) -> bool:
    instance = claims(caption(p.play, p.now), is_raft=p.play["is_raft"])["chosen"].instance
    return not any(p.knows(host, instance) for host in p.up)


def _owner(p: _Picture, instance: int) -> int:
    return int(p.play["owners"][instance - p.play["first_instance"]])


_TRUTHS: dict[str, Callable[[_Picture, Any], object]] = {
    "kill": lambda p, c: c.hosts.isdisjoint(p.up),
    "kill_leader": lambda p, c: (
        c.host not in p.up
        and any(state and state.is_leader for at, host, state in p.play["states"] if host == c.host)
    ),
    "restart": lambda p, c: all(host in p.up and p.had("restart", host) for host in c.hosts),
    "pause": lambda p, c: c.hosts <= p.paused,
    "resume": lambda p, c: c.hosts <= p.running,
    "partition": lambda p, c: all(p.reached(host).isdisjoint(c.others) for host in c.hosts),
    "cut": lambda p, c: all(frozenset({c.host, each}) in p.cut for each in c.hosts),
    "heal": lambda p, _: not p.cut,
    "slow": lambda p, c: p.had("slow", c.host),
    "slow_link": lambda p, c: p.had("slow", c.host),
    "forced": lambda p, c: p.had("suspect", c.host),
    "clients_elsewhere": lambda p, c: (
        p.leads(c.host) and p.sent("Requests")[-1].receiver == c.other != c.host
    ),
    "replies": lambda p, c: abs(p.outage_ms() - c.outage) <= 0.5,
    "fixed_leader": lambda p, c: p.leads(c.host),
    "leaderless": lambda p, _: not any(map(p.leads, p.running)),
    "no_quorums": lambda p, _: not p.needed,
    "turns": lambda p, _: not any(map(p.leads, p.up)) and len({*p.play["owners"]}) > 1,
    "skipped": lambda p, c: (
        _owner(p, c.instance) == c.host and p.logs[c.host][c.instance] == (None, "no-op")
    ),
    "gap": lambda p, c: (
        _owner(p, c.instance) == c.host
        and any(
            c.host not in p.reached(host)
            and p.up[host].first_undecided == c.instance < max(at for at, *_ in p.accepted)
            for host in p.running
        )
    ),
    "gap_closed": lambda p, c: (
        _owner(p, c.instance) == c.host and p.learned[c.instance] == {c.value}
    ),
    "own_message": lambda p, c: any(not each.is_here for each in p.sent(c.kind, sender=c.host)),
    "sent_nothing": lambda p, _: not p.shares(),
    "sent_most": lambda p, c: p.shares()[c.host] == c.share,
    "sent_alike": lambda p, c: max(p.shares().values()) == c.share,
    "timer": lambda p, c: p.timer_has_expired(c.host),
    "reported": lambda p, c: any(
        each.has_leader == "no" for each in p.sent("Alive", sender=c.other)
    ),
    "orphaned": lambda p, c: p.had("restart", c.other) and not p.leads(c.other),
    "nobody_electable": lambda p, _: all(len(p.reached(host)) < p.needed for host in p.running),
    "can_decide": lambda p, c: _has_votes(p, c) and c.votes >= c.needed,
    "cannot_decide": lambda p, c: _has_votes(p, c) and c.votes < c.needed,
    "has_quorum": lambda p, c: p.leads(c.host, c.view),
    "has_no_quorum": lambda p, c: p.leads(c.host, c.view) and p.voters(c.host) < p.play["hosts"],
    "no_leader": lambda p, _: not any(map(p.leads, p.running)),
    "pre_vote": lambda p, c: (
        p.timer_has_expired(c.host) and p.sent("PreVote", sender=c.host)[-1].view == c.view
    ),
    "campaign": lambda p, c: p.campaigns(c.host, c.view),
    "higher": lambda p, c: (
        p.campaigns(c.other, c.other_view) and max(p.rivals(c.other)) > c.other_view
    ),
    "lower": lambda p, c: (
        p.campaigns(c.other, c.other_view) and min(p.rivals(c.other)) < c.other_view
    ),
    "same": lambda p, c: p.up[c.other].promises and p.up[c.other].view in p.rivals(c.other),
    "elected": lambda p, c: p.leads(c.host, c.view) and p.promisers(c.host, c.view) >= p.needed,
    "unelected": lambda p, c: p.leads(c.host, c.view) and p.promisers(c.host, c.view) == 1,
    "found": _has_found,
    "found_highest": lambda p, c: (
        _is_highest(p, c, c.value, c.view) and (c.instance, c.other_view, c.old) in p.accepted
    ),
    "found_ignored": lambda p, c: _is_highest(p, c, c.old, c.other_view),
    "conflict": lambda p, c: (c.other_view, c.old) in p.logs[c.other].values(),
    "disagreement": lambda p, c: (
        c.value != c.old
        and {c.value, c.old} <= p.learned[c.instance]
        and [p.logs[host][c.instance][1] for host in (c.host, c.other)] == [c.value, c.old]
    ),
    "found_nothing": lambda p, _: any(
        p.leads(host)
        and all(
            each.accepted == "none"
            for each in p.sent("PrepareOk", receiver=host)
            if each.view == state.view and each.is_here
        )
        for host, state in p.up.items()
    ),
    "old_leader": lambda p, c: p.leads(c.other, c.other_view),
    "deposed": lambda p, c: p.are_in({c.host}, c.view) and not p.leads(c.host),
    "resigned": lambda p, c: not p.leads(c.host),
    "stale_proposal": lambda p, c: _is_stale(
        p, c, "Propose", "AppendEntries", "Relay", "RelayEntry", "RelayedPropose", "RelayedAppend"
    ),
    "stale_campaign": lambda p, c: _is_stale(p, c, "Prepare", "RequestVote"),
    "voted": _has_voted,
    "voted_itself": lambda p, c: _has_voted(p, SimpleNamespace(**vars(c), hosts={c.host})),
    "older_term": lambda p, c: (
        p.last(c.other)[0] == c.other_view < c.view
        and all(p.last(host)[0] == c.view for host in c.hosts)
    ),
    "shorter_log": lambda p, c: (
        p.last(c.other) == (c.view, c.other_instance)
        and all(p.last(host) == (c.view, c.instance) > p.last(c.other) for host in c.hosts)
    ),
    "lost": lambda p, c: p.campaigns(c.host, c.view) and _never_leads(p, c.view, c.host),
    "split": lambda p, c: p.rivals(-1).count(c.view) > 1 and _never_leads(p, c.view),
    "proposed": lambda p, c: p.logs[c.host][c.instance] == (c.view, c.value),
    "chosen": lambda p, c: p.quorum_accepted(
        c.instance, **{name: each for name, each in vars(c).items() if name != "instance"}
    ),
    "unlearned": _is_unlearned,
    "learned": lambda p, c: p.knows(c.host, c.instance) and p.quorum_accepted(c.instance),
    "uncommitted": _is_uncommitted,
    "mismatch": _lacks_previous_entry,
    "backs_up": _has_backed_up,
    "repeated": _is_repeated,
    "replaced": _was_replaced,
}
"""For each sentence, whether a picture supports its fields."""
