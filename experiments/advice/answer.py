"""The table of the designs for a question, and the recommendation that follows from it.

The designs are in the order of their price. The first is recommended that is about as fast as the
fastest, of those that keep every guarantee which the user has not waived. That choice rests on the
computed peaks, unless a simulation refutes them. So no seed and no window can tip it.
"""

import math
from collections.abc import Iterator
from pathlib import Path
from typing import Any, ClassVar, Self

import msgspec
import pandas as pd

from actors.plugins.spelling import counted
from experiments.advice.question import (
    ONE_LEADER,
    PRICES,
    RELAYS,
    ROTATING_OWNERS,
    Question,
    describe,
)
from experiments.results import limits, model_errors
from experiments.results.capacity import capacity
from experiments.results.estimate import (
    AT_LEAST,
    SAME_SHARE,
    format_ratio,
    format_rounded,
    format_significant,
)
from experiments.results.guarantees import given_up, guarantees
from experiments.results.variants import Variant
from experiments.suite.profile_file import Profile
from experiments.suite.run_config import RunConfig

ADVICE_FILE = "advice.json"

GAIN_MIN = 1.25
"""A smaller gain, or a smaller reserve above a load, is within the error of the model."""

COMPUTED = "\N{ALMOST EQUAL TO}"
"""Marks a peak that is not simulated."""

_RESOURCES = {"egress": limits.UPLINK, "ingress": limits.DOWNLINK}


class Design(msgspec.Struct, frozen=True):
    """What is known of a design. A number that is not known is 0."""

    name: str
    variant: str
    """Its protocol, with its groups."""
    crashes_tolerated: int
    total_order: bool
    computed_rps: float
    computed_limit: str
    simulated_rps: float = 0.0
    simulated_limit: str = ""
    is_lower_bound: bool = False
    """Whether a setting, and not a resource, limited its simulation."""
    latency_ms: float = 0.0
    leader_wait_s: float = 0.0
    follower_wait_s: float = 0.0

    @classmethod
    def computed(cls, config: RunConfig) -> Self:
        """Return a design before any simulation."""
        variant = Variant(config.protocol, config.groups, config.group_replicas).name
        rate, host, resource = capacity(config)
        limit = f"{_RESOURCES.get(resource, resource)} of {host}"
        known = (rate, limit) if math.isfinite(rate) else (0.0, "")
        kept = guarantees(_row(variant, config.replicas))
        return cls(config.case, variant, *kept, *known)

    @property
    def peak_rps(self) -> float:
        """The simulated peak, or else the computed one."""
        return self.simulated_rps or self.computed_rps

    @property
    def limit(self) -> str:
        """What limits that peak, such as "leader's uplink" or "all downlinks"."""
        resource, _, host = (self.simulated_limit or self.computed_limit).partition(" of ")
        if host == "every host":
            return f"all {resource}s"
        return (
            f"{host.split()[-1]}'s {resource}".replace("host's", "one host's") if host else resource
        )

    @property
    def peak(self) -> str:
        """That peak with three digits, marked if it is computed or a lower bound."""
        mark = AT_LEAST * self.is_lower_bound if self.simulated_rps else COMPUTED
        return mark + format_rounded(self.peak_rps) if self.peak_rps else ""

    @property
    def decisive_rps(self) -> float:
        """The computed peak, unless the simulated one is clearly different."""
        is_close = math.isclose(self.peak_rps, self.computed_rps, rel_tol=model_errors.CLOSE_SHARE)
        is_hidden = self.is_lower_bound and self.computed_rps
        return self.computed_rps if is_close or is_hidden else self.peak_rps


class Advice(msgspec.Struct, frozen=True):
    """The designs that were compared for some hosts, and the one that is recommended.

    `paxoscope.advise` returns this. Print it to see the table and the recommendation. It counts as
    false if a simulation has failed or is missing.
    """

    HEADINGS: ClassVar = (
        "design", "peak req/s", "gain", "limited by", "latency ms", "leader wait s",
        "follower wait s", "crashes", "one order",
    )  # fmt: skip

    question: Question
    """The hosts, the requests and the needs that were given."""
    hosts: str
    """The hosts and the requests in words."""
    designs: list[Design]
    """The designs that were compared. The first is the baseline, which has a single leader."""
    notes: list[str] = []
    """Why a design or a number is missing."""
    folder: str = ""
    """The result folder with the simulated runs and their report."""

    @classmethod
    def computed(cls, question: Question) -> Self:
        """Return the answer before any simulation."""
        found = question.designs()
        configs = [each for each in found.values() if not isinstance(each, str)]
        notes = [f"Left out {name}: {why}." for name, why in found.items() if isinstance(why, str)]
        return cls(question, describe(configs[0]), [*map(Design.computed, configs)], notes)

    @classmethod
    def stored(cls, folder: Path | None) -> "Advice | None":
        """Return the answer in a result folder, if it has one. Raise ResultsError."""
        has_one = folder is not None and (folder / ADVICE_FILE).is_file()
        return model_errors.read(folder / ADVICE_FILE, Advice) if folder and has_one else None

    @property
    def simulated_share(self) -> float:
        """The share of its numbers that simulations have given."""
        known: list[bool] = [
            getattr(e, key) > 0 for e in self.designs for key in ("simulated_rps", *PRICES)
        ]
        return sum(known) / len(known)

    def __bool__(self) -> bool:
        return self.simulated_share == 1

    def __repr__(self) -> str:
        table = pd.DataFrame(self.rows(), columns=self.HEADINGS).to_string(index=False)
        return "\n".join([self.hosts, table, *self.remarks, self.sentence, *self.details])

    # --- The table ---

    @property
    def table(self) -> pd.DataFrame:
        """A row for each design. What is not known is nan."""
        return pd.DataFrame(
            {
                "design": each.name,
                "peak_rps": each.peak_rps or math.nan,
                "peak_source": "simulated" if each.simulated_rps else "computed",
                "is_lower_bound": each.is_lower_bound,
                "computed_rps": each.computed_rps or math.nan,
                "gain": self._gain(each),
                "limited_by": each.limit,
                **{price: getattr(each, price) or math.nan for price in PRICES},
                "crashes_tolerated": each.crashes_tolerated,
                "total_order": each.total_order,
                "excluded": self.why_excluded(each),
                "is_recommended": each is self.recommended,
            }
            for each in self.designs
        )

    def rows(self) -> list[list[str]]:
        """Return the table as texts, below `HEADINGS`."""
        return [
            [
                each.name,
                each.peak,
                f"{COMPUTED * (not self._is_simulated(each))}{format_ratio(self._gain(each))}x"
                * (at > 0 and self._gain(each) > 0),
                each.limit,
                f"{format_significant(each.latency_ms)}" * (each.latency_ms > 0),
                self._wait(each, each.leader_wait_s),
                self._wait(each, each.follower_wait_s),
                str(each.crashes_tolerated),
                "yes" if each.total_order else "no",
            ]
            for at, each in enumerate(self.designs)
        ]

    @property
    def remarks(self) -> list[str]:
        """What the marks of the table mean, and which designs are excluded or left out."""
        marks = {
            COMPUTED: "computed from the limits of the hosts, and not simulated",
            AT_LEAST: "a setting limited the simulation, so the peak is higher",
        }
        shown = "".join(each.peak for each in self.designs)
        legend = [f"{mark} {text}." for mark, text in marks.items() if mark in shown]
        if any(each.simulated_rps for each in self.designs):
            legend.append(
                "Peaks without a mark are simulated." if legend else "Peaks are simulated."
            )
        if self.question.regions:
            legend.append(
                "Peaks are those in one region. Between regions they need larger windows."
            )
        if any(each.leader_wait_s for each in self.designs):
            legend.append("Latency is at low load. Waits are the longest if such a host is silent.")
        why = {each.name: self.why_excluded(each) for each in self.designs}
        return [
            *legend,
            *(f"Excluded, because it {why[name]}: {name}." for name in why if why[name]),
            *self.notes,
        ]

    def why_excluded(self, design: Design) -> str:
        """Return which needs a design misses, to follow its name; "" if none."""
        crashes = self.question.crashes or 0
        missed = {
            "keeps no total order": self.question.one_order and not design.total_order,
            f"tolerates only {counted(design.crashes_tolerated, 'crash', 'crashes')}": (
                design.crashes_tolerated < crashes
            ),
        }
        return " and ".join(text for text, is_missed in missed.items() if is_missed)

    def _is_simulated(self, design: Design) -> bool:
        return bool(design.simulated_rps and self.designs[0].simulated_rps)

    def _gain(self, design: Design) -> float:
        """Return its peak divided by that of one leader: both simulated, or else both computed."""
        pair = design, self.designs[0]
        key = "simulated_rps" if self._is_simulated(design) else "computed_rps"
        own, base = (float(getattr(each, key)) for each in pair)
        return own / base if own and base else math.nan

    def _wait(self, design: Design, wait_s: float) -> str:
        distant_s = 3e-3 * design.latency_ms * bool(self.question.regions)
        is_usual = 0 < wait_s < 0.1 + distant_s  # Such waits occur anyway.
        return "none" if is_usual else f"{wait_s:.2g}" * (wait_s > 0)

    # --- The recommendation ---

    @property
    def recommended(self) -> Design | None:
        """The design to use; None if none meets the needs, or if the peaks are not known."""
        leader, load_rps = self.designs[0], self.question.load_rps or math.inf
        possible = [each for each in self._eligible if self._is_acceptable(each)]
        if not (possible and all(each.peak_rps for each in self.designs)):
            return None
        if not _knows_cpu(self.question):  # Whether relays are enough would rest on a guess.
            possible.sort(key=lambda each: each.name == RELAYS)
        if self.question.regions:  # Its clients use the nearest host, which halves their latency.
            possible.sort(key=lambda each: each.name not in (ONE_LEADER, ROTATING_OWNERS))
        possible = [each for each in possible if each.decisive_rps >= load_rps] or possible
        best_rps = max(each.decisive_rps for each in possible)
        if possible[0] is leader and best_rps < GAIN_MIN * leader.decisive_rps:
            return leader
        enough_rps = min(GAIN_MIN * load_rps, (1 - SAME_SHARE) * best_rps)
        return next(each for each in possible if each.decisive_rps >= enough_rps)

    @property
    def sentence(self) -> str:
        """The recommendation."""
        leader, chosen, crashes = self.designs[0], self.recommended, self.question.crashes or 0
        if not self._eligible:
            return (
                f"No design tolerates {crashes} crashes here: that needs {2 * crashes + 1} hosts."
            )
        if chosen is None:
            return "These peaks cannot be computed, so the recommendation needs their simulation."
        peak = f"{chosen.peak} requests/s"
        if chosen is not leader:
            gain = f"{format_ratio(self._gain(chosen))} times the peak of one leader"
            limit = f"whose {leader.limit.split()[-1]} is the limit"
            return f"Use {chosen.name}: {peak}, or {gain}, {limit}."
        if GAIN_MIN * (self.question.load_rps or math.inf) <= leader.decisive_rps:
            return f"Keep your one leader: it reaches {peak}, which is enough."
        others = "no design with the guarantees that you need is clearly faster"
        return f"Keep your one leader: it reaches {peak}, and {others}."

    @property
    def details(self) -> list[str]:
        """What the recommendation costs, what more can be had, and the error of the model."""
        chosen = self.recommended
        return [] if chosen is None else [*self._costs(chosen), _known_error(self, chosen)]

    @property
    def _eligible(self) -> list[Design]:
        return [each for each in self.designs if not self.why_excluded(each)]

    def _is_acceptable(self, design: Design) -> bool:
        """Return whether a design gives up only guarantees that the user has waived."""
        has_crashes = design.crashes_tolerated >= self.designs[0].crashes_tolerated
        has_order = design.total_order or self.question.one_order is False
        return has_order and (has_crashes or self.question.crashes is not None)

    def _given_up(self, design: Design) -> str:
        pair = design, self.designs[0]
        return given_up(*(_row(each.variant, self.question.replicas) for each in pair))

    def _costs(self, chosen: Design) -> Iterator[str]:
        leader = self.designs[0]
        if chosen is not leader:
            costs = [f"This design {self._given_up(chosen) or 'keeps all guarantees'}."]
            if chosen.latency_ms and leader.latency_ms:
                own, base = (format_significant(each.latency_ms) for each in (chosen, leader))
                costs.append(f"At low load, a request takes {own} ms instead of {base} ms.")
            if (wait := self._wait(chosen, chosen.follower_wait_s)) not in ("", "none"):
                costs.append(f"A silent follower makes clients wait for up to {wait} s.")
            yield " ".join(costs)
        if (load := self.question.load_rps) and chosen.decisive_rps < GAIN_MIN * load:
            lack = "is too little" if chosen.decisive_rps < load else "leaves no safe reserve"
            yield f"That {lack} for your load of {format_rounded(load)} requests/s."
        fastest = max(self._eligible, key=lambda each: each.decisive_rps)
        is_faster = fastest.decisive_rps >= GAIN_MIN * chosen.decisive_rps
        if is_faster and not self._is_acceptable(fastest):
            price = f"but that design {self._given_up(fastest)}"
            yield f"With {fastest.name} it would be {fastest.peak} requests/s, {price}."


def _knows_cpu(question: Question) -> bool:
    return question.cpu_us is not None or question.profile is not None


def _known_error(advice: Advice, design: Design) -> str:
    """Return what the scorecard in docs/internals/scorecard.md says about a design's limit."""
    question = advice.question
    calibrated = Profile.of(question.profile).error_percent if question.profile else None
    known = "The model was not compared with real systems for this design and limit."
    if limits.CPU in design.limit:
        known = "Where a CPU limits, a calibrated model erred by up to 20%, and twofold for relays."
    elif "link" in design.limit and design.name != RELAYS:
        known = "Where a link limits, the model was up to 21% above real systems"
        known += "." if calibrated else ", and up to 84% for requests of 100 bytes."
    if calibrated and question.link_mbit_s is None and question.cpu_us is None:
        known += f" It was within {calibrated:g}% of your system."
    if not _knows_cpu(question) and any(limits.CPU in each.limit for each in advice.designs):
        known += " The CPU time is assumed: give yours with --cpu, or use `paxoscope calibrate`."
    return f"{known} Latencies are not validated."


def _row(variant: str, replicas: int) -> dict[str, Any]:
    return Variant.named(variant)._asdict() | {"replicas": replicas}
