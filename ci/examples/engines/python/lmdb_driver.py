"""Drives LMDB with its default durability."""

import lmdb
from commits import Engine, Rows, main


class Lmdb(Engine):
    def __init__(self) -> None:
        self.db = lmdb.open(".")

    def read(self) -> Rows:
        with self.db.begin() as transaction:
            return dict(transaction.cursor())

    def commit(self, rows: Rows) -> None:
        with self.db.begin(write=True) as transaction:
            transaction.cursor().putmulti(rows.items())

    def close(self) -> None:
        self.db.close()


main(Lmdb)
