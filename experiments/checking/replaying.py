"""Replays one case of the checker, and gives the command and the link that do so."""

import shlex
from collections.abc import Mapping
from urllib.parse import urlencode

from actors.checker.scenarios import Case, Outcome, run_case
from actors.protocols.registry import PROTOCOLS
from experiments.checking.case_options import SEED_MAX, case_settings, check_names
from experiments.errors import ArgumentError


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


def describe(case: Case) -> str:
    """Return the protocol, size, scenario and seed of a case."""
    return f"{case.protocol} n = {case.replicas} faults {case.scenario} seed {case.seed}"


def replay_command(case: Case) -> str:
    """Return the command that replays a case."""
    options = (each for name, value in case_settings(case).items() for each in (f"--{name}", value))
    return shlex.join(["paxoscope", "check", *options])


def playground_command(protocol: str) -> str:
    """Return the command that serves the links to cases of a protocol."""
    is_shipped = protocol in PROTOCOLS.shipped()
    return "paxoscope playground" + ("" if is_shipped else f" --protocol {protocol}")


def playground_link(case: Case) -> str:
    """Return the address at which `paxoscope playground` shows a case."""
    return playground_address(case_settings(case))


def playground_address(settings: Mapping[str, str]) -> str:
    """Return the address at which `paxoscope playground` shows what the settings select."""
    return f"http://127.0.0.1:8050/playground?{urlencode(settings)}"
