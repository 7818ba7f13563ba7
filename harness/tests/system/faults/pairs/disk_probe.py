"""Carries out a file operation for each line of a connection, and answers with its error and duration."""

import errno
import os
import socket
import sys
import threading
import time

host, port, data = sys.argv[1:]
log, trap = (os.open(f"{data}/{name}", os.O_WRONLY | os.O_CREAT) for name in ["log", "trap"])
OPERATIONS = {
    "write": lambda: os.pwrite(log, b"record", 0),
    "fsync": lambda: os.fsync(log),
    "open": lambda: os.close(os.open(os.devnull, os.O_RDONLY)),
    "trap": lambda: os.pwrite(trap, b"record", 0),
}


def serve(connection):
    with connection:
        while name := connection.recv(64).decode():
            start = time.monotonic()
            outcome = "ok"
            try:
                OPERATIONS[name]()
            except OSError as error:
                outcome = errno.errorcode[error.errno]
            connection.sendall(f"{outcome} {time.monotonic() - start}".encode())


listener = socket.create_server((host, int(port)))
while True:
    try:
        threading.Thread(target=serve, args=[listener.accept()[0]], daemon=True).start()
    except OSError:
        time.sleep(0.01)
