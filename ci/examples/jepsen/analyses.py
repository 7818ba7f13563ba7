"""The checks of the MySQL suites. An analysis returns a counterexample, or an empty list."""

import math
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from graphlib import CycleError, TopologicalSorter
from itertools import permutations
from typing import Any


@dataclass(eq=False)
class Operation:
    """`start` and `end` are lines of the history. An indeterminate operation never ends."""

    name: str
    argument: Any
    start: int
    end: float = math.inf
    result: Any = None

    @property
    def is_ok(self) -> bool:
        return self.end < math.inf


History = list[Operation]
# The first operation must precede the second, for the reason between them.
Edge = tuple[Operation, str, Operation]

ROWS = range(1, 61)
# The dependencies that may form no cycle. A row changes only once, so there is no `ww`.
LEVELS = {
    "read-uncommitted": [],
    "read-committed": ["wr"],
    "repeatable-read": ["wr", "rw"],
    "snapshot-isolation": ["wr", "rw", "rw-predicate"],
    "serializable": ["wr", "rw", "rw-predicate"],
    "strong-snapshot-isolation": ["wr", "rw", "rw-predicate", "real-time"],
    "strict-serializable": ["wr", "rw", "rw-predicate", "real-time"],
}


def find_cycle(edges: Iterable[Edge], *, has_snapshots: bool = False) -> History:
    """With snapshots, a transaction starts before it commits, which permits adjacent `rw` edges."""
    start, commit = 0, int(has_snapshots)
    graph: TopologicalSorter[tuple[Operation, int]] = TopologicalSorter()
    for first, kind, second in edges:
        tail, head = (start, commit) if kind.startswith("rw") else (commit, start)
        if first is not second:
            graph.add((second, head), (first, tail))
        if has_snapshots:
            graph.add((first, commit), (first, start))
    try:
        graph.prepare()
    except CycleError as error:
        return list(dict.fromkeys(operation for operation, _ in error.args[1]))
    return []


def real_time_edges(history: History) -> list[Edge]:
    return [(a, "real-time", b) for a, b in permutations(history, 2) if a.end < b.start]


def versions(row: int) -> tuple[int | None, int | None]:
    """Returns a row's value before and after its only change: an insert, update or delete."""
    old, new = row % 2, 2 + row // 2
    return [(None, new), (old, new), (old, None)][row % 3]


def selected(step: list[Any], row: int, value: int | None) -> list[int]:
    """Returns what a read yields for this version of a row."""
    if value is None:
        return []
    attribute = {"row": row, "equal": value, "parity": value % 2, "all": step[1]}[step[0]]
    return [value] if attribute == step[1] else []


def observations(txn: Operation) -> Iterator[tuple[str, int, bool, bool]]:
    """Yields each read's action with each row, and whether its old and new versions fit."""
    for index, (step, rows) in enumerate(zip(txn.argument, txn.result, strict=True)):
        if step[0] == "change":
            continue
        for row in {*ROWS, *(it for it, _ in rows)}:
            found = [value for it, value in rows if it == row]
            old, new = (row in ROWS and selected(step, row, it) == found for it in versions(row))
            before, after = txn.argument[:index], txn.argument[index:]
            change = ["change", row]
            yield step[0], row, old and change not in before, new and change not in after


def closed_predicate(history: History, level: str) -> History:
    """Each row has two known versions, so even its absence can show which one a read saw."""
    writers = {row: it for it in history for action, row in it.argument if action == "change"}
    edges = real_time_edges(history)
    for reader in (it for it in history if it.is_ok):
        for action, row, old, new in observations(reader):
            if not old and not (new and (row in writers or level == "read-uncommitted")):
                return [reader]
            if row in writers and old != new:
                kind = "rw" if action == "row" else "rw-predicate"
                edges.append((reader, kind, writers[row]) if old else (writers[row], "wr", reader))
    edges = [it for it in edges if it[1] in LEVELS[level]]
    return find_cycle(edges, has_snapshots="snapshot" in level)


# The check, and what a counterexample means.
ANALYSES: dict[str, tuple[Callable[[History], History], str]] = {
    f"closed-{it}": (partial(closed_predicate, level=it), f"These reads violate {it}.")
    for it in LEVELS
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
}
