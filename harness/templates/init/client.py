"""Connects schism to your server. Edit the class `Client`; adapter.py needs no changes.

Raise `Definite` if an operation certainly had no effect. After any other exception, it may have
had one. Raise `Corrupt` for data that no client can have written, which is a violation. Each
connection has its own thread. Standard output carries the replies to schism, so print to standard
error.
"""

import re
import socket

import adapter
from adapter import MISMATCH, Corrupt, Definite, Message, NotReplica


class Client(adapter.Client):
    """One connection to one node. Turn off your driver's retries: they can apply a write twice."""

    def __init__(self, ip: str, port: int, timeout_seconds: float) -> None:
        self.address, self.timeout_seconds = (ip, port), timeout_seconds
        socket.create_connection(self.address, timeout_seconds).close()

    def read(self, request: Message) -> Message:
        """Returns the value, which is None if the key does not exist."""
        return parse_value(self.call(f"GET {request['key']}"))

    def read_replica(self, request: Message) -> Message:
        """Returns this node's own copy. If your server has no local reads, delete this method."""
        reply = self.call(f"LOCAL {request['key']}")
        if reply == "NOTREPLICA":
            # None would mean that this node has lost the key.
            raise NotReplica()
        return parse_value(reply)

    def write(self, request: Message) -> None:
        """Stores `padding`, if the request has one, with the value. It makes the server's files grow."""
        value = f"{request['value']} {request.get('padding', '')}".strip()
        if (reply := self.call(f"SET {request['key']} {value}")) != "OK":
            raise RuntimeError(f"unexpected reply {reply!r}")

    def delete(self, request: Message) -> None:
        """If your server has no deletes, remove this method."""
        if (reply := self.call(f"DEL {request['key']}")) != "OK":
            raise RuntimeError(f"unexpected reply {reply!r}")

    def cas(self, request: Message) -> None:
        """Compare-and-set: writes `to` if the value is `from`."""
        reply = self.call(f"CAS {request['key']} {request['from']} {request['to']}")
        if reply == "MISMATCH":
            # This code is checked like a read, so use it only if the key had another value or none.
            raise Definite(reply, MISMATCH)
        if reply != "OK":
            raise RuntimeError(f"unexpected reply {reply!r}")

    def call(self, request: str) -> str:
        # With a socket per request, a late reply cannot answer the next request.
        with socket.create_connection(self.address, self.timeout_seconds) as connection:
            connection.sendall(f"{request}\n".encode())
            line = connection.makefile("rb").readline().decode(errors="replace")
        reply = line.strip()
        if not reply or not line.endswith("\n"):
            raise ConnectionError(f"incomplete reply {line!r}")
        if reply == "UNAVAILABLE":
            raise Definite(reply)
        return reply


def parse_value(reply: str) -> Message:
    """Parses the reply to a read. A first word in capitals, such as UNKNOWN, is an error."""
    if re.match(r"[A-Z_]+([ :]|$)", reply):
        raise RuntimeError(reply)
    value, _, padding = reply.partition(" ")
    if not re.fullmatch(r"null|-?[0-9]{1,18}", value):
        raise Corrupt(repr(reply))
    return {"value": None if value == "null" else int(value), "padding": padding}


if __name__ == "__main__":
    adapter.serve(Client)
