"""Checks that need no search. Each returns the operations of a counterexample, or an empty list."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise, permutations, product
from typing import Any

from models import Operation, in_real_time

History = list[Operation]
# The first operation must precede the second, for the reason between them.
Edge = tuple[Operation, str, Operation]

ROWS = range(1, 61)
TAIL_OPERATIONS = 3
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
    return [(a, "real-time", b) for a, b in permutations(history, 2) if in_real_time(a, b)]


def ydb_serializable(history: History) -> History:
    """Adds real-time order within each list. Schism's `serializable` finds impossible reads."""
    writers: dict[int, dict[int, Operation]] = defaultdict(dict)
    reads: dict[int, list[tuple[Operation, list[int]]]] = defaultdict(list)
    for txn in (it for it in history if it.name == "txn"):
        for action, key, value in txn.result or txn.argument:
            if action == "append":
                writers[key][value] = txn
            else:
                reads[key].append((txn, value or []))
    edges: list[Edge] = []
    for key in sorted({*writers, *reads}):
        appends = writers[key]
        edges += real_time_edges([*appends.values(), *(txn for txn, _ in reads[key])])
        for reader, elements in (it for it in reads[key] if it[0].is_ok):
            seen = [appends[it] for it in elements if it in appends]
            unseen = [txn for it, txn in appends.items() if it not in elements]
            edges += [(a, "ww", b) for a, b in pairwise(seen)]
            edges += [(it, "wr", reader) for it in seen] + [(reader, "rw", it) for it in unseen]
    return find_cycle(edges)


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


def monotonic(history: History) -> History:
    """Each result maps counters to values, which must grow in one order that fits real time."""
    history = [it for it in history if it.is_ok]
    return find_cycle(real_time_edges(history) + [
        (a, "value", b)
        for a, b in permutations(history, 2)
        if any(value < b.result.get(key, value) for key, value in a.result.items())
    ])


def table_exists(history: History) -> History:
    creations = [it for it in history if it.name == "create-table"]
    misses = [it for it in history if it.result == "no-table"]
    return next(([a, b] for a, b in product(creations, misses) if in_real_time(a, b)), [])


def materialized_view(history: History) -> History:
    """`assign` takes a row and a value, and `view` returns such pairs, none of them outdated."""
    assigns = [it for it in history if it.name == "assign"]
    for view in (it for it in history if it.name == "view" and it.is_ok):
        sources = [it for it in assigns if it.argument in view.result and it.start < view.end]
        if len(sources) != len(view.result):
            return [view]
        shown = {it.argument[0]: it for it in sources}
        for assign in (it for it in assigns if in_real_time(it, view)):
            source = shown.get(assign.argument[0])
            if source is None or in_real_time(source, assign):
                return [assign, view]
    return []


def batch_return(history: History) -> History:
    """A batch returns the row, or null, of each of its updates in order."""
    for batch in (it for it in history if it.is_ok):
        pairs = zip(batch.argument, batch.result, strict=False)
        is_misplaced = any(row not in (None, update["row"]) for update, row in pairs)
        if is_misplaced or len(batch.argument) != len(batch.result):
            return [batch]
    return []


def recovered(history: History) -> History:
    """Takes the operations of all keys. The last ones of each node must have had an answer."""
    nodes: dict[str, History] = defaultdict(list)
    for operation in sorted(history, key=lambda it: it.start):
        nodes[operation.node].append(operation)
    return [it for sent in nodes.values() for it in sent[-TAIL_OPERATIONS:] if not it.is_ok]


# The check, and what a counterexample means.
ANALYSES: dict[str, tuple[Callable[[History], History], str]] = {
    "ydb-serializable": (ydb_serializable, "Dependencies and real time by list form a cycle."),
    "monotonic": (monotonic, "Counter values and real time form a cycle."),
    "table-exists": (table_exists, "An insert did not find a table that had been created."),
    "materialized-view": (materialized_view, "A view had a missing, outdated or unwritten row."),
    "batch-return": (batch_return, "The results of a batch do not correspond to its updates."),
    "recovered": (recovered, "A node left one of its last operations unanswered."),
    **{
        f"closed-{it}": (partial(closed_predicate, level=it), f"These reads violate {it}.")
        for it in LEVELS
    },
}
