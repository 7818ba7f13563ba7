"""Usage: paged_server.py IP DATA msync|dsync|group-commit broken|correct. Keeps each element of a set in a file."""

import json
import mmap
import os
import socket
import sys
import threading
import time

PAGE = 4096
ip, data, sync, variant = sys.argv[1:]
os.chdir(data)
lock = threading.Lock()


def is_present(name: str) -> bool:
    with open(name, "rb") as file:
        return b"x" in file.read()


def sync_page(file: int) -> None:
    """Broken: syncs the page before the record."""
    os.pwrite(file, b"x", PAGE)
    page = PAGE if variant == "correct" else 0
    if sync == "msync":
        with mmap.mmap(file, 2 * PAGE) as pages:
            pages.flush(page, PAGE)
    else:
        os.pwritev(file, [b"."], page + 1, os.RWF_DSYNC)


def commit_group(file: int) -> None:
    """Broken: counts on an fsync that began before the record was written."""
    started = threading.Event()
    written = threading.Event()

    def write() -> None:
        os.pwrite(file, b".", 0)
        started.set()
        time.sleep(0.01)
        # Without a hold, one write may still win the race with the return of the fsync, but not several.
        for _ in range(8):
            os.pwrite(file, b"x", PAGE)
        written.set()

    writer = threading.Thread(target=write)
    writer.start()
    started.wait()
    os.fsync(file)
    is_covered = written.is_set() and variant == "broken"
    writer.join()
    if not is_covered:
        os.fsync(file)


def add(element: int) -> None:
    with open(str(element), "w+b") as file:
        file.truncate(2 * PAGE)
        (commit_group if sync == "group-commit" else sync_page)(file.fileno())
    elements.append(element)


def serve(connection: socket.socket) -> None:
    for request in map(json.loads, connection.makefile()):
        with lock:
            if request["type"] == "add":
                add(request["value"])
            reply = {} if request["type"] == "add" else {"value": sorted(elements)}
        connection.sendall(json.dumps(reply).encode() + b"\n")


elements = [int(name) for name in os.listdir() if is_present(name)]
listener = socket.create_server((ip, 7000))
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
