"""Drives DuckDB with one thread."""

import duckdb
from commits import Engine, Rows, main


class DuckDb(Engine):
    def __init__(self) -> None:
        self.db = duckdb.connect("db", config={"threads": 1})
        self.db.execute("CREATE TABLE IF NOT EXISTS t (k BLOB PRIMARY KEY, v BLOB)")

    def read(self) -> Rows:
        return dict(self.db.execute("SELECT k, v FROM t").fetchall())

    def commit(self, rows: Rows) -> None:
        self.db.execute("BEGIN")
        self.db.executemany("INSERT OR REPLACE INTO t VALUES (?, ?)", list(rows.items()))
        self.db.execute("COMMIT")

    def maintain(self) -> None:
        self.db.execute("CHECKPOINT")

    def close(self) -> None:
        self.db.close()


main(DuckDb)
