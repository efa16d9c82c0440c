"""Lets Paxoscope start etcd (3.4.10 and later), find its leader, and act as its clients.

`SYSTEM`, at the end, bundles these functions. Clients use gRPC without generated code: a message is
a dictionary from field numbers to values. The numbers are those in etcd's rpc.proto, and comments
give the names of the fields.
"""

import os
import re
import shutil
import subprocess
from functools import cache
from typing import Annotated, Any

import msgspec

from actors.operating_system import delaying_syncs
from actors.protocols.config import WorkloadConfig
from actors.systems.protobuf import decode, encode
from actors.systems.system import Deployment, Host, Operation, Refused, System

VERSION_MIN = 3, 4, 10
"""The first version with --unsafe-no-fsync."""

# What etcd accepts as its election timeout.
ELECTION_HEARTBEATS_MIN = 5
ELECTION_MS_MAX = 50_000

RETENTION_S = 30
"""How long etcd keeps old revisions at least. Kept for ever, they fill the quota in a long run."""

_HIDDEN_VARIABLES = re.compile(r"ETCD_(?!.*ARCH).*|(?i:(https?|all)_proxy)")
"""The environment variables that etcd must not see: proxies, and ETCD_* unless about the CPU."""


class Options(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The options of etcd."""

    program: str = "etcd"
    """Its name, or its absolute path."""
    serializable: bool = False
    """Whether a host answers reads from its own state, which may be stale."""
    flags: str = ""
    """Further flags, separated by commas, such as "--snapshot-count=10000"."""
    sync_delay_ms: Annotated[float, msgspec.Meta(ge=0, le=1000)] = 0.0
    """Makes the disk slow: strace delays the end of each sync by this time."""


def version(options: Options) -> str:
    """Return the version in the first line that the program prints, "etcd Version: 3.4.23"."""
    output = subprocess.check_output([options.program, "--version"], text=True)  # noqa: S603 - the user's choice.
    match = re.search(r"etcd Version: ((\d+)\.(\d+)\.(\d+)\S*)", output)
    if not match:
        raise ValueError(f"{options.program} --version does not print an etcd version")
    if options.sync_delay_ms and not shutil.which("strace"):
        raise ValueError("sync_delay_ms needs strace, which was not found")
    installed, *numbers = match.groups()
    if tuple(map(int, numbers)) < VERSION_MIN:
        raise ValueError(f"etcd {installed} is too old: it must be at least 3.4.10")
    return str(installed)


def refusal(config: WorkloadConfig, *_: object) -> str:
    """Return why etcd would refuse its timeouts, or ""."""
    least_ms = ELECTION_HEARTBEATS_MIN * _heartbeat_ms(config)
    if least_ms <= round(config.suspect_timeout_ms) <= ELECTION_MS_MAX:
        return ""
    heartbeats = f"{ELECTION_HEARTBEATS_MIN} times heartbeat_interval_ms"
    return f"etcd needs a suspect_timeout_ms from {least_ms} ({heartbeats}) to {ELECTION_MS_MAX}"


def _heartbeat_ms(config: WorkloadConfig) -> int:
    return max(1, round(config.heartbeat_interval_ms))


def command(deployment: Deployment, host: Host) -> list[str]:
    """Return the command that starts a member. It syncs its log only with crash_model = full."""
    config = deployment.config
    options = deployment.options
    peers = {peer.number: _url(peer.ip, peer.peer_port) for peer in deployment.hosts}
    # ETCD_CONFIG_FILE would replace all flags, and a proxy would get the traffic between members.
    hidden_variables = [name for name in os.environ if _HIDDEN_VARIABLES.fullmatch(name)]
    return [
        *("env", *(f"-u{name}" for name in hidden_variables)),
        *delaying_syncs(options.sync_delay_ms),
        options.program,
        f"--name=host-{host.number}",
        "--data-dir=data",
        f"--listen-peer-urls={peers[host.number]}",
        f"--initial-advertise-peer-urls={peers[host.number]}",
        f"--listen-client-urls={_url(host.ip, host.client_port)}",
        f"--advertise-client-urls={_url(host.ip, host.client_port)}",
        f"--initial-cluster={','.join(f'host-{number}={url}' for number, url in peers.items())}",
        f"--heartbeat-interval={_heartbeat_ms(config)}",
        f"--election-timeout={config.suspect_timeout_ms:.0f}",
        f"--unsafe-no-fsync={config.crash_model != 'full'}",
        "--pre-vote=true",  # The default since 3.5.
        f"--quota-backend-bytes={8 << 30}",  # The most that it recommends.
        "--auto-compaction-mode=periodic",
        f"--auto-compaction-retention={RETENTION_S}s",
        *filter(None, options.flags.split(",")),
    ]


async def leads(_: Deployment, host: Host) -> int | None:
    """Return the term of a member that considers itself the leader."""
    status = decode(await _call(host, "Maintenance/Status", b""))
    header = decode(status[1])  # header
    member_id = header[2]  # member_id
    leader_id = status.get(4)  # leader
    return status[6] if leader_id == member_id else None  # raftTerm


async def connect(deployment: Deployment, host: Host) -> Client:
    """Return a client, if the member answers. The clients of a process share a TCP connection."""
    await _call(host, "Maintenance/Status", b"")
    return Client(host, deployment.options.serializable)


class Client:
    """A client of one member."""

    def __init__(self, host: Host, serializable: bool) -> None:
        self._host = host
        self._serializable = serializable

    async def perform(self, operation: Operation) -> bytes | None:
        """Perform an operation; return the former value of its key."""
        kind, key, value, expected, end = operation
        if kind in ("get", "scan"):
            read = encode({1: key, 2: end, 7: self._serializable})  # key, range_end, serializable
            return _value_in_field(await _call(self._host, "KV/Range", read), 2)  # kvs
        if kind == "delete":
            delete = encode({1: key, 3: True})  # key, prev_kv
            return _value_in_field(await _call(self._host, "KV/DeleteRange", delete), 3)  # prev_kvs
        put = encode({1: key, 2: value, 4: kind == "exchange"})  # key, value, prev_kv
        if kind == "compare_and_set":
            return await self._put_if(key, expected, put)
        reply = await _call(self._host, "KV/Put", put)
        return None if kind == "put" else _value_in_field(reply, 2)  # prev_kv

    async def _put_if(self, key: bytes, expected: bytes, put: bytes) -> bytes | None:
        """In one transaction, put if the key has the expected value, or else read the key."""
        compare = encode({2: 3, 3: key, 7: expected})  # target = VALUE, key, value
        on_success = encode({2: put})  # request_put
        on_failure = encode({1: encode({1: key})})  # request_range
        transaction = encode({1: compare, 2: on_success, 3: on_failure})
        outcome = decode(await _call(self._host, "KV/Txn", transaction))
        if outcome.get(2):  # succeeded
            return expected
        response = decode(outcome[3])  # responses
        return _value_in_field(response[1], 2)  # response_range, kvs

    def close(self) -> None:
        """Keep the channel, which other clients use."""


def _value_in_field(reply: bytes, field: int) -> bytes | None:
    """Return the value of the key-value pair in a field of a reply, if there is one."""
    pair = decode(reply).get(field)
    return None if pair is None else decode(pair).get(5, b"")  # 5: value.


async def _call(host: Host, method: str, request: bytes) -> bytes:
    """Call a gRPC method. Raise Refused if it surely had no effect, or else ConnectionError."""
    try:
        reply: bytes = await _grpc_method(host.ip, host.client_port, method)(request)
    except _grpc().RpcError as error:
        is_refused = error.code().name == "INVALID_ARGUMENT"  # Such as a request that is too large.
        if is_refused:
            raise Refused(error.details()) from None
        raise ConnectionError(error.details()) from None
    return reply


@cache
def _grpc_method(ip: str, port: int, method: str) -> Any:
    return _channel(ip, port).unary_unary(f"/etcdserverpb.{method}")


def _url(ip: str, port: int) -> str:
    return f"http://[{ip}]:{port}" if ":" in ip else f"http://{ip}:{port}"


@cache
def _channel(ip: str, port: int) -> Any:
    options = {
        "grpc.enable_http_proxy": 0,
        "grpc.enable_retries": 0,
        "grpc.initial_reconnect_backoff_ms": 100,
        "grpc.max_reconnect_backoff_ms": 100,
        "grpc.max_receive_message_length": -1,
    }
    target = f"ipv6:[{ip}]:{port}" if ":" in ip else f"ipv4:{ip}:{port}"
    return _grpc().aio.insecure_channel(target, list(options.items()))


def _grpc() -> Any:
    """Import gRPC on first use, so that commands without etcd do not pay for it."""
    import grpc  # type: ignore[import-untyped] # noqa: PLC0415 - every command imports this file.

    return grpc


SYSTEM = System(
    "etcd",
    "the real etcd, as installed",
    version,
    command,
    connect,
    leads,
    installation="install the Debian package etcd-server, or set protocol_options=program=PATH",
    options=Options,
    services=("null", "kv"),
    crash_models=("crash_stop", "full"),
    reads_from=("log", "any_replica"),
    label="etcd",
    colour="#C0392B",
    refusal=refusal,
    settings=("heartbeat_interval_ms", "suspect_timeout_ms"),
)
