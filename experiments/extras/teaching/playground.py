"""Plays a script or a test case in virtual time, and returns everything that happens.

A *play* is the record of such a run, which the playground, a web page, shows step by step.

A script has some milliseconds of load and faults, with the same code, host limits and faults as a
run with `backend = "simulation"`. A test case is one seed of `paxoscope check`.

`play` runs a script in three phases: it elects the first leader, records the load and the faults,
and then repairs all faults to judge whether the replicas agree. `play_case` records a test case.
Both turn their recording into rows with `recorded_play`, and add captions with `narrator`. A script
with several Raft groups uses `recorded_groups` and `group_narrator` instead.
"""

import io
import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import redirect_stdout, suppress
from functools import cache, partial
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from actors.checker.scenarios import Case, run_case
from actors.faults.schedule import FaultError, FaultSchedule, parse
from actors.faults.validation import check
from actors.protocols.clients.latency_histogram import LatencyTimeline
from actors.protocols.config import AcceptTo, WorkloadConfig
from actors.protocols.messages import Redirect
from actors.protocols.quorums import Quorums
from actors.protocols.raft.entries import TERM_BYTES
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId, describe_error
from actors.simulation.fault_injector import FaultInjector
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.recording import Recording
from actors.simulation.system import System
from actors.simulation.trace import Event
from experiments.errors import InputError, brief
from experiments.extras.checking.case_options import check_playable, playable
from experiments.extras.teaching import careless_paxos
from experiments.extras.teaching.group_narrator import narrate_groups
from experiments.extras.teaching.narrator import narrate
from experiments.extras.teaching.recorded_groups import GroupRecording, cut_out_groups
from experiments.extras.teaching.recorded_play import BEFORE_MS, Position, cut_out

MESSAGES_MAX = 20_000
"""A play ends after this many messages, so that it takes a second at most."""

DELAY_MS = 1.0
"""One-way latency between hosts, and to clients."""

_ELECTION_S = 0.105
"""Time before the load in which the first leader is elected; the load begins between heartbeats."""

_SETTLE_S = 1.0
"""Time after the play in which all replicas must converge."""

_REPAIR_DELAY_S = 0.01
"""Time after the play's end at which the fault injector repairs all faults."""

_CATCH_UP_ROUNDS = 10
"""On a slow network, replicas also get this many rounds of requests to catch up."""

_AT_ONCE_MS = BEFORE_MS
"""The `verdict_ms` of a verdict that is shown from the start: the time of the initial state."""

_TIMEOUTS = {
    "suspect_timeout_ms": 40.0,
    "retransmit_timeout_ms": 40.0,
    "client_timeout_ms": 80.0,
    "catch_up_delay_ms": 10.0,
    "fetch_delay_ms": 40.0,
}
"""Short timeouts, so that the consequences of a fault fit into a play."""


class Script(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The settings of a play."""

    protocols: str = "jpaxos,spaxos"
    """Names of protocols, separated by commas."""
    hosts: Annotated[int, Meta(ge=3, le=7)] = 3
    groups: Annotated[int, Meta(ge=0)] = 1
    """1 for a single log, or 0 for one Raft group per host."""
    group_replicas: Annotated[int, Meta(ge=0)] = 0
    """The number of hosts per group; 0 = all."""
    clients: Annotated[int, Meta(ge=1, le=48)] = 3
    request_bytes: Annotated[int, Meta(ge=1, le=4000)] = 1000
    network_mbit_s: Annotated[float, Meta(ge=0, le=10_000)] = 0.0
    """Bandwidth of a host in each direction; 0 = no limit."""
    one_request: bool = False
    """Whether each client sends only one request, instead of one after the other."""
    requests: Annotated[str, Meta(max_length=200)] = ""
    """In place of `clients`: when each sends its only request, and where, such as `9ms host 1`."""
    leader: Annotated[int, Meta(ge=0)] = 0
    """The host that leads at first."""
    accept_to: AcceptTo = "all"
    """Who gets the votes. The picture is easier to follow if only the leader does."""
    small_repairs: bool = False
    """Whether a message to a lagging host carries one entry, instead of up to 64 KiB."""
    duration_ms: Annotated[float, Meta(ge=1, le=500)] = 60.0
    first_ms: Annotated[float, Meta(ge=0)] = 0.0
    """Return only the first ms of the play, without a verdict, which is faster; 0 = all."""
    faults: Annotated[str, Meta(max_length=4000)] = ""
    """As in docs/guides/faults.md#schedule-syntax. Times are in seconds since the load began."""
    lose: Annotated[str, Meta(max_length=4000)] = ""
    """Messages to lose: the protocol and the number of each, such as `jpaxos 17, spaxos 3`."""
    delay: Annotated[str, Meta(max_length=4000)] = ""
    """Messages to delay, and for how many ms, such as `jpaxos 17 20`."""
    seed: Annotated[int, Meta(ge=0, le=(1 << 63) - 1)] = 1


def read_script(settings: Mapping[str, str]) -> Script:
    """Return the script that the settings of a link describe. Raises InputError."""
    try:
        script = msgspec.convert(dict(settings), Script, strict=False)
    except msgspec.ValidationError as error:
        raise InputError(f"invalid playground settings: {error}") from error
    if script.hosts % 2 == 0 or script.leader >= script.hosts:
        raise InputError("hosts must be 3, 5 or 7, and leader one of them")
    _check_groups(script)
    return script


def _check_groups(script: Script) -> None:
    """Raise InputError unless the playground can show the groups of a script."""
    if script.groups > 1:
        raise InputError("groups must be 1, or 0 for one group per host")
    if script.groups == 1:
        if script.group_replicas:
            raise InputError("group_replicas needs groups=0, which is one group per host")
    elif script.group_replicas not in (0, *range(3, script.hosts + 1, 2)):
        raise InputError("group_replicas must be odd, from 3 to the number of hosts, or 0 for all")
    elif script.leader or script.requests:
        raise InputError(
            "leader and requests cannot be set with groups: every host leads, and the key of a "
            "request decides where it goes"
        )


def offered() -> list[str]:
    """Return the protocols that a script may name, including a lesson's flawed one."""
    name = careless_paxos.PROTOCOL.name
    if name not in playable():
        PROTOCOLS.load(name, f"from {careless_paxos.__name__} import PROTOCOL")
    return playable()


def play(protocol: str, script: Script) -> dict[str, Any]:
    """Play a script with a protocol. Raises InputError.

    Returns the rows of `recorded_play`, with times since the load began, and:

    - faults: time, event, target, detail
    - hosts, and votes_needed: how many votes decide; None if it depends on whose they are, or if
      nobody votes
    - clients_follow_leader: whether all clients use one host, which they take for the leader
    - answered_ms: when the last of a script's single requests was answered; otherwise None
    - story, updates: its captions, see `narrator`
    - chosen: time, instance, ballot or term, and value of each decision, before any host learns it
    - safety: "ok", or the broken guarantee, or an error; empty if only the start was played
    - verdict_ms: the time from which `safety` is shown

    With groups, the rows are those of `recorded_groups`, and `chosen` is empty.
    """
    config = _make_config(protocol, script)
    recording = _make_recording(config, _message_delays_s(protocol, script))
    system = _start_hosts(protocol, config, recording, script)
    world = system.world

    # Record the load and the faults.
    start = Position.of(recording, world.now)
    _start_clients(system, script)
    schedule = _make_schedule(config, script)
    duration_s = script.duration_ms / 1e3
    injector = FaultInjector(system, schedule, 0.0, duration_s + _REPAIR_DELAY_S)
    plays_only_start = 0 < script.first_ms < script.duration_ms
    played_s = script.first_ms / 1e3 if plays_only_start else duration_s
    error = _run_catching(protocol, lambda: world.run(played_s, until=lambda: recording.is_full))
    end = Position.of(recording, world.now)
    faults = [(round(1e3 * time_s, 3), *event) for time_s, *event in injector.events]

    is_judged = not error and not plays_only_start
    safety = _judge(protocol, system, schedule, script) if is_judged else error

    if isinstance(recording, GroupRecording):
        rows = cut_out_groups(recording, start, end)
        return _with_group_captions(config, {**rows, "faults": faults, "safety": safety})

    # The instances of a user's protocol keep their numbers, because its code may print them.
    is_ours = protocol in (*PROTOCOLS.built_in(), careless_paxos.PROTOCOL.name)
    played = {
        **cut_out(recording, start, end, renumbers=is_ours and recording.quorums is not None),
        "faults": faults,
        "safety": safety,
    }
    # The author of a protocol wants its verdict at once. A lesson must not give its end away.
    played["verdict_ms"] = _verdict_ms(played) if is_ours else _AT_ONCE_MS
    return _with_captions(config.protocol, config.replicas, played, recording, script)


def _make_recording(config: WorkloadConfig, delays_s: Mapping[int, float]) -> Recording:
    if config.group_count > 1:
        return GroupRecording(config, delays_s, messages_max=MESSAGES_MAX)
    return Recording(delays_s, messages_max=MESSAGES_MAX)


def _start_hosts(
    protocol: str, config: WorkloadConfig, recording: Recording, script: Script
) -> System:
    """Return a system whose first leader is elected. Raises InputError if the protocol fails."""
    world = HostSimulator(config, recording)
    world.sync_max_s = 0.0  # Disk delays would hide message delays.
    try:
        return _elect(config, world, script)
    except Exception as error:
        problem = _describe_protocol_error(error, protocol)
        raise InputError(f"{protocol} fails: {problem}") from error


def _elect(config: WorkloadConfig, world: HostSimulator, script: Script) -> System:
    """Start the hosts, and let `script.leader` be elected.

    A client sends its first request when it is created, and the next one with the reply. Pausing
    the clients holds that reply back until the load begins.
    """
    system = System(config, world=world)
    _for_clients(system, system.pause)
    if system.has_leader and script.leader != system.leader:
        system.suspect(script.leader)  # That host suspects the leader, and takes over.
        world.run(_ELECTION_S / 2)
        # The clients run for an instant, so that they turn to the new leader before the load.
        _for_clients(system, system.resume)
        world.run(0.0)
        _for_clients(system, system.pause)
    world.run(_ELECTION_S - world.now)
    return system


def _judge(protocol: str, system: System, schedule: FaultSchedule, script: Script) -> str:
    """Repair all faults after a play, and return "ok", the broken guarantee, or an error."""
    while schedule.next_s < math.inf:  # If the play has ended early, drop its later faults.
        schedule.pop_next(system.leader)
    error = _run_catching(protocol, lambda: _repair_and_settle(system, script))
    return error or _verdict(system)


def _for_clients(system: System, action: Callable[[NodeId], None]) -> None:
    for number in range(len(system.clients)):
        action(NodeId("client_actor", number))


def _start_clients(system: System, script: Script) -> None:
    """Let all clients send a request now, or each at its time in `script.requests`.

    A stopped client still waits for its reply, but sends no further request.
    """
    world = system.world

    def send_one_request(number: int, host: int) -> None:
        client = system.clients[number]
        # A made-up redirect points the client at the host that the script names.
        client.on_message(NodeId("replica", script.leader), Redirect(host), world.now)
        client.latencies = LatencyTimeline()  # Its times count from the start.
        client.start(world.now)
        world.drain(NodeId("client_actor", number))
        client.stop()

    _for_clients(system, system.resume)
    for number, (at_ms, host) in enumerate(_parse_requests(script)):
        system.clients[number].stop()
        world.schedule(world.now + at_ms / 1e3, partial(send_one_request, number, host))
    world.run(0.0)
    if script.one_request:
        system.clients[0].stop()


def _parse_requests(script: Script) -> Iterator[tuple[float, int]]:
    """Yield the time in ms and the host of each of `script.requests`."""
    for item in _split_list(script.requests):
        match = re.fullmatch(r"(?P<ms>\d+(?:\.\d+)?)ms host (?P<host>\d)", item)
        if (
            not match
            or int(match["host"]) >= script.hosts
            or float(match["ms"]) > script.duration_ms
        ):
            expected = "a time of the play and one of its hosts, such as 9ms host 1"
            raise InputError(f"requests {item}: must be {expected}")
        yield float(match["ms"]), int(match["host"])


def _split_list(text: str) -> list[str]:
    """Return the non-empty items of a comma-separated setting."""
    return [item.strip() for item in text.split(",") if item.strip()]


def _with_captions(
    name: str, hosts: int, played: dict[str, Any], recording: Recording, script: Script | None
) -> dict[str, Any]:
    """Return a play with its captions and what they rely on. `script` is None for a test case."""
    protocol = PROTOCOLS.find(name)
    # An exercise counts votes by its own rule, whatever it declares.
    quorums = _GuardedQuorums(recording.quorums or protocol.quorums(hosts))
    states = [state for _, _, state in played["states"] if state is not None]
    has_votes = played["has_ballots"] or any(
        instance.votes for state in states for instance in state.accepted
    )
    has_timed_requests = script is not None and bool(script.requests)
    whole = {
        **played,
        "protocol": name,
        "hosts": hosts,
        "votes_needed": _votes_needed(quorums, hosts) if has_votes else None,
        "clients_follow_leader": protocol.clients_go_to == "leader" and not has_timed_requests,
        "answered_ms": _answered_ms(played, script) if script else None,
    }
    in_detail = has_timed_requests or (script is not None and script.one_request)
    return whole | narrate(whole, quorums, counts_votes=script is not None, in_detail=in_detail)


def _answered_ms(played: Mapping[str, Any], script: Script) -> float | None:
    """Return when all requests were answered, if the clients send only a fixed number."""
    requests = len(list(_parse_requests(script))) or (script.clients if script.one_request else 0)
    return next((ms for ms, count in played["completed"] if 0 < requests <= count), None)


def _with_group_captions(config: WorkloadConfig, played: dict[str, Any]) -> dict[str, Any]:
    """Return a play of several groups with its captions and what they rely on."""
    quorums = PROTOCOLS.find(config.protocol).quorums(config.group_size)
    whole = {
        **played,
        "protocol": config.protocol,
        "hosts": config.replicas,
        "votes_needed": _votes_needed(quorums, config.group_size),
        "clients_follow_leader": False,  # They use the leaders of all groups.
        "verdict_ms": played["duration_ms"],
    }
    return whole | narrate_groups(whole, quorums)


class _GuardedQuorums:
    """Wraps the quorums of a user's protocol, which may print or raise an exception.

    `can_promise` and `can_decide` take a set of replicas as a bit mask, with bit i for replica i.
    Answers are cached, and an exception counts as False. The verdict of the play reports it.
    """

    def __init__(self, quorums: Quorums) -> None:
        self.crashes_tolerated = quorums.crashes_tolerated
        self.can_promise = cache(partial(self._answer, quorums, "can_promise"))
        self.can_decide = cache(partial(self._answer, quorums, "can_decide"))

    @staticmethod
    def _answer(quorums: Quorums, question: str, replicas: int) -> bool:
        with suppress(Exception), redirect_stdout(io.StringIO()):
            return bool(getattr(quorums, question)(replicas))
        return False


def _votes_needed(quorums: Quorums, hosts: int) -> int | None:
    """Return how many votes decide a value, or None if it depends on whose they are."""
    deciding_sizes = set()
    failing_sizes = set()
    for voters in range(1, 1 << hosts):  # Each set of hosts, with a bit for each member.
        if quorums.can_decide(voters):
            deciding_sizes.add(voters.bit_count())
        else:
            failing_sizes.add(voters.bit_count())
    needed = min(deciding_sizes, default=0)
    return needed if needed > max(failing_sizes, default=0) else None


def _run_catching(protocol: str, run: Callable[[], object]) -> str:
    """Run a part of a play. Return the error if the protocol raises one, else an empty text."""
    try:
        run()
    except FaultError as error:
        raise InputError(f"faults: {error}") from error
    except Exception as error:
        return f"error: {_describe_protocol_error(error, protocol)}"
    return ""


def _describe_protocol_error(error: Exception, protocol: str) -> str:
    """Return what a protocol has raised, and where in its file."""
    return brief(describe_error(error, f"{protocol}.py"))


def _verdict(system: System) -> str:
    """Return "ok" if all replicas agree and every request is answered, or what is wrong."""
    verdict, *_ = system.verdict().split("; ")  # The first violation causes the others.
    if verdict != "ok" or system.settle(0.0):  # With a timeout of 0, this only checks.
        return verdict
    unanswered = sum(clients.outstanding for clients in system.clients)
    executed = ", ".join(str(replica.executor.batches) for replica in system.replicas.values())
    waiting = f"{unanswered} requests are never answered, and " if unanswered else ""
    return f"{waiting}the replicas have executed {executed} batches"


def _verdict_ms(played: Mapping[str, Any]) -> float:
    """Return when the verdict of a play becomes true.

    Replicas diverge when two have learned different values in one instance. Any other verdict is
    known only at the end.
    """
    if played["safety"] != "ok":
        values: dict[int, str] = {}
        for time_ms, _, state in played["states"]:
            learned = state.learned if state else ()
            for instance, _, value in learned:
                if values.setdefault(instance, value) != value:
                    return float(time_ms)
    return float(played["duration_ms"])


def _repair_and_settle(system: System, script: Script) -> None:
    """Repair all faults, and let the replicas catch up."""
    system.reconnect()
    for host in range(script.hosts):
        system.resume(host)
        if system.can_restart(host):
            system.restart(host)
    system.settle(_SETTLE_S + _CATCH_UP_ROUNDS * _round_ms(script) / 1e3)


def _round_ms(script: Script) -> float:
    """Return how long a leader's uplink takes to send one request per client to all hosts."""
    if not script.network_mbit_s:
        return 0.0
    sent_bytes = script.clients * script.request_bytes * (script.hosts - 1)
    return 8 * sent_bytes / script.network_mbit_s / 1e3  # Bits over Mbit/s are microseconds.


def _make_config(protocol: str, script: Script) -> WorkloadConfig:
    if protocol not in offered():
        check_playable(protocol)
    if script.groups != 1 and protocol != "raft":
        raise InputError("The playground shows groups only with Raft. Choose another lesson first.")
    senders = len(list(_parse_requests(script)))
    settings = {
        # Heartbeats wait behind requests. That must not look like a crash.
        **{name: ms + 2 * _round_ms(script) for name, ms in _TIMEOUTS.items()},
        "heartbeat_interval_ms": 10.0,
        "protocol": protocol,
        "replicas": script.hosts,
        "groups": script.groups,
        "group_replicas": script.group_replicas,
        "clients": senders or script.clients,
        "client_actors": senders or 1,  # The clients of one actor all use the same host.
        "client_groups": 1,  # A picture has one arrow for all requests of a moment.
        "accept_to": script.accept_to,
        "request_bytes": script.request_bytes,
        "egress_mbit_s": script.network_mbit_s,
        "ingress_mbit_s": script.network_mbit_s,
        "network_delay_ms": DELAY_MS,
        "crash_model": PROTOCOLS.find(protocol).strongest_crash_model,
        "seed": script.seed,
    }
    return msgspec.convert(settings, _SmallRepairs if script.small_repairs else _InstantDisks)


class _InstantDisks(WorkloadConfig, frozen=True):
    """Settings for hosts whose syncs take no time, so that a leader votes before it proposes.

    Links name messages by number, and an extra `Accept` from the leader would shift the numbers.
    """

    is_proposal_a_vote = True


class _SmallRepairs(_InstantDisks, frozen=True):
    """Settings with which a message to a lagging host carries only one entry.

    Figure 8 of Raft needs an old entry to arrive without the later ones.
    """

    response_bytes_max = TERM_BYTES  # Every entry has at least this many bytes.


def _message_delays_s(protocol: str, script: Script) -> dict[int, float]:
    """Return the delays of a protocol's messages by their numbers; infinite for a lost one."""
    delays_s: dict[int, float] = {}
    for item in _split_list(script.delay):
        name, numbers = _read_message("delay", item, r"\d{1,9} \d{1,4}(\.\d+)?", "jpaxos 17 20")
        if name == protocol:
            message, delay_ms = numbers
            delays_s[int(message)] = float(delay_ms) / 1e3
    for item in _split_list(script.lose):
        name, numbers = _read_message("lose", item, r"\d{1,9}", "jpaxos 17")
        if name == protocol:
            delays_s[int(numbers[0])] = math.inf
    return delays_s


def _read_message(setting: str, item: str, pattern: str, example: str) -> tuple[str, list[str]]:
    """Return the protocol of an item of `delay` or `lose`, and its numbers. Raises InputError."""
    name, *numbers = item.split()
    if name not in playable() or not re.fullmatch(pattern, " ".join(numbers)):
        expected = "a protocol and the number of a message"
        raise InputError(f"{setting} {item}: must be {expected}, such as {example}")
    return name, numbers


def _make_schedule(config: WorkloadConfig, script: Script) -> FaultSchedule:
    duration_s = script.duration_ms / 1e3
    try:
        events = parse(script.faults)
    except FaultError as error:
        raise InputError(f"faults: {error}") from error
    problems = check(
        events,
        replicas=config.replicas,
        client_actors=config.client_actors,
        has_coordinators=True,
        crashes_tolerated=config.replicas,  # Every host may restart.
        crash_model=config.crash_model,
        window_s=duration_s,
    )
    if problem := next(problems, None):
        raise InputError(f"faults: {problem}")
    if any(event.action.slowdown for event in events):
        raise InputError("faults: the playground has no limit; use slow, or `paxoscope run`")
    return FaultSchedule(events, window_s=duration_s, replicas=config.replicas)


# --- Test cases ---------------------------------------------------------------------------------


_Fault = tuple[float, str, str, str]
"""A fault as a play records it: the time in ms, the event, its target, and a detail."""

_WAITING_S = 0.2
"""How much of a stall is shown."""

_FAULTS = {
    "crash": "kill",
    "start": "restart",
    "pause": "pause",
    "resume": "resume",
    "suspect": "suspect",
    "cut": "cut",
    "heal": "heal",
}
"""For each fault of a test case, its name in a play."""


def play_case(case: Case) -> dict[str, Any]:
    """Play a test case from its start. Return the same as `play`."""
    recording = Recording(messages_max=MESSAGES_MAX)
    # The keys are an ordered set. The nodes of a host crash together, which is one fault.
    faults: dict[_Fault, None] = {}

    def note_fault(event: Event) -> None:
        if _is_fault(event, earlier=faults):
            faults[_as_fault(event)] = None

    problems = run_case(case, note_fault, recording).problems
    ended_s = _end_of_case_s(recording, list(faults))
    played = {
        **cut_out(recording, Position(0.0, 0, 0), Position.until(recording, ended_s)),
        "faults": [fault for fault in faults if fault[0] <= 1e3 * ended_s],
        "safety": problems[0] if problems else "ok",
        "verdict_ms": _AT_ONCE_MS,  # A case is opened for its verdict.
    }
    return _with_captions(case.protocol, case.replicas, played, recording, script=None)


def _is_fault(event: Event, earlier: Iterable[_Fault]) -> bool:
    """Return whether a play shows an event of a test case as a fault, or as its repair."""
    if event.verb == "start":
        return event.time_s > 0  # Only a later start is a restart.
    if event.verb == "heal":  # Each case ends with a repair, even if no link is cut.
        link_events = [verb for _, verb, _, _ in earlier if verb in ("cut", "heal")]
        return bool(link_events) and link_events[-1] == "cut"
    return event.verb in _FAULTS


def _as_fault(event: Event) -> _Fault:
    if event.address:
        target = f"host-{event.address.number}"
        detail = ""
    else:
        # The subject of a cut names both ends: "host-0 host-2" or "host-0 all".
        target, _, other_end = str(event.subject).partition(" ")
        detail = other_end.replace("all", "").replace("host-", "from host ").strip()
    return round(1e3 * event.time_s, 3), _FAULTS[event.verb], target, detail


def _end_of_case_s(recording: Recording, faults: Sequence[_Fault]) -> float:
    """Return when the play of a test case ends: at its last message, or soon after it stalls."""
    # If clients wait forever, nothing new happens after the last of these.
    changes_s = []
    if recording.states:
        changes_s.append(recording.states[-1].time_s)
    if recording.completed:
        replied_s, _ = recording.completed[-1]
        changes_s.append(replied_s)
    if faults:
        fault_ms, _, _, _ = faults[-1]
        changes_s.append(fault_ms / 1e3)
    ended_s = max(changes_s, default=0.0) + _WAITING_S
    if recording.messages:
        return min(ended_s, recording.messages[-1].sent_s)
    return ended_s
