"""Offers 2.5 times the capacity of a cluster for 10 s, with links, CPU or disk as the bottleneck."""

import asyncio
import contextlib
import os
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from nodes import CLIENT_PORTS, PEER_PORTS, Cluster, encode

CAPACITY_SECONDS = 6
CALM_SECONDS = 4
SPIKE_SECONDS = 10
RECOVERY_SECONDS = 5
LATER_SECONDS = 8
# A client then closes its connection: twice the store's deadline.
PATIENCE_SECONDS = 2


class Writer:
    """Writes new keys through all three nodes. It opens a connection whenever none is idle."""

    def __init__(self, value_bytes: int) -> None:
        self.value = os.urandom(value_bytes)
        self.count = 0
        self.idle: list[list[tuple[asyncio.StreamReader, asyncio.StreamWriter]]] = [[], [], []]
        self.errors: Counter[str] = Counter()

    async def write(self) -> bool:
        self.count += 1
        request = encode(["SET", self.count, self.value])
        node = self.count % 3
        idle = self.idle[node]
        requests = None
        try:
            async with asyncio.timeout(PATIENCE_SECONDS):
                port = CLIENT_PORTS + 1 + node
                replies, requests = idle.pop() if idle else await asyncio.open_connection("127.0.0.1", port)
                requests.write(request)
                word = (await replies.readuntil()).split()[0].decode()
            idle.append((replies, requests))
        except (OSError, asyncio.IncompleteReadError):
            word = "-timeout"
            if requests:
                requests.close()
        if word != "+OK":
            self.errors[word[1:]] += 1
        return word == "+OK"

    async def capacity(self, clients: int) -> float:
        end = time.monotonic() + CAPACITY_SECONDS

        async def client() -> int:
            successes = 0
            while time.monotonic() < end:
                successes += await self.write()
            return successes

        return sum(await asyncio.gather(*(client() for _ in range(clients)))) / CAPACITY_SECONDS

    async def offer(self, rate: float, seconds: int) -> list[asyncio.Task[bool]]:
        began = time.monotonic()
        writes = []
        for number in range(int(rate * seconds)):
            if (early := began + number / rate - time.monotonic()) > 0:
                await asyncio.sleep(early)
            writes.append(asyncio.create_task(self.write()))
        return writes


async def spike(value_bytes: int, clients: int) -> str:
    """The capacity is the rate that so many `clients` reach, each with one request at a time."""
    writer = Writer(value_bytes)
    capacity = await writer.capacity(clients)
    await writer.offer(capacity / 2, CALM_SECONDS)
    during = await writer.offer(capacity * 2.5, SPIKE_SECONDS)
    await writer.offer(capacity / 2, RECOVERY_SECONDS)
    later = await writer.offer(capacity / 2, LATER_SECONDS)
    await asyncio.wait(later)

    def successes(writes: list[asyncio.Task[bool]]) -> int:
        return sum(write.result() for write in writes)

    return (
        f"{successes(during) / SPIKE_SECONDS / capacity:.0%} of {capacity:.0f} writes/s meanwhile, "
        f"{successes(later) / len(later):.1%} of requests afterwards; errors: {dict(writer.errors)}"
    )


@contextlib.contextmanager
def control_groups(cluster: Cluster, controller: str, limits: dict[str, str]) -> Iterator[None]:
    """Puts each node in a cgroup v1 of its own."""
    groups = {node: Path(f"/sys/fs/cgroup/{controller}/schism-{os.getpid()}-n{node}") for node in cluster.nodes}
    try:
        for node, group in groups.items():
            group.mkdir()
            for name, value in (limits | {"cgroup.procs": str(cluster.processes[node].pid)}).items():
                (group / name).write_text(value)
        yield
    finally:
        cluster.kill(*cluster.processes)
        for group in filter(Path.exists, groups.values()):
            group.rmdir()


def overload_links(cluster: Cluster) -> str:
    cluster.found(3)
    commands = [
        "qdisc add dev lo root handle 1: htb r2q 1000",
        "class add dev lo parent 1: classid 1:1 htb rate 40mbit",
        "qdisc add dev lo parent 1:1 bfifo limit 200000",
        f"filter add dev lo parent 1: protocol ip u32 match ip dport {PEER_PORTS} 0xfff0 flowid 1:1",
    ]
    subprocess.run(["tc", "-batch", "-"], input="\n".join(commands), text=True, check=True)
    try:
        return asyncio.run(spike(10_000, clients=48))
    finally:
        subprocess.run(["tc", "qdisc", "del", "dev", "lo", "root"], check=True)


def overload_cpu(cluster: Cluster) -> str:
    cluster.found(3)
    with control_groups(cluster, "cpu", {"cpu.cfs_period_us": "40000", "cpu.cfs_quota_us": "1000"}):
        return asyncio.run(spike(100, clients=300))


def overload_disk(cluster: Cluster) -> str:
    cluster.found(3)
    device = cluster.home.stat().st_dev
    limit = f"{os.major(device)}:{os.minor(device)} {3 << 19}"
    with control_groups(cluster, "blkio", {"blkio.throttle.write_bps_device": limit}):
        return asyncio.run(spike(10_000, clients=48))
