"""A file of round trips is read as measurements publish it, or refused with the reason."""

import re
from pathlib import Path

import pytest

from experiments.errors import InputError
from experiments.suite import expand, parse
from experiments.suite.run_config import check_setting

TABLE = "north south 40.5, north west 90, south west 120"
MATRIX = "from,north,south,west\nnorth,0,40,90\nsouth,41,0,120\nwest,90,120,0\n"
SYMMETRIC = MATRIX.replace("40", "40.5").replace("41", "40.5")


def read(folder: Path, text: str, chosen: str = "", encoding: str = "utf-8") -> object:
    path = folder / "round trips.csv"
    path.write_text(text, encoding, newline="")
    return check_setting("regions", f"{path}{chosen}")


FORMS = {
    "the mean of both directions": MATRIX,
    "an empty corner": MATRIX.removeprefix("from"),
    "no corner": MATRIX.removeprefix("from,"),
    "round trips within regions": MATRIX.replace(",0", ",2.3"),
    "an empty diagonal": MATRIX.replace(",0", ","),
    "dashes on the diagonal": MATRIX.replace(",0", ",\u2014"),
    "an upper triangle": ",north,south,west\nnorth,,40.5,90\nsouth,,,120\nwest,,,\n",
    "a lower triangle": ",north,south,west\nnorth,0\nsouth,40.5,0\nwest,90,120,0\n",
    "an upper triangle without diagonal": ",south,west\nnorth,40.5,90\nsouth,,120\n",
    "a lower triangle without diagonal": ",north,south\nsouth,40.5\nwest,90,120\n",
    "a triangle and zeros": ",north,south,west\nnorth,0,40.5,90\nsouth,0,0,120\nwest,0,0,0\n",
    "rows in another order": "from,north,south,west\nwest,90,120,0\nnorth,0,40,90\nsouth,41,0,120",
    "units in cells": re.sub(r"\d+", r"\g<0> ms", MATRIX).replace("120 ms", "0.12s"),
    "a unit in the corner": "RTT (s),south,west\nnorth,0.0405,0.09\nsouth,,0.12",
    "a unit in the title": "Pings in \u00b5s\n\n" + re.sub(r"\d+", r"\g<0>000", MATRIX),
    "units in the header": MATRIX.replace("south,west", "south (ms),west [ms]"),
    "decimal commas": SYMMETRIC.replace(",", ";").replace(".", ","),
    "a column of remarks": MATRIX.replace("west\n", "west,notes\n").replace("90\n", "90,new\n"),
    "tabs": MATRIX.replace(",", "\t"),
    "Excel's CSV UTF-8": "\ufeff" + MATRIX.replace("\n", ",\r\n") + ",,,,\r\n",
    "capitals and a footnote": MATRIX.replace("north", "North", 1) + "Measured in May\n",
    "a row for each pair": "north,south,40.5\nnorth,west,90\nsouth,west,120\n",
    "a row for each direction": "from,to,rtt_us\nnorth,north,300\nnorth,south,40000\n"
    "south,north,41000\nnorth,west,90000\nwest,south,120000\n",
}


@pytest.mark.parametrize("text", FORMS.values(), ids=FORMS.keys())
def test_round_trips_may_be_written_in_any_ordinary_way(tmp_path: Path, text: str) -> None:
    assert read(tmp_path, text) == TABLE


def test_a_matrix_may_be_unicode_text_of_excel(tmp_path: Path) -> None:
    assert read(tmp_path, MATRIX.replace(",", "\t"), encoding="utf-16") == TABLE


def test_names_of_cloud_regions_become_single_words(tmp_path: Path) -> None:
    text = "Source,us-east-1,West US 2\nUS East (N. Virginia) us-east-1,,68\nWest US 2,70,\n"
    assert read(tmp_path, text) == "us-east-1 west-us-2 69"
    assert read(tmp_path, ",east_us,west_us\neast_us,,68\n") == "east_us west_us 68"


def test_regions_can_be_chosen_from_a_matrix_with_gaps(tmp_path: Path) -> None:
    text = MATRIX.replace("west\n", "west,Far East\n").replace("90\n", "90,200\n")
    assert read(tmp_path, text, ": West, north") == "west north 90"
    with pytest.raises(InputError, match="no region nroth; did you mean north"):
        read(tmp_path, text, ": west, nroth")


ERRORS = {
    "": "must be a CSV file",
    "0,40\n40,0\n": "must be a CSV file",
    ",a\na,0\n": "at least two regions",
    MATRIX.replace("120", ""): "no round trip between south and west",
    MATRIX.replace("41", "slow"): "line 3: 'slow' must be a round trip",
    MATRIX.replace("41", "-41"): "line 3: '-41' must be a round trip",
    MATRIX.replace("41", "400"): "lines 2 and 3: '40' and '400' differ too much",
    MATRIX.replace("41", '"1,041"'): "line 3: '1,041' may be 1.041 or 1041",
    MATRIX.replace("41,", "41,5,"): "line 3: '120' must be between two named regions",
    MATRIX + "north,0,50,90\n": "line 5: has a second round trip from north",
    MATRIX + "Average,65,80,105\n": "the row average has no column",
    MATRIX.replace("west,90", "wset,90"): "the column west has no row",
    MATRIX.replace("from", "one-way delay"): "round-trip",
}


@pytest.mark.parametrize(("text", "error"), ERRORS.items(), ids=ERRORS.values())
def test_an_unclear_file_is_refused_in_one_line(tmp_path: Path, text: str, error: str) -> None:
    with pytest.raises(InputError, match=re.escape(error)) as refusal:
        read(tmp_path, text)
    assert "\n" not in str(refusal.value)


def test_a_missing_file_is_named(tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"none\.csv.*No such file"):
        check_setting("regions", str(tmp_path / "none.csv"))


def test_a_run_is_identified_by_the_round_trips_and_not_by_their_file(tmp_path: Path) -> None:
    def run_id(regions: object) -> str:
        return expand(parse({"name": "far", "base": {"regions": str(regions)}}))[0].run_id

    path = tmp_path / "matrix.csv"
    path.write_text(MATRIX)
    assert run_id(path) == run_id(TABLE)
    path.write_text(MATRIX.replace("120", "130"))
    assert run_id(path) != run_id(TABLE)
