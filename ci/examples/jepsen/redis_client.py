"""Runs the workload `append` on Redis Cluster, with MULTI and EXEC. Needs no driver.

A transaction cannot span slots, so the keyspace is the hash tag of all its lists.
"""

import socket
from typing import Any

from adapter import Client, Definite, Message, serve

# Redis replies with these errors instead of executing a command or transaction.
REFUSALS = ("MOVED", "CLUSTERDOWN", "LOADING", "READONLY", "TRYAGAIN", "EXECABORT")


class RedisError(Exception):
    """An error reply."""


class RedisCluster(Client):  # type: ignore[misc, unused-ignore]
    def __init__(self, host: str, port: int, timeout: float) -> None:
        self.timeout = timeout
        self.connect(host, port)

    def connect(self, host: str, port: int) -> None:
        with socket.create_connection((host, port), self.timeout) as connection:
            self.stream = connection.makefile("rwb")

    def close(self) -> None:
        self.stream.close()

    def is_connected(self) -> bool:
        return not self.stream.closed

    def receive(self) -> Any:
        line = self.stream.readline().decode()
        if not line.endswith("\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, text = line[0], line[1:-2]
        if kind == "*":
            return [self.receive() for _ in range(int(text))]
        if kind == "$":
            element = self.stream.readline()
            if len(element) != int(text) + 2:
                raise ConnectionError("the reply is truncated")
            return int(element)
        return RedisError(text) if kind == "-" else text

    def execute(self, commands: list[str], *, may_redirect: bool = True) -> Any:
        """Returns the result of each command. As in Jepsen, a single command needs no MULTI."""
        sent = commands if len(commands) == 1 else ["MULTI", *commands, "EXEC"]
        self.stream.write("".join(f"{it}\r\n" for it in sent).encode())
        self.stream.flush()
        replies = [self.receive() for _ in sent]
        errors = [it for it in replies if isinstance(it, RedisError)]
        if str(replies[-1]).startswith(REFUSALS):
            if may_redirect and str(errors[0]).startswith("MOVED"):
                self.follow_redirect(str(errors[0]))
                return self.execute(commands, may_redirect=False)
            raise Definite(errors[0])
        results = replies if len(commands) == 1 else replies[-1]
        if errors or any(isinstance(it, RedisError) for it in results):
            raise RedisError(replies)
        return results

    def follow_redirect(self, error: str) -> None:
        host, port = error.split()[2].rsplit(":", 1)
        self.close()
        try:
            self.connect(host, int(port))
        except OSError as failure:
            raise Definite(f"{error}: {failure}") from failure

    def txn(self, request: Message) -> Message:
        keyspace, _, database = request["key"].partition(":")
        prefix, steps = f"{{{keyspace}}}{database}/", request["txn"]
        commands = [
            f"LRANGE {prefix}{key} 0 -1" if action == "r" else f"RPUSH {prefix}{key} {element}"
            for action, key, element in steps
        ]
        for step, result in zip(steps, self.execute(commands), strict=True):
            if step[0] == "r":
                step[2] = result or None
        return {"txn": steps}


serve(RedisCluster)
