"""Usage: log_server.py IP DATA [HABIT]. Keeps one set in a log, in which each element is followed by its complement."""

import ctypes
import json
import os
import socket
import struct
import sys
import threading

ip, data, *habits = sys.argv[1:]
os.chdir(data)
# The first record is durable from the start, so zeros there are corruption and no unsynced append.
HEADER = -1000
with open("log", "a+b") as old:
    old.seek(0)
    content = old.read() or struct.pack("ii", HEADER, ~HEADER)
end = 8
while end + 8 <= len(content) and any(content[end + 4 : end + 8]):
    end += 8
whole = content[:end]
elements = []
for element, complement in struct.iter_unpack("ii", whole):
    assert "no-checksum" in habits or element == ~complement, "the log is corrupted"
    elements += [element, ~complement]

for number in range(100 if "rejects-zeros" in habits else 0):
    with open(f"starts-{number}", "a+b") as starts:
        starts.seek(0)
        assert b"\0" not in starts.read(), "a file has zeros"
        starts.write(b"x")

# After a failed fsync, the page cache may hold records that the disk lacks. So the log is written again.
log = os.open("new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
os.write(log, content if "keeps-torn-tail" in habits else whole)
os.fsync(log)
os.rename("new", "log")
os.fsync(os.open(".", os.O_RDONLY))
lock = threading.Lock()


def add(element):
    os.write(log, struct.pack("i", element))
    os.write(log, struct.pack("i", ~element))
    if "no-sync-after-repair" in habits and content != whole:
        elements.append(element)
        return
    try:
        (ctypes.CDLL(None).syncfs if "syncfs" in habits else os.fsync)(log)
    except OSError:
        if "ignores-errors" not in habits:
            os._exit(1)
    elements.append(element)


def serve(connection):
    for request in map(json.loads, connection.makefile()):
        with lock:
            if request["type"] == "add":
                add(request["value"])
            reply = {} if request["type"] == "add" else {"value": sorted(set(elements) - {HEADER})}
        connection.sendall(json.dumps(reply).encode() + b"\n")


listener = socket.create_server((ip, 7000))
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
