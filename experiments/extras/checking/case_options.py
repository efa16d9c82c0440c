"""Validates the options that select a test case, and writes a case as a command or as a link.

A `Case` is determined by a protocol, a replica count, a scenario and a seed. Users name a case in
the options of `paxoscope check`, or in a link to the playground.
"""

import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Annotated
from urllib.parse import urlencode

import msgspec
from msgspec import Meta

from actors.checker.nemesis import CATALOGUE
from actors.checker.scenarios import REQUESTS, SCENARIOS, Case, Outcome, run_case
from actors.checker.specifications import find_monitor
from actors.notation.formatting import listed
from actors.plugins.extensions import importing_users_code
from actors.protocols.registry import PROTOCOLS, replicated_protocols
from actors.systems.registry import is_system
from experiments.errors import ArgumentError, InputError

SEED_MAX = (1 << 63) - 1
"""Maximum of the setting `seed`."""

REPLICAS_MAX = 15


def parse_without(text: str) -> frozenset[int]:
    """Parse the comma-separated numbers of the faults to skip. Raises InputError."""
    try:
        return frozenset(int(number) for number in text.split(",") if number)
    except ValueError as error:
        raise ArgumentError("without", text, "must be fault numbers, such as 0,3") from error


def remarks_on_scenario(protocols: Sequence[str], scenario: str, option: str) -> Iterator[str]:
    """Yield a sentence for each way in which protocols cannot do what a scenario is meant to test.

    Empty `protocols` means all built-in protocols. `option` is what the user writes before the
    scenario, such as "--faults ". Raise InputError for an unknown name.
    """
    check_names(protocols, (), scenario)
    if scenario not in CATALOGUE:
        return
    declared = CATALOGUE[scenario]
    found = {name: PROTOCOLS.find(name) for name in protocols or replicated_protocols()}
    if unsuited := [name for name, protocol in found.items() if not declared.applies_to(protocol)]:
        yield (
            f"{option}{scenario} targets protocols other than {listed(unsuited)}. "
            "Its faults are injected, but the mechanism that they target is not tested"
        )
    crash_model = declared.settings.get("crash_model")
    if isinstance(crash_model, str):  # Each case draws from a tuple.
        lacking = [name for name, each in found.items() if crash_model not in each.crash_models]
        if lacking:
            yield (
                f"{option}{scenario} needs crash_model={crash_model}. "
                f"For {listed(lacking)}, the strongest supported crash model is used instead"
            )


@importing_users_code()
def check_protocols(protocols: Iterable[str]) -> None:
    """Raise InputError unless each protocol is known, simulated and replicated.

    The specification that a protocol declares must be known, too.
    """
    for name in protocols:
        if is_system(name):
            instead = "use `paxoscope run` with faults and service = kv, which checks its replies"
            raise ArgumentError(
                "protocol", name, f"is an external system, not simulated; {instead}"
            )
        try:
            protocol = PROTOCOLS.find(name)
            find_monitor(protocol.specification or "none")
        except LookupError as error:
            raise ArgumentError("protocol", name, str(error)) from error
        if not protocol.is_replicated:
            names = ", ".join(replicated_protocols())
            raise ArgumentError("protocol", name, f"is not replicated; use one of {names}")


def playable() -> list[str]:
    """Return the replicated protocols that are already registered.

    A link may name only these, because opening a link must not import any code.
    """
    return [name for name, protocol in PROTOCOLS.known().items() if protocol.is_replicated]


def check_playable(protocol: str) -> None:
    """Raise InputError if a link must not name this protocol."""
    if protocol not in (names := playable()):
        hint = "to show one of your own, start `paxoscope playground --protocol NAME`"
        raise InputError(f"protocol {protocol}: must be one of {', '.join(names)}; {hint}")


def check_names(protocols: Iterable[str], replicas: Iterable[int], scenario: str) -> None:
    """Raise InputError for an unknown protocol or scenario, or an invalid replica count."""
    check_protocols(protocols)
    check_replicas(replicas, REPLICAS_MAX)
    if scenario not in SCENARIOS:
        raise ArgumentError("faults", scenario, f"must be one of {', '.join(SCENARIOS)}")


def check_replicas(replicas: Iterable[int], most: int) -> None:
    """Raise InputError for a replica count that is even, below 3 or above `most`."""
    for number in replicas:
        if not 3 <= number <= most or number % 2 == 0:
            raise ArgumentError("replicas", number, f"must be odd, from 3 to {most}")


def replay(case: Case) -> Outcome:
    """Run a case that a user has described. Raise InputError if there is no such case."""
    check_names([case.protocol], [case.replicas], case.scenario)
    if case.seed > SEED_MAX:
        raise ArgumentError("seed", case.seed, f"must be at most {SEED_MAX}")
    outcome = run_case(case)
    if unknown := case.skipped_faults - set(range(len(outcome.faults))):
        last = f"faults 0 to {len(outcome.faults) - 1}" if outcome.faults else "no faults"
        raise ArgumentError("without", min(unknown), f"this case has {last}")
    return outcome


# --- Commands and links -------------------------------------------------------------------------


class _CaseOptions(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The options of `paxoscope check` that select a case."""

    protocol: str
    seed: Annotated[int, Meta(ge=0, le=SEED_MAX)]
    replicas: int = 3
    faults: str = "all"
    requests: Annotated[int, Meta(ge=1, le=1000)] = REQUESTS
    without: Annotated[str, Meta(max_length=4000)] = ""


def read_case(settings: Mapping[str, str]) -> Case:
    """Return the case that the settings of a link describe. Raises InputError."""
    try:
        if "seed" not in settings:
            raise InputError("add its seed, such as seed=7")
        options = msgspec.convert(dict(settings), _CaseOptions, strict=False)
        check_playable(options.protocol)
        check_names([options.protocol], [options.replicas], options.faults)
        skipped = parse_without(options.without)
    except (msgspec.ValidationError, InputError) as error:
        raise InputError(f"no test case: {error}") from error
    case = Case(
        options.seed, options.protocol, options.replicas, options.faults, options.requests, skipped
    )
    if case.has_groups:
        instead = "replay it with `paxoscope check --trace`"
        raise InputError(
            f"the playground replays only one log, but this case has groups; {instead}"
        )
    return case


def case_settings(case: Case) -> dict[str, str]:
    """Return the settings of the link to a case."""
    settings = {
        "protocol": case.protocol,
        "replicas": str(case.replicas),
        "faults": case.scenario,
        "seed": str(case.seed),
    }
    if case.requests != REQUESTS:
        settings["requests"] = str(case.requests)
    if case.skipped_faults:
        settings["without"] = ",".join(map(str, sorted(case.skipped_faults)))
    return settings


def describe(case: Case) -> str:
    """Return the protocol, size, scenario and seed of a case."""
    return f"{case.protocol} n = {case.replicas} faults {case.scenario} seed {case.seed}"


def replay_command(case: Case) -> str:
    """Return the command that replays a case."""
    words = ["paxoscope", "check"]
    for name, value in case_settings(case).items():
        words += [f"--{name}", value]
    return shlex.join(words)


def playground_command(protocol: str) -> str:
    """Return the command that serves the playground for links to a protocol's cases."""
    if protocol in PROTOCOLS.built_in():
        return "paxoscope playground"
    return f"paxoscope playground --protocol {protocol}"


def playground_link(case: Case) -> str:
    """Return the address at which `paxoscope playground` shows a case."""
    return playground_address(case_settings(case))


def playground_address(settings: Mapping[str, str]) -> str:
    """Return the address at which `paxoscope playground` shows what the settings select."""
    return f"http://127.0.0.1:8050/playground?{urlencode(settings)}"
