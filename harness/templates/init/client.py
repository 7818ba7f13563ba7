"""Connects schism to your server. Edit the class `Client`.

Schism starts one process per connection, and exchanges JSON lines with it on standard input and
output. Print anything else to standard error.
"""

from __future__ import annotations

import json
import socket
import sys
from typing import Any


class Rejected(Exception):
    """The operation certainly had no effect. After any other exception, it may have had one."""


class Client:
    """One connection to one node. Turn off your driver's retries: they can apply a write twice."""

    def __init__(self, ip: str, port: int, timeout_seconds: float) -> None:
        self.address, self.timeout_seconds = (ip, port), timeout_seconds
        socket.create_connection(self.address, timeout_seconds).close()

    def read(self, key: str) -> int | None:
        """Returns the value, or None if the key does not exist."""
        reply = self.call(f"GET {key}")
        return None if reply == "null" else int(reply)

    def read_replica(self, key: str) -> int | None:
        """Returns this node's own copy. If your server has no such read, call `read`."""
        reply = self.call(f"LOCAL {key}")
        return None if reply == "null" else int(reply)

    def write(self, key: str, value: int) -> None:
        if (reply := self.call(f"SET {key} {value}")) != "OK":
            raise RuntimeError(f"unexpected reply {reply!r}")

    def call(self, request: str) -> str:
        # With a socket per request, a late reply cannot answer the next request.
        with socket.create_connection(self.address, self.timeout_seconds) as connection:
            connection.sendall(f"{request}\n".encode())
            reply = connection.makefile().readline().strip()
        if reply == "UNAVAILABLE":
            raise Rejected(reply)
        return reply


# Maelstrom's error codes. Only INDEFINITE is recorded as "may have happened".
NOT_SUPPORTED, REJECTED, INDEFINITE = 10, 11, 13


def invoke(client: Client, request: dict[str, Any]) -> dict[str, Any]:
    if request["type"] == "read":
        return {"type": "read_ok", "value": client.read(request["key"])}
    if request["type"] == "read_replica":
        return {"type": "read_replica_ok", "value": client.read_replica(request["key"])}
    if request["type"] == "write":
        client.write(request["key"], request["value"])
        return {"type": "write_ok"}
    return {"type": "error", "code": NOT_SUPPORTED, "text": f"{request['type']} is not implemented"}


def main() -> None:
    for line in sys.stdin:
        request = json.loads(line)
        reply: dict[str, Any]
        try:
            if request["type"] == "init":
                ip, port = request["node"].rsplit(":", 1)
                client = Client(ip, int(port), request["timeout_ms"] / 1000)
                reply = {"type": "init_ok"}
            else:
                reply = invoke(client, request)
        except Exception as error:  # noqa: BLE001 (drivers raise their own types)
            code = REJECTED if isinstance(error, Rejected) else INDEFINITE
            reply = {"type": "error", "code": code, "text": repr(error)}
        print(json.dumps({**reply, "in_reply_to": request["msg_id"]}), flush=True)


if __name__ == "__main__":
    main()
