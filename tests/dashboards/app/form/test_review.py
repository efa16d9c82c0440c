"""From the entries of the form to a suite and its folder."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from dashboards.app.form import explanations, origins, profiles, size
from dashboards.app.form.fields import CASES, NAME, Entry
from dashboards.app.form.origins import EXAMPLE, Origin
from dashboards.app.form.review import WHOLE_SWEEP, Review, ready_to_start, review
from experiments.errors import InputError
from experiments.extras.advice.question import Question
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, built_in_suites, expand, load_suite


def edited(origin: Origin, root: Path, **entries: Entry) -> Review:
    return review(origin, origin.entries_with(entries), root, ["reserved"])


def stored(folder: Path, suite: Suite) -> Origin:
    with ResultsWriter(folder, suite):
        return origins.stored(folder, folder.name)


def test_the_downloaded_suite_has_the_runs_that_the_form_counts(tmp_path: Path) -> None:
    result = edited(EXAMPLE, tmp_path, clients="3, 6", request_bytes="1kB 2kB", repeats="3")
    suite, _ = ready_to_start(result)
    assert suite.axes["request_bytes"] == [1000, 2000]
    (tmp_path / "file.toml").write_text(suite.to_toml())
    assert load_suite(str(tmp_path / "file.toml")) == suite.as_asked()
    assert size.count_runs(suite) == len(expand(suite))
    assert explanations.reading(result, "request_bytes").values == ["1,000 bytes", "2,000 bytes"]
    assert "10 Mbit/s" in explanations.reading(result, "egress_mbit_s").remark, "of the profile"


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize("name", built_in_suites())
def test_an_unchanged_form_equals_its_built_in_suite(name: str, tmp_path: Path) -> None:
    result = edited(origins.built_in(name), tmp_path)
    assert result.errors == {}
    assert result.suite.as_asked() == load_suite(name)
    assert list(result.suite.axes) == list(load_suite(name).axes)
    assert result.suite.point_count == len(result.points)


def test_each_wrong_value_is_reported_at_its_field(tmp_path: Path) -> None:
    wrong = edited(EXAMPLE, tmp_path, clients="many", repeats="0", profile=["mine.toml"])
    assert wrong.errors.keys() == {"clients", "repeats", "profile"}
    conflicting = edited(EXAMPLE, tmp_path, replicas="3, 4", suspect_timeout_ms="50")
    assert conflicting.errors.keys() == {"replicas", "suspect_timeout_ms"}
    assert wrong.suite is conflicting.suite is None
    assert edited(EXAMPLE, tmp_path, own_files="x").errors.keys() == {WHOLE_SWEEP}


def test_a_form_without_settings_is_refused_like_an_empty_suite(tmp_path: Path) -> None:
    assert review(EXAMPLE, {}, tmp_path).errors.keys() == {WHOLE_SWEEP}


def test_a_large_sweep_can_be_downloaded_but_not_started(tmp_path: Path) -> None:
    many = edited(EXAMPLE, tmp_path, repeats="1000")
    long = edited(EXAMPLE, tmp_path, clients="3, 6, 12, 24", backend=["ray"], duration_s="1 h")
    peaks = edited(EXAMPLE, tmp_path, peak="true", seed=", ".join(map(str, range(101))))
    for result in (many, long, peaks):
        assert result.suite is not None
        with pytest.raises(InputError, match="limit"):
            ready_to_start(result)
    numbers = ", ".join(map(str, range(1, 1000)))
    huge = edited(EXAMPLE, tmp_path, clients=numbers, window=numbers, seed=numbers)
    assert huge.errors.keys() == {WHOLE_SWEEP}


@pytest.mark.parametrize(
    "name",
    ["../up", "a/b", "/abs", "a\\b", "..", ".hidden", "~", "-o", "a\nb", "a\0", "x" * 61,
     "demo", "reserved"],
)  # fmt: skip
def test_a_name_cannot_be_a_path_or_a_reserved_folder(name: str, tmp_path: Path) -> None:
    assert edited(EXAMPLE, tmp_path, name=name).errors.keys() == {NAME}


@pytest.mark.parametrize("name", ["परीक्षा", "ทดสอบที่ 2", "cafe\u0301"])
def test_a_name_may_have_combining_marks_of_any_script(name: str, tmp_path: Path) -> None:
    assert edited(EXAMPLE, tmp_path, name=name).destination.folder == name


def test_a_folder_is_continued_only_with_all_its_points(tmp_path: Path) -> None:
    origin = stored(tmp_path / "mine", replace(EXAMPLE.suite, name="named otherwise", load=""))
    more = edited(origin, tmp_path, name="mine", repeats="3", replicas="3, 5")
    assert more.suite is not None
    assert {run.run_id for run in expand(origin.suite)} < {run.run_id for run in expand(more.suite)}
    assert NAME in edited(origin, tmp_path, name="mine", replicas="5").errors
    assert NAME in edited(origin, tmp_path, name="mine", jitter_ms="1").errors
    assert NAME in edited(origin, tmp_path, name="mine", load="auto").errors
    assert ready_to_start(edited(origin, tmp_path))[1].folder == "mine-2"
    (tmp_path / "link").symlink_to(tmp_path / "mine")
    (tmp_path / "file").touch()
    for name in ("link", "file"):
        assert NAME in edited(origin, tmp_path, name=name).errors


def test_what_the_form_cannot_edit_is_kept_and_named(tmp_path: Path) -> None:
    suite = replace(load_suite("raft_relief"), name="old", p99_ms_max=7.0)
    origin = stored(tmp_path / "old", suite)
    result = edited(origin, tmp_path, name="old")
    assert result.suite == suite
    notes = " ".join(explanations.notes(origin, result))
    assert "p99_ms_max" in notes


def test_a_field_says_if_the_cases_override_it(tmp_path: Path) -> None:
    origin = origins.built_in("designs")
    result = edited(origin, tmp_path, protocol=["jpaxos"], case=["relays", "turns"])
    assert result.suite is not None
    assert list(result.suite.cases) == ["relays", "turns"]
    assert "Not used" in explanations.reading(result, "protocol").remark
    assert not result.suite.description, "it describes all four designs"
    assert any("description" in note for note in explanations.notes(origin, result))


def test_the_code_in_a_stored_suite_is_shown_as_an_error_and_never_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text("open('ran', 'w').close()\nPROTOCOL = None\n")
    Path("theirs").mkdir()
    Path("theirs/suite.toml").write_text(
        'name = "theirs"\n[base]\nservice = "mine:SERVICE"\n[cases]\nown = { protocol = "mine" }'
    )
    origin = origins.stored(Path("theirs"), "theirs").with_changes({"protocol": "raft"})
    assert edited(origin, tmp_path).errors.keys() == {"service", CASES}
    assert not Path("ran").exists()
    with pytest.raises(InputError):
        origins.built_in("theirs/suite.toml")
    with pytest.raises(InputError):
        EXAMPLE.with_changes({"protocol": "mine"})


def test_the_suite_stored_by_advise_cannot_fill_the_form(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="advise"):
        stored(tmp_path / "advice", Question().suite({"one leader": {}}))


@pytest.mark.parametrize(
    "changes", [{"replicas": "7"}, {"clients": "auto", "peak": "True"}, {"load": "auto"}]
)
def test_a_change_in_a_link_acts_like_the_set_option(
    changes: dict[str, str], tmp_path: Path
) -> None:
    origin = origins.built_in("srds12_unloaded").with_changes(changes)
    by_set = load_suite("srds12_unloaded", [f"{key}={text}" for key, text in changes.items()])
    result = edited(origin, tmp_path)
    assert result.suite is not None
    assert (result.suite.peak, result.suite.load) == (by_set.peak, by_set.load)
    assert result.points == list(by_set.points())


def test_a_folder_with_a_built_in_name_and_other_settings_is_continued(tmp_path: Path) -> None:
    origin = stored(tmp_path / "demo", replace(EXAMPLE.suite, name="demo"))
    assert ready_to_start(edited(origin, tmp_path, name="demo", repeats="3"))[1].folder == "demo"


@pytest.mark.system
def test_clients_that_need_too_much_memory_are_refused(tmp_path: Path) -> None:
    result = edited(EXAMPLE, tmp_path, clients="4000000", request_bytes="1MB", duration_s="0.1")
    assert "memory" in result.errors[WHOLE_SWEEP]
    for name in built_in_suites():
        size.check_memory(load_suite(name).points())


@pytest.mark.parametrize("key", ["warmup_s", "duration_s", "window"])
def test_a_planned_default_shows_no_number(key: str, tmp_path: Path) -> None:
    remark = explanations.reading(edited(EXAMPLE, tmp_path, clients="3"), key).remark
    assert remark
    assert not any(map(str.isdigit, remark))


def test_a_fixed_length_run_shows_its_default_duration(tmp_path: Path) -> None:
    result = edited(EXAMPLE, tmp_path, clients="3", warmup_s="1")
    assert "5 s" in explanations.reading(result, "duration_s").remark


def test_an_axis_without_effect_gets_a_hint_and_can_start(tmp_path: Path) -> None:
    result = review(EXAMPLE, EXAMPLE.entries_with({"kv_keys": "10, 20"}), tmp_path)
    assert not result.errors
    assert result.destination is not None
    assert "no effect" in explanations.reading(result, "kv_keys").remark


def links_of(result: Review) -> set[tuple[float, float]]:
    return {(point.egress_mbit_s, point.ingress_mbit_s) for point in result.points}


@pytest.mark.parametrize(
    ("entries", "links"),
    [
        ({"link_mbit_s": "1 Gbit/s"}, {(1000, 1000)}),
        ({"link_mbit_s": "20, 40"}, {(20, 20), (40, 40)}),
        ({"link_mbit_s": "20, 40", "egress_mbit_s": "5"}, {(5, 20), (5, 40)}),
        ({"link_mbit_s": "20, 40", "ingress_mbit_s": "5"}, {(20, 5), (40, 5)}),
        ({"egress_mbit_s": "40"}, {(40, 10)}),
        ({"ingress_mbit_s": "uplink"}, {(10, 10)}),
    ],
)
def test_the_link_rate_sets_both_directions_also_in_a_rerun(entries, links, tmp_path: Path) -> None:
    result = edited(EXAMPLE, tmp_path, **entries)
    assert links_of(result) == links
    assert edited(stored(tmp_path / "first", result.suite), tmp_path).points == result.points


def test_a_sweep_with_one_link_rate_can_get_more_or_lose_a_direction(tmp_path: Path) -> None:
    origin = stored(tmp_path / "first", edited(EXAMPLE, tmp_path, link_mbit_s="20").suite)
    assert "egress_mbit_s" not in origin.entries
    assert edited(origin, tmp_path, link_mbit_s="20, 40", name="first").destination.continued
    assert links_of(edited(origin, tmp_path, egress_mbit_s="")) == {(10, 20)}
    assert links_of(edited(origin.with_changes({"link_mbit_s": "5"}), tmp_path)) == {(5, 5)}


def test_a_profile_fills_in_the_hardware_while_another_field_is_wrong(tmp_path: Path) -> None:
    shown = profiles.filled_in(edited(EXAMPLE, tmp_path, profile=["srds12"], replicas="many"))
    assert (shown["link_mbit_s"], shown["cpu_us_per_message"]) == ("1,000 Mbit/s", "5 µs")


@pytest.mark.parametrize(
    ("key", "claim"),
    [("link_mbit_s", "10 Mbit"), ("ingress_mbit_s", "10 Mbit"), ("cpu_ns_per_byte", "unlimited")],
)
def test_a_profile_claims_nothing_that_a_field_overrides(key, claim, tmp_path: Path) -> None:
    plain, changed = edited(EXAMPLE, tmp_path), edited(EXAMPLE, tmp_path, **{key: "40"})
    assert claim in str(explanations.reading(plain, "profile"))
    assert claim not in str(explanations.reading(changed, "profile"))


def test_a_duration_is_rounded_up_with_a_remark(tmp_path: Path) -> None:
    result = edited(EXAMPLE, tmp_path, duration_s="2.53, 2.6", warmup_s="1")
    assert result.suite.base["duration_s"] == 2.6
    assert explanations.reading(result, "duration_s").remark
    assert not explanations.reading(result, "warmup_s").remark


def test_a_rerun_keeps_the_p99_limit_while_the_load_is_automatic(tmp_path: Path) -> None:
    origin = stored(tmp_path / "first", edited(EXAMPLE, tmp_path, p99_limit_ms="12.5 ms").suite)
    again = edited(origin, tmp_path).suite
    assert (again.load, again.p99_limit_ms) == ("auto", 12.5)
    assert edited(origin, tmp_path, arrival_rate_rps="100").suite.p99_limit_ms == 12.5
    assert not edited(origin, tmp_path, p99_limit_ms="").suite.p99_limit_ms
    assert not edited(origin, tmp_path, clients="3").suite.p99_limit_ms


def test_a_store_that_cannot_fit_on_this_machine_is_refused(tmp_path: Path) -> None:
    result = edited(EXAMPLE, tmp_path, workload=["ycsb-c"], kv_keys="4G")
    assert "kv_keys" in result.errors[WHOLE_SWEEP]
