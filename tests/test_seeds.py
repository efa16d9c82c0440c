"""Long runs draw fresh seeds, which all workers share and which can be replayed."""

import re
from argparse import ArgumentTypeError
from pathlib import Path

import pytest

from tests import seeds

pytest_plugins = ["pytester"]

TESTS = """
import pytest
from hypothesis import given, strategies
from tests import seeds

def pytest_generate_tests(metafunc):
    metafunc.parametrize("seed", seeds.of_run(metafunc.config))

@given(number=strategies.integers())
def test_drawn(seed, number):
    with open("drawn", "a") as file:
        print(seed, number, file=file)
"""


@pytest.mark.system
def test_a_short_run_has_fixed_seeds_and_a_long_run_fresh_ones(pytester: pytest.Pytester) -> None:
    def chosen(*options: str) -> range:
        return seeds.of_run(pytester.parseconfig("-pno:dash", "-ptests.conftest", *options))

    assert chosen() == seeds.FIXED
    assert len({chosen("--long") for _ in range(3)}) > 1
    assert chosen("--long", "--seeds=7..9") == range(7, 10)


@pytest.mark.long
def test_the_printed_command_replays_what_the_workers_drew(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1]))
    pytester.makepyfile(TESTS)

    def run(*options: str) -> tuple[str, list[str]]:
        drawn = pytester.path / "drawn"
        drawn.unlink(missing_ok=True)
        result = pytester.runpytest_subprocess("-pno:dash", "-ptests.conftest", *options)
        result.assert_outcomes(passed=seeds.FRESH_COUNT)
        return result.stdout.str(), drawn.read_text().split()

    output, first = run("--long", "--numprocesses=2")
    (options,) = re.findall(r"pytest (--long .*) TEST", output)
    assert run(*options.split())[1] == first
    assert run("--long", "--seeds=1000000..1000001")[1][1::2] != first[1::2]


@pytest.mark.parametrize("text", ["", "x", "3..1", "1..", "-1"])
def test_invalid_seeds_are_refused(text: str) -> None:
    with pytest.raises(ArgumentTypeError):
        seeds.parse(text)
