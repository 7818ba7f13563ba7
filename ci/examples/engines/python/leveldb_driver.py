"""Drives LevelDB through plyvel, with synchronous batches."""

import plyvel
from commits import Engine, Rows, main


class LevelDb(Engine):
    def __init__(self) -> None:
        self.db = plyvel.DB(".", create_if_missing=True)

    def read(self) -> Rows:
        return dict(self.db.iterator())

    def commit(self, rows: Rows) -> None:
        batch = self.db.write_batch(sync=True)
        for key, value in rows.items():
            batch.put(key, value)
        batch.write()

    def maintain(self) -> None:
        self.db.compact_range(start=b"0", stop=b"z")

    def close(self) -> None:
        self.db.close()


main(LevelDb)
