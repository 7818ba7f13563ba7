"""Serves the protocol of `ci/examples/own-server` from the PostgreSQL in `DATABASE_URL`."""

import os
import sys
from socketserver import StreamRequestHandler, ThreadingTCPServer

import psycopg

READ = "SELECT value FROM prices WHERE key = %s"
WRITE = "INSERT INTO prices VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = excluded.value"


class Handler(StreamRequestHandler):
    def handle(self) -> None:
        with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as database:
            for line in self.rfile:
                verb, *arguments = line.decode().split()
                cursor = database.execute(READ if verb == "GET" else WRITE, arguments)
                row = cursor.fetchone() if verb == "GET" else None
                self.wfile.write(f"{row[0] if row else '-'}\n".encode())


ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
