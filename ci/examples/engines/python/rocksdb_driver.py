"""Drives RocksDB through rocksdict, with synchronous batches."""

import rocksdict
from commits import Engine, Rows, main


class RocksDb(Engine):
    def __init__(self) -> None:
        self.db = rocksdict.Rdict(".", rocksdict.Options(raw_mode=True))

    def read(self) -> Rows:
        return dict(self.db.items())

    def commit(self, rows: Rows) -> None:
        batch = rocksdict.WriteBatch(raw_mode=True)
        for key, value in rows.items():
            batch.put(key, value)
        options = rocksdict.WriteOptions()
        options.sync = True
        self.db.write(batch, options)

    def maintain(self) -> None:
        self.db.compact_range(None, None)

    def close(self) -> None:
        self.db.close()


main(RocksDb)
