"""Drives Kuzu with one thread."""

import kuzu
from commits import Engine, Rows, main


class Kuzu(Engine):
    def __init__(self) -> None:
        self.db = kuzu.Database("db", max_num_threads=1, buffer_pool_size=2**26, max_db_size=2**28)
        self.connection = kuzu.Connection(self.db)
        self.connection.execute("CREATE NODE TABLE IF NOT EXISTS t (k INT64 PRIMARY KEY, v STRING)")

    def read(self) -> Rows:
        rows = self.connection.execute("MATCH (n:t) RETURN n.k, n.v").get_all()
        return {str(key).encode(): str(value).encode() for key, value in rows}

    def commit(self, rows: Rows) -> None:
        self.connection.execute("BEGIN TRANSACTION")
        for key, value in rows.items():
            self.connection.execute("MERGE (n:t {k: $k}) SET n.v = $v", {"k": int(key), "v": value.decode()})
        self.connection.execute("COMMIT")

    def maintain(self) -> None:
        self.connection.execute("CHECKPOINT")

    def close(self) -> None:
        self.connection.close()
        self.db.close()


main(Kuzu)
