"""Serves sets from an embedded storage engine, so that schism can crash it.

Requests and replies are JSON lines, in the form of schism's client protocol. To test another
engine, implement `Engine` and add it to `ENGINES`.
"""

import json
import socketserver
import sqlite3
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Protocol


class Engine(Protocol):
    def add(self, key: str, element: int) -> None:
        """Returns once the element is durable."""

    def read(self, key: str) -> list[int]: ...


class Sqlite:
    def __init__(self, data: Path) -> None:
        self.db = sqlite3.connect(data / "db", isolation_level=None, check_same_thread=False)
        # FULL, the default, does not sync the removal of the journal, which is the commit.
        self.db.execute("PRAGMA synchronous = EXTRA")
        self.db.execute("CREATE TABLE IF NOT EXISTS sets (key, element)")

    def add(self, key: str, element: int) -> None:
        self.db.execute("INSERT INTO sets VALUES (?, ?)", (key, element))

    def read(self, key: str) -> list[int]:
        return [row[0] for row in self.db.execute("SELECT element FROM sets WHERE key = ?", (key,))]


class Lmdb:
    def __init__(self, data: Path) -> None:
        import lmdb

        self.db = lmdb.open(str(data))

    def add(self, key: str, element: int) -> None:
        elements = json.dumps([*self.read(key), element])
        with self.db.begin(write=True) as transaction:
            transaction.put(key.encode(), elements.encode())

    def read(self, key: str) -> list[int]:
        with self.db.begin() as transaction:
            return list(json.loads(bytes(transaction.get(key.encode()) or b"[]")))


ENGINES: dict[str, Callable[[Path], Engine]] = {"sqlite": Sqlite, "lmdb": Lmdb}


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


def main() -> None:
    name, ip, port, data = sys.argv[1:]
    engine, lock = ENGINES[name](Path(data)), threading.Lock()

    class Connection(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            for request in map(json.loads, self.rfile):
                reply = {}
                with lock:
                    if request["type"] == "add":
                        engine.add(request["key"], request["value"])
                    else:
                        reply["value"] = engine.read(request["key"])
                self.wfile.write(json.dumps(reply).encode() + b"\n")

    Server((ip, int(port)), Connection).serve_forever()


if __name__ == "__main__":
    main()
