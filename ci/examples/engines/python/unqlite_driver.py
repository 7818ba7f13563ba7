"""Drives UnQLite with explicit transactions."""

import unqlite
from commits import Engine, Rows, main


class UnQLite(Engine):
    def __init__(self) -> None:
        self.db = unqlite.UnQLite("db")

    def read(self) -> Rows:
        # A lookup reports a failed recovery, whereas a cursor just finds no rows.
        self.db.exists("0")
        return {key.encode(): value for key, value in self.db.items()}

    def commit(self, rows: Rows) -> None:
        with self.db.transaction():
            self.db.update(rows)

    def close(self) -> None:
        self.db.close()


main(UnQLite)
