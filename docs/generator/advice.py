"""The page of the options and the tables of `paxoscope advise`."""

from collections.abc import Iterator

from docs.generator.markdown import code, table
from experiments.extras.advice import candidates
from experiments.extras.advice.design_table import MEANINGS
from experiments.extras.advice.phrases import EXPLANATIONS
from experiments.extras.advice.question import Question, format_link, option_of
from experiments.extras.advice.question_numbers import NUMBERS

_NEEDS = {
    "load_rps": "The target throughput.",
    "p99_ms": "The p99 latency limit at that load, or at low load without `--load`.",
    "crashes": "The number of crashes under which the targets must still hold.",
    "one_order": "Require a total order. `--no-one-order` also allows sharded designs.",
}

_CHEAP_ROWS = (
    (
        "leader in ...",
        "The leader is kept in the best region whose host is up.",
        "with `--regions`",
    ),
    *(
        (name, EXPLANATIONS[name], "with a workload that reads")
        for name in (candidates.READS_AT_LEADER, candidates.READS_AT_FOLLOWERS)
    ),
    (
        "3 replicas",
        (
            "Keeps just enough replicas for your crashes, and at least three. With a target, the "
            "leader moves only if latency requires it."
        ),
        "with `--crashes`",
    ),
    (candidates.COMBINED, "Local reads, together with the other changes.", "if both apply"),
)

_SIMULATED_AS = {
    candidates.RELAYS: "`pigraft`",
    candidates.SHARED_DISSEMINATION: "`sraft`",
    candidates.ROTATING_OWNERS: "`mencius`",
    candidates.GROUPS: (
        "`raft` with [groups](../explanations/protocols.md#groups-multi-raft) on all hosts"
    ),
    candidates.GROUPS_OF_THREE: "`raft` with groups, if there are more than three hosts",
}

_COLUMNS = {
    "peak req/s": (
        "Peak throughput. Runs are short, so it may be 5% off, or 15% low with disks. It is "
        "computed (≈) if simulating would take too long."
    ),
    "gain over one leader": "Speedup over the first row.",
    "gain over best setting": "Speedup over the first setting with a near-best peak.",
    "bottleneck": (
        "The saturated resource. If a setting is the limit, the peak is a lower bound (≥)."
    ),
    "crashes tolerated": "The number of arbitrary host crashes that it survives.",
    "total order": "Whether all requests are in one log, as transactions and scans need.",
    "window; batch bytes; batch delay ms; relay groups": (
        "The [tuning](../guides/advise.md#tuning) used in all of the row's runs. It is "
        "computed if the peak is."
    ),
    "latency ms at low load": (
        "Mean latency at `min(200 requests/s, single-leader capacity / 10)`."
    ),
    "downtime s, leader crash": "The longest client wait when the leader stops responding.",
    "downtime s, follower crash": "The same for the last host. `none` means that clients do not "
    "notice it.",
    "p99 ms": (
        "The p99 at your load, with open-loop clients and all hosts up. An unsimulated row "
        "shows a lower bound (≥) if that already misses the target."
    ),
    "peak req/s with 1 host down; p99 ms with 1 host down": (
        "The same after failover from the worst-case crashes. The peak is an estimate. Rows "
        "that tolerate fewer crashes show that count in parentheses."
    ),
}


def page() -> Iterator[str]:
    """Yield the blocks of the page."""
    yield "# Design advice"
    yield (
        "This page lists what `paxoscope advise` accepts and what it prints. "
        "[Choose a design](../guides/advise.md) is its tutorial."
    )
    yield from _options()
    yield from _rows()
    yield "## Columns"
    yield table(["column", "meaning"], _COLUMNS.items())
    yield (
        "Downtime is measured with 100-byte requests. Hosts suspect a silent peer after about "
        "1 s.\n"
        "Clients retry after 0.2 s, or 1 s across regions. [`Advice.table`](python.md#advice) "
        "has the same numbers."
    )
    yield "## Verdicts"
    yield table(
        ["verdict", "meaning for a row"],
        ((standing.value, f"{meaning.capitalize()}.") for standing, meaning in MEANINGS.items()),
    )
    yield from _rules()


def _options() -> Iterator[str]:
    yield "## Options"
    yield (
        "Numbers accept units, as in `2s`, `64 kB`, `2.5 Gbit/s` or `20k`, and default to the "
        "unit shown under *values*.\n"
        "The *Design* page and [`paxoscope.advise`](python.md#advise) use the same syntax."
    )
    yield "### What you need"
    yield table(
        ["option", "meaning", "values"],
        ([code(option_of(field)), meaning, _values(field)] for field, meaning in _NEEDS.items()),
    )
    yield (
        "By default, a design must keep a total order, and meet your targets with any "
        "minority of hosts down.\n"
        "Without `--load` and `--p99`, the highest peak wins."
    )
    yield "### Your service"
    yield table(
        ["option", "meaning", "default", "values"],
        ([code(option_of(field)), *cells, _values(field)] for field, *cells in _service_fields()),
    )
    yield (
        "`--set` fixes any other [setting](settings.md) for all rows, and must not contradict "
        "an option.\n"
        "`clients`, `kv_keys` and run lengths apply only to peak measurements."
    )


def _values(field: str) -> str:
    return NUMBERS[field].text if field in NUMBERS else ""


def _service_fields() -> list[tuple[str, str, str]]:
    """Return each field about the service, with its meaning and its default."""
    config = Question().config()
    return [
        ("replicas", "The number of hosts, which must be odd.", str(config.replicas)),
        (
            "link_mbit_s",
            "The bandwidth of each host, in each direction.",
            format_link(config.egress_mbit_s),
        ),
        ("request_bytes", "The request size.", f"{config.request_bytes:,} bytes"),
        (
            "cpu_us",
            "The CPU time to receive a request and to reply, at the host that serves its client.",
            f"{config.cpu_us_per_client_request:g} µs",
        ),
        (
            "execution_us",
            "The CPU time to execute a request. Every replica spends it, so no design offloads it.",
            f"{config.cpu_us_per_executed_request:g} µs",
        ),
        (
            "cores",
            "Cores per host. They share all work, including execution.",
            str(config.modelled_cores),
        ),
        ("delay_ms", "The one-way network delay.", f"{config.network_delay_ms:g} ms"),
        (
            "profile",
            "Hosts that were [fitted to your system](../guides/advise.md#calibrate-the-model).",
            "",
        ),
        ("disk", "A [disk](../guides/sweeps.md#add-a-disk) to which hosts sync.", "no disk"),
        (
            "workload",
            "A [key-value workload](../guides/sweeps.md#run-ycsb-workloads-and-traces).",
            "opaque requests",
        ),
        (
            "regions",
            "The [regions](../guides/sweeps.md#spread-hosts-over-regions) of hosts and clients. "
            "The leader is in the first.",
            "one region",
        ),
    ]


def _rows() -> Iterator[str]:
    yield "## Rows"
    yield (
        "The first row is your service as it is, simulated as `raft`. The next rows need only a "
        "setting, and appear if they apply:"
    )
    yield table(["row", "how it works", "appears"], _CHEAP_ROWS)
    yield (
        "The last rows are the [four ways to offload a leader]"
        "(../explanations/findings.md#four-ways-to-offload-a-leader), which you would have to "
        "build.\nThey use all your hosts, and order reads in the log unless you set `reads_from`:"
    )
    yield table(
        ["row", "how it works", "simulated as"],
        ([name, EXPLANATIONS[name], protocol] for name, protocol in _SIMULATED_AS.items()),
    )


def _rules() -> Iterator[str]:
    yield "## The recommendation"
    yield (
        "1. Rows that drop a required guarantee are excluded.\n"
        "2. Gains within the model's error are ignored. A setting must clearly beat the "
        "baseline, and a design must clearly beat every setting.\n"
        "3. The first row that is *enough* wins, or else the first with *no reserve*. Without "
        "targets, the first within 10% of the highest error-adjusted peak wins.\n"
        "4. If no row qualifies, the answer names the lowest p99, or the highest peak if none "
        "serves the load. It then checks whether better hardware would suffice."
    )
    yield (
        "In regions, rotating owners come before the other designs unless you give `--p99`, "
        "because their clients use the nearest host.\n"
        "[The guide](../guides/advise.md#margins) lists the margins."
    )
    yield "## The stated errors"
    yield (
        "An answer quotes up to two [model error ranges](errors.md), for peak throughput and "
        "latency, or says that no comparable measurement exists.\n"
        "Calibrated CPU errors apply only with a "
        "[calibrated](../guides/advise.md#calibrate-the-model) "
        "`--profile` whose CPU costs are unchanged."
    )
