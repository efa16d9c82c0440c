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
PAIRS = "north,south,40.5\nnorth,west,90\nsouth,west,120\n"
MARKDOWN = """\
| RTT (ms) | north | south | west |
|:--|--:|--:|--:|
| north | | 40 | 90 |
| south | 41 | | 120 |
| west | 90 | 120 | |
"""
IN_SECONDS = "| from | south | west |\n|-|-|-|\n| north | 0.0405 | 0.09 |\n| south | | 0.12 |\n"
ALIGNED = """\
       north  south  west
north          40.5    90
south                 120
"""


def read(folder: Path, text: str, chosen: str = "", encoding: str = "utf-8") -> object:
    path = folder / "round trips.csv"
    path.write_text(text, encoding, newline="")
    return check_setting("regions", f"{path}{chosen}")


REMARKS = (
    *("# timestamps in ns", "Measured in us east", "# Probe interval (s): 10"),
    *("A failover completes in seconds.", "Halve them for one-way delays.", "It's all s3"),
)
FORMS = {
    "pairs with further columns": "from,to,loss,rtt_ms,note\n"
    "north,south,0%,40.5,ok\nnorth,west,1,90\nsouth,west,,120,\n",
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
    "a unit before a colon": f"Round trips in seconds:\n\n{IN_SECONDS}",
    "a unit in italics": f"_Round trips in seconds_\n\n{IN_SECONDS}",
    "a unit in a caption below": f"{IN_SECONDS}\nTable 1: round trips in seconds\n",
    "a unit below pairs": "north south 0.0405\nnorth west 0.09\nsouth west 0.12\nAll are in s.\n",
    "a unit as the corner": IN_SECONDS.replace("from", "s"),
    "a unit in the corner and another below": f"{MARKDOWN}\nThe pauses were given in seconds.\n",
    "plurals in brackets": MATRIX.replace("from", "Region(s)") + "Measured by our host(s)\n",
    "a unit without a space": IN_SECONDS.replace("from", "RTT(s)"),
    "a unit in a title and a duration": f"Unit: s\nPinged for 60 seconds\n{IN_SECONDS}",
    "a unit and one-way delays below": f"{IN_SECONDS}RTT in seconds; halve for one-way delays\n",
    **{f"{text} above": f"{text}\n{MATRIX}" for text in ("# 100 pings/sec", "# Regions in us:")},
    **{f"{text} below": f"{MATRIX}{text}\n" for text in REMARKS},
    **{f"{text} below pairs": f"{PAIRS}{text}\n" for text in REMARKS},
    "units in the header": MATRIX.replace("south,west", "south (ms),west [ms]"),
    "decimal commas": SYMMETRIC.replace(",", ";").replace(".", ","),
    "a column of remarks": MATRIX.replace("west\n", "west,notes\n").replace("90\n", "90,new\n"),
    "an empty first column": re.sub("(?m)^", ",", MATRIX.removeprefix("from")),
    "empty columns": PAIRS.replace(",", ",,"),
    "tabs": MATRIX.replace(",", "\t"),
    "Excel's CSV UTF-8": "\ufeff" + MATRIX.replace("\n", ",\r\n") + ",,,,\r\n",
    "capitals and a footnote": MATRIX.replace("north", "North", 1) + "Measured in May\n",
    "Markdown": MARKDOWN,
    "Markdown among prose": f"# Pings\n\nFrom north, south and west:\n\n{MARKDOWN}\nIn May.\n",
    "Markdown with an empty corner": MARKDOWN.replace("RTT (ms)", ""),
    "Markdown with emphasis": re.sub(r"north|120", r"**\g<0>**", MARKDOWN),
    "Markdown without outer bars": re.sub(r"(?m)^\||\|$", "", MARKDOWN),
    "pairs in Markdown": "| a | b | ms |\n|-|-|-|\n" + re.sub("(?m)^|,", "|", PAIRS.strip()),
    "Markdown in a code block": f"```\n{MARKDOWN}```\n",
    "bars and an empty corner": "|north|south\nsouth|40.5\nwest|90|120\n",
    "spaces": MATRIX.replace(",", " "),
    "spaces below a title": "Pings of north, south and west\n" + MATRIX.replace(",", " "),
    "spaces and units": "RTT (s) south west\nnorth 40.5 ms 0.09\nsouth - 0.12\nFrom our lab\n",
    "spaces for empty cells": ALIGNED,
    "an aligned lower triangle": "      north south\nsouth  40.5\nwest     90   120\n",
    "pairs between spaces": re.sub(r"\d$", r"\g<0>ms", PAIRS.replace(",", " "), flags=re.M),
    "pairs and units between spaces": "# of north and west\nnorth south 40,5 ms\n"
    "north  west 90\nsouth west   0.12 s\nAs we measured them\n",
    "a row for each pair": PAIRS,
    "a row for each direction": "from,to,rtt_us\nnorth,north,300\nnorth,south,40000\n"
    "south,north,41000\nnorth,west,90000\nwest,south,120000\n",
}


@pytest.mark.parametrize("text", FORMS.values(), ids=FORMS.keys())
def test_round_trips_may_be_written_in_any_ordinary_way(tmp_path: Path, text: str) -> None:
    assert read(tmp_path, text) == TABLE


def test_a_matrix_may_be_excel_unicode_text(tmp_path: Path) -> None:
    assert read(tmp_path, MATRIX.replace(",", "\t"), encoding="utf-16") == TABLE


def test_names_of_cloud_regions_become_single_words(tmp_path: Path) -> None:
    text = "Source,us-east-1,West US 2\nUS East (N. Virginia) us-east-1,,68\nWest US 2,70,\n"
    assert read(tmp_path, text) == "us-east-1 west-us-2 69"
    assert read(tmp_path, ",east_us,west_us\neast_us,,68\n") == "east_us west_us 68"


def test_several_spaces_separate_names_of_several_words(tmp_path: Path) -> None:
    text = "           East US  West US 2\nEast US          -         68\nWest US 2       70\n"
    assert read(tmp_path, text) == "east-us west-us-2 69"


def test_a_table_may_be_in_a_markdown_file(tmp_path: Path) -> None:
    (tmp_path / "pings.md").write_text(MARKDOWN)
    assert check_setting("regions", str(tmp_path / "pings.md")) == TABLE


def test_regions_can_be_chosen_from_a_matrix_with_gaps(tmp_path: Path) -> None:
    text = MATRIX.replace("west\n", "west,Far East\n").replace("90\n", "90,200\n")
    assert read(tmp_path, text, ": West, north") == "west north 90"
    with pytest.raises(InputError, match="no region nroth; did you mean north"):
        read(tmp_path, text, ": west, nroth")


@pytest.mark.parametrize(
    "text",
    [
        "from_id,to_id,rtt_ms\n0,1,290\n0,2,155\n1,2,220\n",
        "# Pings\nfrom to latency\n0 1 290\n0 2 155\n1 2 220\n",
        "from,to,loss,rtt_ms\n0,1,0,290\n0,2,0,155\n1,2,0,220\n",
        ",0,1,2\n0,0,290,155\n1,290,0,220\n2,155,220,0\n",
        "id;0;1;2\n0;;290;155\n1;;;220\n2;155;;\n",
    ],
)
def test_regions_may_be_numbered_below_a_header(tmp_path: Path, text: str) -> None:
    assert read(tmp_path, text) == "site-0 site-1 290, site-0 site-2 155, site-1 site-2 220"
    assert read(tmp_path, text, ": 2, site-0") == "site-2 site-0 155"


ERRORS = {
    "0,1,290\n0,2,155\n1,2,220\n": "'0' must be the name of a region, which begins with a letter",
    "a,b,c\n0,9,8\n9,0,7\n8,7,0\n": "line 2: '0' must be the name of a region",
    "a,1,290\n": "or '1' a name that begins with a letter",
    "": "has no table",
    "0,40\n40,0\n": "line 1: '0' must be the name of a region",
    ",a,b\nc,1,2\nd,3,4\n": "line 2: 'c' must also be the title of a column",
    "a b slow\n": "line 1: 'slow' must be a round trip",
    "a,b,40,ok\n": "line 1: 'ok' is one cell too many",
    MATRIX.replace("\nsouth", "\n\x1b[32msouth\x1b[0m"): "colour codes",
    MARKDOWN.replace("|", "\u2502").replace("-", "\u2500"): "box drawing",
    ",a\na,0\n": "at least two regions",
    MATRIX.replace("120", ""): "line 3 has no round trip between south and west",
    MATRIX.replace("41", "slow"): "line 3, from south to north: 'slow' must be a round trip",
    MARKDOWN.replace("41", "4l"): "line 4, from south to north: '4l' must be a round trip",
    MATRIX.replace("41", "-41"): "line 3, from south to north: '-41' must be a round trip",
    MATRIX.replace("41", "400"): "lines 2 and 3: '40' and '400' differ too much",
    MATRIX.replace("41", '"1,041"'): "line 3, from south to north: '1,041' may be 1.041 or 1041",
    MATRIX.replace("41,", "41,5,"): "line 3: '120' must be between two named regions",
    MATRIX + "north,0,50,90\n": "line 5, from north to north: '0' is a second round trip",
    MATRIX + "Average,65,80,105\n": "line 5: the row average has no column",
    MATRIX.replace("west,90", "wset,90"): "line 4: the row wset has no column, and the column west",
    MATRIX.replace("from", "one-way delay"): "round-trip",
    f"{MATRIX}Table 1: one-way delays\n": "'Table 1: one-way delays': must have round-trip",
    f"Seconds between regions\n{IN_SECONDS}": "'Seconds between regions' may name the unit",
    MATRIX.replace("from", "us"): "'us' may name the unit",
    f"{PAIRS}One-way delays (half the RTT)\n": "not one-way delays",
    "a b 9\nnew york a 90\nnew york b 80\n": "line 2: '90' is one cell too many",
    "new york b 80\na b 9\n": "line 1: '80' is one cell too many",
    "b new york 80\na b 9\n": "such as new-york",
    ",a,b,c\na,21,14\nb,21,33\nc,14,33\n": "line 2, from a to a: '21' seems to belong further",
    "rtt fra iad sin\nfra 100 160\niad 100 220\nsin 160 220\n": "line 2, from fra to fra: '100'",
    "north south west\nnorth 40 90\nsouth 120\n": "line 2: '90' is not below one title",
    PAIRS.replace("40.5", "slow"): "line 1, from north to south: 'slow' must be a round trip",
    PAIRS.replace("south,west", "south,wset"): "between north (line 1) and wset (line 3)",
    "a;b;210,5\na;c;140\nb;c;1.330\n": "line 3, from b to c: '1.330' may mean 1330",
    PAIRS.replace(",90", ""): "line 2 has no round trip between north and west",
    PAIRS.replace("90", "90,5"): "line 2: '5' is one cell too many",
    PAIRS + "north east 70\n": "line 4: 'north east 70' must have the separators",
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


@pytest.mark.parametrize(
    ("title", "time"),
    [
        *[(title, "0.22") for title in ("RTT_s", "RTT (Seconds)", "RTT (S)", "Time In Secs")],
        *[(title, "220000") for title in ("Latency_us", "RTT_US", "RTT [usec]")],
        *[(title, "0.22") for title in ("RTT/s", "seconds", '"RTT, s"', "value(s)", "RTTs(s)")],
        *[(title, "220000") for title in ("RTT \u00b5s", "\u00b5s", "RTT us")],
    ],
)
def test_a_title_may_name_a_unit_in_any_ordinary_way(tmp_path: Path, title: str, time: str) -> None:
    assert read(tmp_path, f"from,to,{title}\nnorth,south,{time}\n") == "north south 220"


@pytest.mark.parametrize(
    "title",
    [
        *("Latency in US regions", "Round trips from Halifax (NS)", "Latency in S. America"),
        *("Latency us to eu", "Latency, US", "latency_us_east", "NS"),
    ],
)
def test_the_abbreviation_of_a_place_is_no_unit(tmp_path: Path, title: str) -> None:
    text = f"{title}\n,Ohio (US),Halifax (NS)\nOhio (US),0,30\nHalifax (NS),30,0\n"
    assert read(tmp_path, text) == "ohio-us halifax-ns 30"


def test_a_region_named_us_is_no_unit(tmp_path: Path) -> None:
    for title in ("# regions: eu, asia, us", "regions: eu, asia, us"):
        assert read(tmp_path, f"{title}\neu,us,80\n") == "eu us 80"
