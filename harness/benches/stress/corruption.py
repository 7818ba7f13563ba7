"""Measures the repair of one corrupt block, and what the scrub costs clients."""

import itertools
import json
import statistics
import subprocess
import time
from pathlib import Path

from nodes import (
    CLIENT_PORTS,
    QUORUM,
    Client,
    Cluster,
    info,
    load,
    wait_for,
    wire_bytes,
)

VALUE_BYTES = 1000
SCRUBBED_RECORDS = 200_000
SCRUB_ROUNDS = 8


def wait_until_idle(cluster: Cluster) -> None:
    wait_for(lambda: not any(info(node, "engine_busy") + info(node, "catching_up") for node in cluster.nodes))


def corrupt_block(cluster: Cluster) -> str:
    """Counts all bytes on the wire from the node's start until the repair has ended."""

    def repair(keys: int) -> str:
        cluster.found(3, f"{QUORUM}sync: never\nlimits: {{memtable-bytes: 16777216}}\n")
        load(1, keys, lambda _: VALUE_BYTES)
        cluster.wait_until_equal()
        wait_until_idle(cluster)
        value = Client(1)("GET", "key7")
        cluster.stop(1)
        for table in (cluster.home / "n1").glob("table-*"):
            if (offset := table.read_bytes().find(value[:32])) >= 0:
                with table.open("r+b") as file:
                    file.seek(offset)
                    file.write(bytes([value[0] ^ 1]))
        before, began = wire_bytes(), time.monotonic()
        cluster.start(1)
        wait_for(lambda: value in Client(1)("KV.REPLICA", "key7")[1], pause=0.1)
        wait_for(lambda: info(1, "corruption_repairs"), pause=0.1)
        sent, seconds = wire_bytes() - before, time.monotonic() - began
        cluster.empty()
        return f"{sent / 1e6:.2f} MB in {seconds:.1f} s"

    return f"{repair(100_000)} with 100 MB; {repair(1_000_000)} with 1 GB"


def scrub(cluster: Cluster) -> str:
    """Alternates rounds with and without the scrub, which reads throughout each of its rounds."""

    def throughput(mix: str, *options: str) -> float:
        command = [str(cluster.program), "bench", "--json", "--runs", str(cluster.home / "runs"), *options]
        command += ["--address", f"127.0.0.1:{CLIENT_PORTS + 1}", "--mix", mix, "--rates", "closed-loop"]
        command += ["--records", str(SCRUBBED_RECORDS), "--value-bytes", str(VALUE_BYTES)]
        result = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
        measured = json.loads(Path(result["calls"][0]["directory"], "bench.json").read_text())
        return float(measured["steps"][0]["ok_per_second"])

    def run_round(mix: str, has_scrub: bool) -> float:
        cluster.stop(*cluster.nodes)
        for position in cluster.home.glob("n*/SCRUB"):
            position.unlink()
        cluster.found(3, QUORUM if has_scrub else f"{QUORUM}limits: {{scrub-period-ms: 0}}\n")
        wait_until_idle(cluster)
        rate = throughput(mix, "--skip-load")
        assert (info(1, "engine_scrubbed_bytes") > 0) == has_scrub and not info(1, "engine_scrub_passes")
        return rate

    def compare(mix: str) -> str:
        rates: dict[bool, list[float]] = {False: [], True: []}
        for has_scrub in itertools.islice(itertools.cycle([False, True, True, False]), 2 * SCRUB_ROUNDS):
            rates[has_scrub].append(run_round(mix, has_scrub))
        without, with_scrub = statistics.median(rates[False]), statistics.median(rates[True])
        spread = statistics.stdev(rates[False]) / without
        return f"mix {mix}: {with_scrub / without:.1%} of {without:.0f}/s, from which rounds deviate by {spread:.0%}"

    cluster.found(3)
    throughput("c")
    return "; ".join(map(compare, "ca"))
