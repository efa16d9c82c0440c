"""Every kind of input has limits, and input beyond them is refused in one short line."""

import os
from pathlib import Path

import pytest

from actors.notation import text_files
from actors.notation.text_files import NESTING_MAX, SizeLimit
from experiments.errors import InputError
from experiments.storage.notes import NOTES_FILE
from experiments.storage.side_files import read_json, read_side_file
from experiments.suite import load_suite, parse
from experiments.suite.parsing import CASES_MAX
from experiments.suite.ranges import VALUES_MAX
from experiments.suite.toml_text import read_toml

LIMITS = [limit for limit in vars(text_files).values() if isinstance(limit, SizeLimit)]
BASE = '[base]\nbackend = "simulation"\nnetwork_delay_ms = 1\nclients = 2\n'


def refusal(suite: str | Path, *overrides: str) -> str:
    with pytest.raises(InputError) as error:
        load_suite(str(suite), overrides)
    (line,) = str(error.value).splitlines()
    assert len(line) < 900
    return line


def sparse(path: Path, size_bytes: int) -> Path:
    path.touch()
    os.truncate(path, size_bytes)
    return path


@pytest.mark.parametrize("limit", LIMITS, ids=[limit.kind for limit in LIMITS])
def test_the_manual_states_each_limit(limit: SizeLimit) -> None:
    page = Path(__file__).parents[3] / "docs" / "reference" / "public.md"
    assert f"| {limit.kind} | {limit} |" in page.read_text("utf-8")


def test_a_suite_may_have_exactly_its_limit(tmp_path: Path) -> None:
    (path := tmp_path / "x.toml").write_text(BASE.ljust(text_files.SUITE.bytes_max, "#"))
    assert load_suite(str(path)).base["clients"] == 2
    assert str(text_files.SUITE) in refusal(sparse(path, text_files.SUITE.bytes_max + 1))


@pytest.mark.parametrize(
    ("key", "name", "limit"),
    [
        ("profile", "x.toml", text_files.PROFILE),
        ("regions", "x.csv", text_files.REGION_TABLE),
        ("workload", "x.properties", text_files.YCSB_FILE),
        ("kv_trace", "x.csv", text_files.TRACE),
    ],
)
def test_a_setting_refuses_a_large_file(
    tmp_path: Path, key: str, name: str, limit: SizeLimit
) -> None:
    path = sparse(tmp_path / name, limit.bytes_max + 1)
    assert str(limit) in refusal("intro", f"{key}={path}")


def test_a_large_or_deep_file_beside_results_is_not_read(tmp_path: Path) -> None:
    path = sparse(tmp_path / NOTES_FILE, text_files.SIDE_FILE.bytes_max + 1)
    with pytest.raises(InputError, match=str(text_files.SIDE_FILE)):
        read_json(path, object)
    path.write_text("[" * 200_000)
    assert read_side_file(tmp_path, NOTES_FILE, object) is None


NESTINGS = {
    "a key": lambda depth: "a." * (depth - 1) + "a = 1",
    "a quoted key": lambda depth: "\"a=\" . 'b#'." + "a." * (depth - 3) + "a = 1",
    "a header": lambda depth: "[" + "a." * (depth - 1) + "a]",
    "a key in an inline table": lambda depth: "x = {" + "1." * (depth - 1) + "1 = 1}",
    "arrays": lambda depth: "x = " + "[" * depth + "]" * depth,
    "inline tables": lambda depth: "x = " + "{a = " * depth + "1" + "}" * depth,
}


@pytest.mark.parametrize("nesting", NESTINGS)
def test_toml_may_be_nested_up_to_the_limit(nesting: str) -> None:
    start = 'text = """a\\"\n"""" # \'\n'
    assert len(read_toml(start + NESTINGS[nesting](NESTING_MAX))) == 2
    with pytest.raises(ValueError, match=f"line 3 .* {NESTING_MAX} levels"):
        read_toml(start + NESTINGS[nesting](NESTING_MAX + 1))


@pytest.mark.parametrize("quote", ['"', "'", '"""', "'''"])
def test_strings_comments_and_decimals_are_no_nesting(quote: str) -> None:
    text = "a.[{" * 50
    document = read_toml(f"x = {quote}{text}{quote} # {text}\ny = [{'0.5, ' * 50}]")
    assert document == {"x": text, "y": [0.5] * 50}


def test_suites_profiles_and_overrides_have_the_limit_of_nesting(tmp_path: Path) -> None:
    deep = "a." * 2000 + "a=1"
    (path := tmp_path / "x.toml").write_text(deep)
    assert "levels" in refusal(path)
    assert "levels" in refusal("intro", f"profile={path}")
    assert "replicas" in refusal("intro", f"replicas=3\n{deep}")


def test_a_small_suite_cannot_expand_without_bounds() -> None:
    assert f"{VALUES_MAX:,}" in refusal("intro", "seed=[1..9000, 10001..19000]")
    with pytest.raises(InputError, match=f"{CASES_MAX:,}"):
        parse({"name": "x", "cases": {str(number): {} for number in range(CASES_MAX + 1)}})
    with pytest.raises(InputError, match=str(text_files.SUITE)):
        parse({"name": "x", "description": "x" * text_files.SUITE.bytes_max})


@pytest.mark.parametrize(
    "key", ["clients", "repeats", "protocol", "faults", "regions", "protocol_options", "case"]
)
@pytest.mark.parametrize("value", ["x" * 20_000, "1," * 2_000, f"[1{' ' * 200_000}x]"], ids=len)
def test_an_error_shortens_a_long_value(key: str, value: str) -> None:
    assert key in refusal("intro", f"{key}={value}")


@pytest.mark.parametrize(
    "text", ["x" * 20_000 + " = 1", "x" * 20_000, "\n" * 80_000 + "x"], ids=len
)
def test_an_error_shortens_a_long_line(tmp_path: Path, text: str) -> None:
    (path := tmp_path / "x.toml").write_text(text)
    assert "xx" in refusal(path) or "'x'" in refusal(path)
