"""Drives SQLite through APSW, with a write-ahead log that each commit syncs."""

import apsw
from commits import Engine, Rows, main


class Sqlite(Engine):
    def __init__(self) -> None:
        self.db = apsw.Connection("db")
        self.db.pragma("synchronous", "FULL")
        self.db.pragma("journal_mode", "WAL")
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


main(Sqlite)
