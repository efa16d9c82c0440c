"""Finds what the setting `protocol` names: a protocol, or an external system.

An external system is described by a file that defines a `SYSTEM`, in this package or in the current
folder. `find_protocol` presents it as a `Protocol`, so that settings and results treat both kinds
alike.
"""

import os
from contextlib import suppress
from functools import cache
from typing import NoReturn

import actors.systems
from actors.plugins.extensions import Extensions
from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.presentation import presentation_of
from actors.protocols.registry import PROTOCOLS, Protocol, parse_options
from actors.protocols.types import describe_error
from actors.systems.system import System


class NotInstalledError(Exception):
    """A system cannot run on this machine. The message says what to do, in one line."""


def as_protocol(system: System) -> Protocol:
    """Return what settings, results and figures need to know of a system. It has no nodes."""

    def no_replica(*_: object) -> NoReturn:
        raise LookupError(f"{system.name} is an external system, which has no Python replica")

    return Protocol(
        system.name,
        system.description,
        no_replica,
        batches_requests=False,
        crash_models=system.crash_models,
        reads_from=system.reads_from,
        options=system.options,
        name_view=lambda _, term: f"term {term}",
        label=system.label,
        colour=system.colour,
        paper=system.paper,
    )


def _check(system: System) -> None:
    """Raise ValueError if a user's system has an invalid label or colour."""
    presentation_of(as_protocol(system))


SYSTEMS = Extensions(System, actors.systems, "SYSTEM", _check)


def is_system(name: str) -> bool:
    """Return whether a value of the setting `protocol` names an external system, valid or not."""
    return name not in PROTOCOLS.known() and SYSTEMS.has(name)


def name_of(label: str) -> str:
    """Return the name of a protocol or a system, given its label or the path of its file."""
    name = SYSTEMS.name_of(label)
    return name if is_system(name) else PROTOCOLS.name_of(label)


def find_protocol(name: str) -> Protocol:
    """Return a protocol, or a system as one. Raise LookupError, which lists both kinds."""
    if is_system(name):
        return as_protocol(SYSTEMS.find(name))
    return PROTOCOLS.find(name, other_names=SYSTEMS.names)


def installed_version(config: Config) -> str:
    """Return the version of the system of a run on this machine. Raise NotInstalledError."""
    return _version(config.protocol, config.protocol_options, os.getcwd(), os.getenv("PATH"))


def refusal(config: WorkloadConfig, *, is_local: bool) -> str:
    """Return why the system of a run refuses its settings, or ""."""
    system = SYSTEMS.find(config.protocol)
    return system.refusal(config, parse_options(config.protocol_options, system.options), is_local)


def known_version(config: Config) -> str:
    """Return `installed_version`, or "" for a protocol and for a system that is missing."""
    with suppress(NotInstalledError):
        return installed_version(config) if is_system(config.protocol) else ""
    return ""


@cache  # A sweep needs the version for each of its runs.
def _version(name: str, options: str, *_where: object) -> str:
    """Return the version of a system. `_where` is the folder and the PATH, for the cache only."""
    system = SYSTEMS.find(name)
    try:
        version = system.version(parse_options(options, system.options))
        return " ".join(version.split()) or "unknown"
    except (OSError, ValueError) as error:
        missing_file = error.filename if isinstance(error, FileNotFoundError) else None
        reason = f"{missing_file} was not found" if missing_file else str(error)
        message = "; ".join(text for text in (reason, system.installation) if text)
        raise NotInstalledError(message) from error
    except Exception as error:  # A user's file may raise anything.
        raise NotInstalledError(describe_error(error)) from error
