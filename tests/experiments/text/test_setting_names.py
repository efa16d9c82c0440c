"""Settings are shown as words and units, and different values never look the same."""

from collections import Counter
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.sweep_context import Baseline
from experiments.analysis.variation import KEYS, SETTINGS
from experiments.suite import built_in_suites, load_suite
from experiments.text import setting_names
from experiments.text.fault_names import schedule_names
from tests.properties.drawn import FAULTS


@pytest.mark.parametrize(
    ("key", "value", "text"),
    [
        ("batch_bytes_max", 16384, "16 KiB"),
        ("batch_bytes_max", 65507, "65,507 B"),
        ("request_bytes", 4000, "4 kB"),
        ("loss_fraction", 0.001, "0.1%"),
        ("egress_mbit_s", 2500.0, "2.5 Gbit/s"),
        ("cpu_us_per_executed_request", 10.0, "10 µs"),
        ("hosts_down", "4", "host 4"),
        ("hosts_down", "3 4", "hosts 3 and 4"),
        ("faults", "", "no fault"),
        ("faults", "2 kill host leader; +1 restart it", "leader crashes"),
    ],
)
def test_a_value_is_exact_and_has_its_unit(key: str, value: Any, text: str) -> None:
    assert setting_names.value_texts(key, [value]) == {value: text}


def test_no_heading_is_the_name_of_a_setting() -> None:
    assert [key for key in SETTINGS if "_" in setting_names.setting_heading(key)] == []


def test_the_size_in_a_key_value_store_is_the_record_size() -> None:
    assert "record" in setting_names.setting_phrase("request_bytes", 100, ["kv"])
    assert "request" in setting_names.setting_phrase("request_bytes", 100, ["kv", "null"])


@pytest.mark.system
def test_different_schedules_have_different_names() -> None:
    built_in = {point.faults for name in built_in_suites() for point in load_suite(name).points()}
    similar = ["1 kill host 0", "1 kill host 0; +1 restart it", "1 kill host 0; +2 restart it"]
    schedules = {*built_in, *FAULTS, *similar, "no schedule at all"}
    assert len(set(schedule_names(schedules).values())) == len(schedules)


def test_no_two_settings_have_one_heading() -> None:
    headings = Counter(map(setting_names.setting_heading, KEYS))
    assert [heading for heading, count in headings.items() if count > 1] == []


@pytest.mark.parametrize(("suite", "text"), [("slow_hosts", "rotating owners"), ("mine", "turns")])
def test_only_a_built_in_case_is_shown_by_the_term_for_its_design(suite: str, text: str) -> None:
    points = pd.DataFrame({"suite": [suite], "case": ["turns"]})
    assert setting_names.value_texts_among("case", ["turns"], points, Baseline()) == {"turns": text}
