"""The workload and the check that all drivers share.

    DRIVER commit DIRECTORY COUNT    makes COUNT more commits, and prints the number of each
    DRIVER check DIRECTORY           compares the database with the numbers on standard input

The contents of a commit follow from its number, which it stores under key 0. So the check can compute every row that
the database must have, and notices lost commits, partial commits and changed values.
"""

import os
import sys
from abc import ABC, abstractmethod

Rows = dict[bytes, bytes]

# The `corruption-exit-code` of the tests.
ENGINE_FAILED = 3
# Values fit in a sector, span sectors, or span pages.
VALUE_BYTES = [30, 1500, 6000]


class Engine(ABC):
    """A storage engine under test. Its constructor opens, recovers or creates a database in the current directory."""

    @abstractmethod
    def read(self) -> Rows:
        """Returns all rows."""

    @abstractmethod
    def commit(self, rows: Rows) -> None:
        """Writes the rows atomically and durably."""

    def maintain(self) -> None:
        """Runs a checkpoint or a compaction, if the engine has one."""

    @abstractmethod
    def close(self) -> None:
        """Shuts the database down cleanly."""


def changes(number: int) -> Rows:
    """Returns the rows that a commit writes: its number, an overwrite and a new row."""
    value = b"%02d" % number * (VALUE_BYTES[number % len(VALUE_BYTES)] // 2)
    return {b"0": b"%d" % number, b"%d" % ((number + 1) // 2): value, b"%d" % number: value}


def last_commit(rows: Rows) -> int:
    value = rows.get(b"0", b"")
    return int(value) if value.isdigit() and len(value) < 4 else 0


def commit(open_engine: type[Engine], count: int) -> None:
    engine = open_engine()
    last = last_commit(engine.read())
    for step in range(1, count + 1):
        engine.commit(changes(last + step))
        print(last + step, flush=True)
        if step % 3 == 0:
            engine.maintain()
        if step % 5 == 0:
            engine.close()
            engine = open_engine()
    engine.close()


def check(engine: Engine) -> None:
    acknowledged = max(map(int, sys.stdin), default=0)
    rows = engine.read()
    last = last_commit(rows)
    if rows != {key: value for number in range(1, last + 1) for key, value in changes(number).items()}:
        sys.exit(f"wrong data: the rows are not those of commit {last}")
    if last < acknowledged:
        sys.exit(f"lost commits: found {last} of {acknowledged}")
    engine.close()


def main(open_engine: type[Engine]) -> None:
    try:
        match sys.argv[1:]:
            case ["commit", directory, count]:
                os.chdir(directory)
                commit(open_engine, int(count))
            case ["check", directory]:
                os.chdir(directory)
                check(open_engine())
            case _:
                sys.exit(__doc__)
    except Exception as error:  # noqa: BLE001 (each engine has its own exceptions)
        print(f"{type(error).__name__}: {error}", file=sys.stderr)
        sys.exit(ENGINE_FAILED)
