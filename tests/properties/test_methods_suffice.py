"""A setting that changes a result changes the methods paragraph. Host limits are described."""

import pandas as pd
import pytest

from actors.protocols.config import HostLimits
from experiments.analysis.sweep_context import NO_SUITE
from experiments.schema.measures import MEASURES
from experiments.suite.run_config import KINDS, config_of
from experiments.text.methods.paragraph import methods_paragraph
from experiments.text.methods.references import PLAIN
from tests.properties.drawn import Draw, Settings, brief, other_value, row
from tests.support.facts import numbers
from tests.support.simulated import point

_NOT_MODELLED = ("profile", "disk", "dilation", "cores_per_host", "soft_quota_cores")
_PROVENANCE = {"commit": "", "paxoscope_version": "0", "ray_version": "0", "system_version": ""}


def paragraph(run: Settings) -> str:
    return methods_paragraph(pd.DataFrame([_PROVENANCE | run]), NO_SUITE, PLAIN)


def left_out(settings: Settings, keys: list[str]) -> list[str]:
    """Return the settings whose change does not show in the paragraph, but in the results."""
    run = row(point(**settings))
    before, found = paragraph(run), []
    for key in keys:
        if (value := other_value(settings, key)) is not None:
            changed = point(**settings | {key: value})
            same_results = run | {each: getattr(changed, each) for each in KINDS}
            if paragraph(same_results) == before:
                after = row(config_of(same_results))
                expected = pytest.approx([run[each] for each in MEASURES], nan_ok=True)
                found += [key] * ([after[each] for each in MEASURES] != expected)
    return found


@pytest.mark.system
def test_the_methods_suffice(draw: Draw) -> None:
    settings = brief(draw)
    assert left_out(settings, draw.sample([*KINDS], 10)) == [], settings


@pytest.mark.long
def test_the_methods_have_every_setting() -> None:
    hosts = {"protocol": "raft", "profile": "srds12", "network_delay_ms": 5, "crash_model": "full"}
    load = {"service": "kv", "kv_keys": 10, "clients": 6, "warmup_s": 0.1, "duration_s": 0.3}
    assert left_out(hosts | load, [*KINDS]) == []


@pytest.mark.long
def test_the_methods_have_the_settings_of_groups() -> None:
    hosts = {"protocol": "raft", "groups": 3, "network_delay_ms": 20, "suspect_timeout_ms": 300}
    load = {"clients": 3, "duration_s": 2, "faults": "0.2 cut host leader; +0.8 heal"}
    assert left_out(hosts | load, ["groups", "group_replicas", "group_leaders"]) == []


@pytest.mark.system
@pytest.mark.sampled(every=17)
@pytest.mark.parametrize("key", [k for k in HostLimits.__struct_fields__ if k not in _NOT_MODELLED])
def test_each_host_limit_is_described(key: str) -> None:
    """If this fails, give the field `MethodsPhrase` and a trait, or a sentence in `about_hosts`."""
    settings = {"profile": "srds12", "crash_model": "full", "warmup_s": 0, "duration_s": 0.1}
    settings["modelled_cores"] = 64  # With one core, `execution_threads` does not apply.
    text = paragraph(row(point(**settings, clients=1)) | {key: 37})
    assert {"37", "74"} & {*numbers(text)}, "its value, or that of a round trip"
    assert key not in text
