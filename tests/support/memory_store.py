"""An external system whose primary, host 0, keeps its data in memory. Other hosts redirect."""

import asyncio
import sys

from paxoscope.system import Deployment, Host, Operation, Redirect, System

SERVER = """
import asyncio, sys
values = {}
async def serve(reader, writer):
    while line := await reader.readline():
        kind, key, value, expected = line.rstrip().split(b",")
        found = values.get(key)
        if kind == b"delete":
            values.pop(key, None)
        elif kind == b"put" or (kind == b"compare_and_set" and found == expected):
            values[key] = value
        writer.write((b"-" if found is None else found) + b"\\n")
async def main():
    server = await asyncio.start_server(serve, sys.argv[1], int(sys.argv[2]))
    print("listening", flush=True)
    await server.serve_forever()
asyncio.run(main())
"""


class Client:
    def __init__(self, host: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter):
        self._host, self._reader, self._writer = host, reader, writer

    async def perform(self, operation: Operation) -> bytes | None:
        if self._host:
            raise Redirect(0)
        fields = [operation.kind, *(each.hex() for each in operation[1:4])]
        self._writer.write(f"{','.join(fields)}\n".encode())
        found = (await self._reader.readuntil()).decode().strip()
        return None if found == "-" else bytes.fromhex(found)

    def close(self) -> None:
        self._writer.close()


def command(_: Deployment, host: Host) -> list[str]:
    return [sys.executable, "-c", SERVER, host.ip, str(host.spare_ports[-1])]


async def connect(_: Deployment, host: Host) -> Client:
    return Client(host.number, *await asyncio.open_connection(host.ip, host.spare_ports[-1]))


async def leads(_: Deployment, host: Host) -> int | None:
    return None if host.number else 0


SYSTEM = System("memory", "forgets", lambda _: "1", command, connect, leads, services=("kv",))
