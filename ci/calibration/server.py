"""A small replicated store with switchable defects, which shows that schism finds them.

The first node is the primary. The others forward requests to it, and poll it for their own copy.
Lists are kept in a log; registers are kept in one file that each write replaces. Requests and
replies are JSON lines, in the form of schism's client protocol.
"""

import argparse
import json
import os
import socket
import socketserver
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

Message = dict[str, Any]
Send = Callable[[Message], None]

DEFECTS = [
    "ack-before-fsync",
    "no-directory-fsync",
    "forgets-idle-keys",
    "stale-replica",
    "applies-refused-write",
    "trusts-wall-clock",
]
PORT = 7000
IDLE_SECONDS = 1
REFUSE_EVERY = 10
UNAVAILABLE, UNKNOWN_OUTCOME, NO_SUCH_KEY = 11, 13, 20


def error(code: int, text: str) -> Message:
    return {"type": "error", "code": code, "text": text}


def read(values: Message, key: str) -> Message:
    return {"value": values[key]} if key in values else error(NO_SUCH_KEY, key)


def fsync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


def forward(primary: str, request: Message) -> Message:
    try:
        connection = socket.create_connection((primary, PORT), timeout=0.5)
    except OSError as cause:
        return error(UNAVAILABLE, repr(cause))
    try:
        with connection:
            connection.sendall(json.dumps(request).encode() + b"\n")
            return dict(json.loads(connection.makefile().readline()))
    except (OSError, ValueError) as cause:
        return error(UNKNOWN_OUTCOME, repr(cause))


class Primary:
    """Carries out one request at a time."""

    def __init__(self, data: Path, defect: str | None) -> None:
        self.data, self.defect, self.lock = data, defect, threading.Lock()
        self.lists: dict[str, list[int]] = {}
        self.used_at: dict[str, float] = {}
        self.written_at: dict[str, float] = {}
        self.writes = 0
        saved = data / "registers"
        self.registers: Message = json.loads(saved.read_text()) if saved.exists() else {}
        self.log = (data / "log").open("ab", buffering=0)
        self.replay_log()
        # A killed process may have left changes that are visible but not durable.
        os.fsync(self.log.fileno())
        fsync(data)

    def replay_log(self) -> None:
        intact = 0
        for line in (self.data / "log").read_bytes().splitlines(keepends=True):
            if b"\0" in line or not line.endswith(b"\n"):
                break
            for key, element in json.loads(line):
                self.lists.setdefault(key, []).append(element)
            intact += len(line)
        self.log.truncate(intact)

    def serve(self, request: Message, send: Send) -> None:
        with self.lock:
            if self.defect == "forgets-idle-keys":
                self.forget_idle_keys()
            match request["type"]:
                case "write":
                    send(self.write(request["key"], request["value"]))
                case "add":
                    self.transact("", [["append", request["key"], request["value"]]], send)
                case "txn":
                    self.transact(request["key"], request["txn"], send)
                case "copy":
                    send(self.registers | self.lists)
                case _:
                    send(read(self.registers | self.lists, request["key"]))

    def forget_idle_keys(self) -> None:
        for key, used_at in self.used_at.items():
            if used_at < time.monotonic() - IDLE_SECONDS:
                self.lists.pop(key, None)

    def write(self, key: str, value: int) -> Message:
        self.writes += 1
        is_refused = self.writes % REFUSE_EVERY == 0
        now = time.time()
        if self.defect == "trusts-wall-clock" and now < self.written_at.get(key, 0):
            return {}
        if not is_refused or self.defect == "applies-refused-write":
            self.registers[key], self.written_at[key] = value, now
            self.save_registers()
        return error(UNAVAILABLE, "too many writes") if is_refused else {}

    def save_registers(self) -> None:
        new = self.data / "registers.new"
        new.write_text(json.dumps(self.registers))
        fsync(new)
        new.rename(self.data / "registers")
        if self.defect != "no-directory-fsync":
            fsync(self.data)

    def transact(self, database: str, steps: list[list[Any]], send: Send) -> None:
        appends = []
        for step in steps:
            key = f"{database}{step[1]}"
            self.used_at[key] = time.monotonic()
            if step[0] == "r":
                step[2] = list(self.lists.get(key, []))
            else:
                self.lists.setdefault(key, []).append(step[2])
                appends.append((key, step[2]))
        self.log.write(json.dumps(appends).encode() + b"\n")
        if self.defect == "ack-before-fsync":
            send({"txn": steps})
            os.fsync(self.log.fileno())
        else:
            os.fsync(self.log.fileno())
            send({"txn": steps})


class Replica:
    """Forwards requests to the primary, and keeps a copy of its data."""

    def __init__(self, primary: str, defect: str | None) -> None:
        self.primary, self.defect = primary, defect
        self.copy: Message = {}
        threading.Thread(target=self.poll, daemon=True).start()

    def poll(self) -> None:
        while True:
            reply = forward(self.primary, {"type": "copy"})
            if reply.get("type") != "error":
                self.copy = reply
            time.sleep(0.1)

    def serve(self, request: Message, send: Send) -> None:
        if request["type"] == "read_replica":
            send(read(self.copy, request["key"]))
            return
        reply = forward(self.primary, request)
        # A primary that is merely slow must not expose the defect.
        is_cut_off = reply.get("code") == UNAVAILABLE
        if self.defect == "stale-replica" and request["type"] == "read" and is_cut_off:
            reply = read(self.copy, request["key"])
        send(reply)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ip")
    parser.add_argument("primary_ip")
    parser.add_argument("data", type=Path)
    parser.add_argument("--defect", choices=DEFECTS)
    options = parser.parse_args()
    node: Primary | Replica
    if options.ip == options.primary_ip:
        node = Primary(options.data, options.defect)
    else:
        node = Replica(options.primary_ip, options.defect)

    class Connection(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            for line in self.rfile:
                node.serve(json.loads(line), self.send)

        def send(self, reply: Message) -> None:
            self.wfile.write(json.dumps(reply).encode() + b"\n")

    Server((options.ip, PORT), Connection).serve_forever()


if __name__ == "__main__":
    main()
