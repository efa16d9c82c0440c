"""The key-value store behaves like a dict, answers every command and is deterministic."""

from collections import Counter
from pathlib import Path
from random import Random
from typing import Any

import msgspec
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import U32, ByteStringArray, RequestBatch
from actors.protocols.types import RemoteProtocolError
from actors.services import kv
from actors.services.kv import KvService, KvWorkload, Operation, Status
from actors.services.workloads import WORKLOADS
from tests.actors.services import store
from tests.actors.services.store import Reply

keys = st.sampled_from([b"", b"a", b"b", b"long key"])
values = st.sampled_from([b"", b"1", b"2", b"long value"])
calls = st.one_of(
    st.tuples(st.just(Operation.GET), keys),
    st.tuples(st.just(Operation.PUT), keys, values),
    st.tuples(st.just(Operation.COMPARE_AND_SET), keys, values | st.none(), values),
    st.tuples(st.just(Operation.DELETE), keys),
    st.tuples(st.just(Operation.EXCHANGE), keys, values),
    st.tuples(st.just(Operation.SCAN), keys, st.integers(0, 255)),
    st.tuples(st.just(Operation.UPDATE), keys, values),
    st.tuples(st.just(Operation.READ_AND_UPDATE), keys, values),
)
ENCODE = {
    Operation.GET: store.get,
    Operation.PUT: store.put,
    Operation.COMPARE_AND_SET: store.compare_and_set,
    Operation.DELETE: store.delete,
    Operation.EXCHANGE: store.exchange,
    Operation.SCAN: store.scan,
    Operation.UPDATE: store.update,
    Operation.READ_AND_UPDATE: store.read_and_update,
}
commands = calls.map(lambda call: ENCODE[call[0]](*call[1:]))
any_commands = commands | st.binary(max_size=20)


def execute(service: KvService, commands: list[bytes]) -> list[Reply]:
    return [
        store.decode_reply(reply)
        for reply in service.execute(ByteStringArray.from_bytes_list(commands)).values()
    ]


def reply_of_model(model: dict[bytes, bytes], call: tuple) -> Reply:  # noqa: PLR0911 # A case each.
    """Apply a call to a dict; return the expected reply."""
    match call:
        case Operation.GET | Operation.EXCHANGE, key, *written:
            found = Reply(Status.OK, model[key]) if key in model else Reply(Status.NOT_FOUND)
            model.update((key, value) for value in written)
            return found
        case Operation.PUT, key, value:
            model[key] = value
            return Reply(Status.OK)
        case Operation.COMPARE_AND_SET, key, expected, value:
            if model.get(key) == expected:
                return reply_of_model(model, (Operation.PUT, key, value))
            is_found = key in model
            return Reply(Status.COMPARE_FAILED, model[key]) if is_found else Reply(Status.NOT_FOUND)
        case Operation.UPDATE, key, start:
            model[key] = start + model.get(key, b"")[len(start) :]
            return Reply(Status.OK)
        case Operation.READ_AND_UPDATE, key, start:
            found = reply_of_model(model, (Operation.GET, key))
            reply_of_model(model, (Operation.UPDATE, key, start))
            return found
        case Operation.DELETE, key:
            return Reply(Status.NOT_FOUND if model.pop(key, None) is None else Status.OK)
        case Operation.SCAN, key, count:
            numbers = {
                int.from_bytes(each, "little"): each for each in model if len(each) == len(key)
            }
            last = int.from_bytes(key, "little")
            found = [
                model[numbers[n]] for n in sorted(numbers, reverse=True) if 0 <= last - n < count
            ]
            return Reply(Status.OK, msgspec.msgpack.encode(found))
    raise AssertionError(call)


@given(st.lists(calls, max_size=50))
def test_the_store_behaves_like_a_dict(calls: list[tuple]) -> None:
    service = KvService()
    model: dict[bytes, bytes] = {}
    replies = execute(service, [ENCODE[call[0]](*call[1:]) for call in calls])
    assert replies == [reply_of_model(model, call) for call in calls]
    every_key = [b"", b"a", b"b", b"long key"]
    assert execute(service, [store.get(key) for key in every_key]) == [
        reply_of_model(model, (Operation.GET, key)) for key in every_key
    ]


@given(st.lists(any_commands, max_size=30), st.integers(0, 30))
def test_equal_commands_give_equal_replies_and_snapshots(commands: list[bytes], cut: int) -> None:
    """Even if one copy executes them in one batch and the other in two."""
    one, other = KvService(), KvService()
    together = execute(one, commands)
    assert together == execute(other, commands[:cut]) + execute(other, commands[cut:])
    assert one.snapshot() == other.snapshot()


@given(st.dictionaries(st.binary(max_size=4), st.binary(max_size=4)), st.randoms())
def test_snapshots_depend_only_on_the_state(state: dict[bytes, bytes], random: Random) -> None:
    one, other = KvService(), KvService()
    shuffled = list(state.items())
    random.shuffle(shuffled)
    execute(one, [store.put(*item) for item in state.items()])
    execute(other, [store.put(b"passing", b"")] + [store.put(*item) for item in shuffled])
    execute(other, [store.delete(b"passing")])
    assert one.snapshot() == other.snapshot()


@given(st.lists(commands, max_size=30), st.lists(commands, max_size=30))
def test_a_restored_copy_continues_like_the_original(
    before: list[bytes], after: list[bytes]
) -> None:
    original, copy = KvService(), KvService()
    execute(original, before)
    execute(copy, [store.put(b"a", b"forgotten by restore"), store.put(b"other", b"")])
    copy.restore(original.snapshot())
    assert copy.snapshot() == original.snapshot()
    assert execute(copy, after) == execute(original, after)


@pytest.mark.parametrize(
    "snapshot",
    [
        b"",
        b"\xc1",
        msgspec.msgpack.encode(7),
        msgspec.msgpack.encode([(b"a",)]),
        msgspec.msgpack.encode([(b"a", 1)]),
        msgspec.msgpack.encode([(b"b", b""), (b"a", b"")]),
        msgspec.msgpack.encode([(b"a", b"1"), (b"a", b"2")]),
        msgspec.msgpack.encode([(bytes(kv.KEY_BYTES_MAX + 1), b"")]),
        msgspec.msgpack.encode([(b"a", b"1")]) + b"\x00",
    ],
    ids=[
        "empty",
        "not msgpack",
        "not a list",
        "not pairs",
        "not bytes",
        "out of order",
        "key twice",
        "key too long",
        "more follows",
    ],
)
def test_invalid_snapshots_are_rejected(snapshot: bytes) -> None:
    """The state stays unchanged."""
    service = KvService()
    execute(service, [store.put(b"kept", b"1")])
    with pytest.raises(RemoteProtocolError):
        service.restore(snapshot)
    assert execute(service, [store.get(b"kept")]) == [Reply(Status.OK, b"1")]


MALFORMED = {
    "empty": b"",
    "head cut short": store.get(b"")[:2],
    "unknown operation": b"\x00" + store.get(b"a")[1:],
    "operation after the last": b"\x09" + store.get(b"a")[1:],
    "key cut short": store.get(b"abc")[:-1],
    "get with a rest": store.get(b"a") + b"x",
    "delete with a rest": store.delete(b"a") + b"x",
    "scan without a number of keys": store.scan(b"a", 1)[:-1],
    "compare-and-set without expected_bytes": store.compare_and_set(b"a", None, b"")[:-1],
    "compare-and-set with expected cut short": store.compare_and_set(b"a", b"xyz", b"")[:-1],
}


@pytest.mark.parametrize("command", MALFORMED.values(), ids=MALFORMED.keys())
def test_a_malformed_command_gets_a_reply_and_changes_nothing(command: bytes) -> None:
    service = KvService()
    execute(service, [store.put(b"a", b"1")])
    before = service.snapshot()
    assert execute(service, [command]) == [Reply(Status.MALFORMED)]
    assert service.snapshot() == before


@given(st.lists(st.binary(max_size=40) | commands.map(lambda command: command[:-1])))
def test_every_command_gets_a_reply(commands: list[bytes]) -> None:
    assert len(execute(KvService(), commands)) == len(commands)


def test_keys_have_at_most_65535_bytes() -> None:
    longest = bytes(kv.KEY_BYTES_MAX)
    assert execute(KvService(), [store.put(longest, b"1"), store.get(longest)]) == [
        Reply(Status.OK),
        Reply(Status.OK, b"1"),
    ]


# --- Workload -------------------------------------------------------------------------------------


def client_sequence_pairs(clients: int, sequences: int) -> tuple[np.ndarray, np.ndarray]:
    """Return all pairs of a client and a sequence, as two columns."""
    pairs = np.indices((clients, sequences), U32).reshape(2, -1)
    return pairs[0], pairs[1]


def config_of(name: str, **settings: Any) -> WorkloadConfig:
    return msgspec.convert({**WORKLOADS[name], **settings}, WorkloadConfig)


def commands_of(config: WorkloadConfig, clients: int = 40, sequences: int = 50) -> list[bytes]:
    return list(
        kv.SERVICE.workload(config).commands(*client_sequence_pairs(clients, sequences)).values()
    )


@pytest.mark.parametrize("name", WORKLOADS)
@given(st.lists(st.tuples(st.integers(0, 100), st.integers(1, 2**32 - 1)), max_size=20))
@pytest.mark.sampled(every=3)
def test_a_retry_sends_the_same_command(name: str, pairs: list[tuple[int, int]]) -> None:
    workload = kv.SERVICE.workload(
        config_of(name, kv_conflict_fraction=0.1, kv_value_sizes="exponential")
    )
    clients, sequences = np.array(pairs, U32).reshape(-1, 2).T
    together = workload.commands(clients, sequences)
    alone = [
        next(workload.commands(clients[i : i + 1], sequences[i : i + 1]).values())
        for i in range(len(pairs))
    ]
    assert list(together.values()) == alone


@pytest.mark.parametrize("value_bytes", [0, 1, 20])
def test_the_workload_generates_well_formed_commands(value_bytes: int) -> None:
    """The workload generates every possible command and no others."""
    config = WorkloadConfig(request_bytes=value_bytes, kv_keys=3)
    drawn_keys = [number.to_bytes(4, "little") for number in range(3)]
    drawn_values = [(bytes([number]) + bytes(20))[:value_bytes] for number in range(4)]
    possible = {encode(key) for encode in (store.get, store.delete) for key in drawn_keys}
    possible |= {store.put(key, value) for key in drawn_keys for value in drawn_values}
    possible |= {
        store.compare_and_set(key, expected, value)
        for key in drawn_keys
        for expected in drawn_values
        for value in drawn_values
    }
    assert set(commands_of(config, clients=400)) == possible


@pytest.mark.parametrize("get_fraction", [0.0, 0.5, 1.0])
def test_operations_have_the_configured_shares(get_fraction: float) -> None:
    """With 20,000 draws, an error of 0.02 is more than five standard deviations."""
    commands = commands_of(WorkloadConfig(kv_get_fraction=get_fraction), clients=400)
    drawn = Counter(command[0] for command in commands)
    others = 1 - get_fraction
    expected = {
        Operation.GET: get_fraction,
        Operation.PUT: 0.8 * others,
        Operation.COMPARE_AND_SET: 0.1 * others,
        Operation.DELETE: 0.1 * others,
    }
    for operation, share in expected.items():
        assert drawn[operation] / len(commands) == pytest.approx(share, abs=0.02)
        assert bool(share) == bool(drawn[operation])


def test_all_keys_are_used_about_equally() -> None:
    commands = commands_of(WorkloadConfig(kv_keys=10), clients=400)
    drawn = Counter(command[3:7] for command in commands)
    assert len(drawn) == 10
    assert all(1700 < count < 2300 for count in drawn.values())


def test_commands_depend_on_the_seed() -> None:
    assert commands_of(WorkloadConfig(seed=1)) != commands_of(WorkloadConfig(seed=2))


def test_the_workload_causes_every_kind_of_reply() -> None:
    """Compare-and-set succeeds and fails. Gets and deletes find some keys and miss others."""
    config = WorkloadConfig(kv_keys=50)
    commands = commands_of(config)
    replies = execute(KvService(), commands)
    seen = {(Operation(c[0]), r.status) for c, r in zip(commands, replies, strict=True)}
    swap = Operation.COMPARE_AND_SET
    assert seen == {
        (Operation.GET, Status.OK),
        (Operation.GET, Status.NOT_FOUND),
        (Operation.PUT, Status.OK),
        (swap, Status.OK),
        (swap, Status.NOT_FOUND),
        (swap, Status.COMPARE_FAILED),
        (Operation.DELETE, Status.OK),
        (Operation.DELETE, Status.NOT_FOUND),
    }


def requests_of(config: WorkloadConfig, sequences: int = 200) -> tuple[list[bytes], list[bytes]]:
    """Return the commands that insert `kv_keys` keys, and all later ones."""
    clients, rounds = np.indices((config.clients, sequences), U32).reshape(2, -1)
    order = np.argsort(rounds, kind="stable")
    commands = list(
        kv.SERVICE.workload(config).commands(clients[order], rounds[order] + U32.type(1)).values()
    )
    return commands[: config.kv_keys], commands[config.kv_keys :]


def key_of(command: bytes) -> int:
    return int.from_bytes(command[3:7], "little")


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize(
    ("name", "expected"),
    {
        "ycsb-a": {Operation.GET: 0.5, Operation.UPDATE: 0.5},
        "ycsb-b": {Operation.GET: 0.95, Operation.UPDATE: 0.05},
        "ycsb-c": {Operation.GET: 1.0},
        "ycsb-d": {Operation.GET: 0.95, Operation.PUT: 0.05},
        "ycsb-e": {Operation.SCAN: 0.95, Operation.PUT: 0.05},
        "ycsb-f": {Operation.GET: 0.5, Operation.READ_AND_UPDATE: 0.5},
    }.items(),
)
def test_ycsb_workloads_insert_all_keys_before_the_specified_operations(
    name: str, expected: dict[Operation, float]
) -> None:
    load, commands = requests_of(config_of(name, clients=100, kv_keys=950, request_bytes=10))
    assert load == [
        store.put(number.to_bytes(4, "little"), load[number][7:]) for number in range(950)
    ]
    drawn = Counter(command[0] for command in commands)
    assert drawn.keys() == expected.keys()
    for operation, share in expected.items():
        assert drawn[operation] / len(commands) == pytest.approx(share, abs=0.02)
    written = [key_of(command) for command in commands if command[0] == Operation.PUT]
    if name in ("ycsb-d", "ycsb-e"):
        assert len(set(written)) == len(written)
        assert min(written) >= 950
    else:
        assert max(written, default=0) < 950
    replies = execute(KvService(), load + commands)
    assert {reply.status for reply in replies} == {Status.OK}


@pytest.mark.parametrize("name", ["ycsb-a", "ycsb-f"])
def test_ycsb_updates_one_field_of_ten(name: str) -> None:
    load, commands = requests_of(config_of(name, clients=100, kv_keys=500))
    assert {len(command) - 7 for command in load} == {1000}
    assert {len(command) - 7 for command in commands} == {0, 100}
    service = KvService()
    execute(service, load + commands)
    assert {len(reply.value) for reply in execute(service, [store.get(load[0][3:7])])} == {1000}


def zeta(items: int, skew: float) -> float:
    """Return the sum of rank^-skew over all ranks, by the Euler-Maclaurin formula."""
    first = np.arange(1, 1000, dtype=float) ** -skew
    rest = (items ** (1 - skew) - 1000 ** (1 - skew)) / (1 - skew)
    return float(first.sum() + rest + (1000**-skew + items**-skew) / 2)


def test_keys_are_as_popular_as_in_ycsb() -> None:
    """It draws from 10^10 items, so the hottest of 10,000 keys gets 3.8% and not 9.8%."""
    assert zeta(10**10, 0.99) == pytest.approx(26.46902820178302)  # The constant in its source.
    config = config_of("ycsb-c", clients=1000)
    _, commands = requests_of(config, sequences=210)
    drawn = Counter(map(key_of, commands))
    ranks = np.arange(1, 6)
    expected = ranks**-0.99 / zeta(10**10, 0.99) + 1 / config.kv_keys
    shares = [count / drawn.total() for _, count in drawn.most_common(5)]
    assert expected[0] == pytest.approx(0.0379, abs=1e-4)
    assert shares == pytest.approx(list(expected), abs=0.0025)  # Five standard deviations.
    hottest = sorted(key for key, _ in drawn.most_common(5))
    assert min(np.diff(hottest)) > 1


def test_a_skew_alone_applies_to_the_keys() -> None:
    config = WorkloadConfig(clients=1000, kv_zipf_skew=0.99, kv_writes="put")
    _, commands = requests_of(config, sequences=210)
    drawn = Counter(map(key_of, commands))
    (hottest, count), (second, _) = drawn.most_common(2)
    assert count / drawn.total() == pytest.approx(1 / zeta(10_000, 0.99), abs=0.004)
    assert abs(hottest - second) == 1


def test_ycsb_d_reads_the_latest_inserts() -> None:
    """Those at three quarters of the run, as some clients may be slower than others."""
    config = config_of("ycsb-d", clients=100, kv_keys=1000, request_bytes=10)
    _, commands = requests_of(config, sequences=2000)
    is_read = np.array([command[0] == Operation.GET for command in commands])
    requests = config.kv_keys + np.arange(len(commands))
    since_load = np.maximum(0.75 * requests - config.kv_keys, 0).astype(int)
    latest = config.kv_keys + since_load // 20 - 1  # Every 20th request is an insert.
    ages = (latest - np.array([*map(key_of, commands)]))[is_read]
    assert ages.min() == 0
    for age in range(3):
        share = (1 + age) ** -0.99 / zeta(1000, 0.99)
        assert np.mean(ages == age) == pytest.approx(share, abs=0.005)


def test_scans_return_as_many_keys_as_ycsb_specifies() -> None:
    load, commands = requests_of(
        config_of("ycsb-e", clients=100, kv_keys=10_000, kv_zipf_skew=0, request_bytes=10)
    )
    replies = execute(KvService(), load + commands)[len(load) :]
    scans = zip(commands, replies, strict=True)
    found = [
        len(msgspec.msgpack.decode(reply.value))
        for command, reply in scans
        if command[0] == Operation.SCAN
    ]
    assert (min(found), max(found)) == (1, 100)
    assert np.mean(found) == pytest.approx(50.5, abs=1.5)


@pytest.mark.parametrize("skew", [0.0, 0.99])
@pytest.mark.parametrize("share", [0.0, 0.02, 1.0])
def test_the_configured_share_of_requests_uses_one_key(share: float, skew: float) -> None:
    keys = 1_000_000
    config = WorkloadConfig(kv_keys=keys, kv_zipf_skew=skew, kv_conflict_fraction=share)
    used = Counter(map(key_of, commands_of(config, clients=400)))
    by_chance = (np.arange(1, keys + 1) ** -skew / np.sum(np.arange(1, keys + 1) ** -skew))[0]
    expected = share + (1 - share) * by_chance
    assert used[0] / used.total() == pytest.approx(expected, abs=0.006)
    assert (len(used) == 1) == (share == 1)


@pytest.mark.parametrize("writes", ["mixed", "put", "insert"])
def test_a_workload_can_have_a_single_key(writes: Any) -> None:
    config = WorkloadConfig(kv_keys=1, kv_writes=writes, kv_zipf_skew=0.99, clients=10)
    _, commands = requests_of(config)
    assert {key_of(command) for command in commands if command[0] == Operation.GET} == {0}


@pytest.mark.parametrize(
    ("distribution", "deviation", "largest"),
    [("fixed", 0, 1), ("uniform", 1 / 3**0.5, 2), ("exponential", 1, 37)],
)
def test_value_sizes_have_the_configured_mean(
    distribution: Any, deviation: float, largest: int
) -> None:
    config = WorkloadConfig(request_bytes=500, kv_get_fraction=0, kv_value_sizes=distribution)
    commands = commands_of(config, clients=400)
    sizes = np.array([len(command) - 7 for command in commands if command[0] == Operation.PUT])
    assert sizes.mean() == pytest.approx(500, rel=0.04)
    assert sizes.std() == pytest.approx(500 * deviation, rel=0.04)
    assert sizes.max() <= config.value_bytes_max == 500 * largest


@pytest.mark.parametrize("distribution", ["uniform", "exponential"])
def test_the_store_can_decode_values_of_any_size(distribution: Any) -> None:
    config = WorkloadConfig(request_bytes=1, kv_get_fraction=0, kv_value_sizes=distribution)
    replies = execute(KvService(), commands_of(config))
    assert Status.MALFORMED not in {reply.status for reply in replies}


def test_clients_share_the_rows_of_a_trace_and_repeat_them(tmp_path: Path) -> None:
    path = tmp_path / "trace.csv"
    path.write_text("operation,key,size\nput,b,5\nexchange,#a,0\nget,b,7\n")
    config = WorkloadConfig(clients=2, kv_trace=str(path), request_bytes=9)
    clients, sequences = np.array([[0, 1, 0, 1, 0], [1, 1, 2, 2, 3]], U32)
    first, put, *others = kv.SERVICE.workload(config).commands(clients, sequences).values()
    b, a = (number.to_bytes(4, "little") for number in kv.read_trace(str(path)).keys[:2].tolist())
    assert {a, b} == {bytes(4), b"\x01\0\0\0"}
    assert (first[:7], len(first)) == (store.put(a, b""), 7 + 5)  # It must exist to be exchanged.
    assert (put[:7], len(put)) == (store.put(b, b""), 7 + 5)
    assert others[:2] == [store.exchange(a, b""), store.get(b)]
    assert others[2][:7] == put[:7]


def test_the_keys_that_a_trace_reads_are_inserted_first(tmp_path: Path) -> None:
    path = tmp_path / "trace.csv"
    rows = ["get,read,300", "put,new,10", "get,new,10", "exchange,old,20", "delete,gone,"]
    path.write_text("\n".join(["operation,key,size", *rows]))
    config = WorkloadConfig(clients=4, kv_trace=str(path), request_bytes=1000)
    workload = kv.SERVICE.workload(config)
    clients, sequences = np.array([[0, 1, 2, 3, 0, 1, 2, 3], [1, 1, 1, 1, 2, 2, 2, 2]], U32)
    commands = workload.commands(clients, sequences)
    assert [command[0] for command in commands.values()] == [2, 2, 2, 1, 2, 1, 5, 4]
    replies = execute(KvService(), list(commands.values()))
    assert {reply.status for reply in replies} == {Status.OK}
    assert [len(reply.value) for reply in replies] == [0, 0, 0, 300, 0, 10, 20, 0]


def replayed(folder: Path, rows: str, requests: int) -> list[int | None]:
    """Return the size that each get of a trace reads, or None if it misses."""
    path = folder / "trace.csv"
    path.write_text("\n".join(["operation,key,size,op_count", *rows.split()]))
    config = WorkloadConfig(clients=1, kv_trace=str(path), request_bytes=15_000)
    workload = kv.SERVICE.workload(config)
    sequences = np.arange(1, 1 + int(workload.loading) + requests, dtype=U32)
    commands = list(workload.commands(np.zeros_like(sequences), sequences).values())
    return [
        len(reply.value) if reply.status == Status.OK else None
        for command, reply in zip(commands, execute(KvService(), commands), strict=True)
        if command[0] == kv.Operation.GET
    ]


@pytest.mark.parametrize(
    ("rows", "sizes"),
    [
        pytest.param("put,big,15000,1 get,a,50,1 get,b,0,1", [50, None], id="a miss"),
        pytest.param("get,a,0,1 put,a,50,1 get,a,50,1", [None, 50], id="a miss that is filled"),
        pytest.param("get,a,,1 get,a,50,1", [None, 50], id="filled outside of the trace"),
        pytest.param("get,a,50,1 get,a,0,1", [50, None], id="an expired key"),
        pytest.param("put,big,15000,1 get,a,0,1 put,a,50,1", [50], id="the size of a later put"),
        pytest.param(
            "put,big,15000,1 put,b,40,1 put,c,50,1 get,a,0,1", [50], id="the median of other keys"
        ),
        pytest.param("get,a,0,1", [15_000], id="no sizes at all"),
        pytest.param("get,a,9,0 get,b,9,0 get,c,50,1", [50], id="keys without requests"),
    ],
)
def test_gets_read_what_the_trace_recorded_each_time_it_is_replayed(
    tmp_path: Path, rows: str, sizes: list[int | None]
) -> None:
    requests = sum(int(row.rpartition(",")[2]) for row in rows.split())
    assert replayed(tmp_path, rows, 2 * requests) == 2 * sizes


def test_commands_survive_encoding_in_a_request_batch() -> None:
    clients, sequences = client_sequence_pairs(10, 10)
    commands = KvWorkload(WorkloadConfig()).commands(clients, sequences)
    decoded = RequestBatch.decode(RequestBatch(clients, sequences, commands).encode())
    assert list(decoded.payloads.values()) == list(commands.values())
