"""The models and invariants that these suites need beyond schism's own checkers."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

State = dict[Any, Any]

# The permits of a semaphore, and how often an owner may hold a reentrant lock.
HOLDS_MAX = 2
BANK_TOTAL = 100


@dataclass(eq=False)
class Operation:
    """`start` and `end` are lines of the history. An indeterminate operation never ends."""

    name: str
    argument: Any
    start: int
    node: str
    end: float = math.inf
    result: Any = None

    @property
    def is_ok(self) -> bool:
        return self.end < math.inf


class Model(NamedTuple):
    # Changes the state, and returns whether the operation can have had its result there.
    apply: Callable[[State, Operation], bool]
    must_precede: Callable[[Operation, Operation], bool]


def transaction(table: State, operation: Operation) -> bool:
    """The result has one member for each step that reads."""
    reads: list[object] = []
    for step in operation.argument:
        match step:
            case ["append", key, element]:
                table[key] = (*table.get(key, ()), element)
            case ["list", key]:
                reads.append(list(table.get(key, ())))
            case ["put", row, value]:
                table[row] = value
            case ["get", row]:
                reads.append(table.get(row))
            case _:
                raise ValueError(f"unknown step {step}")
    if not operation.is_ok or not reads:
        return True
    # An empty list may be null.
    return all(a == b or (a, b) == ([], None) for a, b in zip(reads, operation.result, strict=True))


def semaphore(holds: State, operation: Operation) -> bool:
    """`acquire` and `release` take an owner, and return false if they were refused."""
    if operation.result is not False:
        change = 1 if operation.name == "acquire" else -1
        holds[operation.argument] = holds.get(operation.argument, 0) + change
    return all(it >= 0 for it in holds.values()) and sum(holds.values()) <= HOLDS_MAX


def owned_lock(lock: State, operation: Operation, *, holds: int, fenced: bool) -> bool:
    """A fenced `acquire` returns a token, which increases unless the owner already has the lock."""
    if operation.result is False:
        return True
    depth = lock.get("depth", 0)
    if depth and lock["owner"] != operation.argument:
        return False
    if not depth:
        lock.update(owner=operation.argument, token=None)
    has_token = fenced and operation.name == "acquire" and operation.is_ok
    if has_token and type(operation.result) is not int:
        raise ValueError(f"the acquire of line {operation.start} returned no token")
    if has_token and operation.result != lock["token"]:
        if lock["token"] is not None or operation.result <= lock.get("highest", -math.inf):
            return False
        lock["token"] = lock["highest"] = operation.result
    lock["depth"] = depth + (1 if operation.name == "acquire" else -1)
    return lock["depth"] in range(holds + 1)


def in_real_time(first: Operation, second: Operation) -> bool:
    return first.end < second.start


MODELS = {
    "serializable": Model(transaction, lambda _first, _second: False),
    "strict-serializable": Model(transaction, in_real_time),
    "semaphore": Model(semaphore, in_real_time),
    "lock": Model(partial(owned_lock, holds=1, fenced=False), in_real_time),
    "fenced-lock": Model(partial(owned_lock, holds=1, fenced=True), in_real_time),
    "reentrant-lock": Model(partial(owned_lock, holds=HOLDS_MAX, fenced=False), in_real_time),
    "reentrant-fenced-lock": Model(partial(owned_lock, holds=HOLDS_MAX, fenced=True), in_real_time),
}

# The operation, a condition on its result, and what a violation means.
INVARIANTS: dict[str, tuple[str, Callable[[Any], bool], str]] = {
    "atomic-view": (
        "view",
        lambda counts: counts == sorted(counts),
        "A transaction saw an increment of both rows in one row, and then missed it in the other.",
    ),
    "repeatable-read": (
        "reread",
        lambda values: values[0] == values[1],
        "A transaction read two values from a column that it had not changed.",
    ),
    "bank": (
        "balances",
        lambda balances: None not in balances and sum(balances) == BANK_TOTAL,
        "A read showed a null balance or a wrong total.",
    ),
    "insert-order": (
        "find-parts",
        lambda found: found == sorted(found),
        "A client found a row, and then missed one that had been inserted before it.",
    ),
    "write-isolation": (
        "cells",
        lambda values: len({it and abs(it) for it in values}) == 1,
        "A read mixed the cells of different writes.",
    ),
    "default-value": (
        "scan",
        lambda values: None not in values,
        "A column with a default value was null.",
    ),
}
