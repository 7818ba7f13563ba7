"""Drives Samba's TDB with transactions."""

import os

import tdb
from commits import Engine, Rows, main


class Tdb(Engine):
    def __init__(self) -> None:
        self.db = tdb.open("db", flags=os.O_RDWR | os.O_CREAT)

    def read(self) -> Rows:
        return {key: self.db[key] for key in self.db}

    def commit(self, rows: Rows) -> None:
        self.db.transaction_start()
        for key, value in rows.items():
            self.db[key] = value
        self.db.transaction_commit()

    def maintain(self) -> None:
        self.db.repack()

    def close(self) -> None:
        self.db.close()


main(Tdb)
