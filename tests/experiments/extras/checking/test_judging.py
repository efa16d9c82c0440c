"""`paxoscope judge`: histories as Jepsen stores them."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

import paxoscope
from actors.notation.text_files import HISTORY
from actors.protocols.verdict import search
from experiments.cli.app import app
from experiments.errors import InputError
from experiments.extras.checking.jepsen import events as event_files

WRITE = "0 invoke write 1; 0 ok write 1"
FAILED_CAS = f"{WRITE}; 1 invoke cas [1 2]; 1 fail cas [1 2]"
OBSERVED = ("--failed-cas", "observed")

FORMS = {
    "maps": "{{:process {0}, :type :{1}, :f :{2}, :value {3}}}",
    "records": '#jepsen.history.Op{{:index 1, :type :{1}, :process {0}, :f :{2}, :value {3}, '
    ':note "}} ; #x"}} ; a comment',
    "on several lines": "{{:process {0},\n :type :{1},\n :f :{2},\n :value {3}}}",
    "log": "INFO  jepsen.util - {0}\t:{1}\t:{2}\t{3}",
    "newer log": "10:00:00,123{{GMT}}\tINFO\t[jepsen worker 3] jepsen.util: {0}\t:{1}\t:{2}\t{3}",
    "history.txt": "{0}   :{1}  :{2}  {3}",
}  # fmt: skip


def _text(events: str, form: str = "maps") -> str:
    fields = [event.split(None, 3) for event in events.split(";")]
    if form == "JSON":
        return json.dumps([_json_event(*event) for event in fields], indent=1)
    if form == "JSON Lines":
        return "\n".join(json.dumps(_json_event(*event)) for event in fields)
    return "\n".join(FORMS[form].format(*event) for event in fields)


def _json_event(process: str, kind: str, function: str, value: str) -> dict[str, Any]:
    def from_edn(text: str) -> Any:
        quoted = re.sub(r":([\w-]+)", r'"\1"', text)
        return json.loads(quoted.replace("nil", "null").replace(" ", ","))

    return {"process": from_edn(process), "type": kind, "f": function, "value": from_edn(value)}


def _judge(text: str | bytes, folder: Path, *options: str) -> tuple[int, str]:
    path = folder / "history.edn"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    result = CliRunner().invoke(app, ["judge", str(path), *options])
    return result.exit_code, result.output


@pytest.mark.parametrize(
    ("events", "code"),
    [
        ("0 invoke write 7; 0 info write 7; 1 invoke read nil; 1 ok read 7", 0),
        ("0 invoke write 7; 1 invoke read nil; 1 ok read 7", 0),
        ("0 invoke write 7; 0 fail write 7; 1 invoke read nil; 1 ok read 7", 1),
        (f"{WRITE}; :nemesis info start nil; 1 invoke read nil; 1 ok read nil", 1),
        (f"{WRITE}; 1 invoke read nil; 1 ok read true", 1),
        (f"{WRITE}; 1 invoke cas [1 2]; 1 ok cas [1 2]; 1 invoke read nil; 1 ok read 2", 0),
        (FAILED_CAS, 0),
        (f"{WRITE}; 1 invoke cas [3 2]; 1 fail cas [3 2]", 0),
        (f"{WRITE}; 1 invoke cas [3 2]; 1 info cas :timed-out; 2 invoke read nil; 2 ok read 2", 1),
        ("0 invoke write [5 1]; 0 ok write [5 1]; 0 invoke read [6 nil]; 0 ok read [6 nil]", 0),
        ("0 invoke write [5 1]; 0 ok write [5 1]; 0 invoke cas [5 [2 3]]; 0 ok cas [5 [2 3]]", 1),
        ("0 invoke write [5 1]; 0 ok write [5 1]; 0 invoke read nil; 0 ok read [5 1]", 0),
    ],
)
@pytest.mark.parametrize("form", [*FORMS, "JSON", "JSON Lines"])
@pytest.mark.sampled(every=5)
def test_the_verdict_is_the_same_in_every_form(
    events: str, code: int, form: str, tmp_path: Path
) -> None:
    assert _judge(_text(events, form), tmp_path)[0] == code


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_vector_of_maps_may_come_from_windows(encoding: str, tmp_path: Path) -> None:
    text = f"[{_text(f'{WRITE}; 1 invoke read nil; 1 ok read 1')}]".replace("\n", "\r\n")
    assert _judge(text.encode(encoding), tmp_path)[0] == 0


@pytest.mark.parametrize(
    ("form", "error"),
    [("maps", ", :error :down"), ("log", "\tno leader ("), ("history.txt", "  no [")],
)
def test_a_compare_and_set_that_fails_with_an_error_has_not_compared(
    form: str, error: str, tmp_path: Path
) -> None:
    assert _judge(_text(f"{FAILED_CAS}{error}", form), tmp_path, *OBSERVED)[0] == 0


def test_the_colours_of_a_terminal_are_no_part_of_a_value(tmp_path: Path) -> None:
    text = _text(f"{WRITE}; 1 invoke read nil; 1 ok read 1\x1b[0m", "log")
    assert _judge(text, tmp_path)[0] == 0


def test_events_on_one_line_keep_their_order(tmp_path: Path) -> None:
    text = _text(f"{WRITE}; 1 invoke read nil; 1 ok read nil; :nemesis info start ##NaN")
    assert _judge(f"[{text.replace(chr(10), ' ')}]", tmp_path)[0] == 1


@pytest.mark.parametrize("form", ["maps", "log", "JSON"])
def test_a_failed_compare_and_set_counts_as_an_observation_only_on_request(
    form: str, tmp_path: Path
) -> None:
    code, output = _judge(_text(FAILED_CAS, form), tmp_path)
    assert (code, " ".join(OBSERVED) in output) == (0, True)
    assert _judge(_text(FAILED_CAS, form), tmp_path, *OBSERVED)[0] == 1
    assert paxoscope.judge(tmp_path / "history.edn", failed_cas="observed").proof
    timed_out = f"{WRITE}; 1 invoke cas [1 2]; 1 fail cas :timed-out"
    assert _judge(_text(timed_out, form), tmp_path, *OBSERVED)[0] == 0


def test_a_verdict_mentions_failures_only_if_it_rests_on_them(tmp_path: Path) -> None:
    assert ":fail" in _judge(_text(FAILED_CAS), tmp_path, *OBSERVED)[1]
    stale = f"{FAILED_CAS}; 1 invoke read nil; 1 ok read 2"
    assert ":fail" not in _judge(_text(stale), tmp_path, *OBSERVED)[1]
    harmless = f"{WRITE}; 1 invoke cas [3 2]; 1 fail cas [3 2]"
    assert ":fail" not in _judge(_text(harmless), tmp_path)[1]


@pytest.mark.parametrize(
    ("value", "typed", "given"),
    [
        ("0", "0", 0),
        ("-1", "-1", -1),
        ("nil", "null", None),
        ("false", "false", False),
        ('"empty"', "empty", "empty"),
        ('"no one"', "no one", '"no one"'),
        ('""', "", ""),
        ('"0"', '"0"', '"0"'),
        (":none", ":none", ":none"),
        ("[1 2 3]", "[1, 2, 3]", [1, 2, 3]),
    ],
)
def test_a_register_may_start_with_any_value(
    value: str, typed: str, given: object, tmp_path: Path
) -> None:
    text = _text(f"0 invoke read nil; 0 ok read {value}; {WRITE}")
    assert _judge(text, tmp_path, "--initial", typed)[0] == 0
    assert paxoscope.judge(tmp_path / "history.edn", initial=given)
    assert bool(paxoscope.judge(tmp_path / "history.edn")) == (given is None)


def test_a_violation_names_the_initial_value_that_may_explain_it(tmp_path: Path) -> None:
    early = _text("0 invoke read nil; 0 ok read 0; 0 invoke write 0; 0 ok write 0")
    assert "--initial 0" in _judge(early, tmp_path)[1]
    late = _text(f"{WRITE}; 0 invoke read nil; 0 ok read 0")
    assert "--initial" not in _judge(late, tmp_path)[1]


def test_the_initial_value_is_replaced_and_written_like_any_other(tmp_path: Path) -> None:
    again = f"{WRITE}; 0 invoke write 0; 0 ok write 0; 0 invoke read nil; 0 ok read"
    assert _judge(_text(f"{again} 0"), tmp_path, "--initial", "0")[0] == 0
    code, output = _judge(_text(f"{again} 1"), tmp_path, "--initial", "0")
    assert (code, "write of value 0" in output) == (1, True)


def test_a_read_of_nil_counts_only_if_a_register_can_be_nil(tmp_path: Path) -> None:
    """Either way, the verdict says how Knossos reads it."""
    text = _text(f"{WRITE}; 1 invoke read nil; 1 ok read nil")
    for options, expected in (((), 1), (("--initial", "0"), 0)):
        code, output = _judge(text, tmp_path, *options)
        assert (code, "Knossos" in output) == (expected, True)


@pytest.mark.parametrize("options", [{"initial": "[1"}, {"initial": {1}}, {"failed_cas": "yes"}])
def test_an_invalid_option_is_named(options: dict[str, Any], tmp_path: Path) -> None:
    with pytest.raises(InputError, match=next(iter(options))):
        paxoscope.judge(tmp_path / "history.edn", **options)


@pytest.mark.parametrize(
    "events",
    [
        "0 invoke write 1; 0 ok write 2; 0 invoke read nil; 0 ok read 2",
        "0 invoke write 1; 0 ok write nil; 0 invoke read nil; 0 ok read 1",
        f"{WRITE}; 0 invoke cas [1 2]; 0 ok cas nil; 0 invoke read nil; 0 ok read 2",
        "0 invoke write [5 1]; 0 ok write [5 nil]; 0 invoke read [5 nil]; 0 ok read [5 1]",
        "0 invoke write [5 1]; 0 ok write nil; 0 invoke read [5 nil]; 0 ok read [5 1]",
    ],
)
def test_a_write_has_the_value_of_its_completion_unless_that_is_nil(
    events: str, tmp_path: Path
) -> None:
    assert _judge(_text(events), tmp_path)[0] == 0


@pytest.mark.parametrize(
    ("events", "cause"),
    [
        ("0 invoke write [7 [nil 3]]; 0 ok write [7 [1 3]]; 0 invoke read [7 [nil nil]]", "vers"),
        ("0 invoke cas [7 [nil [1 2]]]; 0 ok cas [7 [2 [1 2]]]", "vers"),
        ("0 invoke write [nil 3]; 0 ok write [1 3]", "vers"),
        ("0 invoke write [7 3]; 0 ok write [8 3]; 0 invoke read [7 nil]", "key"),
    ],
)
def test_a_completion_with_a_version_or_another_key_is_refused(
    events: str, cause: str, tmp_path: Path
) -> None:
    code, output = _judge(_text(events, "log"), tmp_path)
    assert code == 2
    assert cause in output.partition("line 2: ")[2]


@pytest.mark.parametrize(
    ("events", "form"),
    [
        ('0 invoke read ["a" nil]; 1 invoke cas ["a" nil 7]', "[key [expected new]]"),
        ("0 invoke write 1; 1 invoke cas [5 1 7]", "[key [expected new]]"),
        ("0 invoke read [5 nil]; 1 invoke cas [1 7]", "[key [expected new]], because line 1"),
        ("0 invoke read [5 nil]; 1 invoke write 7", "[key value], because line 1"),
    ],
)
def test_a_refusal_names_the_form_of_the_whole_value(
    events: str, form: str, tmp_path: Path
) -> None:
    code, output = _judge(_text(events), tmp_path)
    assert code == 2
    assert form in output.partition("line 2: ")[2]


@pytest.mark.parametrize(
    ("written", "read", "are_equal"),
    [
        ("1", "1.0", False),
        ("1.0M", "1.0", False),
        ("[1 2 3]", "[1 2 3.0]", False),
        ('#uuid "ab"', '"ab"', False),
        ("#a.Record {:b 1}", "{:b 1}", False),
        ("1", "1N", True),
        ("1.0", "1e0", True),
        ('#uuid "ab"', '#uuid "AB"', True),
    ],
)
@pytest.mark.parametrize("form", ["maps", "log"])
def test_values_are_equal_only_if_they_are_in_edn(
    written: str, read: str, are_equal: bool, form: str, tmp_path: Path
) -> None:
    events = f"0 invoke write {written}; 0 ok write {written}; 1 invoke read nil; 1 ok read {read}"
    code, output = _judge(_text(events, form), tmp_path)
    assert code == (0 if are_equal else 1)
    assert (f"{written} and {read} differ" in output) == (not are_equal)


def test_json_has_one_kind_of_numbers(tmp_path: Path) -> None:
    text = _text(
        f"1 invoke read nil; 1 ok read 0; {WRITE}; 1 invoke read nil; 1 ok read 1.0", "JSON"
    )
    assert _judge(text, tmp_path, "--initial", "0.0")[0] == 0


def test_a_log_of_two_tests_is_refused_where_the_second_begins(tmp_path: Path) -> None:
    start = "INFO\t[jepsen test runner] jepsen.core: Running test:\n"
    test = start + _text(f"1 invoke read nil; 1 ok read nil; {WRITE}", "newer log") + "\n"
    code, output = _judge(test + test, tmp_path)
    assert (code, "line 6: " in output) == (2, True)
    assert _judge(start + test + start, tmp_path)[0] == 0


@pytest.mark.parametrize(
    ("indexes", "code"), [("0 1 0 1", 2), ("0 1 2 3", 0), ("0 0 0 0", 0), ("0 0 1 1", 0)]
)
def test_an_index_that_restarts_reveals_a_second_test(
    indexes: str, code: int, tmp_path: Path
) -> None:
    maps = _text(f"{WRITE}; {WRITE}").replace("}", ", :index %s}")
    assert _judge(maps % tuple(indexes.split()), tmp_path)[0] == code


@pytest.mark.parametrize(
    ("times", "code"),
    [
        ("10 20 30 40 12 22", 2),
        ("10 20 30 40 50 60", 0),
        ("10 20 5 15 30 40", 2),
        ("10 20 30 40 18 60", 0),  # The clock was set back.
        ("10 1 30 1 50 1", 0),  # A completion states the latency.
        ("0 0 0 0 0 0", 0),
    ],
)
def test_a_time_that_restarts_reveals_a_second_test(times: str, code: int, tmp_path: Path) -> None:
    maps = _text(f"{WRITE}; {WRITE}; {WRITE}").replace("}", ", :time %s}")
    assert _judge(maps % tuple(times.split()), tmp_path)[0] == code


def test_the_times_of_different_clients_may_be_out_of_order(tmp_path: Path) -> None:
    reads = "; ".join(f"{client} invoke read nil; {client} ok read nil" for client in range(3))
    maps = _text(reads).replace("}", ", :time %s}")
    assert _judge(maps % (10, 20, 30, 40, 5, 50), tmp_path)[0] == 0


def test_unusual_tokens_in_ignored_fields_do_not_refuse_a_file(tmp_path: Path) -> None:
    odd = '[#object[a.B 0x1f "x"] #"\\d+" #\'a/b 1/2 \\} #<Foo bar> {:no route :to} ::a ##Inf]'
    assert _judge(_text(f"{WRITE}, :trace {odd}"), tmp_path)[0] == 0
    text = _text(WRITE, "JSON").replace('"f"', '"latency": NaN, "note": "a\tb", "f"')
    assert _judge(text, tmp_path)[0] == 0


def test_a_history_of_the_nemesis_alone_says_that_nothing_was_checked(tmp_path: Path) -> None:
    """In a log, the lines of clients may instead have a form that is not recognized."""
    assert _judge(_text(":nemesis info start nil", "log"), tmp_path)[0] == 2
    code, output = _judge(_text(":nemesis info start nil"), tmp_path)
    assert (code, "nothing" in output) == (0, True)


def test_a_proof_has_the_lines_keys_values_and_nodes_of_the_file(tmp_path: Path) -> None:
    events = '0 invoke write "a"; 0 ok write "a"; 1 invoke read nil; 1 ok read nil, :node "n2"'
    code, output = _judge(_text(events).replace("}", ", :key :x}"), tmp_path)
    verdict = paxoscope.judge(tmp_path / "history.edn")
    assert (code, bool(verdict), output) == (1, False, f"{verdict!r}\n")
    assert all(each in verdict.proof[0] for each in ("line 1", "line 2", '"a"', ":x"))
    assert "n2 answered on line 4" in verdict.proof[1]


@pytest.mark.parametrize(
    "third",
    [
        "{:process 1, :type :ok, :f :read, :value 1}",
        "{:process 1, :type :invoke, :f :append, :value 1}",
        "{:process 1, :type :begin, :f :read}",
        "{:process 1, :type :invoke, :f :cas, :value 1}",
        "{:process 1, :type :invoke, :f :read, :value}",
        "{:process 1, :type :invoke, :f :read, :value [1}",
        "{:process 1, :type :invoke",
        "{:type :invoke, :f :read}",
        "{:process 1, :type :invoke, :f :read} {:process 1, :type :invoke, :f :read}",
        "{:process :client, :type :invoke, :f :read}",
        '{:process 1, :type :invoke, :f :read, :note "open}',
        pytest.param("{:process 1, :type :invoke, :f :read, :note " + "[" * 9999, id="deep"),
        "hello",
    ],
)
def test_bad_input_gets_one_line_with_its_place(third: str, tmp_path: Path) -> None:
    code, output = _judge(f"{_text(WRITE)}\n{third}\n{_text(WRITE)}", tmp_path)
    assert (code, output.count("\n")) == (2, 1)
    assert "history.edn: line 3: " in output


@pytest.mark.parametrize(
    "third",
    [
        '{"process": "1", "type": "invoke", "f": "read"}',
        '{"process": true, "type": "invoke", "f": "read"}',
        '{"process": 1, "type": ["invoke"], "f": "read"}',
        '{"process": 1, "type": "invoke", "f": read}',
        pytest.param('{"value": ' + "[" * 200 + "]" * 200 + "}", id="deep"),
        pytest.param('{"note": ' + "[" * 99_999, id="deeper than Python's stack"),
        "7",
    ],
)
def test_bad_json_gets_one_line_with_its_place(third: str, tmp_path: Path) -> None:
    code, output = _judge(f"{_text(WRITE, 'JSON Lines')}\n{third}", tmp_path)
    assert (code, output.count("\n")) == (2, 1)
    assert "history.edn: line 3: " in output


@pytest.mark.parametrize(
    "content", [b"", b"[]", b"; nothing\n", b"a,b\n1,2\n", bytes(range(256)), b"x" * 999]
)
def test_a_file_that_is_no_history_or_too_large_is_refused(
    content: bytes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(event_files, "HISTORY", HISTORY._replace(bytes_max=500))
    assert _judge(content, tmp_path)[0] == 2


def test_a_search_at_its_bound_is_inconclusive(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    events = "0 invoke cas [1 2]; 1 invoke write 1; 2 invoke read nil; 2 ok read 2; 0 ok cas [1 2]"
    assert _judge(_text(events), tmp_path)[0] == 0
    monkeypatch.setattr(search, "STEPS_MAX", 1)
    assert _judge(_text(events), tmp_path)[0] == 3
