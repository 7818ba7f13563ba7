"""Usage: client.py DIRECTORY_OF_ADAPTER. Passes each request on, with its fields `r` and `w`."""

import json
import socket
import sys

sys.path.insert(0, sys.argv[1])
import adapter


class Client(adapter.Client):
    def __init__(self, ip: str, port: int, timeout_seconds: float) -> None:
        self.stream = socket.create_connection((ip, port), timeout_seconds).makefile("rw")

    def read(self, request: adapter.Message) -> adapter.Message:
        print(json.dumps(request), file=self.stream, flush=True)
        reply: adapter.Message = json.loads(self.stream.readline())
        if "error" in reply:
            raise TimeoutError(reply["error"])
        return reply

    write = read_replica = read

    def close(self) -> None:
        self.stream.close()


adapter.serve(Client)
