"""A simulation depends only on its seed, and not on the hash seed of Python."""

import os
import subprocess
import sys

import pytest

PRINT_DIGEST = """
import hashlib, sys
from actors.checker.scenarios import SCENARIOS, Case, run_case

digest = hashlib.sha256()
note = lambda event: digest.update(repr(event).encode())
for scenario in SCENARIOS:
    outcome = run_case(Case(1, sys.argv[1], scenario=scenario), note)
    digest.update(repr(outcome.problems).encode())
print(digest.hexdigest())
"""


def digest(protocol: str, hash_seed: int) -> str:
    """Return the digest of all events of a protocol under all scenarios, in a new process."""
    return subprocess.run(
        [sys.executable, "-c", PRINT_DIGEST, protocol],
        env={**os.environ, "PYTHONHASHSEED": str(hash_seed)},
        check=True,
        capture_output=True,
        text=True,
    ).stdout


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "compartmentalized", "mandator"])
def test_equal_seeds_give_equal_events_in_every_process(protocol: str) -> None:
    assert digest(protocol, hash_seed=1) == digest(protocol, hash_seed=2)
