"""An example to replace with your own server: a replicated key-value store without failover.

Usage: server.py ADDRESS PRIMARY_ADDRESS DATA_DIRECTORY

Backups forward requests to the primary, and copy its data twice a second.
Requests and replies are lines of text:

    SET key value     OK; the value is the rest of the line
    DEL key           OK
    CAS key old new   OK, or MISMATCH if the value is not old
    GET key           the value, or null
    LOCAL key         this node's own copy of the value
    ROLE              primary or backup

The reply UNAVAILABLE means that a request had no effect, and UNKNOWN that it may have had one.
"""

from __future__ import annotations

import contextlib
import json
import os
import socket
import socketserver
import sys
import threading
import time

ADDRESS, PRIMARY = [(ip, int(port)) for ip, port in (it.split(":") for it in sys.argv[1:3])]
DIRECTORY = sys.argv[3]
data: dict[str, str] = {}
update_lock = threading.Lock()


def recover() -> None:
    """Replays the log, and makes it durable: after a kill, its end may be only in the page cache."""
    log.seek(0)
    for line in log:
        with contextlib.suppress(ValueError):  # a torn record, which was never acknowledged
            data.update(json.loads(line.decode()))
    os.fsync(log)
    os.fsync(os.open(DIRECTORY, os.O_RDONLY))


def store(changes: dict[str, str]) -> None:
    """Logs changes before readers see them. The leading newline ends any torn record."""
    log.write(f"\n{json.dumps(changes)}\n".encode())
    log.flush()
    os.fsync(log)
    data.update(changes)


def execute(request: str) -> str:
    """Executes a request on this node's copy."""
    command, *arguments = request.strip().split(maxsplit=2 if request.startswith("SET") else 3)
    if command == "ROLE":
        return "primary" if ADDRESS == PRIMARY else "backup"
    if command in ("SET", "DEL", "CAS"):
        # On a slow disk, updates that nobody waits for any more would otherwise queue up without end.
        if not update_lock.acquire(timeout=0.2):
            return "UNAVAILABLE"
        try:
            if command == "CAS" and data.get(arguments[0]) != arguments[1]:
                return "MISMATCH"
            store({arguments[0]: "null" if command == "DEL" else arguments[-1]})
            return "OK"
        except OSError:  # the disk is full, but the log's buffer may reach it later
            return "UNKNOWN"
        finally:
            update_lock.release()
    return json.dumps(data.copy()) if command == "DUMP" else data.get(arguments[0], "null")


def forward(request: str) -> str:
    """Sends a request to the primary."""
    try:
        connection = socket.create_connection(PRIMARY, timeout=0.3)
    except OSError:
        return "UNAVAILABLE"
    try:
        with connection:
            connection.sendall(request.encode())
            return connection.makefile().readline().strip() or "UNKNOWN"
    except OSError:
        return "UNKNOWN"


def serve(request: str) -> str:
    if ADDRESS == PRIMARY or request.startswith(("LOCAL", "ROLE")):
        return execute(request)
    return forward(request)


def replicate() -> None:
    while True:
        if (reply := forward("DUMP\n")).startswith("{"):
            # The primary may have died within its reply, and the disk may be full.
            with contextlib.suppress(ValueError, OSError):
                if changes := dict(json.loads(reply).items() - data.items()):
                    store(changes)
        time.sleep(0.5)


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            for line in self.rfile:
                self.wfile.write(f"{serve(line.decode())}\n".encode())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


with open(f"{DIRECTORY}/wal", "a+b") as log:
    recover()
    if ADDRESS != PRIMARY:
        threading.Thread(target=replicate, daemon=True).start()
    Server(ADDRESS, Handler).serve_forever()
