"""The fixture `cluster`, for tests that run under `schism up TARGET -- pytest`.

def test_failover(cluster):
    with cluster.partition("leader"):
        leader = cluster.wait_for("new-leader")["leader"]
        host, port = cluster.nodes[leader]
"""

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any

import pytest


class Cluster:
    """Controls the running cluster through `schism ctl`."""

    def __init__(self) -> None:
        self.nodes: dict[str, tuple[str, int]] = {}
        for node in self.ctl("status")["nodes"]:
            host, port = node["address"].rsplit(":", 1)
            self.nodes[node["name"]] = (host, int(port))

    def ctl(self, *words: str) -> Any:
        """Makes a call of `schism ctl --help`, and returns its JSON."""
        command = ["schism", "ctl", "--json", *words]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise RuntimeError(f"schism ctl {' '.join(words)}: {result.stderr.strip()}")
        return json.loads(result.stdout)

    @contextmanager
    def fault(self, kind: str, *nodes: str, **options: object) -> Iterator[list[str]]:
        """Injects a fault of `schism faults` for a `with` block, and yields its nodes."""
        keys = [f"{key.replace('_', '-')}={json.dumps(value)}" for key, value in options.items()]
        faults = self.ctl(kind, *nodes, *keys)["faults"]
        try:
            yield [node for fault in faults for node in fault["nodes"]]
        finally:
            # A restarted node may be unable to recover while an outer block's fault is active.
            self.ctl("heal", faults[0]["label"], "--no-wait")
            if not self.ctl("status")["faults"]:
                self.wait_for("recovery")

    def partition(self, *groups: str) -> AbstractContextManager[list[str]]:
        """Partitions groups such as "n1,n2" from each other, or one group from the rest."""
        return self.fault("partition", *groups)

    def kill(self, *nodes: str) -> AbstractContextManager[list[str]]:
        """Kills nodes, and restarts them after the block."""
        return self.fault("kill", *nodes)

    def wait_for(self, *event: str, timeout: str = "60s") -> Any:
        """Waits for an event such as "new-leader"."""
        return self.ctl("await", *event, "--timeout", timeout)


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    """The running cluster. It is healed after each test, also after one that fails."""
    if "SCHISM_CLUSTER" not in os.environ:
        pytest.fail("this test needs a cluster: schism up TARGET -- pytest", pytrace=False)
    running = Cluster()
    yield running
    running.ctl("resume-clients", "all")
    running.ctl("heal")
    running.wait_for("convergence")
