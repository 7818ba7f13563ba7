"""Tests that each checker accepts a legal history and rejects a similar illegal one."""

import json
from typing import Any

from analyses import LEVELS
from check import check, parse

# The name, argument, outcome and result of an operation.
Call = tuple[str, Any, str, Any]


def expect(verdict: str, checker: str, *calls: Call) -> None:
    lines = [
        json.dumps({"process": process, "key": "k:0", "f": name, "type": kind, "value": value})
        for process, (name, argument, outcome, result) in enumerate(calls)
        for kind, value in [("invoke", argument), (outcome, result)]
    ]
    assert check(checker, parse(lines, "k"))["verdict"] == verdict, (checker, calls)


def txn(steps: list[Any], *reads: Any, outcome: str = "ok") -> Call:
    return ("transact", steps, outcome, reads)


for invariant, function, legal, illegal in [
    ("atomic-view", "view", [1, 2, 2], [1, 2, 1]),
    ("repeatable-read", "reread", [3, 3], [3, None]),
]:
    expect("valid", invariant, (function, None, "ok", legal))
    expect("invalid", invariant, (function, None, "ok", illegal))
    expect("unknown", invariant, (function, None, "info", None))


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

expect("unknown", "closed-serializable", txn([update], None))
