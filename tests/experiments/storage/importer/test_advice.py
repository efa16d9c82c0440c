"""The stored answers of earlier releases read like today's."""

import json
from pathlib import Path
from typing import Any

import msgspec
import pytest

from experiments.extras.advice.answer import Advice
from experiments.schema.bottleneck import Place
from experiments.storage import ResultsError
from experiments.storage.side_files import ADVICE_FILE

BASELINE = {
    "name": "one leader",
    "variant": "raft",
    "crashes_tolerated": 1,
    "total_order": True,
    "computed_rps": 100.0,
    "computed_limit": "uplink of the leader",
}
RELAYS = BASELINE | {"name": "relays", "computed_limit": "uplink of the follower"}


def stored(folder: Path, /, **fields: Any) -> Advice:
    document = {"question": {}, "hosts": "", "designs": [BASELINE, RELAYS]} | fields
    (folder / ADVICE_FILE).write_text(json.dumps(document))
    advice = Advice.stored(folder)
    assert advice is not None
    return advice


def test_the_baseline_needs_no_building(tmp_path: Path) -> None:
    assert [design.needs_building for design in stored(tmp_path).designs] == [False, True]


def test_the_former_name_of_a_follower_is_understood(tmp_path: Path) -> None:
    assert stored(tmp_path).designs[1].peak_bottleneck.place is Place.FOLLOWER


def test_peaks_that_ignored_the_regions_say_so_once(tmp_path: Path) -> None:
    assert not stored(tmp_path).notes
    advice = stored(tmp_path, question={"regions": "aws-2020"})
    assert len(advice.notes) == 1
    assert stored(tmp_path, **json.loads(msgspec.json.encode(advice))) == advice


@pytest.mark.parametrize(
    "fields",
    [
        {"designs": [BASELINE, 1]},
        {"designs": [BASELINE | {"computed_limit": 1}]},
        {"question": []},
        {"question": {"regions": "aws-2020"}, "notes": 1},
    ],
)
def test_a_damaged_answer_is_refused(tmp_path: Path, fields: dict[str, Any]) -> None:
    with pytest.raises(ResultsError, match=ADVICE_FILE):
        stored(tmp_path, **fields)
