"""Registers in the memory of a primary, whose followers forward requests and keep a copy on disk.

    catch_up.py IP PRIMARY DATA in-place|atomic

A follower that was out of touch replaces its snapshot. If it starts with an empty one, it refuses
all requests.
"""

import contextlib
import json
import socket
import socketserver
import sys
import threading
import time
from pathlib import Path

ip, primary, directory, mode = sys.argv[1:]
snapshot = Path(directory, "snapshot")
is_member = not snapshot.exists() or snapshot.stat().st_size > 0
values: dict[str, object] = {}


def ask_primary(line: bytes) -> bytes:
    with socket.create_connection((primary, 7000), timeout=1) as peer:
        peer.sendall(line)
        return peer.makefile("rb").readline()


def follow() -> None:
    last_contact = None
    with Path(directory, "log").open("ab", buffering=0) as log:
        while True:
            time.sleep(0.05)
            with contextlib.suppress(OSError):
                state = ask_primary(b'{"type": "copy"}\n')
                if last_contact is None or time.monotonic() - last_contact < 5:
                    log.write(state)
                elif mode == "in-place":
                    snapshot.write_bytes(state)
                else:
                    snapshot.with_suffix(".new").write_bytes(state)
                    snapshot.with_suffix(".new").replace(snapshot)
                last_contact = time.monotonic()


def serve(line: bytes) -> bytes:
    if not is_member:
        return b'{"type": "error", "code": 11, "text": "not a member"}\n'
    if ip != primary:
        return ask_primary(line)
    request = json.loads(line)
    reply: dict[str, object] = {}
    match request["type"]:
        case "copy":
            reply = values.copy()
        case "write" | "delete":
            values[request["key"]] = request.get("value")
        case _:
            reply = {"value": values.get(request["key"])}
    return json.dumps(reply).encode() + b"\n"


class Connection(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        with contextlib.suppress(OSError):
            for line in self.rfile:
                self.wfile.write(serve(line))


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64


if ip != primary and is_member:
    threading.Thread(target=follow, daemon=True).start()
Server((ip, 7000), Connection).serve_forever()
