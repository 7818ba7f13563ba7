"""Registers whose writes take a while, and are cancelled if the client hangs up.

With `--tombstone`, the cleanup of a cancelled write leaves a tombstone that hides the key for good.
It speaks the protocol of the client that `schism init` writes.
"""

import select
import socketserver
import sys

WRITE_SECONDS = 0.5

values: dict[str, str] = {}
tombstones: set[str] = set()


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            command, key, *arguments = line.decode().split()
            if command != "SET":
                value = "null" if key in tombstones else values.get(key, "null")
                self.wfile.write(f"{value}\n".encode())
            elif not select.select([self.connection], [], [], WRITE_SECONDS)[0]:
                values[key] = arguments[0]
                self.wfile.write(b"OK\n")
            elif "--tombstone" in sys.argv:
                tombstones.add(key)


class Server(socketserver.ThreadingTCPServer):
    request_queue_size = 128


Server((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
