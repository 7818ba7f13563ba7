"""Registers whose writes take a while, and are cancelled if the client hangs up.

With `--in-place`, the cleanup of a cancelled write also removes the old value.
It speaks the protocol of the client that `schism init` writes.
"""

import select
import socketserver
import sys

WRITE_SECONDS = 0.2

values: dict[str, str] = {}


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            command, key, *arguments = line.decode().split()
            if command != "SET":
                self.wfile.write(f"{values.get(key, 'null')}\n".encode())
            elif not select.select([self.connection], [], [], WRITE_SECONDS)[0]:
                values[key] = arguments[0]
                self.wfile.write(b"OK\n")
            elif "--in-place" in sys.argv:
                values.pop(key, None)


class Server(socketserver.ThreadingTCPServer):
    request_queue_size = 128


Server((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
