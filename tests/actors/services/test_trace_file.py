"""Traces are read as people, spreadsheets and databases write them, or refused with the reason."""

import os
import re
import tempfile
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.notation.text_files import TRACE
from actors.services import trace_file, trace_rows
from actors.services.kv import Operation, read_trace

PUT, GET, DELETE, EXCHANGE = (
    Operation.PUT, Operation.GET, Operation.DELETE, Operation.EXCHANGE,
)  # fmt: skip
PLAIN = """operation,key,size
put,user1,1000
get,user1,0
put,M\xfcller,250
exchange,user2,1000
get,M\xfcller,0
delete,user1,0
"""
REQUESTS = [
    (PUT, 0, 1000), (GET, 0, 0), (PUT, 1, 250), (EXCHANGE, 2, 1000), (GET, 1, 0), (DELETE, 0, 0),
]  # fmt: skip


def requests(path: Path) -> list[tuple[int, int, int]]:
    """Return the rows of a trace, with its keys numbered as they appear."""
    trace = read_trace(str(path))
    order = list(dict.fromkeys(trace.keys.tolist()))
    keys = [order.index(key) for key in trace.keys.tolist()]
    return list(zip(trace.operations.tolist(), keys, trace.value_bytes.tolist(), strict=True))


def reordered(text: str) -> str:
    rows = (line.split(",") for line in text.splitlines())
    return "".join(f"{size},{key},{operation}\n" for operation, key, size in rows)


FORMS = {
    "plain": PLAIN,
    "Excel's CSV UTF-8": "\ufeff" + PLAIN.replace("\n", "\r\n"),
    "semicolons": PLAIN.replace(",", ";"),
    "tabs": PLAIN.replace(",", "\t"),
    "quotes around all cells": re.sub(r"[^,\n]+", r'"\g<0>"', PLAIN),
    "quotes around one key": PLAIN.replace("put,user1", 'put,"user1"'),
    "a space before one key": PLAIN.replace("put,user1", "put, user1"),
    "a space and quotes": PLAIN.replace("put,user1,1000", 'put, "user1", "1000"'),
    "spaces around names": PLAIN.replace("operation,key,", "operation , key , "),
    "capital letters": PLAIN.replace("put", "PUT").replace("operation,key", "Operation,KEY"),
    "composed and decomposed letters": PLAIN.replace("\xfc", "u\u0308", 1),
    "another order of columns": reordered(PLAIN),
    "more columns": PLAIN.replace("\n", ",checked\n").replace("checked", "remarks", 1),
    "lines in other columns": PLAIN.replace("\n", ',"two\nlines"\n').replace(
        "two\nlines", "notes", 1
    ),
    "an empty last column": PLAIN.replace("\n", ",\n"),
    "empty lines": PLAIN.replace("\n", "\n\n"),
    "empty rows of a spreadsheet": PLAIN.replace("get", ",,\n , ,\nget"),
    "a title": "Requests of Monday\n\n" + PLAIN,
    "the separator in the first line": "sep=;\n" + PLAIN.replace(",", ";"),
    "numbers with a point": PLAIN.replace("1000", "1000.0"),
    "numbers with a decimal comma": PLAIN.replace(",", ";").replace("1000", "1000,00"),
    "numbers with an exponent": PLAIN.replace("1000", "1.000E+03"),
    "no size of reads": PLAIN.replace(",0\n", ",\n"),
    "other names of columns": PLAIN.replace("operation,key,size", "op,key_name,Value Size"),
    "a column op beside operation": PLAIN.replace("\n", ",7\n").replace(",7", ",op", 1),
    "the operations of Redis": PLAIN.replace("put", "SET")
    .replace("delete", "DEL")
    .replace("exchange", "GETSET"),
    "no newline at the end": PLAIN.rstrip(),
}


@pytest.mark.parametrize("text", FORMS.values(), ids=FORMS.keys())
def test_a_trace_may_be_written_in_any_ordinary_way(tmp_path: Path, text: str) -> None:
    path = tmp_path / "trace.csv"
    path.write_text(text, "utf-8", newline="")
    assert requests(path) == REQUESTS


def test_a_trace_may_be_unicode_text_of_excel(tmp_path: Path) -> None:
    path = tmp_path / "trace.txt"
    path.write_text(PLAIN.replace(",", "\t"), "utf-16")
    assert requests(path) == REQUESTS


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_a_trace_of_several_blocks_loses_and_repeats_no_row(tmp_path: Path, encoding: str) -> None:
    rows = [f"put,{'k' * 200},{size}\n" for size in range(15_000)]
    rows.insert(10, ",,\n")
    (path := tmp_path / "trace.csv").write_text("".join(["operation,key,size\n", *rows]), encoding)
    blocks = list(trace_rows.read_blocks(str(path)))
    assert len(blocks) > 2
    assert [size for block in blocks for size in block.value_bytes] == list(range(15_000))


def test_a_row_of_a_meta_trace_stands_for_op_count_requests(tmp_path: Path) -> None:
    path = tmp_path / "trace.csv"
    rows = ["1,aa,2,GET,3,40", "1,bb,2,SET,1,60", "2,cc,2,DELETE,0,0", "2,bb,2,GET_LEASE,2,60"]
    path.write_text("\n".join(["op_time,key,key_size,op,op_count,size", *rows]))
    assert requests(path) == [*[(GET, 0, 40)] * 3, (PUT, 1, 60), *[(GET, 1, 60)] * 2]


def test_a_twitter_trace_needs_no_header(tmp_path: Path) -> None:
    path = tmp_path / "cluster001"
    path.write_text("0,q:a,3,0,7,get,0\n0,q:a,3,250,7,add,60\n1,q:b,3,90,8,gets,0\n")
    assert requests(path) == [(GET, 0, 0), (PUT, 0, 250), (GET, 1, 90)]


HEADER = "operation,key,size\n"
ERRORS = {
    "": "must be a CSV file that begins with the column names operation,key,size",
    "get,a,1\n": "must be a CSV file that begins with the column names",
    HEADER: "must have at least one request",
    "key,key,operation,size\na,b,get,1\n": "line 1: must have one column key, not 2",
    "op,cmd,key,size\nget,get,a,1\n": "line 1: must have one column operation, not 2: op, cmd",
    "op,key,key_size\nget,a,1\n": "line 1: has no column size; rename the right one of 'op, key,",
    HEADER + "incr,a,1\n": "line 2: operation = 'incr' must be get, put, delete or exchange",
    "0,a,1,8,7,get,0\n0,a,1,8,7,append,0\n": "line 2: operation = 'append' must be",
    "op,key,size,op_count\nget,a,1,1\nget,a,1,many\n": "line 3: op_count = 'many' must be",
    "op,key,size,op_count\nget,a,1,0\n": "must have at least one request",
    "op,key,size,op_count\nget,a,1,999999999\n": "has 999,999,999 requests",
    HEADER + "get,a,-1\n": "line 2: size = '-1' must be a whole number from 0 to 1,048,576",
    HEADER + "get,a,1\n\nget,a\n": "line 4: must have 3 cells like line 1, not 2",
    HEADER + "put,a,100000000\n": "line 2: size = '100000000' must be a whole number from 0 to",
    HEADER + 'get,a,1\nput,"a,1\nget,a,1\n': "line 3: must have 3 cells like line 1, not 2; is a",
    HEADER + 'put,"a,1\nget,b",1\nget,a,1\n': "line 2: key = 'a,1\\nget,b' has a line break",
    HEADER + 'put,"one\ntwo",100\n': "line 2: key = 'one\\ntwo' has a line break",
    'op,key,"value\nsize"\nget,a,1\n': "line 1: a column name has a line break",
    HEADER + "get," + "k" * 3_000_000: "line 2: has an unclosed quote, or a cell that is too long",
    HEADER + 'put,"a,1\n' + "get,a,1\n" * 20_000: "line 2: has an unclosed quote",
    HEADER + "get,a,1\n  \n": "line 3: has only spaces",
    HEADER + "get,a,n/a\n": "line 2: size = 'n/a' must be",
    HEADER + "put,a,\n": "line 2: size = '' must be",
    HEADER + "put,a,1.5\n": "line 2: size = '1.5' must be",
    HEADER + "put,a,1.234\n": "line 2: size = '1.234' may be 1.234 or 1234: write it without",
    HEADER + 'put,a,"1,000"\n': "line 2: size = '1,000' may be 1.000 or 1000: write it without",
    "a title\n" + HEADER + ",,\n,a,\n": "line 4: operation = '' must be",
}


@pytest.mark.parametrize(("text", "error"), ERRORS.items(), ids=ERRORS.values())
def test_an_invalid_trace_is_refused_with_its_line(tmp_path: Path, text: str, error: str) -> None:
    path = tmp_path / "trace.csv"
    path.write_text(text)
    with pytest.raises(ValueError, match="^" + re.escape(error)):
        read_trace(str(path))


def test_an_unknown_code_page_is_named(tmp_path: Path) -> None:
    path = tmp_path / "trace.csv"
    path.write_text(PLAIN, "cp1252")
    with pytest.raises(
        ValueError, match="line 4: key = 'M\ufffdller' is not UTF-8: save the file as"
    ):
        read_trace(str(path))


def test_an_error_after_many_rows_names_its_line(tmp_path: Path) -> None:
    path = tmp_path / "trace.csv"
    path.write_text(HEADER + "\n" + "get,user1,1000\n" * 200_000 + "got,user1,1000\n")
    with pytest.raises(ValueError, match="line 200003: operation = 'got'"):
        read_trace(str(path))


@given(st.lists(st.text(st.characters(categories=("L", "N")), min_size=1), min_size=1))
def test_equal_keys_have_equal_numbers(
    tmp_path_factory: pytest.TempPathFactory, keys: list[str]
) -> None:
    """And the numbers have no gaps."""
    path = tmp_path_factory.mktemp("traces") / "trace.csv"
    path.write_text(HEADER + "".join(f"get,{key},0\n" for key in keys), "utf-8")
    numbers = read_trace(str(path)).keys.tolist()
    assert len(set(zip(keys, numbers, strict=True))) == len(set(keys)) == len(set(numbers))
    assert max(numbers) == len(set(keys)) - 1


def test_a_changed_file_is_read_again(tmp_path: Path) -> None:
    path = tmp_path / "trace.csv"
    path.write_text(PLAIN)
    read_trace(str(path))
    path.write_text(PLAIN.replace("user2", "user1"))
    os.utime(path, ns=(0, 0))
    assert requests(path) != REQUESTS


def test_a_file_that_is_too_large_is_refused_at_once(tmp_path: Path) -> None:
    path = tmp_path / "trace.csv"
    path.write_text(PLAIN)
    os.truncate(path, TRACE.bytes_max + 1)
    with pytest.raises(ValueError, match="must be at most 2 GB"):
        read_trace(str(path))


def test_processes_share_what_one_of_them_has_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Until the trace changes."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(trace_file, "SHARED_BYTES_MIN", 0)
    path = tmp_path / "trace.csv"
    path.write_text(PLAIN)
    assert requests(path) == REQUESTS
    trace_file._read.cache_clear()  # Like another process.
    with monkeypatch.context() as patch:
        patch.setattr(trace_rows, "read_blocks", lambda _path: pytest.fail("read again"))
        assert requests(path) == REQUESTS
    path.write_text(PLAIN.replace("get", "put"))
    assert requests(path) != REQUESTS


def test_a_trace_can_be_read_without_a_place_to_share_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "trace.csv"
    path.write_text(PLAIN)
    monkeypatch.setattr(tempfile, "tempdir", str(path))  # Not a folder.
    monkeypatch.setattr(trace_file, "SHARED_BYTES_MIN", 0)
    assert requests(path) == REQUESTS
