"""Runs under `schism up redis-cluster`, with the fixture of `schism init --pytest`."""

import time
from collections.abc import Callable

import pytest
from conftest import Cluster
from redis.cluster import RedisCluster
from redis.exceptions import RedisClusterException, RedisError


def eventually(call: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        try:
            if call():
                return
        except (RedisError, RedisClusterException) as error:
            print(error)
    assert call()


def test_client_follows_a_failover(cluster: Cluster) -> None:
    client = RedisCluster("n1", 6379, socket_timeout=0.5, socket_connect_timeout=0.5)
    names = {host: name for name, (host, _) in cluster.nodes.items()}
    eventually(lambda: client.set("key", "before"))
    cluster.wait_for("convergence")
    primary = names[client.get_node_from_key("key").host]
    with cluster.partition(primary), cluster.fault("client-partition", primary):
        promoted = cluster.wait_for("new-leader")["leader"]
        eventually(lambda: client.set("key", "after"))
        assert names[client.get_node_from_key("key").host] == promoted != primary


def test_fails_with_active_faults(cluster: Cluster) -> None:
    cluster.ctl("kill", "n2")
    with cluster.partition("n3"):
        pytest.fail("on purpose")


def test_finds_the_cluster_healed(cluster: Cluster) -> None:
    assert cluster.ctl("status")["faults"] == []
    client = RedisCluster("n2", 6379)
    eventually(lambda: client.get("key") == b"after")
