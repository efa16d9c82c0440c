"""Tells from the settings of a run whether its seed matters."""

from actors.protocols.registry import PROTOCOLS
from actors.protocols.traits import Trait
from experiments.suite.run_config import RunConfig, settings_with

_DETERMINISTIC = RunConfig(service="null", arrival_rate_rps=0.0)
_WITHOUT_RANDOMNESS = {key: getattr(_DETERMINISTIC, key) for key in settings_with(Trait.RANDOM)}
"""The settings that can make a run random, each with its deterministic value."""


def is_random(config: RunConfig, leader_changes: float = 0) -> bool:
    """Return whether repeats with other seeds can have other results.

    The random election timeouts of Raft matter once a run has had `leader_changes`. After a fault,
    even an election that nobody wins may matter. Nothing is known about a user's protocol, so it
    counts as random.
    """
    protocol = PROTOCOLS.built_in().get(config.protocol)
    if protocol is None:
        return True
    _, _, elections = config.protocol_options.partition("elections=")
    elects_in_turn = elections and not elections.startswith("published")
    has_random_timeouts = protocol.specification == "raft" and not elects_in_turn
    return (
        config.backend != "simulation"
        or any(getattr(config, key) != value for key, value in _WITHOUT_RANDOMNESS.items())
        # A disk that is not modelled takes a random time from 0 to 2 ms to sync.
        or (config.crash_model != "crash_stop" and not config.models_disk)
        or ".." in config.faults  # A fault at a random time, as in "1..2 kill host 0".
        or (has_random_timeouts and (leader_changes > 0 or bool(config.faults)))
    )
