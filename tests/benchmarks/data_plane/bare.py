"""Measures bare processes that move bytes as a protocol does on three hosts. Run it by hand.

    python -m tests.benchmarks.data_plane.bare

Each process reads into one buffer, and writes that to its receivers. None frames, keeps, digests or
answers anything, so this is the kernel's share of the cost per byte.
"""

import itertools
import multiprocessing
import select
import socket
import time
from collections import Counter
from typing import Any

from actors.transport.transport import UNIX_BUFFER_BYTES

REPLICAS = [("leader", 0), ("followers", 1), ("followers", 2)]
COORDINATORS = [("coordinators", host) for host in range(3)]
CLIENTS = ("clients", 0)
LINKS = {
    "jpaxos": [(CLIENTS, REPLICAS[0]), *itertools.product(REPLICAS[:1], REPLICAS[1:])],
    "spaxos": [
        *itertools.product([CLIENTS], COORDINATORS),
        *itertools.product(COORDINATORS, REPLICAS),
    ],
}
CHUNK_BYTES = 1 << 20


def main() -> None:
    """Print the CPU time per byte of each role."""
    for protocol, transport in itertools.product(LINKS, ("sockets", "tcp")):
        costs = cpu_ns_per_byte(protocol, transport).items()
        print(protocol, transport, *(f"{role} {cost:.2f} ns" for role, cost in costs), sep=", ")


def cpu_ns_per_byte(protocol: str, transport: str, chunks: int = 1500) -> dict[str, float]:
    """Return the CPU time that all processes of each role take per byte that the clients send."""
    context = multiprocessing.get_context("spawn")
    links = {link: _connected_pair(transport) for link in LINKS[protocol]}
    nodes = dict.fromkeys(itertools.chain(*links))
    ready, answers = context.Barrier(len(nodes)), context.Queue()
    processes = []
    for node in nodes:
        inputs = [ends[1] for (_, receiver), ends in links.items() if receiver == node]
        outputs = [ends[0] for (sender, _), ends in links.items() if sender == node]
        arguments = node[0], (inputs, outputs), chunks, ready, answers
        processes.append(context.Process(target=_serve, args=arguments, daemon=True))
        processes[-1].start()
    for end in itertools.chain(*links.values()):
        end.close()
    costs: Counter[str] = Counter()
    for _ in processes:
        costs.update(answers.get(timeout=300))
    for process in processes:
        process.join()
    return dict(costs)


def _connected_pair(transport: str) -> tuple[socket.socket, socket.socket]:
    if transport == "sockets":
        ends = socket.socketpair()
        ends[0].setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, UNIX_BUFFER_BYTES)
        return ends
    with socket.create_server(("127.0.0.1", 0)) as server:
        return socket.create_connection(server.getsockname()), server.accept()[0]


def _serve(
    role: str, sockets: tuple[list[socket.socket], ...], chunks: int, ready: Any, answers: Any
) -> None:
    inputs, outputs = sockets
    buffer = memoryview(bytearray(b"x" * CHUNK_BYTES))
    ready.wait()
    began_ns = time.process_time_ns()
    if not inputs:
        for output in itertools.islice(itertools.cycle(outputs), chunks):
            output.sendall(buffer)
    while inputs:
        for readable in select.select(inputs, (), ())[0]:
            if not (count := readable.recv_into(buffer)):
                inputs.remove(readable)
            for output in outputs:
                output.sendall(buffer[:count])
    answers.put({role: (time.process_time_ns() - began_ns) / (chunks * CHUNK_BYTES)})
    for output in outputs:
        output.close()


if __name__ == "__main__":
    main()
