"""The table of the planner's margins: rules of thumb, each with its reason.

`path` has the time that a request takes, and `experiments.model.capacity` what hosts can serve.
Everything that a plan adds to these is here. A search's trials correct a margin that is too small.
"""

from experiments.runner.planning.path import Waits
from experiments.schema.tail_samples import SAMPLES_MIN

SPEEDUP_MIN = 1.02
"""A change counts only if it raises the throughput, or the capacity, by this factor."""

# --- Queues on the path of a request ---

UNDER_LOAD = Waits(syncs=1)
"""What any load adds to a path: a request first waits for the sync that is running."""

AT_PEAK = Waits(round_trips=1, syncs=2)
"""What saturated hosts add to a batch's time in the window: it queues for links and disks."""

RELAY_COPIES = Waits(round_trips=1)
"""What a relay adds to a batch's time in the window, while it sends one copy after the other."""

OPEN_LOOP_LATENCY_FACTOR = 4
"""Below the peak, queues raise the latency by at most this factor."""

SERVICE_TIME_FACTOR = 2
"""A request that shares no batch costs this many times as much as a request in a full batch."""

MESSAGES_PER_REPLICA = 4
"""A request that shares no batch waits for the CPU time of this many messages per replica."""

SPARE_SHARE_MIN = 0.25
"""At least this share of a resource counts as spare. Near the peak, fuller batches free some."""

# --- Batches and windows ---

BATCH_INTERVAL_S = 0.02
"""On slow hosts, batches are made small enough for a host to fill one in about this time."""

OPEN_BATCHES_MAX = 64
"""On fast or distant hosts, batches are made large enough that this many fill a host's window."""

OPEN_BATCHES_ASSUMED = 4
"""The window wherever none is computed. It is wide enough for batches to share most messages."""

WINDOW_FACTOR = 1.2
"""The window has room for this multiple of the batches that Little's law asks for."""

BATCHES_PER_BUSY_HOST = 2
"""A busy host works on one batch, and should have the next one waiting."""

DELAY_LATENCY_SHARE = 1 / 8
"""At the peak, batches that need a delay to fill wait for at least this share of the latency."""

HIDDEN_DELAY_SHARE = 0.01
"""A rate of `load = "auto"` may get batch delays of this share of its latency."""

DELAY_MS_MIN = 0.1
"""Below the peak, a batch delay is only set if it would be at least this long."""

MESSAGES_SHARE = 0.7
"""The messages of small batches may take this share of the CPU time that the load leaves."""

# --- Clients ---

WAITING_BATCHES_PER_HOST = 2
"""At the peak, this many full batches wait for a place in the window of each host."""

QUEUED_BATCHES_PER_CPU = 8
"""With a CPU bottleneck, each host that makes batches queues requests for this many batches."""

UNORDERED_BATCHES_FACTOR = 2.5
"""With dissemination, there are clients for this multiple of the batches in and before windows.

A batch that has left the window of its host still waits until the leader has ordered it.
"""

TRAVELLING_FACTOR = 1.5
"""There are clients for this multiple of the requests that travel outside the windows."""

SPARE_CLIENTS_S = 0.2
"""An open-loop run has clients for at least the requests that arrive in this time."""

SPARE_CLIENTS_LATENCIES = 10
"""An open-loop run has clients for at least the requests that arrive in this many latencies."""

CLIENTS_PER_ACTOR_MIN = 10
"""A client actor has this many clients even at a low rate, since requests may arrive together."""

TICKS_PER_LATENCY = 200
"""Client ticks per latency. Requests that arrive in the same tick are sent together."""

# --- Timeouts and buffers ---

TIMEOUT_LATENCIES = {
    "retransmit_timeout_ms": 2,
    "catch_up_delay_ms": 2,
    "fetch_delay_ms": 2,
    "suspect_timeout_ms": 4,
    "client_timeout_ms": 8,
}
"""The minimum of each timeout, in latencies. A shorter one would mistake queueing for failure."""

FAILOVER_TIMEOUT_LATENCIES = 3
"""With faults, the client timeout is this many latencies. Clients never wait for less anyway."""

FAILOVER_QUEUE_SHARE = 0.02
"""With faults, clients that nobody set queue for at most this share of the election timeout."""

REAL_CLIENT_TIMEOUT_MS_MIN = 50
"""The shortest client timeout on Ray, where the scheduler or a quota may hold up a healthy host."""

BUFFER_FACTOR = 2
"""A buffer holds this multiple of what is in flight, so that it never limits a run."""

JOURNAL_FACTOR = 64
"""The journal holds this multiple of what is in flight, which each checkpoint writes again."""

# --- The length of a run with closed-loop clients ---

WARMUP_LATENCIES = 4
"""The warm-up lasts at least this many latencies."""

MEASURED_LATENCIES = 12
"""The measurement lasts at least this many latencies."""

MEASURED_BURSTS = 50
"""Replies come in bursts of whole batches, so a measurement must contain this many bursts."""

MEASURED_REQUESTS = 200 * SAMPLES_MIN
"""The minimum number of requests in a measurement: twice what its 99th percentile needs."""

FIXED_RUN_LATENCIES = 6
"""A run whose length the user has fixed gets few enough clients to last this many latencies."""

SHORT_WARMUP_LATENCIES = 2
"""The warm-up of a shortened trial lasts this many latencies."""

SHORT_MEASURED_LATENCIES = 5
"""The measurement of a shortened trial lasts at least this many latencies."""

SHORT_MEASURED_SHARE = 0.3
"""The measurement of a shortened trial lasts at least this share of the full measurement."""

REAL_TRIAL_SHARE = 0.4
"""A trial on real hosts lasts this share of a full run, because it only guides the search."""

REAL_BURSTS = 12
"""`MEASURED_BURSTS` on real hosts, whose noise would hide a finer resolution."""

REAL_POINT_DURATION_S = 5.0
"""A peak or a rate on real hosts is measured for at least this long, to even out brief stalls."""

REAL_REFERENCE_DURATION_S_MAX = 12.0
"""The reference rate on real hosts is measured for at most this long.

Its median needs no more, and 100 requests/s give enough samples for its p99.
"""

REAL_REFERENCE_RPS_MIN = 100.0
"""The lowest reference rate on real hosts, unless a peak is below twice as much."""

REAL_WARMUP_S_MIN = 1.0
"""The shortest warm-up on Ray, where processes are slow at first."""

REAL_COOLDOWN_S = 0.1
"""The cool-down on Ray, where the clocks of processes differ."""

TRIALS_MEAN = 1.4
"""How many trials a search is expected to take. Most first guesses reach the peak."""

SIMULATION_S_MAX = 300.0
"""No run is planned whose simulation is expected to take more CPU time than this."""

CORRECTED_LENGTH_FACTOR_MAX = 5
"""A correction makes a run at most this many times as long. Beyond that, the user decides."""

FITTED_RUN_S_MAX = 60.0
"""No fit or correction makes a run with a given load take longer. Beyond that, the user decides."""

UNTIL_STEADY_CPU_S_MAX = 15.0
"""A run without `duration_s` ends once its expected CPU time reaches this."""

# --- The length of a run with open-loop clients ---

SETTLING_ROUND_TRIPS_MIN = 3
"""At a low load, a request gets at least this many of the longest round trips for its reply.

Protocols with a shorter path get as many, so that they are compared with equal timeouts.
"""

OPEN_LOOP_REQUESTS = 3000
"""A run measures this many requests, if they arrive within `OPEN_LOOP_DURATION_S`."""

OPEN_LOOP_REQUESTS_MIN = 100 * SAMPLES_MIN
"""A run measures enough requests for a p99, however long they take to arrive."""

OPEN_LOOP_ARRIVALS_FACTOR = 1.2
"""Arrivals are random, so a run that needs some of them lasts this multiple of their mean time."""

OPEN_LOOP_DURATION_S = 5.0
"""A measurement that has `OPEN_LOOP_REQUESTS_MIN` requests may end after this time."""

OPEN_LOOP_LATENCIES = 3
"""The warm-up and the measurement each last at least this many latencies."""

OPEN_LOOP_WARMUP_SHARE = 0.2
"""The warm-up lasts at least this share of the measurement, so that queues can build up."""

QUEUE_REQUESTS = 500
"""A run of `load = "auto"` measures at least this / (1 - utilization) requests.

Near the peak, a queue changes slowly, so neighbouring requests have similar latencies.
"""

QUEUE_UTILIZATION_MAX = 0.9
"""A higher utilization does not lengthen a run any further."""

HOSTS_DOWN_WARMUP_FACTOR = 2
"""While hosts are down, the warm-up is this many times as long, for clients to find new leaders."""

OPEN_LOOP_KEYS_MAX = 200
"""A key-value store has at most this many keys, because open-loop clients load it slowly."""

OPEN_LOOP_LOADING_S = 0.05
"""A key-value store has no more keys than the clients load in this time."""

# --- First trials without a computed capacity ---

SYSTEM_CLIENTS = 32
"""The number of clients in the first trial of an external system, such as etcd."""

SYSTEM_RPS = 1000.0
"""The throughput that is assumed for an external system."""

UNKNOWN_RPS = 100_000.0
"""The throughput that is assumed for a protocol that declares no cost."""

REAL_IN_FLIGHT_BYTES = 250_000
"""The first trial on real hosts has clients for this many bytes of requests in flight."""

REAL_CLIENTS_MAX = 4000
"""The first trial on real hosts has at most this many clients."""

REAL_LATENCY_S = 0.4
"""The latency that the first trial's timeouts assume on real hosts. Most hosts are much faster."""

REAL_DURATION_S = 2.0
"""The measurement of the first trial on real hosts lasts this long."""

# --- Windows on real hosts ---

REAL_ROUND_TRIP_S = 5e-5
"""The round trip between two processes of one machine. No round trip is shorter."""

REAL_WINDOW_MIN = 2
"""Real hosts and their clients have cores of their own, which two batches keep busy at once."""

TYPICAL_QUOTA_CORES = 0.1
"""The soft quota that is assumed before a survey: that of five or seven hosts on two cores."""

REAL_FRAME_US = 5.0
"""About what a host pays for a frame from a client, and for the frame of its reply."""

REAL_CPU_COSTS = {
    "cpu_us_per_client_request": 1.0,
    "cpu_us_per_message": 25.0,
    "cpu_ns_per_byte": 0.5,
}
"""Our actors' approximate costs on real cores. Only their ratios to the round trip matter."""
