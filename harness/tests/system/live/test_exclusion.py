"""Runs in two processes at once, as under pytest-xdist. No test may meet the fault of another."""

import os
import time
from pathlib import Path

import pytest
from conftest import Cluster

# Neither process may finish before the other has started.
Path(f"started-{os.getpid()}").touch()
DEADLINE = time.monotonic() + 120
while len(list(Path().glob("started-*"))) < 2:
    assert time.monotonic() < DEADLINE, "the other process has not started"
    time.sleep(0.005)


@pytest.mark.parametrize("attempt", range(3))
def test_a_fault_lasts_for_its_block(cluster: Cluster, attempt: int) -> None:
    with cluster.fault("pause", "n1", **{"as": f"own-{attempt}"}):
        assert [it["label"] for it in cluster.ctl("status")["faults"]] == [f"own-{attempt}"]


@pytest.mark.parametrize("attempt", range(3))
def test_without_the_fixture_meets_no_fault(attempt: int) -> None:
    assert Cluster().ctl("status")["faults"] == [], attempt
