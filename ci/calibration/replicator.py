"""Sets that a primary streams to its replicas, with switchable defects in that replication.

Clients and forwarded requests use one port, and the stream of the log another. Before a read, a
replica asks the primary for the length of the log, and waits until it has received that much.
"""

import argparse
import contextlib
import json
import socket
import socketserver
import threading
import time

from server import PORT, UNAVAILABLE, Message, Server, error, forward

DEFECTS = ["does-not-resend", "trusts-heartbeats"]
STREAM_PORT = 7001
CATCH_UP_SECONDS = 1


class Node:
    def __init__(self, primary: str | None, defect: str | None) -> None:
        self.primary, self.defect, self.changed = primary, defect, threading.Condition()
        self.log: list[Message] = []
        self.length = 0
        self.sent: dict[str, int] = {}

    def append(self, entry: Message) -> None:
        with self.changed:
            self.length = entry.setdefault("position", self.length + 1)
            self.log.append(entry)
            self.changed.notify_all()

    def await_length(self, length: int, timeout: float | None) -> bool:
        with self.changed:
            return self.changed.wait_for(lambda: self.length >= length, timeout)

    def serve(self, request: Message) -> Message:
        match request["type"], self.primary:
            case "heartbeat", _:
                return {"length": self.length}
            case "add", None:
                self.append(request)
                return {}
            case "add", str(primary):
                return forward(primary, request)
            case "read", str(primary) if not self.is_current(primary):
                return error(UNAVAILABLE, "the replica is behind")
        return {"value": [it["value"] for it in self.log if it["key"] == request["key"]]}

    def is_current(self, primary: str) -> bool:
        length = forward(primary, {"type": "heartbeat"}).get("length")
        if length is None:
            return False
        if self.await_length(length, CATCH_UP_SECONDS):
            return True
        is_alive = "length" in forward(primary, {"type": "heartbeat"})
        # The second wait keeps a stream that was merely late from exposing the defect.
        return self.await_length(length, 0.5) or (is_alive and self.defect == "trusts-heartbeats")

    def stream(self, connection: socket.socket, replica: str) -> None:
        position = int(connection.makefile().readline())
        if self.defect == "does-not-resend":
            position = self.sent.get(replica, 0)
        while self.await_length(position + 1, None):
            connection.sendall(json.dumps(self.log[position]).encode() + b"\n")
            position = self.sent[replica] = position + 1

    def follow(self) -> None:
        while True:
            with (
                contextlib.suppress(OSError, ValueError),
                socket.create_connection((self.primary, STREAM_PORT)) as connection,
            ):
                connection.sendall(b"%d\n" % self.length)
                for line in connection.makefile():
                    self.append(json.loads(line))
            time.sleep(0.02)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ip")
    parser.add_argument("primary_ip")
    parser.add_argument("--defect", choices=DEFECTS)
    options = parser.parse_args()
    node = Node(None if options.ip == options.primary_ip else options.primary_ip, options.defect)

    class Requests(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            for line in self.rfile:
                self.wfile.write(json.dumps(node.serve(json.loads(line))).encode() + b"\n")

    class Stream(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError, ValueError):
                node.stream(self.request, self.client_address[0])

    streams = Server((options.ip, STREAM_PORT), Stream)
    replicate = node.follow if node.primary else streams.serve_forever
    threading.Thread(target=replicate, daemon=True).start()
    Server((options.ip, PORT), Requests).serve_forever()


if __name__ == "__main__":
    main()
