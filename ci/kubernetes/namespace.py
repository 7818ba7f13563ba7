"""A namespace of the local Kubernetes for one test, with volumes that the test can read."""

from __future__ import annotations

import json
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml

Manifest = dict[str, Any]
EXAMPLES = Path(__file__).parent.parent / "examples/kubernetes"


def example(name: str) -> list[Manifest]:
    return list(yaml.safe_load_all((EXAMPLES / name).read_text()))


def container(workload: Manifest) -> Manifest:
    first: Manifest = workload["spec"]["template"]["spec"]["containers"][0]
    return first


def wait_until(what: str, condition: Callable[[], object], seconds: float = 300) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"not within {seconds} s: {what}"
        time.sleep(0.5)


class Namespace:
    def __init__(self, name: str) -> None:
        self.name = name
        self.kubectl("create", "namespace", name)
        wait_until("a service account", lambda: self.kubectl("get", "serviceaccounts", "-o", "name"))

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        command = ["kubectl", "--namespace", self.name, *arguments]
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
        assert result.returncode == 0, f"{command}: {result.stdout}{result.stderr}"
        return result.stdout

    def apply(self, manifests: list[Manifest]) -> None:
        self.kubectl("apply", "-f", "-", stdin=yaml.safe_dump_all(manifests))

    def get(self, *arguments: str) -> Any:
        return json.loads(self.kubectl("get", *arguments, "-o", "json"))

    def add_volume(self, claim: str) -> Path:
        """Creates an empty volume for `claim`, and returns its directory."""
        directory = Path(tempfile.mkdtemp(dir="/run"))
        directory.chmod(0o777)
        spec = {
            "capacity": {"storage": "1Gi"},
            "accessModes": ["ReadWriteOnce", "ReadWriteMany"],
            "hostPath": {"path": str(directory)},
            "claimRef": {"namespace": self.name, "name": claim},
        }
        name = f"{self.name}-{directory.name.encode().hex()}"
        self.apply([{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec}])
        return directory

    def finish_job(self, name: str) -> tuple[list[int], str]:
        """Waits for a job and deletes it. Returns the exit codes of its pods, and their logs."""
        self.kubectl("wait", f"job/{name}", "--for=jsonpath={.status.conditions[0].status}=True", "--timeout=15m")
        pods = self.get("pods", "--selector", f"job-name={name}")["items"]
        codes = [it["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] for it in pods]
        logs = self.kubectl("logs", "--selector", f"job-name={name}", "--tail=-1")
        self.kubectl("delete", "job", name, "--cascade=foreground")
        return codes, logs

    def describe(self) -> str:
        """Returns what helps to understand a failed test."""
        logs = ["kubectl", "--namespace", self.name, "logs", "--prefix", "--tail=20", "--selector", "!none"]
        return self.kubectl("get", "pods") + subprocess.run(logs, capture_output=True, text=True, check=False).stdout
