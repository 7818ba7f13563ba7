"""The fixture `cluster`, for tests that run under `schism up TARGET -- pytest`.

def test_failover(cluster):
    with cluster.partition("leader"):
        leader = cluster.wait_for("new-leader")["leader"]
        host, port = cluster.nodes[leader]
"""

import fcntl
import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Any

import pytest

# Says whether the current test has the cluster to itself: "exclusive" or "shared".
LOCK_VARIABLE = "SCHISM_PYTEST_LOCK"


class Cluster:
    """Controls the running cluster through `schism ctl`."""

    def __init__(self) -> None:
        self.nodes: dict[str, tuple[str, int]] = {}
        for node in self.ctl("status")["nodes"]:
            host, port = node["address"].rsplit(":", 1)
            self.nodes[node["name"]] = (host, int(port))

    def ctl(self, *words: str) -> Any:
        """Makes a call of `schism ctl --help`, and returns its JSON."""
        is_shared = "PYTEST_XDIST_WORKER" in os.environ and os.environ.get(LOCK_VARIABLE) != "exclusive"
        if is_shared and words[0] not in ("status", "await", "show", "heal", "resume-clients"):
            raise RuntimeError("under xdist, only a test with the fixture `cluster` can inject faults")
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

    def restore(self) -> None:
        """Heals all faults, and waits until the cluster has converged."""
        self.ctl("resume-clients", "all")
        self.ctl("heal")
        self.wait_for("convergence")

    def partition(self, *groups: str) -> AbstractContextManager[list[str]]:
        """Partitions groups such as "n1,n2" from each other, or one group from the rest."""
        return self.fault("partition", *groups)

    def kill(self, *nodes: str) -> AbstractContextManager[list[str]]:
        """Kills nodes, and restarts them after the block."""
        return self.fault("kill", *nodes)

    def wait_for(self, *event: str, timeout: str = "60s") -> Any:
        """Waits for an event such as "new-leader"."""
        return self.ctl("await", *event, "--timeout", timeout)


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """Lets a test with `cluster` run alone, from its first fixture to its last.

    The workers of pytest-xdist share one cluster, so a fault would reach their other tests too.
    """
    directory = os.environ.get("SCHISM_RUN_DIRECTORY")
    # A second copy of this file, or a pytest that a test has started, must not wait for the first.
    if directory is None or LOCK_VARIABLE in os.environ:
        yield
        return
    is_exclusive = "cluster" in getattr(item, "fixturenames", ())
    with Path(directory, "pytest.lock").open("a+b") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if is_exclusive else fcntl.LOCK_SH)
        os.environ[LOCK_VARIABLE] = "exclusive" if is_exclusive else "shared"
        try:
            # The file has content while a test may inject faults, and so after a worker has crashed in one.
            if os.fstat(lock.fileno()).st_size > 0:
                Cluster().restore()
            lock.truncate(int(is_exclusive))
            yield
            lock.truncate(0)
        finally:
            os.environ.pop(LOCK_VARIABLE, None)
            # A process that the test has forked would keep the lock.
            fcntl.flock(lock, fcntl.LOCK_UN)


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    """The running cluster. It is healed after each test, also after one that fails."""
    if "SCHISM_CLUSTER" not in os.environ:
        pytest.fail("this test needs a cluster: schism up TARGET -- pytest", pytrace=False)
    if os.environ.get(LOCK_VARIABLE) == "shared" and "PYTEST_XDIST_WORKER" in os.environ:
        pytest.fail("under xdist, name `cluster` as an argument of the test or of a fixture", pytrace=False)
    running = Cluster()
    yield running
    running.restore()
