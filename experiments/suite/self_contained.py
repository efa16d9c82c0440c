"""Reads the values of settings that name no file, no program and no code of a user.

These values are *self-contained*. Reading any other value may open a file, import a module or start
a program, so values that come from a browser are read only by `read_self_contained`.

What a value may name follows from the declared type of its setting. Numbers and fixed choices name
nothing. A free text may name anything, so it is refused unless this module knows its language. A
new setting of that type is therefore refused until it is added here.
"""

from collections.abc import Callable, Collection, Iterator, Mapping

from msgspec import Struct
from msgspec.inspect import BoolType, FloatType, IntType, LiteralType, Metadata, StrType, type_info
from msgspec.structs import fields

from actors.notation.spelling import did_you_mean, plain
from actors.protocols.registry import PROTOCOLS
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS
from experiments.errors import InputError
from experiments.suite import profile_file, region_file, ycsb_file
from experiments.suite.links import AS_UPLINK, is_tie
from experiments.suite.run_config import IMPLIED, KINDS, Value, read_setting

_ONLY_IN_A_TERMINAL = "may name a file, a program or code, which only a terminal accepts"

_CLOSED_TYPES = (FloatType, IntType, LiteralType)


def read_self_contained(key: str, value: Value) -> Value:
    """Return the normal form of a value as `read_setting` does, if it is self-contained.

    A built-in name must be spelled exactly, since another spelling may name a user's file.
    Raise ValueError, which says what would be right without naming the setting or the value.
    """
    if is_tie(key, value):
        return AS_UPLINK
    if not isinstance(KINDS[key], StrType):
        return read_setting(key, value)
    _check_text(key, str(value))
    normal_form = read_setting(key, value)
    # The normal form is stored and read again, and it may have other characters than the text.
    _check_text(key, str(normal_form))
    return normal_form


def check_settings(settings: Mapping[str, Value]) -> None:
    """Raise InputError, which names the setting, unless all are valid and self-contained."""
    for key, value in settings.items():
        if key not in KINDS:
            raise InputError(f"{key!r}: no such setting")
        try:
            read_self_contained(key, value)
        except ValueError as error:
            raise InputError(f"{key} = {value!r}: {error}") from error


def is_settable(key: str) -> bool:
    """Return whether a setting has self-contained values beside its default."""
    return not isinstance(KINDS[key], StrType) or key in _LANGUAGES or bool(built_in_names(key))


def built_in_names(key: str) -> Collection[str]:
    """Return the built-in names that a setting can select, if any."""
    if key == "protocol":
        protocols = sorted(PROTOCOLS.built_in().values(), key=lambda protocol: protocol.rank)
        return [*(protocol.name for protocol in protocols), *SYSTEMS.built_in()]
    if key == "service":
        return SERVICES.built_in()
    return IMPLIED.get(key, ())


def _check_text(key: str, text: str) -> None:
    names = built_in_names(key)
    is_empty = not names and text in ("", "none")
    if text in names or is_empty or (key in _LANGUAGES and _LANGUAGES[key](text)):
        return
    if names:
        hint = did_you_mean(text, names)
        raise ValueError(
            f"must be one of {', '.join(names)}; any other value {_ONLY_IN_A_TERMINAL}{hint}"
        )
    raise ValueError(_ONLY_IN_A_TERMINAL)


def _is_content_of_profile(text: str) -> bool:
    return profile_file.is_own(text) and not profile_file.names_file(text)


def _is_content_of_workload(text: str) -> bool:
    if not ycsb_file.is_expanded(text):
        return False
    check_settings(ycsb_file.settings_of(text))
    return True


def _has_only_closed_options(text: str) -> bool:
    """Return whether no option is free text or a switch of an external system.

    A switch may lift a safeguard, for example against listening on all interfaces.
    """
    open_options: set[str] = set()
    for protocol in PROTOCOLS.built_in().values():
        open_options.update(_options_except(protocol.options, (BoolType, *_CLOSED_TYPES)))
    for system in SYSTEMS.built_in().values():
        open_options.update(_options_except(system.options, _CLOSED_TYPES))
    return open_options.isdisjoint(plain(text).replace("=", " ").split())


def _options_except(options: type[Struct], kinds: tuple[type, ...]) -> Iterator[str]:
    """Yield the names of the options that are declared as none of these kinds."""
    for option in fields(options):
        kind = type_info(option.type)
        if not isinstance(kind.type if isinstance(kind, Metadata) else kind, kinds):
            yield option.name


_LANGUAGES: Mapping[str, Callable[[str], bool]] = {
    # Their parsers only read the text.
    **dict.fromkeys(
        ("faults", "slow_hosts", "hosts_down", "host_labels", "client_labels"), lambda _: True
    ),
    "profile": _is_content_of_profile,
    "workload": _is_content_of_workload,
    "regions": lambda text: not region_file.names_file(text),
    "protocol_options": _has_only_closed_options,
}
"""For each setting whose language is known: whether a text is self-contained."""
