"""Tests an installed wheel, under `schism up -- pytest`."""

import json
import subprocess
import sys
from pathlib import Path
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


def test_the_help_names_the_installed_manual() -> None:
    last_line = subprocess.check_output(["schism", "--help"], text=True).splitlines()[-1]
    readme = Path(last_line.removeprefix("Manual: "))
    assert readme.is_relative_to(Path(sys.prefix).resolve())
    assert (readme.parent / "docs/guides/tutorial.md").is_file()
