"""Measures what store events and request traces add to the nodes' CPU time per operation.

    python3 harness/benches/event_cost.py target/release/schism

The difference is smaller than the drift of a shared machine. So each round starts two clusters, of which one records,
and saturates both at the same time. They take turns to start first.
"""

import argparse
import contextlib
import json
import math
import os
import socket
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

NODES = (1, 2, 3)
WORKLOAD = "--records 1000 --value-bytes 100 --mix a --warm-up 0s"
TRACE_FILE_BYTES_MAX = 32 << 20


class Load(NamedTuple):
    name: str
    policy: str
    running_nodes: int


LOADS = (Load("fast paths", "register", 3), Load("a hint for each write", "lww", 2))


class Usage(NamedTuple):
    cpu_seconds: float
    operations: int


class Cluster:
    """Three nodes on loopback with N=3, R=2 and W=2, which end with `stack`."""

    def __init__(self, stack: contextlib.ExitStack, schism: str, load: Load, records: bool) -> None:
        self.schism = schism
        self.stack = stack
        self.home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.port = 21000 + 2 * records
        self.hosts = [f"127.{os.getpid() >> 8 & 255}.{os.getpid() & 255}.{node}" for node in NODES]
        self.nodes = [self.start_node(node, load, records) for node in NODES]
        self.await_ready()
        wait(self.bench("--rates 1 --duration 1ms"))
        for node in self.nodes[load.running_nodes :]:
            node.kill()
        del self.nodes[load.running_nodes :], self.hosts[load.running_nodes :]

    def spawn(self, arguments: str, variables: dict[str, str]) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            [self.schism, *arguments.split()],
            cwd=self.home,
            env=variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        self.stack.enter_context(process)
        self.stack.callback(process.kill)
        return process

    def start_node(self, node: int, load: Load, records: bool) -> subprocess.Popen[bytes]:
        config = {
            "cluster": "bench",
            "node": f"n{node}",
            "data": str(self.home / f"n{node}"),
            "sync": "1s",
            "default": {"policy": load.policy, "n": 3, "r": 2, "w": 2},
            "members": [
                {"node": f"n{number}", "client": f"{host}:{self.port}", "peer": f"{host}:{self.port + 1}"}
                for number, host in enumerate(self.hosts, 1)
            ],
        }
        (self.home / f"n{node}.yaml").write_text(json.dumps(config))
        files = {"SCHISM_STORE_EVENTS": f"n{node}.events", "SCHISM_STORE_TRACES": f"n{node}.traces"}
        return self.spawn(f"node --supervised --config n{node}.yaml", files if records else {})

    def await_ready(self) -> None:
        for _ in range(1000):
            with contextlib.suppress(ConnectionError):
                if self.total("nodes_connected") == 6 and self.total("catching_up") == 0:
                    return
            time.sleep(0.03)
        raise SystemExit("the nodes did not start")

    def total(self, field: str) -> int:
        """Adds up a field of INFO over the running nodes."""
        total = 0
        for host in self.hosts:
            with socket.create_connection((host, self.port), timeout=30) as connection:
                connection.sendall(b"INFO\r\nQUIT\r\n")
                total += sum(int(line.split(":")[1]) for line in connection.makefile() if line.startswith(f"{field}:"))
        return total

    def bench(self, options: str) -> subprocess.Popen[bytes]:
        addresses = ",".join(f"{host}:{self.port}" for host in self.hosts)
        return self.spawn(f"bench --address {addresses} {WORKLOAD} {options}", {})

    def usage(self) -> Usage:
        # These are the clock IDs that clock_getcpuclockid(3) returns.
        cpu_seconds = sum(time.clock_gettime(~node.pid << 3 | 2) for node in self.nodes)
        return Usage(cpu_seconds, self.total("total_commands_processed"))


def wait(bench: subprocess.Popen[bytes]) -> None:
    # Code 2 means that a short step had no reply.
    if bench.wait() not in (0, 2):
        raise SystemExit(f"failed: {bench.args!r}")


def measure(schism: str, load: Load, order: tuple[bool, bool]) -> dict[bool, float]:
    """Returns the CPU seconds per operation, by whether the cluster records."""
    with contextlib.ExitStack() as stack:
        clusters = {records: Cluster(stack, schism, load, records) for records in order}
        before = {records: cluster.usage() for records, cluster in clusters.items()}
        options = "--skip-load --rates closed-loop --connections 18 --duration 2s"
        for bench in [cluster.bench(options) for cluster in clusters.values()]:
            wait(bench)
        after = {records: cluster.usage() for records, cluster in clusters.items()}
        traces = (clusters[True].home / "n1.traces").read_bytes()
        if b" write " not in traces or len(traces) >= TRACE_FILE_BYTES_MAX:
            raise SystemExit("the nodes did not trace the whole round")
    return {
        it: (after[it].cpu_seconds - before[it].cpu_seconds) / (after[it].operations - before[it].operations)
        for it in order
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("schism", type=os.path.abspath)
    parser.add_argument("--rounds", type=int, default=30)
    arguments = parser.parse_args()
    if arguments.rounds < 2:
        parser.error("--rounds must be at least 2")
    for load in LOADS:
        print(f"{load.name} ", end="", flush=True)
        rounds = []
        for number in range(arguments.rounds):
            rounds.append(measure(arguments.schism, load, (number % 2 == 0, number % 2 == 1)))
            print(".", end="", flush=True)
        percents = [100 * (it[True] / it[False] - 1) for it in rounds]
        error = 2 * statistics.stdev(percents) / math.sqrt(len(percents))
        micros = 1e6 * statistics.mean(it[False] for it in rounds)
        print(f" {statistics.mean(percents):+.1f} % ± {error:.1f} (two standard errors) of {micros:.1f} µs")


if __name__ == "__main__":
    main()
