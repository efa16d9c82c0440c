"""No protocol is released that fails `paxoscope check`."""

from inspect import signature

import pytest

import paxoscope
from actors.protocols.registry import replicated_protocols
from experiments.extras.checking.seeds import cases, run_cases


@pytest.mark.release
@pytest.mark.timeout(3600)  # A few minutes of CPU time, and other tests share the cores.
@pytest.mark.parametrize("protocol", replicated_protocols())
def test_a_built_in_protocol_passes_its_default_check(protocol: str) -> None:
    """The cases run in this process, because pytest already has a worker per core."""
    parameters = signature(paxoscope.check).parameters
    defaults = (parameters[name].default for name in ("replicas", "seeds", "faults"))
    result = run_cases([*cases([protocol], *defaults)])
    assert result, repr(result)
