import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from actors.host_limits.profiles import PROFILES
from actors.services.workloads import WORKLOADS
from actors.systems.registry import SYSTEMS
from experiments.errors import InputError
from experiments.storage.history import key_of
from experiments.suite import Suite, built_in_suites, expand, load_suite, parse
from experiments.suite.run_config import RunConfig

SUITE = """
description = "a test"
repeats = 2
[base]
replicas = 3
duration_s = 3
[axes]
protocol = ["jpaxos", "spaxos"]
clients = [1, 10]
"""

AXIS_VALUES: dict[str, st.SearchStrategy[Any]] = {
    "protocol": st.sampled_from(["jpaxos", "spaxos", "multipaxos"]),
    "replicas": st.integers(0, 100).map(lambda f: 2 * f + 1),
    "clients": st.integers(1, 1 << 22),
    "accept_to": st.sampled_from(["all", "leader"]),
    "batch_delay_ms": st.floats(0, 10_000),
    "duration_s": st.integers(1, 1000).map(lambda bins: bins / 10),
    "kv_get_fraction": st.floats(0, 1),
    "seed": st.integers(0, (1 << 63) - 1),
    "crash_model": st.sampled_from(["crash_stop", "epoch", "full"]),
    "host_labels": st.sampled_from(["", "a=b", "a!=b,c=d"]),
    "faults": st.sampled_from(["", "0 kill host leader", "0 every 1 cut host 0; +0.05 heal"]),
}


def _write(folder: Path, text: str = SUITE) -> str:
    path = folder / "x.toml"
    path.write_text(text)
    return str(path)


@st.composite
def suites(draw: st.DrawFn) -> Suite:
    keys = draw(st.lists(st.sampled_from(list(AXIS_VALUES)), min_size=1, unique=True))
    swept = draw(st.integers(0, len(keys)))
    lists = {key: st.lists(AXIS_VALUES[key], min_size=1, max_size=3, unique=True) for key in keys}
    return Suite(
        name=draw(st.text("abc-_.0 ", min_size=1).filter(lambda name: name not in (".", ".."))),
        description=draw(st.text()),
        repeats=draw(st.integers(1, 1000)),
        base={key: draw(AXIS_VALUES[key]) for key in keys[swept:]},
        axes={key: draw(lists[key]) for key in keys[:swept]},
    )


@pytest.mark.system
@given(suite=suites())
@settings(max_examples=50)
def test_a_written_suite_reads_back_unchanged(
    tmp_path_factory: pytest.TempPathFactory, suite: Suite
) -> None:
    path = _write(tmp_path_factory.mktemp("suite"), suite.to_toml())
    if suite.repeats * len(list(suite.points())) <= 100_000:
        assert load_suite(path) == suite


def test_a_suite_is_named_after_its_file(tmp_path: Path) -> None:
    assert load_suite(_write(tmp_path)).name == "x"


def test_points_are_all_combinations_over_the_base(tmp_path: Path) -> None:
    points = list(load_suite(_write(tmp_path)).points())
    assert [(point.protocol, point.clients) for point in points] == [
        ("jpaxos", 1),
        ("jpaxos", 10),
        ("spaxos", 1),
        ("spaxos", 10),
    ]
    shared = {"duration_s": 3.0, "planned": "window dissemination_window"}
    assert all(
        point == RunConfig(protocol=point.protocol, clients=point.clients, **shared)
        for point in points
    )


def test_a_profile_sets_all_its_settings(tmp_path: Path) -> None:
    suite = load_suite(_write(tmp_path), ["profile=srds12"])
    for point in suite.points():
        assert {key: getattr(point, key) for key in PROFILES["srds12"]} == PROFILES["srds12"]


def test_a_workload_sets_its_settings_unless_they_are_overridden(tmp_path: Path) -> None:
    overrides = ["workload=[none, ycsb-e]", "protocol=spaxos", "clients=10", "request_bytes=50"]
    none, scans = load_suite(_write(tmp_path), overrides).points()
    assert none.service == "null"
    expected = {**WORKLOADS["ycsb-e"], "request_bytes": 50}
    assert {key: getattr(scans, key) for key in expected} == expected


def test_explicit_settings_take_precedence_over_the_profile(tmp_path: Path) -> None:
    text = '[base]\negress_mbit_s = 10\n[axes]\nprofile = ["none", "ethernet-100mbit"]'
    none, ethernet = load_suite(_write(tmp_path, text)).points()
    assert (none.egress_mbit_s, none.ingress_mbit_s) == (10.0, 0.0)
    assert (ethernet.egress_mbit_s, ethernet.ingress_mbit_s) == (10.0, 100.0)
    suite = load_suite(_write(tmp_path, text), ["network_delay_ms=[0, 5]"])
    assert [point.network_delay_ms for point in suite.points()] == [0.0, 5.0, 0.0, 5.0]


def test_a_whole_number_is_accepted_for_a_float_setting(tmp_path: Path) -> None:
    duration = load_suite(_write(tmp_path)).base["duration_s"]
    assert isinstance(duration, float)


def test_a_scalar_override_replaces_an_axis(tmp_path: Path) -> None:
    suite = load_suite(_write(tmp_path), ["clients=100", "protocol=spaxos"])
    assert [(point.protocol, point.clients) for point in suite.points()] == [("spaxos", 100)]


def test_a_list_override_makes_or_replaces_an_axis(tmp_path: Path) -> None:
    suite = load_suite(_write(tmp_path), ["clients=[5]", "replicas=[3, 5]"])
    assert suite.axes == {"protocol": ["jpaxos", "spaxos"], "clients": [5], "replicas": [3, 5]}
    assert "replicas" not in suite.base


def test_the_last_override_of_a_key_counts(tmp_path: Path) -> None:
    suite = load_suite(_write(tmp_path), ["clients=[5]", "clients=6", "repeats=7"])
    assert (suite.base["clients"], suite.repeats) == (6, 7)


@pytest.mark.parametrize("name", sorted(built_in_suites()))
def test_built_in_suites_are_valid_and_have_a_description(name: str) -> None:
    suite = load_suite(name)
    assert suite.name == name
    assert suite.description


FILE_ERRORS = {
    "[base]\nreplicas = 4": "replicas = 4: must be odd (1, 3, 5, 7, ...)",
    "[base]\nreplicas = 0": "replicas = 0: must be a whole number from 1 to 201",
    "[base]\nreplicas = true": "replicas = True: must be a whole number from 1 to 201",
    "[base]\nreplica = 3": "'replica': no such setting; did you mean replicas?",
    "[base]\nxyz = 3": "'xyz': no such setting; `paxoscope list settings` lists all",
    '[base]\n"two\\nlines" = 3': (
        "'two\\nlines': no such setting; `paxoscope list settings` lists all"
    ),
    '[base]\naccept_to = "some"': "accept_to = 'some': must be all or leader",
    '[base]\nprotocol = "JPaxo"': (
        "protocol = 'JPaxo': no protocol 'JPaxo': there are compartmentalized, jpaxos, mandator, "
        "mencius, multipaxos, pigpaxos, pigraft, raft, spaxos, sraft, unreplicated, "
        f"{', '.join(SYSTEMS.built_in())}; "
        "did you mean jpaxos?"
    ),
    "[base]\nprotocol = 1": "protocol = 1: must be text in quotes",
    '[base]\nprotocol_options = "relay_groups=3"': (
        "protocol_options = 'relay_groups=3': relay_groups is not an option of this protocol; "
        "its options are: none (protocol = jpaxos)"
    ),
    '[base]\nprotocol = "pigpaxos"\nprotocol_options = "groups=3"': (
        "protocol_options = 'groups=3': groups is not an option of this protocol; "
        "its options are: relay_groups (protocol = pigpaxos)"
    ),
    '[base]\nprotocol = "pigpaxos"\nprotocol_options = "relay_groups=1 relay_groups = 2"': (
        "protocol_options = 'relay_groups=1 relay_groups=2': relay_groups is given twice "
        "(protocol = pigpaxos)"
    ),
    '[base]\nprotocol = "pigpaxos"\nprotocol_options = "relay_groups=-1"': (
        "protocol_options = 'relay_groups=-1': relay_groups: Expected int >= 0 "
        "(protocol = pigpaxos)"
    ),
    '[base]\nprotocol = "pigpaxos"\nprotocol_options = "relay_groups"': (
        "protocol_options = 'relay_groups': relay_groups: Expected int, got str "
        "(protocol = pigpaxos)"
    ),
    '[axes]\nprofile = ["none", "ethernet"]': (
        "profile = 'ethernet': must be one of none, ethernet-10mbit, "
        "ethernet-100mbit, tcp-10mbit, tcp-100mbit, tcp-1gbit, srds12, java17; "
        "did you mean ethernet-10mbit?"
    ),
    '[base]\nservice = "nul"': (
        "service = 'nul': no service 'nul': there are kv, null; did you mean null?"
    ),
    "[base]\nwarmup_s = nan": "warmup_s = nan: must be a number from 0 to 3,600",
    "[base]\nreply_bytes = 100": "'reply_bytes': no such setting; "
    "did you mean overhead_bytes_per_reply?",
    '[base]\nprotocol = "mandator"\ncrash_model = "epoch"': (
        "crash_model = 'epoch': must be crash_stop or full with protocol = mandator"
    ),
    '[base]\nprotocol = "spaxos"\nservice = "kv"\nreads_from = "leader"': (
        "reads_from = 'leader': must be log or any_replica with protocol = spaxos"
    ),
    '[base]\nservice = "kv"\nreads_from = "leader"\nfaults = "1 suspect replica 1"': (
        "reads_from = 'leader': must be log or any_replica with the fault suspect, "
        "which a lease blocks"
    ),
    '[base]\nreads_from = "any_replica"': (
        "reads_from = 'any_replica': must be log with service = null, which has no reads"
    ),
    "[base]\nclients = 3\nclient_actors = 4": "clients = 3: must be at least client_actors = 4",
    '[base]\nkv_reads = "scan"\nrequest_bytes = 200000': (
        "request_bytes = 200000: must be at most 167731 for scans to fit frame_bytes_max = 16777216"
    ),
    "[base]\nwindow = 1024": "window = 1024: must be at most 256 to fit frame_bytes_max = 16777216",
    "[base]\nbatch_bytes_max = 5000000\nframe_bytes_max = 4194304": (
        "batch_bytes_max = 5000000: must be at most 4190208 to fit frame_bytes_max = 4194304"
    ),
    "[base]\nqueue_bytes_max = 100000": (
        "queue_bytes_max = 100000: must be at least frame_bytes_max = 16777216"
    ),
    "[base]\nsuspect_timeout_ms = 50": (
        "suspect_timeout_ms = 50.0: must be more than heartbeat_interval_ms = 100"
    ),
    '[base]\nclient_labels = "role"': (
        "client_labels = 'role': must be labels such as role=host or role!=client, "
        "separated by commas"
    ),
    '[base]\nhost_labels = "a=b; a=c"': (
        "host_labels = 'a=b; a=c': must be one selector for all hosts, or one for each replica"
    ),
    '[base]\nfaults = "2 kill coordinator 0"\n[axes]\nprotocol = ["spaxos", "jpaxos"]': (
        "faults = '2 kill coordinator 0': event 1 (2 kill coordinator 0): "
        "this protocol has no coordinator"
    ),
    '[base]\nbackend = "simulation"': (
        "backend = 'simulation': the simulator needs a profile, or a network_delay_ms such as 0.1"
    ),
    '[base]\nbackend = "simulation"\nprofile = "srds12"\ntransport = "ray"': (
        "transport = 'ray': the simulator has no Ray calls: leave out this setting"
    ),
    '[base]\nprotocol = "unreplicated"\nreplicas = 3': (
        "replicas = 3: must be 1 with protocol = unreplicated"
    ),
    '[base]\nbackend = "null_actor"\nprotocol = "jpaxos"': (
        "protocol = 'jpaxos': must be 'unreplicated' with backend = null_actor"
    ),
    "[base]\ndilation = 2": "dilation = 2.0: must be 1 unless the hosts have limits",
    '[axes]\nfaults = ["2  heal", "2 heal"]': (
        "faults = ['2 heal', '2 heal']: must be different values, at least one"
    ),
    "[axes]\nclients = []": "clients = []: must be different values, at least one",
    "replicas = 3": "replicas: belongs under [base]",
    "repeat = 3": (
        "repeat: must be one of name, description, subject, measure, percentile, repeats, "
        "precision, repeats_max, peak, "
        "loads_below_peak, load, reference_rate_rps, p99_limit_ms, fills_link, fills_cpu, "
        "preferred_quota_cores, chosen, survey, "
        "p99_ms_max, base, axes, cases; did you mean repeats?"
    ),
    "[base]\nrepeats = 2": "repeats: belongs at the top of the file, above [base]",
    "[cases.x]\ndescription = 'x'": "description: belongs at the top of the file, above [base]",
    '[base]\nservice = "kv"\nkv_value_sizes = "exponential"\nrequest_bytes = 1048576': (
        "request_bytes = 1048576: must be at most 113276 to fit frame_bytes_max = 16777216"
    ),
    '[base]\nservice = "kv"\nkv_value_sizes = "exponential"\nrequest_bytes = 1048576\n'
    "window = 5000": (
        "request_bytes = 1048576: must be at most 226608 to fit frame_bytes_max = 16777216"
    ),
    "base = 3": "base = 3: must be a table of settings",
    "cases = {a = 3}": "cases = {'a': 3}: must be a table of settings for each name",
    "precision = 101": "precision = 101: must be a percentage from 0 to 100",
    "precision = 0.5": "`precision` must be at least 1%: latencies have an error of 0.9%",
    "repeats = 0": "repeats = 0: must be a whole number from 1 to 1,000",
    "[cases]\nfast = {dilation = 2}\nslow = {}": (
        "case 'fast': dilation = 2.0: must be 1 unless the hosts have limits; "
        "to run another case alone, add --set case=slow"
    ),
    f"repeats = 1000\n[axes]\nclients = {list(range(1, 102))}": (
        "makes 101,000 runs; at most 100,000 are allowed"
    ),
    "[cases.a]\nclients = [5, 6]": "case 'a': clients: must be one value; lists go under [axes]",
    "[case.a]\nclients = 5": (
        "case: must be one of name, description, subject, measure, percentile, repeats, precision, "
        "repeats_max, peak, "
        "loads_below_peak, load, reference_rate_rps, p99_limit_ms, fills_link, fills_cpu, "
        "preferred_quota_cores, chosen, survey, "
        "p99_ms_max, base, axes, cases; did you mean cases?"
    ),
    "[base]\nprotocol = jpaxos": (
        "not valid TOML: Invalid value (at line 2, column 12); text needs quotes"
    ),
    "[base\n": "not valid TOML: Expected ']' at the end of a table declaration "
    "(at line 1, column 6)"
    ": '[base'",
}


@pytest.mark.parametrize(("text", "error"), FILE_ERRORS.items(), ids=FILE_ERRORS.values())
def test_an_error_in_a_file_names_the_setting(tmp_path: Path, text: str, error: str) -> None:
    path = _write(tmp_path, text)
    with pytest.raises(InputError) as refusal:
        load_suite(path)
    assert str(refusal.value) == f"{path}: {error}"


OVERRIDE_ERRORS = {
    "clients=[1, 0]": "clients = 0: must be a whole number from 1 to 4,194,304",
    "clinets=1": "'clinets': no such setting; did you mean clients?",
    "clients": "--set 'clients': must be key=value",
    "clients={a=1}": "clients = '{a=1}': must be a whole number from 1 to 4,194,304",
    "clients=1.000": "clients = 1.0: must be a whole number from 1 to 4,194,304",
    "clients=1979-05-27": "clients = '1979-05-27': must be a whole number from 1 to 4,194,304",
    "seed=99999999999999999999": (
        "seed = 99999999999999999999: must be a whole number from 0 to 9,223,372,036,854,775,807"
    ),
    "clients=10,20": (
        "clients = '10,20': must be a whole number from 1 to 4,194,304; "
        "to run several values, write [10,20]"
    ),
    "clients=[10,20": (
        "clients = '[10,20': must be a whole number from 1 to 4,194,304; "
        "to run several values, write [10,20]"
    ),
    "protocol=jpaxos, spaxos": (
        "protocol = 'jpaxos, spaxos': no protocol 'jpaxos, spaxos': there are compartmentalized, "
        "jpaxos, mandator, mencius, multipaxos, pigpaxos, pigraft, raft, spaxos, sraft, "
        "unreplicated, "
        f"{', '.join(SYSTEMS.built_in())}; "
        "did you mean spaxos?; to run several values, write [jpaxos,spaxos]"
    ),
    "duration_s=5 parsecs": (
        "duration_s = '5 parsecs': parsecs must be one of the units ns, us, ms, s, min, h"
    ),
    "clients=two words": "clients = 'two words': must be a whole number from 1 to 4,194,304",
    "faults=2 kill hots 1": (
        "faults = '2 kill hots 1': event 1 (2 kill hots 1): hots must be host, replica, "
        "coordinator, client_actor, node or it; did you mean host?"
    ),
    "case=x": "case = 'x': must be left out",
    "workload=ycsb-g": (
        "workload = 'ycsb-g': must be one of none, ycsb-a, ycsb-b, ycsb-c, ycsb-d, ycsb-e, ycsb-f; "
        "did you mean ycsb-f?"
    ),
    "kv_reads=range": "kv_reads = 'range': must be get or scan",
    "kv_zipf_skew=-1": "kv_zipf_skew = -1: must be a number from 0 to 10",
}


@pytest.mark.parametrize(("override", "error"), OVERRIDE_ERRORS.items())
def test_an_error_in_an_override_names_the_setting(
    tmp_path: Path, override: str, error: str
) -> None:
    path = _write(tmp_path)
    with pytest.raises(InputError) as refusal:
        load_suite(path, [override])
    assert str(refusal.value) == f"{path}: {error}"


def test_a_trace_must_exist_and_fit_the_settings(tmp_path: Path) -> None:
    trace = tmp_path / "trace.csv"
    overrides = [f"kv_trace={trace}", "service=kv"]
    with pytest.raises(InputError, match="cannot be read"):
        load_suite(_write(tmp_path), overrides)
    trace.write_text("operation,key,size\nput,a,100\n")
    with pytest.raises(InputError, match="request_bytes = 20: must be at least 100"):
        load_suite(_write(tmp_path), overrides)
    with pytest.raises(InputError, match="must be kv"):
        load_suite(_write(tmp_path), [*overrides, "service=null"])
    assert load_suite(_write(tmp_path), [*overrides, "request_bytes=100"]).base["kv_trace"]


def test_a_name_is_one_line_of_text(tmp_path: Path) -> None:
    for name in ("a\\u0000b", "a\\nb", "a/b", ".", ""):
        with pytest.raises(InputError, match="`name` must be one line of text without a slash"):
            load_suite(_write(tmp_path, f'name = "{name}"'))


@pytest.mark.parametrize(
    "text", ["", "# soon\n", "[base]\n[axes]\n", 'description = "mine"', "repeats = 2"]
)
def test_a_suite_without_settings_is_refused_unless_overrides_have_some(
    tmp_path: Path, text: str
) -> None:
    path = _write(tmp_path, text)
    for overrides in ([], ["repeats=2"]):
        with pytest.raises(InputError, match="no settings"):
            load_suite(path, overrides)
    assert load_suite(path, ["clients=5"]).base == {"clients": 5}


def test_an_unknown_suite_gets_a_suggestion() -> None:
    with pytest.raises(InputError) as refusal:
        load_suite("dmeo")
    assert str(refusal.value) == (
        "dmeo: no such suite or file; did you mean demo?; "
        "`paxoscope list` shows the built-in suites"
    )


def test_a_custom_service_needs_no_quotes(tmp_path: Path) -> None:
    suite = load_suite(_write(tmp_path), ["service=actors.services.kv:SERVICE"])
    assert suite.base["service"] == "actors.services.kv:SERVICE"


def test_faults_may_be_written_on_several_lines(tmp_path: Path) -> None:
    """The lines are joined, so that equal faults are equal settings."""
    text = '[base]\nfaults = """\n  2 kill  host leader\n\n  +1 kill it;\n"""'
    assert load_suite(_write(tmp_path, text)).base == {"faults": "2 kill host leader; +1 kill it"}


def test_spaces_in_labels_do_not_change_the_setting(tmp_path: Path) -> None:
    overrides = ["host_labels= a = b ,c!=d ;;e=f", "client_labels=a != b", "replicas=3"]
    suite = load_suite(_write(tmp_path), overrides)
    assert suite.base["host_labels"] == "a=b,c!=d; ; e=f"
    assert suite.base["client_labels"] == "a!=b"


@pytest.mark.parametrize("quote", ["", "'", '"'])
def test_faults_need_no_quotes_in_an_override(tmp_path: Path, quote: str) -> None:
    words = "1 kill host leader; +1 heal"
    suite = load_suite(_write(tmp_path), [f"faults= {quote}{words}{quote} "])
    assert suite.base["faults"] == words


def test_faults_can_be_switched_off_by_an_override(tmp_path: Path) -> None:
    path = _write(tmp_path, '[base]\nfaults = "1 heal"')
    assert load_suite(path, ["faults="]).base["faults"] == ""


def test_faults_can_be_swept(tmp_path: Path) -> None:
    suite = load_suite(_write(tmp_path), ["faults=['', '1 heal']"])
    assert [point.faults for point in suite.points()] == ["", "1 heal"] * 4


def test_an_override_also_applies_to_cases() -> None:
    points = list(load_suite("ethernet_100mbit", ["dilation=1", "clients=10"]).points())
    assert {(point.dilation, point.clients) for point in points} == {(1.0, 10)}
    assert {point.replicas for point in points} == {3, 5}


RENAMED = {
    ("ethernet_100mbit", "replicas=7"): [
        "replicas = 7, clients = 8,000",
        "replicas = 7, clients = 12,000",
    ],
    ("ethernet_100mbit", "replicas=3"): ["n = 3", "replicas = 3, clients = 12,000"],
    ("ethernet_100mbit", "replicas=[7, 9]", "clients=10"): ["replicas = 7 or 9"],
    ("ethernet_100mbit", "clients=10"): ["n = 3", "n = 5"],
    ("demo", "profile=ethernet-10mbit", "backend=ray"): ["profile = ethernet-10mbit"],
    ("demo", "profile=none", "backend=ray"): ["this machine"],
    ("demo", "egress_mbit_s=1000", "backend=ray"): [
        "profile = ethernet-100mbit, egress_mbit_s = 1,000",
        "this machine",
    ],
    ("srds12_ablation", "ack_delay_ms=1"): ["neither", "pipelining", "batching", "both, acks ride"],
    ("ycsb", "workload=ycsb-b", "clients=100"): ["YCSB B (95% reads)"],
    ("ycsb", "clients=100", "case=ycsb f (50% reads)"): ["YCSB F (50% reads)"],
    ("failover", "faults=1 kill host 1"): [
        "faults = 1 kill host 1",
        "faults = 1 kill host 1, protocol = raft",
    ],
    ("transport", "transport=sockets", "protocol=spaxos", "replicas=3", "backend=ray"): [
        "offloaded, sockets"
    ],
    ("raft_relief", "egress_mbit_s=5000", "ingress_mbit_s=5000", "case=[1 Gbit/s, low load]"): [
        "egress_mbit_s = 5,000",
        "low load",
    ],
    ("raft_relief", "clients=50", "case=clients = 50"): ["clients = 50"],
}


@pytest.mark.parametrize(("arguments", "names"), RENAMED.items(), ids=map(" ".join, RENAMED))
def test_the_name_of_a_case_describes_its_settings_also_after_an_override(
    arguments: tuple[str, ...], names: list[str]
) -> None:
    name, *overrides = arguments
    assert [*load_suite(name, overrides).cases] == names


def test_a_case_that_sets_an_axis_has_only_its_own_value(tmp_path: Path) -> None:
    text = "[axes]\nclients = [3, 6]\nreplicas = [3, 5]\n[cases]\nsmall = {clients = 5}\nall = {}"
    points = [
        (each.case, each.clients, each.replicas)
        for each in load_suite(_write(tmp_path, text)).points()
    ]
    assert points == [
        ("small", 5, 3),
        ("small", 5, 5),
        *(("all", c, r) for c in (3, 6) for r in (3, 5)),
    ]


@pytest.mark.parametrize(
    ("chosen", "cases"),
    {
        "100": ["100"],
        "1.10": ["1.10"],
        "true": ["true"],
        "[100, true]": ["100", "true"],
        "[100,200]": ["100", "200"],
        "[true,100]": ["100", "true"],
        "[1,500 bytes]": ["1,500 bytes"],
        "[100, '10 Mbit/s, slow']": ["100", "10 Mbit/s, slow"],
        "10 Mbit/s, slow": ["10 Mbit/s, slow"],
        "größe": ["Größe"],
    }.items(),
)
def test_a_case_is_chosen_by_its_name_whatever_it_looks_like(
    tmp_path: Path, chosen: str, cases: list[str]
) -> None:
    names = ("100", "200", "1.10", "true", "10 Mbit/s, slow", "Größe", "1,500 bytes")
    path = _write(tmp_path, "".join(f'[cases."{name}"]\n' for name in names))
    assert [*load_suite(path, [f"case={chosen}"]).cases] == cases


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-8"])
def test_a_file_may_come_from_any_editor(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "x.toml"
    for end in ("\r\n", "\r"):
        path.write_text(SUITE, encoding=encoding, newline=end)
        assert load_suite(str(path)) == load_suite(_write(tmp_path))


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("protocol = \u201craft\u201d", "left double quotation mark"),
        ("clients\u00a0= 2", "no-break space"),
        ("```", "```"),
        ("protocol = raft  # \u201cRaft\u201d", "needs quotes"),
    ],
)
def test_what_a_web_page_has_added_is_named(tmp_path: Path, line: str, cause: str) -> None:
    with pytest.raises(InputError, match=f"line 2.*{cause}"):
        load_suite(_write(tmp_path, f"[base]\n{line}\n"))


def test_another_encoding_is_named_with_its_line(tmp_path: Path) -> None:
    path = tmp_path / "x.toml"
    path.write_text(SUITE + "# Größe", encoding="cp1252")
    with pytest.raises(InputError, match="line 10 is not in UTF-8; save the file as UTF-8"):
        load_suite(str(path))


def test_text_in_an_override_needs_no_quotes(tmp_path: Path) -> None:
    suite = load_suite(_write(tmp_path), ["protocol=[jpaxos, spaxos]", "accept_to=leader"])
    assert suite.axes["protocol"] == ["jpaxos", "spaxos"]
    assert suite.base["accept_to"] == "leader"


# --- Arbitrary content --------------------------------------------------------------------------

BUILT_IN = [path.read_bytes() for path in built_in_suites().values()]
KEYS = st.sampled_from([*RunConfig.__struct_fields__, *Suite.__struct_fields__])


def check_is_read_or_refused(path: Path, content: bytes, *overrides: str) -> None:
    path.write_bytes(content)
    refusal = "refused"
    try:
        assert all(
            isinstance(each, RunConfig) for each in load_suite(str(path), overrides).points()
        )
    except InputError as error:
        refusal = str(error)
    assert len(refusal.splitlines()) == 1


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("suites") / "x.toml"


@st.composite
def edited(draw: st.DrawFn) -> bytes:
    """Draw a built-in suite with some places cut out, doubled or written over."""
    content = draw(st.sampled_from(BUILT_IN))
    for _ in range(draw(st.integers(1, 4))):
        start = draw(st.integers(0, len(content)))
        stop = start + draw(st.integers(0, 30))
        between = draw(
            st.binary(max_size=4)
            | st.sampled_from([b"", b'"', b"[", b"]\n", b"=", b"\n[axes]\n", b"nan", b"1e999"])
            | st.just(content[start:stop] * 2)
        )
        content = content[:start] + between + content[stop:]
    return content


@pytest.mark.long
@settings(max_examples=200)
@given(edited() | st.binary())
@example(b"[base]\nseed = 0x" + b"f" * 5000)
@example(b"description = " + b"[" * 3000 + b"]" * 3000)
def test_any_file_is_read_or_refused_in_one_line(path: Path, content: bytes) -> None:
    check_is_read_or_refused(path, content)


@pytest.mark.system
@settings(max_examples=200)
@given(KEYS | st.text(), st.sampled_from(["", "kv:", "os:path", "nan", "{a = 1}"]) | st.text())
def test_any_override_is_read_or_refused_in_one_line(path: Path, key: str, value: str) -> None:
    check_is_read_or_refused(path, b"", f"{key}={value}")


# --- Runs ---------------------------------------------------------------------------------------

SWEEP = Suite(
    name="s",
    repeats=3,
    base={"seed": 10},
    axes={"protocol": ["jpaxos", "spaxos"], "clients": [1, 2, 3]},
)


def test_every_point_has_one_run_per_repeat() -> None:
    runs = expand(SWEEP)
    found = sorted((run.config.protocol, run.config.clients, run.repeat) for run in runs)
    assert found == [
        (protocol, clients, repeat)
        for protocol in ("jpaxos", "spaxos")
        for clients in (1, 2, 3)
        for repeat in range(3)
    ]


def test_runs_are_shuffled_the_same_way_each_time() -> None:
    runs = expand(SWEEP)
    assert runs == expand(SWEEP)
    order = [(run.config.protocol, run.config.clients, run.repeat) for run in runs]
    assert order != sorted(order)


def test_all_points_run_once_before_any_is_repeated() -> None:
    repeats = [run.repeat for run in expand(SWEEP)]
    assert repeats == sorted(repeats)


def test_another_seed_shuffles_differently() -> None:
    other = Suite(name="s", repeats=3, base={"seed": 11}, axes=SWEEP.axes)
    order = [(run.config.protocol, run.config.clients, run.repeat) for run in expand(SWEEP)]
    assert order != [(run.config.protocol, run.config.clients, run.repeat) for run in expand(other)]


def test_protocols_use_the_same_seed_in_the_same_repeat() -> None:
    assert {(run.repeat, run.config.seed) for run in expand(SWEEP)} == {(0, 10), (1, 11), (2, 12)}


def test_seeds_wrap_around_after_the_highest() -> None:
    suite = Suite(name="s", repeats=2, base={"seed": (1 << 63) - 1})
    assert {run.config.seed for run in expand(suite)} == {(1 << 63) - 1, 0}


def test_no_two_runs_share_an_id() -> None:
    suites = [SWEEP, Suite(name="t", repeats=3, base=SWEEP.base, axes=SWEEP.axes)]
    suites.append(Suite(name="s", repeats=3, base={"seed": 10, "window": 3}, axes=SWEEP.axes))
    ids = [run.run_id for suite in suites for run in expand(suite)]
    assert len(set(ids)) == len(ids) == 3 * 18


def test_adding_a_value_to_an_axis_keeps_the_ids_of_the_other_runs() -> None:
    wider = Suite(name="s", repeats=3, base=SWEEP.base, axes=SWEEP.axes | {"clients": [1, 2, 3, 4]})
    assert {run.run_id for run in expand(SWEEP)} < {run.run_id for run in expand(wider)}


@pytest.mark.system
def test_ids_are_the_same_in_another_process() -> None:
    program = (
        "from experiments.suite import Suite, expand;"
        "print(expand(Suite(name='s', base={'seed': 10}))[0].run_id)"
    )
    other = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    )
    assert other.stdout.strip() == expand(Suite(name="s", base={"seed": 10}))[0].run_id


def test_runs_take_as_long_as_needed_with_a_precision_unless_told_otherwise() -> None:
    axes = {"faults": ["", "1 kill host 1"]}
    suite = Suite(name="s", precision=5.0, axes=axes)
    assert [point.run_length for point in suite.points()] == ["as_needed", "fixed"]
    for other in (
        replace(suite, precision=0.0),
        replace(suite, precision=1.0),
        replace(suite, base={"run_length": "fixed"}),
    ):
        assert {point.run_length for point in other.points()} == {"fixed"}


def test_finished_fixed_length_runs_count_towards_a_precision() -> None:
    fixed = Suite(name="s", repeats=2)
    exact = replace(fixed, precision=5.0)
    assert {*map(key_of, expand(fixed))} < {key_of(run, "fixed") for run in expand(exact)}
    assert not {run.run_id for run in expand(fixed)} & {run.run_id for run in expand(exact)}


@pytest.mark.parametrize(
    ("slow_hosts", "name"),
    [
        ("follower link 50%", "slow_hosts = follower link 50%"),
        ("follower link 25%", "slow"),
        ("none", "equal"),
    ],
)
@pytest.mark.parametrize("case", ["equal", "slow"])
def test_a_baseline_case_keeps_its_name_only_with_the_default(case, slow_hosts, name) -> None:
    cases = {"equal": {}, "slow": {"slow_hosts": "follower link 25%"}}
    suite = parse({"name": "a", "cases": cases}, {"case": case, "slow_hosts": slow_hosts})
    assert list(suite.cases) == [name]
