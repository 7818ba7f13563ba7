"""Registers whose writes take a while, and are cancelled if the client hangs up.

With `--tombstone`, the cleanup of a cancelled write leaves a tombstone that hides the key for good.
It speaks the protocol of the client that `schism init` writes.
"""

import select
import socketserver
import sys

# The first writes show the latency. Later ones wait longer, so that a late hang-up still counts.
FIRST_SECONDS, LATER_SECONDS = (0, 0) if "--quick" in sys.argv else (1, 15)

values: dict[str, str] = {}
tombstones: set[str] = set()


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            command, key, *arguments = line.decode().split()
            seconds = LATER_SECONDS if key in values else FIRST_SECONDS
            if command != "SET":
                value = "null" if key in tombstones else values.get(key, "null")
                self.wfile.write(f"{value}\n".encode())
            elif not select.select([self.connection], [], [], seconds)[0]:
                values[key] = arguments[0]
                self.wfile.write(b"OK\n")
            elif "--tombstone" in sys.argv:
                tombstones.add(key)


class Server(socketserver.ThreadingTCPServer):
    request_queue_size = 128


Server((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
