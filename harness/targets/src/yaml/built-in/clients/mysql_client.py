"""A client for MySQL, MariaDB and Galera. Each operation is one transaction, and is never retried."""

from __future__ import annotations

import argparse
import contextlib
import functools
import sys
import time
from collections.abc import Iterator
from typing import Any

from adapter import (
    ABORTED,
    CONFLICT,
    LOGIN,
    MISMATCH,
    Client,
    Definite,
    Message,
    driver,
    serve,
)

PACKAGE = "'pymysql[rsa]'"

with driver(PACKAGE):
    import pymysql  # type: ignore[import-untyped, unused-ignore]

# Galera also reports a failed certification with this error.
DEADLOCK = 1213
UNKNOWN_DATABASE = 1049

COLUMNS = "(id VARBINARY(255) PRIMARY KEY, number BIGINT, list TEXT, KEY (number))"
SCHEMA = f"CREATE TABLE IF NOT EXISTS item {COLUMNS}"


def log_in(host: str, port: int, timeout: float) -> Any:
    try:
        return pymysql.connect(
            host=host,
            port=port,
            user=LOGIN.get("user", "schism"),
            # The driver would encode a string as Latin-1.
            password=LOGIN.get("password", "").encode(),
            ssl_disabled=True,
            autocommit=True,
            # An update then counts the rows that match, even if it leaves them unchanged.
            client_flag=pymysql.constants.CLIENT.FOUND_ROWS,
            connect_timeout=timeout,
            read_timeout=timeout,
            write_timeout=timeout,
        )
    except RuntimeError as error:
        # MySQL asks for RSA only if it has not cached the password, so perhaps only after a restart.
        if "cryptography" not in str(error):
            raise
        raise ImportError(f"{error}; install it with: python3 -m pip install {PACKAGE}") from error


class MySql(Client):
    def __init__(self, host: str, port: int, timeout: float, has_replicas: bool = False) -> None:
        self.connection = log_in(host, port, timeout)
        self.cursor = self.connection.cursor()
        self.isolation = ""
        self.is_replica = False
        if has_replicas:
            self.detect_replica()
        self.open_database()

    def detect_replica(self) -> None:
        """`read_only` cannot tell: images leave it off, and it does not apply to root."""
        try:
            self.is_replica = self.cursor.execute("SHOW REPLICA STATUS") > 0
        except pymysql.ProgrammingError:
            self.is_replica = self.cursor.execute("SHOW SLAVE STATUS") > 0

    def open_database(self) -> None:
        """Creates the database if it is missing. A replica must receive it."""
        database = LOGIN.get("database", "schism")
        try:
            self.connection.select_db(database)
        except pymysql.Error as error:
            if error.args[0] != UNKNOWN_DATABASE or self.is_replica:
                raise
            self.cursor.execute(f"CREATE DATABASE IF NOT EXISTS `{database.replace('`', '``')}`")
            self.connection.select_db(database)

    def open_table(self) -> None:
        if not self.is_replica and not self.cursor.execute("SHOW TABLES LIKE 'item'"):
            self.cursor.execute(SCHEMA)

    def is_connected(self) -> bool:
        # Schism then moves the client to the next node.
        return not self.is_replica

    def close(self) -> None:
        self.connection.close()

    @contextlib.contextmanager
    def transaction(self, request: Message) -> Iterator[None]:
        if self.is_replica and request["type"] != "read_replica":
            raise Definite("it is a replica")
        # One statement on one row needs no more, and a multi-primary group refuses SERIALIZABLE.
        default = "serializable" if request["type"] in ("txn", "transfer") else "repeatable-read"
        isolation = request.get("isolation", default).replace("-", " ")
        is_commit_sent = False
        try:
            if isolation != self.isolation:
                self.cursor.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {isolation}")
                self.isolation = isolation
            self.connection.begin()
            yield
            is_commit_sent = True
            self.connection.commit()
        except Definite:
            self.connection.rollback()
            raise
        except pymysql.Error as error:
            is_conflict = error.args[0] == DEADLOCK
            # An indeterminate result also makes schism replace a lost connection.
            if not self.connection.open or (is_commit_sent and not is_conflict):
                raise
            # Most errors undo only their statement, and the next BEGIN would commit the others.
            self.connection.rollback()
            raise Definite(error, CONFLICT if is_conflict else ABORTED) from error

    def get(self, key: str, default: int | None = None) -> Any:
        self.cursor.execute("SELECT number, list FROM item WHERE id = %s", [key])
        number, elements = self.cursor.fetchone() or (default, None)
        return [int(it) for it in elements.split(",")] if elements else number

    def select(self, prefix: str, value: int) -> list[int]:
        query = "SELECT id FROM item WHERE number = %s AND LOCATE(%s, id) = 1"
        self.cursor.execute(query, [value, prefix])
        return [int(key.rpartition(b"/")[2]) for (key,) in self.cursor.fetchall()]

    def upsert(self, key: str, column: str, value: int, update: str) -> None:
        insert = f"INSERT INTO item (id, {column}) VALUES (%s, %s)"
        self.cursor.execute(
            f"{insert} ON DUPLICATE KEY UPDATE {column} = {update}", [key, value, value]
        )

    def put(self, key: str, value: int) -> None:
        self.upsert(key, "number", value, "%s")

    def push(self, key: str, value: int) -> None:
        self.upsert(key, "list", value, "CONCAT(list, ',', %s)")

    def read(self, request: Message) -> Message:
        with self.transaction(request):
            return {"value": self.get(request["key"])}

    read_replica = counter_read = read

    def write(self, request: Message) -> None:
        with self.transaction(request):
            self.put(request["key"], request["value"])

    def delete(self, request: Message) -> None:
        with self.transaction(request):
            self.cursor.execute("DELETE FROM item WHERE id = %s", [request["key"]])

    def cas(self, request: Message) -> None:
        update = "UPDATE item SET number = %(to)s WHERE id = %(key)s AND number = %(from)s"
        with self.transaction(request):
            matched = self.cursor.execute(update, request)
        if not matched:
            raise Definite("the key has another value", MISMATCH)

    def add(self, request: Message) -> None:
        with self.transaction(request):
            self.push(request["key"], request["value"])

    def counter_add(self, request: Message) -> None:
        with self.transaction(request):
            self.upsert(request["key"], "number", request["value"], "number + %s")

    def txn(self, request: Message) -> Message:
        with self.transaction(request):
            for step in request["txn"]:
                action, key = step[0], f"{request['key']}/{step[1]}"
                if action == "r":
                    step[2] = self.get(key)
                elif action == "select":
                    step[2] = self.select(f"{request['key']}/", step[1])
                else:
                    {"w": self.put, "append": self.push}[action](key, step[2])
        return {"txn": request["txn"]}

    def transfer(self, request: Message) -> None:
        with self.transaction(request):
            for side, sign in ("from", -1), ("to", 1):
                key = f"{request['key']}/{request[side]}"
                balance = self.get(key, request["initial_balance"]) + sign * request["amount"]
                if balance < 0:
                    raise Definite("insufficient funds", ABORTED)
                self.put(key, balance)


def connect(host: str, port: int, timeout: float, has_replicas: bool = False) -> MySql:
    client = MySql(host, port, timeout, has_replicas)
    client.open_table()
    return client


def create_table(host: str, port: str) -> None:
    connect(host, int(port), 60).close()


def await_ready(host: str, port: str) -> None:
    """Exits with an error unless the server soon answers and, with Galera, has caught up."""
    deadline = time.monotonic() + 2
    while time.monotonic() < deadline:
        try:
            with contextlib.closing(MySql(host, int(port), 2)) as client:
                client.cursor.execute("SHOW STATUS LIKE 'wsrep_local_state_comment'")
                _, state = client.cursor.fetchone() or (None, "Synced")
        except pymysql.Error as error:
            state = error
        if state == "Synced":
            return
        time.sleep(0.25)
    sys.exit(f"not ready: {state}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--setup", nargs=2, metavar=("HOST", "PORT"), help="create the table")
    parser.add_argument("--ready", nargs=2, metavar=("HOST", "PORT"), help="check a server")
    parser.add_argument("--replicas", action="store_true", help="use replicas only for final reads")
    options = parser.parse_args()
    if options.setup:
        create_table(*options.setup)
    elif options.ready:
        await_ready(*options.ready)
    else:
        serve(functools.partial(connect, has_replicas=options.replicas))
