"""A cluster of the bundled store on loopback, and a client for it."""

import os
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

CLIENT_PORTS = 7000
PEER_PORTS = 8192
QUORUM = "default: {policy: lww, n: 3, r: 2, w: 2}\n"

Word = str | bytes | int


class Refused(Exception):
    """The node has answered with an error."""


def encode(words: Iterable[Word]) -> bytes:
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class Client:
    def __init__(self, node: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", CLIENT_PORTS + node), timeout=60)
        self.replies = self.socket.makefile("rb")

    def __call__(self, *words: Word) -> Any:
        self.socket.sendall(encode(words))
        return self.receive()

    def receive(self) -> Any:
        line = self.replies.readline()
        match line[:1], line[1:-2]:
            case b"", _:
                raise ConnectionResetError
            case b"-", message:
                raise Refused(message.decode())
            case b"$", b"-1":
                return None
            case b"$", length:
                return self.replies.read(int(length) + 2)[:-2]
            case b"*", length:
                return [self.receive() for _ in range(int(length))]
        return line[1:-2]


def wait_for(condition: Callable[[], object], seconds: float = 300, pause: float = 0.02) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            if condition():
                return
        except (OSError, Refused):
            pass
        time.sleep(pause)
    raise TimeoutError(f"a condition did not hold within {seconds} s")


def info(node: int, field: str) -> int:
    return int(re.findall(rf"^{field}:(\d+)", Client(node)("INFO").decode(), re.MULTILINE)[0])


def wire_bytes() -> int:
    return int(re.findall(r"lo:\s*(\d+)", Path("/proc/net/dev").read_text())[0])


def load(node: int, keys: int, value_bytes: Callable[[int], int]) -> None:
    """Writes random values, which do not compress."""
    client = Client(node)
    step = min(200, 400_000 // value_bytes(1))
    for first in range(0, keys, step):
        numbers = range(first, min(keys, first + step))
        pairs: list[Word] = [word for at in numbers for word in (f"key{at}", os.urandom(value_bytes(at)))]
        wait_for(lambda: client("MSET", *pairs))  # noqa: B023


class Cluster:
    """Nodes are numbered from 1."""

    def __init__(self, program: Path, home: Path) -> None:
        self.program = program
        self.home = home
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def configure(self, size: int, settings: str) -> None:
        self.nodes = range(1, size + 1)
        entry = "{{node: n{}, client: '127.0.0.1:{}', peer: '127.0.0.1:{}'}}"
        members = ", ".join(entry.format(node, CLIENT_PORTS + node, PEER_PORTS + node) for node in self.nodes)
        self.settings = f"cluster: stress\nmembers: [{members}]\n{settings}"

    def found(self, size: int, settings: str = QUORUM) -> None:
        self.configure(size, settings)
        self.start(*self.nodes)
        wait_for(lambda: not any(info(node, "catching_up") for node in self.nodes))

    def start(self, *nodes: int) -> None:
        for node in nodes:
            file = self.home / f"n{node}.yaml"
            file.write_text(f"node: n{node}\ndata: {self.home}/n{node}\n{self.settings}")
            with file.with_suffix(".log").open("ab") as log:
                command = [str(self.program), "node", "--config", str(file)]
                self.processes[node] = subprocess.Popen(command, stdout=log, stderr=log)

    def stop(self, *nodes: int) -> None:
        for node in nodes:
            self.processes[node].terminate()
        for node in nodes:
            self.processes.pop(node).wait()

    def kill(self, *nodes: int) -> None:
        for node in nodes:
            self.processes[node].kill()
        self.stop(*nodes)

    def empty(self) -> None:
        self.kill(*self.processes)
        for node in self.nodes:
            shutil.rmtree(self.home / f"n{node}")

    def counter(self, node: int, file: str, name: str) -> int:
        text = Path(f"/proc/{self.processes[node].pid}/{file}").read_text()
        return int(re.findall(rf"{name}:\s*(\d+)", text)[0])

    def wait_until_equal(self) -> None:
        wait_for(lambda: not any(info(node, "hints_pending") for node in self.nodes), pause=0.5)
        wait_for(lambda: len({str(Client(node)("KV.ROOTS")) for node in self.nodes}) == 1, pause=0.5)
