"""A simulator whose hosts have a modelled network, CPU and disk.

It records the same metrics as a run on Ray.

After each event, the base class drains the node. This class overrides how the messages travel.

The messages of one drain for one peer form a *bundle*. Each node has a `Port`, whose `ActorLimits`
computes how long the host's resources delay a bundle. A bundle takes these steps:

1. `_offer_bundle`: if its receiver is down or its link is cut, it is lost, and costs nothing.
2. `_send_bundle`: it waits for the CPU and the network interface of its sender, until `left_at`.
   If its receiver has fallen behind, `_send_through_backlog` does that.
3. `_cross_link`, after the basic network delay: faults of the link drop or delay it, and the
   distance between regions and jitter delay it further.
4. `_arrive`: it waits for the network interface and the CPU of its receiver.
5. `_read`: the receiving node handles its messages.

A bundle is *local* if it stays on its host. Heartbeats are urgent: they overtake the bundles that
wait in a network interface. The frames that a real transport would send are only counted.

Client actors have no limits. Their requests take no network delay, and replies take it twice
(`_delay_to_s`), which gives the same latency. A recording undoes this shift (`_recorded_time_s`).

`_plan(time, process, function, *arguments)` schedules a call, which waits while `process` is
paused. Events of the network must not wait, so they belong to the dummy process `_itself`.
"""

import math
from collections.abc import Callable, Sequence
from functools import partial
from typing import cast

from actors.host_limits.actor_limits import ActorLimits, Chunk
from actors.host_limits.backlogs import Backlogs
from actors.host_limits.overheads import carried_requests
from actors.host_limits.resource_budget import HostResources
from actors.protocols.clients.regions import parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import URGENT_MESSAGES, kind_of
from actors.protocols.node import Effect, Node, Send
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.speeds import HostSpeeds
from actors.protocols.types import NodeId, ReplicaId, is_host_local
from actors.runtime.metrics import BIN_S, MetricsTable, end_of_bin_s
from actors.runtime.tracing.sampling_tracer import SamplingTracer
from actors.runtime.tracing.trace import Trace
from actors.simulation.network import Network, Pair
from actors.simulation.ports import Bundle, Port
from actors.simulation.process import Delivery, DrainObserver, Process
from actors.simulation.recording import MessageRecord, Recording
from actors.simulation.simulator import Simulator, notice_disconnect
from actors.simulation.timers import ProcessTimer, WorldTimer
from actors.transport.codec import encode
from actors.transport.framing import FRAME_BYTES_MIN
from actors.transport.link_noise import RETRANSMIT_S, LinkNoise

DISK_SYNC_MAX_S = 0.002
"""The longest time that a disk takes to sync if it is not modelled; half of it on average."""

FAILOVER_TIMEOUTS = 5
"""With `hosts_down`, the load begins after this multiple of `suspect_timeout_ms`.

That is enough for two elections, so the other hosts have taken over when the clients start.
"""

_ALL_MESSAGES = slice(None)


class HostSimulator(Simulator):
    """Runs the actors of one configuration. Its network needs a delay above 0.

    With a `recording`, what happens is recorded there.
    """

    def __init__(self, config: WorkloadConfig, recording: Recording | None = None) -> None:
        assert config.network_delay_ms > 0, "closed-loop clients would never let time advance"
        messages = PROTOCOLS.find(config.protocol).messages
        network = Network(0.0, 0.0)  # It only holds the faults. This class adds the delays.
        super().__init__(config.seed, network, recording=recording, messages=messages)
        if config.hosts_down:
            self.load_begins_at = end_of_bin_s(FAILOVER_TIMEOUTS * config.suspect_timeout_ms / 1e3)
        self.sync_max_s = DISK_SYNC_MAX_S
        self.speeds = config.host_speeds()
        self._config = config
        self._unconnected = {
            NodeId(role, host) for host in config.down_hosts for role in ("replica", "coordinator")
        }
        """The nodes of `hosts_down`, and those that have crashed and not restarted."""
        self._delay_s = config.network_delay_ms / 1e3
        self._regions = parse(config.regions)
        self._noise = LinkNoise(config, self._random, self._call_later)
        self._last_arrival: dict[Pair, float] = {}
        """When the last bundle arrives on each link with an extra delay. None may overtake it."""
        self._crossing: list[Bundle] = []
        """The bundles of the event that `_plan_crossing` has scheduled last."""
        self._crossing_at: float | None = None
        """The time of that event, while further bundles may join it. Otherwise None."""
        self._world_timer = WorldTimer(self)
        self._resources: dict[ReplicaId, HostResources] = {}
        self._ports: dict[NodeId, Port] = {}
        self._tables: list[tuple[NodeId, MetricsTable]] = []
        self._tracers: dict[NodeId, SamplingTracer] = {}
        self._crashed_traces: list[Trace] = []

    def add(self, address: NodeId, node: Node, observer: DrainObserver | None = None) -> None:
        """Start a node at an address where none is up, and measure it."""
        self._store_metrics(address)
        port = Port(self.process(address), self._create_limits(address, node))
        self._ports[address] = port
        execution_s = port.limits.pending_execution_s if port.limits else None
        tracer = SamplingTracer(address, self._config, lambda: self.now, execution_s)
        tracer.attach_to(node)
        if address in self._tracers:  # The former tracer would keep its replica's state alive.
            self._crashed_traces.append(self._tracers[address].raw_trace().sampled())
        self._tracers[address] = tracer
        if self.speeds and port.limits is not None:
            port.limits.set_speeds(address.number, self.speeds)
        if port.process.incarnation:
            self._unconnected.discard(address)
            for peer in self.nodes:
                if self.process(peer).is_paused:
                    self._announce_pause(peer)
        super().add(address, node, observer)
        if (limits := port.limits) is not None and limits.threads is not None:
            limits.threads.drain_node = partial(self.drain, address)
            port.process.observers.append(lambda *_: limits.start_execution())
        if self.now < self.load_begins_at:  # Nothing is measured before.
            self._plan(self.load_begins_at, port.process, self._sample, port)
        else:
            self._sample(port)

    def crash(self, address: NodeId) -> None:
        """Crash a node if it is up. Its connections end behind what it has sent before."""
        if address not in self.nodes:
            return
        super().crash(address)
        port = self._ports[address]
        port.crashed_at = self.now
        if port.limits is not None:
            port.limits.backlogs.clear()
        self._unconnected.add(address)
        for backlogs in self._backlogs_of_other_hosts(address):
            backlogs.discard(address)
        for peer in self.nodes:
            receiver = self.process(peer)
            is_local = is_host_local(address, peer)
            end_of_connection = Bundle(
                port,
                receiver,
                receiver.incarnation,
                messages=(),
                size=0,
                frames=0,
                is_local=is_local,
                left_at=self.now,
                is_urgent=False,
            )
            crosses_at = self.now + self._delay_to_s(peer, is_local=is_local)
            self._plan(crosses_at, self._itself, self._cross_link, end_of_connection)

    def pause(self, address: NodeId) -> None:
        """Defer all events of a node until `resume`. Other hosts soon stop sending to it."""
        super().pause(address)
        if self.process(address).is_paused:
            self._announce_pause(address)

    def resume(self, address: NodeId) -> None:
        """Let a paused node continue, and other hosts send what has waited for it."""
        super().resume(address)
        for backlogs in self._backlogs_of_other_hosts(address):
            backlogs.resume(address)

    def set_speeds(self, speeds: HostSpeeds) -> None:
        """Slow some hosts down, and restore all others."""
        if speeds == self.speeds:
            return
        super().set_speeds(speeds)
        for address, port in self._ports.items():
            if port.limits is not None and address in self.nodes:
                port.limits.set_speeds(address.number, speeds)

    def _announce_pause(self, address: NodeId) -> None:
        for backlogs in self._backlogs_of_other_hosts(address):
            backlogs.pause(address)

    def _backlogs_of_other_hosts(self, address: NodeId) -> list[Backlogs]:
        return [
            port.limits.backlogs
            for sender, port in self._ports.items()
            if port.limits is not None and sender.number != address.number
        ]

    def _delay_to_s(self, receiver: NodeId, *, is_local: bool) -> float:
        """Return the delay of what a host sends, excluding the delay between regions."""
        if is_local:
            return 0.0
        # A reply also takes the delay of its request, which has none.
        return 2 * self._delay_s if receiver.role == "client_actor" else self._delay_s

    def _recorded_time_s(self, address: NodeId) -> float:
        """Return the time at which a recording shows what a node does now.

        For clients it is one network delay earlier, because a reply takes its request's delay, too.
        """
        return self.now - self._delay_s if address.role == "client_actor" else self.now

    def _create_limits(self, address: NodeId, node: Node) -> ActorLimits | None:
        host = address.number
        if address.role == "client_actor":
            return None
        if host not in self._resources:
            self._resources[host] = HostResources(self._config)
        executor = cast(ReplicaNode, node).executor if address.role == "replica" else None
        own_timer = ProcessTimer(self, self.process(address))
        return ActorLimits(
            self._config, self._resources[host], executor, self._world_timer, own_timer
        )

    def metrics(self) -> list[tuple[NodeId, MetricsTable]]:
        """Return the samples of each incarnation of each actor. Call this once, at the end."""
        for address in list(self._ports):
            self._store_metrics(address)
        return self._tables

    def traces(self) -> list[Trace]:
        """Return the sampled milestones of each incarnation of each node."""
        return self._crashed_traces + [
            tracer.raw_trace().sampled() for tracer in self._tracers.values()
        ]

    def _store_metrics(self, address: NodeId) -> None:
        port = self._ports.pop(address, None)
        if port is not None and port.crashed_at >= self.load_begins_at:
            self._tables.append((address, port.metrics.table()))

    def _sample(self, port: Port) -> None:
        """Sample the metrics of a node, now and at each multiple of `BIN_S` until it crashes."""
        if port.crashed_at == math.inf:
            node = self.nodes[port.process.address]
            gauges = {**node.gauges(), "queued_bytes": port.queued_bytes}
            counts = {**node.counts(), **port.counts()}
            port.metrics.sample(self.now - self.load_begins_at, gauges, counts)
            next_s = (round(self.now / BIN_S) + 1) * BIN_S
            self._plan(next_s, port.process, self._sample, port)

    # --- Hooks of the base class ---

    def _perform(self, process: Process, effects: Sequence[Effect]) -> None:
        """Perform the effects of one drain. `_send` collects its messages, which then leave."""
        super()._perform(process, effects)
        self._send_outbox(process)

    def _send_after_sync(self, process: Process, sends: Sequence[Send]) -> None:
        """Send the messages that have waited for a sync of the disk."""
        super()._send_after_sync(process, sends)
        self._send_outbox(process)

    def _begin_sync(self, process: Process) -> float:
        """Begin a sync, and return how long it takes: by the model of the disk, if there is one."""
        limits = self._ports[process.address].limits
        if limits is not None and limits.models_disk:
            return limits.sync_s(process.disk.begin_sync(self._config.sync_bytes_max))
        return super()._begin_sync(process)

    def _send(self, sender: Process, effect: Send) -> None:
        """Put a message into the outbox, where it waits for the others of its bundle."""
        self._count_sent(effect)
        self._ports[sender.address].outbox.append(effect)

    # --- Sending ---

    def _send_outbox(self, sender: Process) -> None:
        """Send the messages in the outbox: those for one peer share a bundle."""
        me = sender.address
        port = self._ports[me]
        if not port.outbox:
            return
        bundles: dict[tuple[NodeId, bool], list[MessageRecord]] = {}  # By receiver and urgency.
        may_wait = port.limits is not None and not port.limits.is_unlimited
        recorded_s = self._recorded_time_s(me)
        for effect in port.outbox:
            kind = kind_of(effect.message)
            size = len(encode(effect.message))
            is_urgent = may_wait and kind in URGENT_MESSAGES
            for to in effect.to:
                port.metrics.sent(kind, size, to == port.neighbour)
                message = MessageRecord(me, to, effect.message, size, recorded_s)
                # A recording may delay a message, which then travels alone, or lose it.
                late_s = self._recording.send(message) if self._recording else 0.0
                if late_s == 0.0:
                    bundles.setdefault((to, is_urgent), []).append(message)
                elif late_s < math.inf:
                    self._offer_bundle(port, to, [message], late_s, is_urgent=False)
        port.outbox.clear()
        for (to, is_urgent), messages in bundles.items():
            self._offer_bundle(port, to, messages, late_s=0.0, is_urgent=is_urgent)

    def _offer_bundle(
        self,
        port: Port,
        to: NodeId,
        messages: Sequence[MessageRecord],
        late_s: float,
        *,
        is_urgent: bool,
    ) -> None:
        """Send messages, unless they cannot reach their receiver."""
        me, limits, cut = port.process.address, port.limits, self.network.cut
        is_cut = bool(cut) and (me, to) in cut
        # The nodes of a host restart one after the other, so a local receiver may be up in time.
        if is_cut or (to in self._unconnected and to != port.neighbour):
            if is_cut:
                port.messages_cut += len(messages)
            if limits is not None:
                limits.backlogs.on_behind(to)
            for message in messages:
                message.left_s = message.sent_s
        elif limits is not None and limits.backlogs.applies_to(to, is_urgent=is_urgent):
            self._send_through_backlog(port, limits, to, messages, late_s)
        else:
            self._send_bundle(port, to, messages, late_s, is_urgent=is_urgent)

    def _send_through_backlog(
        self,
        port: Port,
        limits: ActorLimits,
        to: NodeId,
        messages: Sequence[MessageRecord],
        late_s: float,
    ) -> None:
        """Send messages to a host that is slow or behind, unless its backlog is full."""
        if limits.backlogs.is_full(to):
            port.frames_dropped += 1
            return
        receiver = self.process(to)
        incarnation = receiver.incarnation
        sizes = [message.size for message in messages]

        def on_left(part: slice, left_at: float) -> None:
            sent, size = messages[part], sum(sizes[part])
            for message in sent:
                message.left_s = left_at
            port.bytes_leaving[False] += size
            bundle = Bundle(
                port,
                receiver,
                incarnation,
                sent,
                size,
                frames=1,
                is_local=False,
                left_at=left_at,
                is_urgent=False,
                late_s=late_s,
                position=limits.backlogs.awaited_position(to),
            )
            self._plan_crossing(left_at + self._delay_s, bundle)

        requests = _requests_in(messages) if limits.counts_requests else ()
        limits.send_through_backlog(self.now, to, sizes, requests, on_left)

    def _send_bundle(
        self,
        port: Port,
        to: NodeId,
        messages: Sequence[MessageRecord],
        late_s: float,
        *,
        is_urgent: bool,
    ) -> None:
        """Pass messages through the sender's CPU and interface, unless its queue is full."""
        me = port.process.address
        receiver = self.process(to)
        limits = port.limits  # None for clients.
        sizes = [message.size for message in messages]
        is_local = to == port.neighbour
        to_clients = to.role == "client_actor"
        one_frame_each = to_clients or me.role == "client_actor"  # Each message counts as a frame.
        delay_s = self._delay_to_s(to, is_local=is_local) if limits else 0.0  # Requests take none.
        incarnation = receiver.incarnation
        is_full = port.bytes_leaving[to_clients] > self._config.queue_bytes_max
        if is_full and limits and not (is_local or is_urgent):
            port.frames_dropped += len(sizes) if one_frame_each else 1
            return
        size = sum(sizes)
        port.bytes_leaving[to_clients] += size

        def on_left(part: slice, left_at: float, _is_last: bool = True) -> None:
            """Send on `messages[part]`, which have passed the sender's host at `left_at`."""
            sent = messages[part]
            if self._recording:
                for message in sent:
                    # A client sends at once, and its `sent_s` is shifted for the recording already.
                    message.left_s = left_at if limits else message.sent_s
            bundle = Bundle(
                port,
                receiver,
                incarnation,
                sent,
                size if len(sent) == len(sizes) else sum(sizes[part]),
                len(sent) if one_frame_each else 1,
                is_local,
                left_at,
                is_urgent,
                late_s,
            )
            self._plan_crossing(left_at + delay_s, bundle)

        # The limits may release the messages in several parts, each at its own time.
        if limits is None:
            on_left(_ALL_MESSAGES, self.now)
        elif is_local:
            limits.send_locally(self.now, partial(on_left, _ALL_MESSAGES))
        elif to_clients:
            limits.backlogs.count(to, size)
            limits.to_clients(self.now, [record.message for record in messages], sizes, on_left)
        elif limits.is_unlimited:  # A short cut: `limits.send` would not delay them either.
            on_left(_ALL_MESSAGES, self.now)
        else:
            requests = _requests_in(messages) if limits.counts_requests else ()
            for chunk in limits.send(self.now, to, sizes, requests, is_urgent=is_urgent):
                on_left(chunk.part, chunk.at)

    def _plan_crossing(self, at: float, bundle: Bundle) -> None:
        """Schedule `_cross_link` for a bundle.

        Consecutive bundles with the same time, such as those of a broadcast, share one event, which
        is much faster. The event holds the list `_crossing`, so it also gets those appended later.
        """
        if at != self._crossing_at:
            self._crossing_at = at
            self._crossing = []
            self._plan(at, self._itself, self._cross_together, self._crossing)
        self._crossing.append(bundle)

    def _cross_together(self, bundles: Sequence[Bundle]) -> None:
        self._crossing_at = None  # No bundle may join an event that has begun.
        for bundle in bundles:
            self._cross_link(bundle)

    def _cross_link(self, bundle: Bundle) -> None:
        """Apply the faults and further delays of the link, once the network delay has passed.

        The bundle is lost if the link is cut, or if its sender had crashed before it left the host.
        """
        port = bundle.port
        receiver = bundle.receiver.address
        port.bytes_leaving[receiver.role == "client_actor"] -= bundle.size
        if bundle.left_at > port.crashed_at:
            return
        network = self.network
        link = port.process.address, receiver
        if network.cut and link in network.cut:
            port.messages_cut += len(bundle.messages)
            bundle.release_sender()
            if not bundle.messages:  # TCP retransmits the end of a connection.
                self._plan(self.now + RETRANSMIT_S, self._itself, self._cross_link, bundle)
            return
        traffic = port.traffic[bundle.is_local]
        traffic.frames_out += bundle.frames
        traffic.bytes_out += bundle.size + bundle.frames * FRAME_BYTES_MIN
        if bundle.is_local:
            self._arrive(bundle)
            return
        distance_s = 0.0
        if self._config.regions:
            distance_s = self._regions.delay_ms(link[0].number, receiver.number) / 1e3
        if network.slowed_s:
            distance_s += network.slowed_s.get(link, 0.0)
        if bundle.late_s:
            self._plan(self.now + distance_s + bundle.late_s, self._itself, self._arrive, bundle)
        elif self._noise.is_on:
            self._noise.send(
                link, distance_s, partial(self._arrive_in_order, bundle, link, distance_s)
            )
        elif distance_s or self._last_arrival:
            # Once any link has had an extra delay, a bundle without one could overtake another.
            self._arrive_in_order(bundle, link, distance_s)
        else:
            self._arrive(bundle)

    def _arrive_in_order(
        self, bundle: Bundle, link: Pair, distance_s: float, noise_s: float = 0.0
    ) -> None:
        """Let a bundle arrive after these delays, but not before earlier bundles on its link."""
        arrives_at = max(self.now + distance_s + noise_s, self._last_arrival.get(link, 0.0))
        self._last_arrival[link] = arrives_at
        self._plan(arrives_at, self._itself, self._arrive, bundle)

    def _call_later(self, delay_s: float, action: Callable[[], None]) -> None:
        self._plan(self.now + delay_s, self._itself, action)

    # --- Receiving ---

    def _arrive(self, bundle: Bundle) -> None:
        """Let a bundle pass the network interface and the CPU of its receiver."""
        receiver = bundle.receiver
        if receiver.node is None or receiver.incarnation != bundle.receiver_incarnation:
            return
        port = self._ports[receiver.address]
        from_clients = bundle.port.process.address.role == "client_actor"
        traffic = port.traffic[bundle.is_local]
        traffic.frames_in += bundle.frames
        traffic.bytes_in += bundle.size + bundle.frames * FRAME_BYTES_MIN
        limits = port.limits
        # Nothing delays a bundle to a client, within a host, or between unlimited hosts. Requests
        # pass even an unlimited host's `from_clients`, which groups those that arrive together.
        if limits is None or bundle.is_local or (limits.is_unlimited and not from_clients):
            port.bytes_arriving[from_clients] += bundle.size
            self._read_later(bundle, _ALL_MESSAGES, self.now)
            return
        is_full = port.bytes_arriving[from_clients] > self._config.queue_bytes_max
        if is_full and not bundle.is_urgent:
            port.frames_dropped += bundle.frames
            bundle.release_sender()
            return
        port.bytes_arriving[from_clients] += bundle.size
        sizes = [record.size for record in bundle.messages]
        if from_clients:
            messages = [record.message for record in bundle.messages]
            limits.from_clients.add(self.now, messages, sizes, partial(self._read_later, bundle))
            return
        requests = _requests_in(bundle.messages) if limits.counts_requests else ()
        if not sizes:  # The end of a connection queues like one message of 0 bytes.
            sizes = [0]
        sender = bundle.port.process.address.number
        # A large bundle passes the interface in chunks. Each takes the CPU once it has arrived.
        for chunk in limits.receive(self.now, sender, sizes, requests, is_urgent=bundle.is_urgent):
            if chunk.at > self.now:
                self._plan(
                    chunk.at, self._itself, self._reserve_cpu_for_chunk, limits, bundle, chunk
                )
            else:
                self._reserve_cpu_for_chunk(limits, bundle, chunk)

    def _reserve_cpu_for_chunk(self, limits: ActorLimits, bundle: Bundle, chunk: Chunk) -> None:
        self._read_later(bundle, chunk.part, limits.process(chunk))

    def _read_later(self, bundle: Bundle, part: slice, at: float, is_last: bool = True) -> None:
        self._plan(max(self.now, at), bundle.receiver, self._read, bundle, part, is_last)

    def _read(self, bundle: Bundle, part: slice, is_last: bool) -> None:
        """Pass `bundle.messages[part]` to their receiver. With `is_last`, then drain the node.

        Requests of several bundles may pass a host together. Only the last of these has `is_last`.
        """
        receiver = bundle.receiver
        sender = bundle.port.process.address
        node = receiver.node
        if node is None or receiver.incarnation != bundle.receiver_incarnation:
            return
        port = self._ports[receiver.address]
        from_clients = sender.role == "client_actor"
        now = receiver.clock_s(self.now)
        for record in bundle.messages[part]:
            if self._recording:
                record.arrived_s = self._recorded_time_s(receiver.address)
            message = record.message
            port.bytes_arriving[from_clients] -= record.size
            port.metrics.received(kind_of(message), record.size, bundle.is_local)
            if receiver.unread is not None and from_clients:  # The node applies backpressure.
                receiver.unread.append(Delivery(receiver, receiver.incarnation, sender, message))
            else:
                node.on_message(sender, message, now)
        if bundle.position:
            bundle.release_sender()
        if not bundle.messages:
            notice_disconnect(sender, node, now)
        if is_last:
            self._drain(receiver)


def _requests_in(messages: Sequence[MessageRecord]) -> list[int]:
    return [carried_requests(record.message) for record in messages]
