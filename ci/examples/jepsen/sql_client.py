"""Adds the operations of the MySQL suites to the built-in MySQL client.

`sql_client.py ISOLATION` serves them at that level, and `sql_client.py HOST PORT` creates the tables.
"""

import random
import sys
import time
from typing import Any

from adapter import NOT_SUPPORTED, Definite, Message, serve
from analyses import ROWS, versions
from mysql_client import SCHEMA, MySql

TABLE = "cell (db VARBINARY(64), id INT, value INT, touches INT DEFAULT 0, PRIMARY KEY (db, id))"
CUSTOM = {"isolation": sys.argv[1]}
DELAY_SECONDS_MAX = 0.005
# These keys get their initial rows during the setup.
CLOSED_KEYS = [f"closed-predicate:{it}" for it in range(500)]
PREDICATES = {"row": "id = %s", "equal": "value = %s", "parity": "MOD(value, 2) = %s", "all": "%s"}


class Extended(MySql):  # type: ignore[misc, unused-ignore]
    def query(self, statement: str, *arguments: object) -> Any:
        # The delay makes transactions overlap.
        time.sleep(random.uniform(0, DELAY_SECONDS_MAX))
        self.cursor.execute(statement, arguments)
        return self.cursor.fetchall()

    def cell(self, db: str, row: int) -> Any:
        rows = self.query("SELECT value FROM cell WHERE db = %s AND id = %s", db, row)
        return rows[0][0] if rows else None

    def touch(self, db: str, row: int) -> None:
        self.query("UPDATE cell SET touches = touches + 1 WHERE db = %s AND id = %s", db, row)

    def upsert_cell(self, db: str, row: int, value: int, update: str) -> None:
        insert = "INSERT INTO cell (db, id, value) VALUES (%s, %s, %s)"
        self.query(f"{insert} ON DUPLICATE KEY UPDATE value = {update}", db, row, value, value)

    def set_cell(self, db: str, row: int, value: int | None) -> None:
        if value is None:
            self.query("DELETE FROM cell WHERE db = %s AND id = %s", db, row)
        else:
            self.upsert_cell(db, row, value, "%s")

    def step(self, db: str, action: str, operand: int) -> Any:
        if action == "change":
            return self.set_cell(db, operand, versions(operand)[1])
        select = f"SELECT id, value FROM cell WHERE db = %s AND {PREDICATES[action]}"
        return self.query(select, db, operand)

    def transact(self, request: Message) -> Message:
        if request["key"] not in CLOSED_KEYS:
            raise Definite("this key has no initial rows; extend CLOSED_KEYS", NOT_SUPPORTED)
        with self.transaction(CUSTOM):
            return {"value": [self.step(request["key"], *it) for it in request["value"]]}

    def assign(self, request: Message) -> None:
        with self.transaction(CUSTOM):
            self.set_cell(request["key"], 0, request.get("value"))

    erase = assign

    def increment(self, request: Message) -> None:
        with self.transaction(CUSTOM):
            for row in request["value"]:
                self.upsert_cell(request["key"], row, 1, "value + %s")

    def view(self, request: Message) -> Message:
        db = request["key"]
        with self.transaction(CUSTOM):
            before = self.cell(db, 0)
            self.touch(db, 1)
            return {"value": [it or 0 for it in (before, self.cell(db, 1), self.cell(db, 0))]}

    def reread(self, request: Message) -> Message:
        db = request["key"]
        with self.transaction(CUSTOM):
            before = self.cell(db, 0)
            self.touch(db, 0)
            return {"value": [before, self.cell(db, 0)]}


if sys.argv[2:]:
    cursor = MySql(sys.argv[1], int(sys.argv[2]), 60).cursor
    cursor.execute(f"CREATE TABLE IF NOT EXISTS {TABLE}")
    cells = [(db, row, versions(row)[0]) for db in CLOSED_KEYS for row in ROWS]
    initial = [it for it in cells if it[2] is not None]
    cursor.executemany("REPLACE INTO cell (db, id, value) VALUES (%s, %s, %s)", initial)
    cursor.execute(SCHEMA)
else:
    serve(Extended)
