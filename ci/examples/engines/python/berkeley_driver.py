"""Drives a B-tree of Berkeley DB with transactions."""

from bsddb3 import db
from commits import Engine, Rows, main


class BerkeleyDb(Engine):
    def __init__(self) -> None:
        subsystems = db.DB_INIT_TXN | db.DB_INIT_LOG | db.DB_INIT_MPOOL
        self.environment = db.DBEnv()
        self.environment.set_lg_max(2**17)
        self.environment.open(".", subsystems | db.DB_CREATE | db.DB_RECOVER | db.DB_PRIVATE)
        self.db = db.DB(self.environment)
        # Berkeley DB requires that the disk writes a page atomically.
        self.db.set_pagesize(512)
        self.db.open("db", dbtype=db.DB_BTREE, flags=db.DB_CREATE | db.DB_AUTO_COMMIT)

    def read(self) -> Rows:
        return dict(self.db.items())

    def commit(self, rows: Rows) -> None:
        transaction = self.environment.txn_begin()
        for key, value in rows.items():
            self.db.put(key, value, txn=transaction)
        transaction.commit()

    def maintain(self) -> None:
        self.environment.txn_checkpoint()

    def close(self) -> None:
        self.db.close()
        self.environment.close()


main(BerkeleyDb)
