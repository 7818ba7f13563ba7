"""Runs list-append transactions on the table of `dqlite-demo`, over dqlite's wire protocol.

The demo's HTTP interface has no transactions. A deposed leader may serve stale queries, as dqlite
documents, so each transaction also changes a row, which takes it through the Raft log.
"""

from __future__ import annotations

import socket
import struct
import uuid

from adapter import Client, Definite, Message, serve

# The body's length in words of eight bytes, and the message type.
HEADER = struct.Struct("<IB3x")
WORD = struct.Struct("<Q")
PROTOCOL_VERSION = 1
FAILURE, OPEN, EXEC_SQL, QUERY_SQL = 0, 3, 8, 9


def encode_text(text: str) -> bytes:
    data = text.encode()
    return data + bytes(WORD.size - len(data) % WORD.size)


def decode_text(data: bytes) -> str:
    return data.partition(b"\0")[0].decode()


class Dqlite(Client):
    def __init__(self, host: str, port: int, timeout: float) -> None:
        self.socket = socket.create_connection((host, port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.socket.makefile("rb")
        self.socket.sendall(WORD.pack(PROTOCOL_VERSION))
        self.is_open = False

    def call(self, kind: int, body: bytes) -> bytes:
        self.socket.sendall(HEADER.pack(len(body) // WORD.size, kind) + body)
        words, reply_kind = HEADER.unpack(self.receive(HEADER.size))
        reply = self.receive(words * WORD.size)
        if reply_kind == FAILURE:
            raise OSError(WORD.unpack_from(reply)[0], decode_text(reply[WORD.size :]))
        return reply

    def receive(self, length: int) -> bytes:
        if len(data := self.replies.read(length)) < length:
            raise ConnectionError("connection closed")
        return data

    def execute(self, sql: str) -> None:
        self.call(EXEC_SQL, WORD.pack(0) + encode_text(sql))

    def read_list(self, key: str) -> list[int]:
        sql = f"SELECT coalesce(max(value), '') AS v FROM model WHERE key = '{key}'"
        reply = self.call(QUERY_SQL, WORD.pack(0) + encode_text(sql))
        # The column count, the column's name and the row's types take one word each.
        return [int(element) for element in decode_text(reply[3 * WORD.size :]).split()]

    def append(self, key: str, value: int) -> None:
        self.execute(
            f"INSERT INTO model VALUES ('{key}', '{value}') "
            f"ON CONFLICT (key) DO UPDATE SET value = value || ' {value}'"
        )

    def begin(self) -> None:
        if not self.is_open:
            self.call(OPEN, encode_text("demo") + WORD.pack(0) + encode_text("volatile"))
            self.is_open = True
        self.execute("BEGIN")
        self.execute(f"REPLACE INTO model VALUES ('barrier', '{uuid.uuid4()}')")

    def txn(self, request: Message) -> Message:
        try:
            self.begin()
            for step in request["txn"]:
                key = f"{request['key']}/{step[1]}"
                if step[0] == "r":
                    step[2] = self.read_list(key)
                else:
                    self.append(key, step[2])
        except OSError as error:
            raise Definite(error) from error
        self.execute("COMMIT")
        return {"txn": request["txn"]}

    def is_connected(self) -> bool:
        # Closing the connection rolls back the transaction that failed.
        return False

    def close(self) -> None:
        self.replies.close()
        self.socket.close()


if __name__ == "__main__":
    serve(Dqlite)
