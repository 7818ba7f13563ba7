"""The checker command of the MySQL suites: `check.py NAME` checks each key of its workload."""

import json
import os
import sys
from collections.abc import Iterable
from typing import Any

from analyses import ANALYSES, INVARIANTS, Operation


def parse(lines: Iterable[str], keyspace: str) -> dict[str, list[Operation]]:
    """Returns the operations of each key, without failed ones."""
    keys: dict[str, list[Operation]] = {}
    pending: dict[int, Operation] = {}
    for line, event in enumerate(map(json.loads, lines), start=1):
        if event.get("key", "").partition(":")[0] != keyspace:
            continue
        operations, process = keys.setdefault(event["key"], []), event["process"]
        if event["type"] == "invoke":
            pending[process] = Operation(event["f"], event.get("value"), line)
            operations.append(pending[process])
        elif event["type"] == "ok":
            pending[process].result, pending[process].end = event.get("value"), line
        elif event["type"] == "fail":
            operations.remove(pending[process])
    return keys


def violation(name: str, because: str, operations: list[Operation]) -> dict[str, Any]:
    lines = [it.start for it in operations]
    anomaly = {"name": f"{name} violation", "because": because, "lines": lines}
    return {"verdict": "invalid", "summary": because, "anomalies": [anomaly]}


def check(name: str, keys: dict[str, list[Operation]]) -> dict[str, Any]:
    checked = 0
    for operations in keys.values():
        results = [it for it in operations if it.is_ok]
        if name in INVARIANTS:
            function, holds, because = INVARIANTS[name]
            results = [it for it in results if it.name == function]
            if wrong := [it for it in results if not holds(it.result)]:
                return violation(name, because, wrong[:1])
        else:
            analyse, because = ANALYSES[name]
            if wrong := analyse(operations):
                return violation(name, because, wrong)
            # A transaction without reads fits every history.
            results = [it for it in results if any(rows is not None for rows in it.result)]
        checked += len(results)
    return {"verdict": "valid" if checked else "unknown", "summary": f"{checked} results"}


if __name__ == "__main__":
    print(json.dumps(check(sys.argv[1], parse(sys.stdin, os.environ["SCHISM_KEYSPACE"]))))
