"""An example to replace with your own server: a sharded key-value store without a leader.

Usage: server.py IP PORT DATA_DIRECTORY MEMBER_IP...

Each key is on three nodes, and a request needs two of them. The highest version wins, and a delete
is a version without a value. Nodes fetch each other's changes in the background.
Requests and replies are lines of text:

    SET key value     OK; the value is the rest of the line
    DEL key           OK
    GET key           the value, or null
    LOCAL key         this node's own copy of the value, or NOTREPLICA

The reply UNAVAILABLE means that a request had no effect, and UNKNOWN that it may have had one.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import json
import os
import sys
import time
from typing import Any

ME, PORT, DIRECTORY, *MEMBERS = sys.argv[1:]
REPLICAS = min(3, len(MEMBERS))
QUORUM = REPLICAS // 2 + 1
TIMEOUT_SECONDS = 0.5
PAGE = 500
START_ID = os.urandom(8).hex()

# A hybrid clock in milliseconds, and the value as text, which breaks ties alike on every node.
Version = tuple[int, str]
MISSING: Version = (0, "null")

data: dict[str, Version] = {}
# The keys that have changed, in order.
changes: list[str] = []
# The event loop keeps only weak references to its tasks.
calls: set[asyncio.Task[Any]] = set()
# For each peer, the connections on which no reply is awaited.
idle: dict[str, list[tuple[asyncio.StreamReader, asyncio.StreamWriter]]] = {it: [] for it in MEMBERS}


def replicas(key: str) -> list[str]:
    """Returns the nodes that own `key`, by rendezvous hashing."""
    return sorted(MEMBERS, key=lambda it: hashlib.sha1(f"{it} {key}".encode()).digest())[:REPLICAS]


def apply(records: dict[str, Version]) -> None:
    data.update(records)
    changes.extend(records)


def newer(records: dict[str, Any]) -> dict[str, Version]:
    versions = {key: (clock, value) for key, (clock, value) in records.items()}
    return {key: it for key, it in versions.items() if it > data.get(key, MISSING)}


def recover() -> None:
    """Replays the log, and makes it durable: after a kill, its end may be only in the page cache."""
    log.seek(0)
    for line in log:
        with contextlib.suppress(ValueError):  # a torn record, which was never acknowledged
            apply(newer(json.loads(line.decode())))
    os.fsync(log)
    os.fsync(os.open(DIRECTORY, os.O_RDONLY))


def store(records: dict[str, Any]) -> None:
    """Logs newer versions before readers see them. The leading newline ends any torn record."""
    if records := newer(records):
        log.write(f"\n{json.dumps(records)}\n".encode())
        log.flush()
        os.fsync(log)
        apply(records)


def serve_peer(command: str, *arguments: Any) -> Any:
    if command == "read":
        return data.get(arguments[0], MISSING)
    if command == "store":
        return store(arguments[0])
    # A position counts only within one start of this node.
    peer, start_id, position = arguments
    position = position if start_id == START_ID else 0
    keys = changes[position : position + PAGE]
    return START_ID, position + len(keys), {it: data[it] for it in keys if peer in replicas(it)}


async def exchange(node: str, message: list[Any]) -> Any:
    if node == ME:
        return serve_peer(*message)
    pool = idle[node]
    reader, writer = pool.pop() if pool else await asyncio.open_connection(node, int(PORT), limit=1 << 24)
    try:
        writer.write(f"{json.dumps(message)}\n".encode())
        reply = json.loads(await reader.readline())
    except BaseException:  # also a timeout; the peer may have restarted, which breaks all connections
        writer.close()
        while pool:
            pool.pop()[1].close()
        raise
    pool.append((reader, writer))
    return reply


async def call(node: str, message: list[Any]) -> list[Any]:
    """Returns a list with the node's reply, or an empty one."""
    with contextlib.suppress(OSError, ValueError, asyncio.TimeoutError):
        return [await asyncio.wait_for(exchange(node, message), TIMEOUT_SECONDS)]
    return []


async def call_quorum(key: str, message: list[Any]) -> list[Any] | None:
    """Sends `message` to all replicas of `key`, and returns the first replies that are a quorum."""
    tasks = [asyncio.create_task(call(node, message)) for node in replicas(key)]
    for task in tasks:
        calls.add(task)
        task.add_done_callback(calls.discard)
    replies: list[Any] = []
    for reply in asyncio.as_completed(tasks):
        replies += await reply
        if len(replies) == QUORUM:
            return replies
    return None


async def serve_client(command: str, key: str, value: str = "null") -> str:
    if command == "LOCAL":
        return data.get(key, MISSING)[1] if ME in replicas(key) else "NOTREPLICA"
    if command not in ("GET", "SET", "DEL"):
        return "UNAVAILABLE"
    # A write reads first, so that its version is above those of all acknowledged writes.
    versions = await call_quorum(key, ["read", key])
    if versions is None:
        return "UNAVAILABLE"
    clock, latest = max(map(tuple, versions))
    if command == "GET":
        return str(latest)
    version = (max(clock + 1, int(time.time() * 1000)), value)
    return "OK" if await call_quorum(key, ["store", {key: version}]) else "UNKNOWN"


async def follow(node: str) -> None:
    """Anti-entropy: fetches the changes of `node` to the keys that this node owns."""
    start_id, position = "", 0
    while True:
        previous = position
        for page in await call(node, ["changes", ME, start_id, position]):
            with contextlib.suppress(OSError):  # the disk is full, so the page is fetched again
                store(page[2])
                start_id, position = page[:2]
        await asyncio.sleep(0 if position - previous == PAGE else 1)


async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while (line := (await reader.readline()).decode()).endswith("\n"):
            if line.startswith("["):
                reply = json.dumps(serve_peer(*json.loads(line)))
            else:
                reply = await serve_client(*line.strip().split(maxsplit=2))
            writer.write(f"{reply}\n".encode())


async def main() -> None:
    server = await asyncio.start_server(handle, ME, int(PORT))
    await asyncio.gather(server.serve_forever(), *(follow(it) for it in MEMBERS if it != ME))


with open(f"{DIRECTORY}/wal", "a+b") as log:
    recover()
    asyncio.run(main())
