"""Drives Turso. The variable SYNCHRONOUS sets the pragma of that name."""

import os

import turso
from commits import Engine, Rows, main


class Turso(Engine):
    def __init__(self) -> None:
        self.db = turso.connect("db", isolation_level=None)
        self.db.execute("PRAGMA synchronous = " + os.environ.get("SYNCHRONOUS", "FULL"))
        self.db.execute("CREATE TABLE IF NOT EXISTS t (k BLOB PRIMARY KEY, v BLOB)")

    def read(self) -> Rows:
        return dict(self.db.execute("SELECT k, v FROM t").fetchall())

    def commit(self, rows: Rows) -> None:
        self.db.execute("BEGIN")
        self.db.executemany("INSERT OR REPLACE INTO t VALUES (?, ?)", list(rows.items()))
        self.db.execute("COMMIT")

    def maintain(self) -> None:
        self.db.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()

    def close(self) -> None:
        self.db.close()


main(Turso)
