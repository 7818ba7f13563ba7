"""Measures builds of the bundled store under overload, in long outages and with much data.

    sudo unshare --net python3 -B harness/benches/stress/main.py target/release/schism OTHER/schism

It changes the loopback device, so it needs a network namespace of its own. `overload_cpu` and `overload_disk` need
cgroup v1. `upgrade` goes from the last program to each of them.
"""

import argparse
import itertools
import resource
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

from corruption import corrupt_block, scrub
from nodes import QUORUM, Client, Cluster, Refused, info, load, wait_for, wire_bytes
from overload import overload_cpu, overload_disk, overload_links


def peak_mib(cluster: Cluster, node: int) -> int:
    return cluster.counter(node, "status", "VmHWM") >> 10


def outage(cluster: Cluster) -> str:
    keys = 1_000_000

    def write() -> int:
        load(1, keys, lambda number: 100 if number % 100 else 10_000)
        return max(peak_mib(cluster, 1), peak_mib(cluster, 2))

    cluster.found(3)
    usual = write()
    cluster.empty()
    cluster.found(3)
    cluster.stop(3)
    write()
    began = time.monotonic()
    cluster.start(3)
    cluster.wait_until_equal()
    return (
        f"{max(peak_mib(cluster, 1), peak_mib(cluster, 2))} MiB, usually {usual}; the node has "
        f"{int(Client(3)('DBSIZE'))} of {keys} keys after {time.monotonic() - began:.0f} s"
    )


def context(cluster: Cluster) -> str:
    def is_primary(node: int) -> bool:
        try:
            Client(node)("KV.REPLICA", "cart")
        except Refused:
            return False
        return True

    cluster.found(5, "default: {policy: siblings, n: 3, r: 2, w: 2, quorum: sloppy}\nsync: never\n")
    cluster.stop(*filter(is_primary, cluster.nodes))
    time.sleep(2)
    clients = [Client(node) for node in cluster.processes]
    end = time.monotonic() + 30
    updates = 0
    while updates < 10_000 and time.monotonic() < end:
        client = clients[updates % len(clients)]
        try:
            client("KV.PUT", "cart", updates, "CONTEXT", client("KV.GET", "cart")[0])
        except Refused:
            break
        updates += 1
    return f"{len(clients[0]('KV.GET', 'cart')[0])} bytes after {updates} updates through two nodes"


def start(cluster: Cluster) -> str:
    def bytes_read(end: Callable[[int], None], keys: int) -> str:
        cluster.found(1, "default: {policy: lww, n: 1, r: 1, w: 1}\nlimits: {memtable-bytes: 8388608}\n")
        load(1, keys, lambda _: 1000)
        wait_for(lambda: not info(1, "engine_busy"))
        # A kill finds equally long logs.
        cluster.stop(1)
        cluster.start(1)
        wait_for(lambda: Client(1)("GET", "key1"))
        load(1, 4000, lambda _: 1000)
        end(1)
        cluster.start(1)
        wait_for(lambda: Client(1)("GET", "key1"))
        read = cluster.counter(1, "io", "rchar")
        cluster.empty()
        return f"{read / 1e6:.1f}"

    ends = {"stop": cluster.stop, "kill": cluster.kill}
    reads = [f"{bytes_read(ends[end], 50_000)} and {bytes_read(ends[end], 500_000)} MB after a {end}" for end in ends]
    return f"with 50 and 500 MB of data, it reads {', '.join(reads)}"


def repair(cluster: Cluster) -> str:
    def sent(hint_bytes: int, has_old_values: bool) -> str:
        cluster.found(3, f"{QUORUM}limits: {{hint-bytes: {hint_bytes}}}\n")
        if has_old_values:
            load(1, 10_000, lambda _: 10_000)
        cluster.stop(3)
        load(1, 10_000, lambda _: 10_000)
        before = wire_bytes()
        cluster.start(3)
        cluster.wait_until_equal()
        cluster.empty()
        return f"{(wire_bytes() - before) / 1e6:.0f} MB"

    return (
        f"{sent(1 << 20, False)} for new keys, {sent(1 << 20, True)} for overwritten ones, "
        f"{sent(64 << 20, False)} with hints"
    )


def placement(cluster: Cluster) -> str:
    cluster.configure(500, QUORUM)
    began = time.monotonic()
    cluster.start(1)
    wait_for(lambda: Client(1)("PING"), 600)
    return f"a node answers after {time.monotonic() - began:.2f} s, with {peak_mib(cluster, 1)} MiB"


def upgrade(cluster: Cluster, earlier: Path) -> str:
    acknowledged: list[int] = []
    is_over = threading.Event()

    def write(node: int) -> None:
        client = None
        for key in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count(node, 3)):
            try:
                client = client or Client(node)
                client("SET", key, key)
                acknowledged.append(key)
            except (OSError, Refused):
                client = None
                time.sleep(0.02)

    later, cluster.program = cluster.program, earlier
    cluster.found(3)
    cluster.stop(3)
    writers = [threading.Thread(target=write, args=(node,), daemon=True) for node in cluster.nodes]
    for writer in writers:
        writer.start()
    time.sleep(5)
    hints = info(1, "hints_pending") + info(2, "hints_pending")
    # The first node is upgraded with its hints, and delivers them to the earlier release.
    for node, program in [(1, later), (3, earlier), (2, later), (3, later)]:
        cluster.stop(*{node} & set(cluster.processes))
        cluster.program = program
        cluster.start(node)
        time.sleep(3)
    is_over.set()
    for writer in writers:
        writer.join()
    cluster.wait_until_equal()
    client = Client(3)
    lost = sum(client("GET", key) != b"%d" % key for key in acknowledged)
    return f"{lost} of {len(acknowledged)} acknowledged writes are lost; {hints} hints were pending"


def main() -> None:
    overloads = (overload_links, overload_cpu, overload_disk)
    functions = (*overloads, outage, context, start, repair, corrupt_block, scrub, placement)
    scenarios: dict[str, Callable[[Cluster], str]] = {function.__name__: function for function in functions}
    scenarios["upgrade"] = lambda cluster: upgrade(cluster, arguments.programs[-1])
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, nargs="+")
    parser.add_argument("--only", choices=scenarios, nargs="+", default=list(scenarios))
    arguments = parser.parse_args()
    if "UP" in subprocess.check_output(["ip", "link", "show", "lo"], text=True):
        sys.exit("run this in a new network namespace: unshare --net")
    subprocess.run(["ip", "link", "set", "lo", "up", "mtu", "9000"], check=True)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    for name, program in itertools.product(arguments.only, arguments.programs):
        with tempfile.TemporaryDirectory(prefix="schism-stress-") as home:
            cluster = Cluster(program, Path(home))
            try:
                print(f"{name}, {program}: {scenarios[name](cluster)}", flush=True)
            finally:
                cluster.kill(*cluster.processes)


if __name__ == "__main__":
    main()
