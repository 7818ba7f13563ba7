"""Tests an installed wheel, under `schism up -- pytest`."""

import json
import subprocess
import sys
from typing import Any


def test_the_fixture_needs_no_conftest(cluster: Any) -> None:
    with cluster.kill("n1") as nodes:
        assert nodes == ["n1"]


def test_the_adapter_serves_a_client() -> None:
    program = "from schism_harness import adapter; adapter.serve(lambda *_: adapter.Client())"
    request = {"type": "init", "msg_id": 1, "node": "n1:1", "timeout_ms": 1000}
    with subprocess.Popen(
        [sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as client:
        assert client.stdin and client.stdout
        print(json.dumps(request), file=client.stdin, flush=True)
        assert json.loads(client.stdout.readline())["type"] == "init_ok"
