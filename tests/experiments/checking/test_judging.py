"""`paxoscope judge`: histories as Jepsen stores them, and as unsafe runs keep them."""

from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

import paxoscope
from actors.protocols.config import WorkloadConfig
from actors.protocols.verdict import search
from actors.simulation.run import simulate_run
from experiments.checking import judging
from experiments.cli.app import app
from experiments.results.history_file import to_edn

WRITE = "0 invoke write 1; 0 ok write 1"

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
    return "\n".join(FORMS[form].format(*each.split(None, 3)) for each in events.split(";"))


def _judge(text: str | bytes, folder: Path) -> tuple[int, str]:
    path = folder / "history.edn"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    result = CliRunner().invoke(app, ["judge", str(path)])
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
        (f"{WRITE}; 1 invoke cas [1 2]; 1 fail cas [1 2]", 1),
        (f"{WRITE}; 1 invoke cas [3 2]; 1 fail cas [3 2]", 0),
        (f"{WRITE}; 1 invoke cas [3 2]; 1 info cas :timed-out; 2 invoke read nil; 2 ok read 2", 1),
        ("0 invoke write [5 1]; 0 ok write [5 1]; 0 invoke read [6 nil]; 0 ok read [6 nil]", 0),
        ("0 invoke write [5 1]; 0 ok write [5 1]; 0 invoke cas [5 [2 3]]; 0 ok cas [5 [2 3]]", 1),
        ("0 invoke write [5 1]; 0 ok write [5 1]; 0 invoke read nil; 0 ok read [5 1]", 0),
    ],
)
@pytest.mark.parametrize("form", FORMS)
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
    text = _text(f"{WRITE}; 1 invoke cas [1 2]; 1 fail cas [1 2]{error}", form)
    assert _judge(text, tmp_path)[0] == 0


def test_events_on_one_line_keep_their_order(tmp_path: Path) -> None:
    text = _text(f"{WRITE}; 1 invoke read nil; 1 ok read nil; :nemesis info start ##NaN")
    assert _judge(f"[{text.replace(chr(10), ' ')}]", tmp_path)[0] == 1


def test_a_violation_says_if_it_rests_on_a_failed_compare_and_set(tmp_path: Path) -> None:
    failed = f"{WRITE}; 1 invoke cas [1 2]; 1 fail cas [1 2]"
    assert ":fail" in _judge(_text(failed), tmp_path)[1]
    assert ":fail" not in _judge(_text(f"{failed}; 1 invoke read nil; 1 ok read 2"), tmp_path)[1]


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
        "hello",
    ],
)
def test_bad_input_gets_one_line_with_its_place(third: str, tmp_path: Path) -> None:
    code, output = _judge(f"{_text(WRITE)}\n{third}\n{_text(WRITE)}", tmp_path)
    assert (code, output.count("\n")) == (2, 1)
    assert "history.edn: line 3: " in output


@pytest.mark.parametrize(
    "content", [b"", b"; nothing\n", b"a,b\n1,2\n", bytes(range(256)), b"x" * 999]
)
def test_a_file_that_is_no_history_or_too_large_is_refused(
    content: bytes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(judging, "BYTES_MAX", 500)
    assert _judge(content, tmp_path)[0] == 2


def test_a_search_at_its_bound_is_undecided(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    events = "0 invoke cas [1 2]; 1 invoke write 1; 2 invoke read nil; 2 ok read 2; 0 ok cas [1 2]"
    assert _judge(_text(events), tmp_path)[0] == 0
    monkeypatch.setattr(search, "STEPS_MAX", 1)
    assert _judge(_text(events), tmp_path)[0] == 3


@pytest.mark.parametrize("writes", ["mixed", "put", "exchange"])
def test_the_history_of_an_unsafe_run_has_the_same_violation(writes: Any, tmp_path: Path) -> None:
    stale = "tests.support.deliberate_bugs:STALE_STORE"
    config = WorkloadConfig(
        service=stale, kv_writes=writes, kv_keys=5, clients=6, network_delay_ms=1
    )
    found = simulate_run(config, 0.05).verdict
    assert _judge(to_edn(found.history), tmp_path)[0] == 1
    again = paxoscope.judge(tmp_path / "history.edn")
    assert len(again.history.keys) == len(found.history.keys)
    assert again.reason.partition("was lost")[2] == found.reason.partition("was lost")[2]
