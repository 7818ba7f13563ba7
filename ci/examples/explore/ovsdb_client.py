"""Runs registers on OVSDB, over JSON-RPC (RFC 7047). Each request is sent once.

With `--reads=quorum`, a read also changes a row, which takes it through the Raft log. With
`--reads=leader`, it is a read-only transaction on a server that reports being the leader both
before and after it.
"""

from __future__ import annotations

import argparse
import functools
import json
import random
import socket
from typing import Any

from adapter import Client, Definite, Message, serve


def select(key: str) -> Message:
    return {"op": "select", "table": "entry", "where": [["key", "==", key]]}


def replace(key: str, value: int) -> list[Message]:
    insert = {"op": "insert", "table": "entry", "row": {"key": key, "value": value}}
    return [{**select(key), "op": "delete"}, insert, {"op": "commit", "durable": True}]


class Ovsdb(Client):
    def __init__(self, reads: str, host: str, port: int, timeout: float) -> None:
        self.reads = reads
        self.socket = socket.create_connection((host, port), timeout)
        self.buffer = ""
        self.awaits_reply = False

    def send(self, **message: object) -> None:
        self.socket.sendall(json.dumps(message).encode())

    def receive(self) -> Any:
        """Returns the next message. Messages have no delimiter."""
        while True:
            try:
                message, end = json.JSONDecoder().raw_decode(self.buffer)
            except ValueError:
                if not (data := self.socket.recv(65536)):
                    raise ConnectionError("connection closed") from None
                self.buffer += data.decode()
            else:
                self.buffer = self.buffer[end:]
                return message

    def transact(self, database: str, *operations: Message) -> Any:
        """Returns the result of the first operation."""
        self.awaits_reply = True
        self.send(id=0, method="transact", params=[database, *operations])
        while (reply := self.receive()).get("method") == "echo":
            self.send(id=reply["id"], result=reply["params"], error=None)
        self.awaits_reply = False
        for part in [reply, *(reply.get("result") or [])]:
            if part.get("error"):
                raise OSError(part)
        return reply["result"][0]

    def query(self, database: str, *operations: Message) -> Any:
        """Returns the first row, or {}, of a transaction that changes no register."""
        try:
            return next(iter(self.transact(database, *operations)["rows"]), {})
        except OSError as error:
            raise Definite(error) from error

    def require_leader(self) -> None:
        where = [["name", "==", "test"], ["leader", "==", True], ["connected", "==", True]]
        status = {"op": "select", "table": "Database", "where": where, "columns": ["name"]}
        if not self.query("_Server", status):
            raise Definite("not the leader")

    def read(self, request: Message) -> Message:
        if self.reads == "quorum":
            barrier = replace("barrier", random.getrandbits(62))
            return {"value": self.query("test", select(request["key"]), *barrier).get("value")}
        self.require_leader()
        reply = self.read_replica(request)
        self.require_leader()
        return reply

    def read_replica(self, request: Message) -> Message:
        return {"value": self.query("test", select(request["key"])).get("value")}

    def write(self, request: Message) -> None:
        self.transact("test", *replace(request["key"], request["value"]))

    def is_connected(self) -> bool:
        return not self.awaits_reply

    def close(self) -> None:
        self.socket.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--reads", choices=["quorum", "leader"], default="quorum")
    serve(functools.partial(Ovsdb, parser.parse_args().reads))
