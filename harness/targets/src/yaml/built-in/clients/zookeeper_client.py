"""Runs registers, sets, counters, unique ids and queues on ZooKeeper, with one znode for each key.

Kazoo's recipes, such as Counter and Queue, retry after a lost connection and can apply an operation
twice. The plain calls that are used here are sent at most once.
"""

from __future__ import annotations

import argparse
import contextlib
import functools
import logging
import threading
from typing import Any

from adapter import (
    CONFLICT,
    LOGIN,
    MISMATCH,
    MISSING_KEY,
    Client,
    Definite,
    Message,
    driver,
    serve,
)

with driver("kazoo"):
    from kazoo.client import KazooClient
    from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError


class ZooKeeper(Client):
    def __init__(self, reads: str, host: str, port: int, timeout: float) -> None:
        self.reads = reads
        self.timeout = timeout
        retry = {"max_tries": -1, "max_delay": 0.5}
        account = f"{LOGIN.get('user')}:{LOGIN.get('password', '')}"
        digest = [("digest", account)] if "user" in LOGIN else []
        self.zk = KazooClient(f"{host}:{port}", connection_retry=retry, auth_data=digest)
        if not self.zk.start_async().wait(timeout):
            # Closing blocks for as long as the server is silent.
            threading.Thread(target=self.close, daemon=True).start()
            raise TimeoutError("no session")

    def call(self, method: str, *arguments: object, **options: object) -> Any:
        # Kazoo would queue the request until it has reconnected.
        if not self.zk.connected:
            raise Definite("not connected")
        return getattr(self.zk, method + "_async")(*arguments, **options).get(timeout=self.timeout)

    def query(self, method: str, *arguments: object) -> Any:
        """Makes a call that changes no key. Returns None if the znode is missing."""
        try:
            return self.call(method, *arguments)
        except NoNodeError:
            return None
        except Definite:
            raise
        except Exception as error:
            raise Definite(repr(error)) from error

    def catch_up(self) -> None:
        # A deposed leader still answers `sync`, but cannot commit a write.
        if self.reads == "quorum":
            self.query("set", "/", b"")
        elif self.reads == "sync":
            self.query("sync", "/")

    def local_value(self, key: str) -> int | list[int] | None:
        """A number is the znode's data, and the elements of a set are its children."""
        if not (znode := self.query("get", key)):
            return None
        return int(znode[0]) if znode[0] else sorted(map(int, self.query("get_children", key)))

    def replace(self, key: str, znode: Any, value: int) -> None:
        """Writes the value, unless the key has changed since `get` returned `znode`."""
        try:
            if znode:
                self.call("set", key, b"%d" % value, znode[1].version)
            else:
                self.call("create", key, b"%d" % value)
        except (BadVersionError, NodeExistsError) as error:
            raise Definite("concurrent update", CONFLICT) from error

    def read(self, request: Message) -> Message:
        self.catch_up()
        return {"value": self.local_value(request["key"])}

    def read_replica(self, request: Message) -> Message:
        self.query("sync", "/")
        return {"value": self.local_value(request["key"])}

    def write(self, request: Message) -> None:
        try:
            self.call("set", request["key"], b"%d" % request["value"])
        except NoNodeError:
            self.replace(request["key"], None, request["value"])

    def delete(self, request: Message) -> None:
        with contextlib.suppress(NoNodeError):
            self.call("delete", request["key"])

    def cas(self, request: Message) -> None:
        self.catch_up()
        if not (znode := self.query("get", request["key"])):
            raise Definite("no such znode", MISSING_KEY)
        if int(znode[0]) != request["from"]:
            raise Definite("another value", MISMATCH)
        self.replace(request["key"], znode, request["to"])

    def add(self, request: Message) -> None:
        self.call("create", f"{request['key']}/{request['value']}", makepath=True)

    def counter_add(self, request: Message) -> None:
        znode = self.query("get", request["key"])
        self.replace(request["key"], znode, (int(znode[0]) if znode else 0) + request["value"])

    def counter_read(self, request: Message) -> Message:
        return {"value": self.read(request)["value"] or 0}

    def unique_ids_generate(self, request: Message) -> Message:
        return {"value": self.call("create", request["key"] + "/", sequence=True, makepath=True)}

    def queue_enqueue(self, request: Message) -> None:
        path = f"{request['key']}/{request['value']}_"
        self.call("create", path, sequence=True, makepath=True)

    def queue_dequeue(self, request: Message) -> Message:
        self.catch_up()
        children = self.query("get_children", request["key"]) or []
        for child in sorted(children, key=lambda name: name.split("_")[1]):
            # The consumer whose delete succeeds gets the value.
            with contextlib.suppress(NoNodeError):
                self.call("delete", f"{request['key']}/{child}")
                return {"value": int(child.split("_")[0])}
        return {"value": None}

    def is_connected(self) -> bool:
        return bool(self.zk.connected)

    def close(self) -> None:
        self.zk.stop()
        self.zk.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--reads", choices=["quorum", "sync", "local"], default="quorum")
    logging.getLogger("kazoo").setLevel(logging.ERROR)
    serve(functools.partial(ZooKeeper, parser.parse_args().reads))
