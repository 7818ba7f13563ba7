"""Drives ZODB with a FileStorage."""

import ZODB
from commits import Engine, Rows, main


class Zodb(Engine):
    def __init__(self) -> None:
        self.db = ZODB.DB("Data.fs")

    def read(self) -> Rows:
        with self.db.transaction() as connection:
            return dict(connection.root())

    def commit(self, rows: Rows) -> None:
        with self.db.transaction() as connection:
            connection.root().update(rows)

    def maintain(self) -> None:
        self.db.pack()

    def close(self) -> None:
        self.db.close()


main(Zodb)
