"""Computes what `paxoscope advise` would recommend on other hosts, without simulating again.

That serves two purposes. A *doubt* is a number that the user did not give, and whose half or double
would change the recommendation. So is the part of a given CPU time that might be execution.
`remedies` finds the hardware upgrades with which some design would be enough, if none is.
"""

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from functools import cache

import msgspec
from msgspec.structs import replace

from actors.host_limits.profiles import NONE
from experiments.extras.advice import need
from experiments.extras.advice.design import Design
from experiments.extras.advice.need import NeedVerdict
from experiments.extras.advice.question import Question, Settings
from experiments.extras.advice.recommendation import recommend, with_needed_guarantees
from experiments.extras.advice.rescaling import with_changes
from experiments.suite.run_config import RunConfig, in_range

EXECUTED_SHARES = tuple(percent / 100 for percent in range(5, 100, 5))
"""The shares of the CPU time per request that might be execution, if the user gives only that."""

_REMEDY_FACTORS = (2, 4, 10)
_MORE_HOSTS = (2, 4, 8)


class Quantity(StrEnum):
    """Something about the hosts or the requests that may be different."""

    LINK = "link"
    REQUEST = "request"
    CPU = "cpu"
    EXECUTION = "execution"
    CORES = "cores"
    DELAY = "delay"
    DISK = "disk"
    HOSTS = "hosts"
    HOSTS_DOWN = "hosts down"
    """How many hosts may be down while the load and latency targets still apply."""
    CPU_IS_EXECUTION = "cpu is execution"
    """A part of the user's CPU time is spent by every replica."""
    ALL_HARDWARE = "all hardware"
    """The links, the cores and the disks together."""


_SCALED_SETTINGS: Mapping[Quantity, tuple[str, ...]] = {
    Quantity.LINK: ("egress_mbit_s", "ingress_mbit_s"),
    Quantity.REQUEST: ("request_bytes",),
    Quantity.CPU: ("cpu_us_per_client_request",),
    Quantity.EXECUTION: ("cpu_us_per_executed_request",),
    Quantity.CORES: ("modelled_cores",),
    Quantity.DELAY: ("network_delay_ms",),
}
"""The quantities that have a default, each with its settings."""


class Outcome(msgspec.Struct, frozen=True):
    """What would be recommended if a quantity had another value."""

    quantity: Quantity
    value: float
    """In the unit of its setting. For disks and for all hardware, a factor."""
    design: str
    """The name of the recommended design; "" if none would be enough."""


def assumptions(question: Question) -> dict[Quantity, float]:
    """Return the quantities that the user has left at their defaults, with their values."""
    config = question.config()
    stated = set(question.stated_settings)
    if config.workload != NONE or config.kv_trace:
        stated.add("request_bytes")
    assumed = {
        quantity: float(getattr(config, keys[0]))
        for quantity, keys in _SCALED_SETTINGS.items()
        if stated.isdisjoint(keys)
    }
    if question.profile:  # It describes the hosts.
        assumed = {key: value for key, value in assumed.items() if key is Quantity.REQUEST}
    if question.has_load_or_latency and question.crashes is None:
        assumed[Quantity.HOSTS_DOWN] = question.replicas // 2
    return assumed


def doubts(question: Question, designs: Sequence[Design]) -> Iterator[Outcome]:
    """Yield an outcome for each assumption that changes the recommendation."""
    config = question.config()
    recommended = _recommended_name(question, designs, {})
    assumed = assumptions(question)
    if assumed.pop(Quantity.HOSTS_DOWN, 0):
        all_up = [replace(design, under_load=design.under_load[:1]) for design in designs]
        if (name := _recommended_name(question, all_up, {})) != recommended:
            yield Outcome(Quantity.HOSTS_DOWN, 0, name)
    for quantity, value in assumed.items():
        for factor in (2, 0.5):
            changes = _scaled(config, quantity, factor)
            if (name := _recommended_name(question, designs, changes)) != recommended:
                yield Outcome(quantity, factor * value, name)
                break
    if question.cpu_us and Quantity.EXECUTION in assumed:
        yield from _least_deciding_execution(question, designs, question.cpu_us, recommended)


def _least_deciding_execution(
    question: Question, designs: Sequence[Design], cpu_us: float, recommended: str
) -> Iterator[Outcome]:
    """Yield the smallest execution share of `cpu_us` that changes the recommendation.

    The search is binary, so it may miss a change that a slightly larger share undoes.
    """

    @cache
    def name_with(share: float) -> str:
        shifted: Settings = {
            "cpu_us_per_client_request": (1 - share) * cpu_us,
            "cpu_us_per_executed_request": share * cpu_us,
        }
        return _recommended_name(question, designs, shifted)

    first = bisect_left(EXECUTED_SHARES, True, key=lambda share: name_with(share) != recommended)
    if first < len(EXECUTED_SHARES):
        share = EXECUTED_SHARES[first]
        yield Outcome(Quantity.CPU_IS_EXECUTION, share * cpu_us, name_with(share))


def remedies(question: Question, designs: Sequence[Design]) -> list[Outcome]:
    """Return the smallest sufficient upgrade of each kind of hardware.

    If none is enough alone, try them together. Return nothing if a design is enough as it is.
    """
    if recommend(question, designs) or not with_needed_guarantees(question, designs):
        return []
    single = (Quantity.LINK, Quantity.CORES, Quantity.DISK, Quantity.DELAY, Quantity.HOSTS)
    least = [_least_remedy(question, designs, quantity) for quantity in single]
    if not any(least):
        least = [_least_remedy(question, designs, Quantity.ALL_HARDWARE)]
    return [remedy for remedy in least if remedy]


def _least_remedy(
    question: Question, designs: Sequence[Design], quantity: Quantity
) -> Outcome | None:
    config = question.config()
    steps: list[tuple[float, Settings]]
    if quantity is Quantity.HOSTS:
        host_counts = [config.replicas + more for more in _MORE_HOSTS]
        steps = [(count, {"replicas": count}) for count in host_counts]
    else:
        keys = _SCALED_SETTINGS.get(quantity)
        unit = getattr(config, keys[0]) if keys else 1
        # A delay is better if it is lower.
        factors = [
            1 / factor if quantity is Quantity.DELAY else factor for factor in _REMEDY_FACTORS
        ]
        steps = [(factor * unit, _scaled(config, quantity, factor)) for factor in factors]
    for value, changes in steps:
        recommended = _recommend_with(question, designs, changes)
        if recommended and _has_improved(question, recommended, designs):
            return Outcome(quantity, value, recommended.name)
    return None


def _has_improved(question: Question, changed: Design, designs: Sequence[Design]) -> bool:
    """Return whether the changed hosts, on which a design meets the need, improved its verdict.

    If it was enough before, or keeps its verdict, they have only slowed its rivals down.
    """
    (unchanged,) = (design for design in designs if design.name == changed.name)
    verdict = need.verdict(question, unchanged)
    return verdict not in (NeedVerdict.ENOUGH, need.verdict(question, changed))


def _scaled(config: RunConfig, quantity: Quantity, factor: float) -> Settings:
    """Return the settings with a quantity multiplied. A disk becomes that much faster."""
    if quantity is Quantity.ALL_HARDWARE:
        parts = Quantity.LINK, Quantity.CORES, Quantity.DISK
        return {
            key: value for part in parts for key, value in _scaled(config, part, factor).items()
        }
    if quantity is Quantity.DISK:
        values = {
            "disk_mb_s": config.disk_mb_s * factor,
            "disk_sync_ms": config.disk_sync_ms / factor,
        }
    else:
        values = {key: getattr(config, key) * factor for key in _SCALED_SETTINGS[quantity]}
    return {key: in_range(key, value) for key, value in values.items()}


def _recommended_name(question: Question, designs: Sequence[Design], changes: Settings) -> str:
    """Return the name of the design to use if some settings were different; "" for none."""
    recommended = _recommend_with(question, designs, changes)
    return recommended.name if recommended else ""


def _recommend_with(
    question: Question, designs: Sequence[Design], changes: Settings
) -> Design | None:
    """Return the design to use if some settings were different, with its numbers for them."""
    if changes:
        designs = [with_changes(question, design, changes) for design in designs]
    return recommend(question, designs)
