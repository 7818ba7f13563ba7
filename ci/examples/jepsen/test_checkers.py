"""Tests that each model accepts a legal history and rejects a similar illegal one."""

import json
from typing import Any

from analyses import LEVELS
from check import check, parse

# The name, argument, outcome and result of an operation.
Call = tuple[str, Any, str, Any]


def expect(verdict: str, model: str, *calls: Call) -> None:
    lines = [
        json.dumps({"process": process, "key": "k:0", "f": name, "type": kind, "value": value})
        for process, (name, argument, outcome, result) in enumerate(calls)
        for kind, value in [("invoke", argument), (outcome, result)]
    ]
    assert check(model, parse(lines, "k"))["verdict"] == verdict, (model, calls)


def txn(steps: list[Any], *reads: Any, outcome: str = "ok") -> Call:
    return ("transact", steps, outcome, reads)


def acquire(owner: int, result: int) -> Call:
    return ("acquire", owner, "ok", result)


append, read = [["append", 1, 7]], [["list", 1]]
expect("valid", "serializable", txn(append), txn(read, []))
expect("invalid", "strict-serializable", txn(append), txn(read, []))
expect("valid", "strict-serializable", txn(append, outcome="info"), txn(read, []), txn(read, [7]))
expect("invalid", "strict-serializable", txn(append, outcome="fail"), txn(read, [7]))
first, second = txn([["get", 2], ["put", 1, 4]], None), [["get", 1], ["put", 2, 4]]
expect("valid", "serializable", first, txn(second, 4))
expect("invalid", "serializable", first, txn(second, None))
expect("valid", "serializable", txn(read, None), txn(append), txn(read, [7]))
# A reply without a value completes with its argument.
expect("valid", "serializable", txn(append, *append), txn(read, [7]))

release: Call = ("release", 1, "ok", True)
expect("valid", "semaphore", acquire(1, True), acquire(2, True), release, acquire(3, True))
expect("invalid", "semaphore", acquire(1, True), acquire(2, True), acquire(3, True))
expect("unknown", "semaphore", acquire(1, False), acquire(2, False))
fenced = "reentrant-fenced-lock"
expect("valid", fenced, acquire(1, 5), acquire(1, 5), release, release, acquire(2, 6))
expect("invalid", fenced, acquire(1, 5), acquire(1, 5), release, acquire(2, 6))
expect("invalid", fenced, acquire(1, 5), release, acquire(2, 5))
expect("invalid", "fenced-lock", acquire(1, 5), release, acquire(2, 5))
expect("valid", "lock", acquire(1, True), release, acquire(2, True))
expect("invalid", "lock", acquire(1, True), acquire(1, True))
expect("valid", "reentrant-lock", acquire(1, True), release, acquire(2, True), acquire(2, True))

expect("unknown", "default-value", ("scan", None, "ok", []))
for invariant, function, legal, illegal in [
    ("atomic-view", "view", [1, 2, 2], [1, 2, 1]),
    ("repeatable-read", "reread", [3, 3], [3, None]),
    ("bank", "balances", [101, -1], [100, 1]),
    ("insert-order", "find-parts", [False, True], [True, False]),
    ("write-isolation", "cells", [3, -3], [3, 4]),
    ("write-isolation", "cells", [None, None], [1, None]),
    ("default-value", "scan", [0], [0, None]),
]:
    expect("valid", invariant, (function, None, "ok", legal))
    expect("invalid", invariant, (function, None, "ok", illegal))
    expect("unknown", invariant, (function, None, "info", None))


def lists(*steps: list[Any], outcome: str = "ok") -> Call:
    return ("txn", [[f, k, None if f == "r" else v] for f, k, v in steps], outcome, steps)


ydb, seven, eight = "ydb-serializable", ["append", 1, 7], ["append", 1, 8]
expect("valid", ydb, lists(seven), lists(eight), lists(["r", 1, [7, 8]]))
expect("invalid", ydb, lists(seven), lists(eight), lists(["r", 1, [8, 7]]))
expect("invalid", ydb, lists(seven), lists(["r", 1, []]))
# Two reads may see a transaction against real time, unless they share a list.
both = lists(seven, ["append", 2, 8], outcome="info")
expect("valid", ydb, both, lists(["r", 1, [7]]), lists(["r", 2, []]))
expect("invalid", ydb, both, lists(["r", 1, [7]], ["r", 3, []]), lists(["r", 2, []], ["r", 3, []]))


def expect_levels(allowed: str, *calls: Call) -> None:
    """`allowed` has a + or - for each of LEVELS."""
    for level, sign in zip(LEVELS, allowed, strict=True):
        expect("valid" if sign == "+" else "invalid", f"closed-{level}", *calls)


# Row 1 is updated from 1 to 2, row 2 is deleted, and row 3 is inserted with the value 3.
update, delete, insert = (["change", it] for it in (1, 2, 3))
expect_levels("+++++++", txn([delete], None), txn([["row", 2]], []))
# A stale read, a garbage read, a missed own write, an aborted read and a fractured read.
expect_levels("+++++--", txn([delete], None), txn([["row", 2]], [[2, 0]]))
expect_levels("-------", txn([["row", 1]], [[1, 9]]))
expect_levels("-------", txn([insert, ["row", 3]], None, []))
expect_levels("+------", txn([insert], outcome="fail"), txn([["row", 3]], [[3, 3]]))
fractured = txn([["row", 2], ["row", 3]], [], [])
expect_levels("++-----", txn([delete, insert], outcome="info"), fractured)
# Circular information flow, and write skew on items and on predicates.
expect_levels("+------", txn([delete, ["row", 3]], None, [[3, 3]]), txn([insert, ["row", 2]], None, []))
expect_levels("++-+---", txn([update, ["row", 3]], None, []), txn([insert, ["row", 1]], None, [[1, 1]]))
expect_levels("++++---", txn([update, ["equal", 3]], None, []), txn([insert, ["equal", 2]], None, []))

assigns: list[Call] = [("assign", it, "ok", it) for it in ([1, 1], [1, 2])]
cases: list[tuple[str, list[Call], str, Any, list[Any]]] = [
    # The check, earlier calls, and the last call with a legal result and then illegal ones.
    ("monotonic", [("increment", 0, "ok", {"0": 2})], "counters", None, [{"0": 2}, {"0": 1}]),
    ("table-exists", [("create-table", None, "ok", None)], "insert", None, [True, "no-table"]),
    ("materialized-view", assigns, "view", None, [[[1, 2]], [[1, 1]], [], [[1, 2], [2, 3]]]),
    ("batch-return", [], "batch", [{"row": 4}, {"row": 2}], [[None, 2], [2, 4], [4]]),
]
for analysis, earlier, function, argument, results in cases:
    for index, result in enumerate(results):
        expect("invalid" if index else "valid", analysis, *earlier, (function, argument, "ok", result))

answer: Call = ("read", None, "ok", [1])
expect("valid", "recovered", ("add", 1, "info", 1), answer, answer, answer, ("add", 2, "fail", 2))
expect("invalid", "recovered", answer, ("add", 2, "info", 2), answer)
expect("invalid", "recovered", answer, ("read", None, "fail", None))
