"""Drives libmdbx with its default durability."""

import mdbx
from commits import Engine, Rows, main


class Mdbx(Engine):
    def __init__(self) -> None:
        self.db = mdbx.Env(".")

    def read(self) -> Rows:
        with self.db.ro_transaction() as transaction, transaction.cursor(None) as cursor:
            return dict(cursor.iter())

    def commit(self, rows: Rows) -> None:
        transaction = self.db.rw_transaction()
        table = transaction.open_map()
        for key, value in rows.items():
            table.put(transaction, key, value)
        transaction.commit()

    def close(self) -> None:
        self.db.close()


main(Mdbx)
