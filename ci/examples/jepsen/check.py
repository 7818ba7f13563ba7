"""The checker command of these suites: `check.py NAME [KEYSPACE...]` checks each key.

The default keyspace is the workload's own. The keys of a model get only a few operations, so an
exhaustive search for an order is enough.
"""

import json
import os
import sys
from collections.abc import Iterable
from typing import Any

from analyses import ANALYSES
from models import INVARIANTS, MODELS, Model, Operation, State

CONFIGURATIONS_MAX = 200_000


def parse(lines: Iterable[str], *keyspaces: str) -> dict[str, list[Operation]]:
    """Returns the operations of each key, without failed ones. A failed `read` is unanswered."""
    keys: dict[str, list[Operation]] = {}
    pending: dict[int, Operation] = {}
    for line, event in enumerate(map(json.loads, lines), start=1):
        if event.get("key", "").partition(":")[0] not in keyspaces:
            continue
        operations, process = keys.setdefault(event["key"], []), event["process"]
        if event["type"] == "invoke":
            pending[process] = Operation(event["f"], event.get("value"), line, event.get("node"))
            operations.append(pending[process])
        elif event["type"] == "ok":
            pending[process].result, pending[process].end = event.get("value"), line
        elif event["type"] == "fail" and event["f"] != "read":
            operations.remove(pending[process])
    return keys


def has_order(model: Model, operations: list[Operation]) -> bool | None:
    """Returns None if the search gives up. Indeterminate operations may be left out."""
    # The stack then tries the order of the replies first.
    latest_first = tuple(sorted(operations, key=lambda it: -it.end))
    stack: list[tuple[tuple[Operation, ...], State]] = [(latest_first, {})]
    seen: set[object] = set()
    while stack and len(seen) < CONFIGURATIONS_MAX:
        rest, state = stack.pop()
        if not any(it.is_ok for it in rest):
            return True
        configuration = (rest, frozenset(state.items()))
        if configuration in seen:
            continue
        seen.add(configuration)
        for operation in rest:
            after = dict(state)
            is_ready = not any(model.must_precede(it, operation) for it in rest)
            if is_ready and model.apply(after, operation):
                stack.append((tuple(it for it in rest if it is not operation), after))
    return None if stack else False


def violation(name: str, because: str, operations: list[Operation]) -> dict[str, Any]:
    lines = [it.start for it in operations]
    anomaly = {"name": f"{name} violation", "because": because, "lines": lines}
    return {"verdict": "invalid", "summary": because, "anomalies": [anomaly]}


def check(name: str, keys: dict[str, list[Operation]]) -> dict[str, Any]:
    checked = undecided = 0
    if name == "recovered":
        keys = {"all": [it for operations in keys.values() for it in operations]}
    for key, operations in keys.items():
        results = [it for it in operations if it.is_ok]
        if name in INVARIANTS:
            function, holds, because = INVARIANTS[name]
            results = [it for it in results if it.name == function]
            if wrong := [it for it in results if not holds(it.result)]:
                return violation(name, because, wrong[:1])
        elif name in ANALYSES:
            analyse, because = ANALYSES[name]
            if wrong := analyse(operations):
                return violation(name, because, wrong)
            results = [it for it in results if it.result != it.argument]
        else:
            found = has_order(MODELS[name], operations)
            if found is False:
                return violation(name, f"No permitted order explains {key}.", operations)
            undecided += found is None
        # Refusals, empty scans and transactions without reads fit every history.
        checked += sum(it.result is not False and it.result not in (None, []) for it in results)
    verdict = "valid" if checked and not undecided else "unknown"
    return {"verdict": verdict, "summary": f"{checked} results, {undecided} keys undecided"}


if __name__ == "__main__":
    selection = sys.argv[2:] or [os.environ["SCHISM_KEYSPACE"]]
    print(json.dumps(check(sys.argv[1], parse(sys.stdin, *selection))))
