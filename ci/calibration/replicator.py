"""Sets that a primary streams to its replicas, with switchable defects in that replication.

Clients and forwarded requests use one port, and the stream of the log another. Before a read, a
replica asks the primary for the length of the log, and waits until it has received that much.
With `--data`, the primary keeps its log on disk.
"""

import argparse
import contextlib
import json
import os
import socket
import socketserver
import threading
import time
from pathlib import Path

from server import PORT, UNAVAILABLE, Message, Server, error, forward, fsync

DEFECTS = ["does-not-resend", "trusts-heartbeats", "no-keepalive"]
STREAM_PORT = 7001
CATCH_UP_SECONDS = 1


def enable_keepalive(connection: socket.socket) -> None:
    """Probes an idle connection each second. Otherwise nothing shows that its peer has lost power."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)


class Node:
    def __init__(self, primary: str | None, defect: str | None) -> None:
        self.primary, self.defect, self.changed = primary, defect, threading.Condition()
        self.log: list[Message] = []
        self.length = 0
        self.sent: dict[str, int] = {}
        self.file: int | None = None

    def recover(self, path: Path) -> None:
        file = os.open(path, os.O_CREAT | os.O_APPEND | os.O_WRONLY)
        fsync(path.parent)
        # A power loss can leave a torn line, or zeros in its place.
        lines = path.read_bytes().split(b"\0")[0].split(b"\n")[:-1]
        for line in lines:
            self.append(json.loads(line))
        os.ftruncate(file, sum(len(line) + 1 for line in lines))
        os.fsync(file)
        self.file = file

    def append(self, entry: Message) -> None:
        with self.changed:
            entry.setdefault("position", self.length + 1)
            if self.file is not None:
                os.write(self.file, json.dumps(entry).encode() + b"\n")
                os.fsync(self.file)
            self.length = entry["position"]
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
                if self.defect != "no-keepalive":
                    enable_keepalive(connection)
                connection.sendall(b"%d\n" % self.length)
                for line in connection.makefile():
                    self.append(json.loads(line))
            time.sleep(0.02)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ip")
    parser.add_argument("primary_ip")
    parser.add_argument("--defect", choices=DEFECTS)
    parser.add_argument("--data", type=Path)
    options = parser.parse_args()
    node = Node(None if options.ip == options.primary_ip else options.primary_ip, options.defect)
    if options.data and not node.primary:
        node.recover(options.data / "log")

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
