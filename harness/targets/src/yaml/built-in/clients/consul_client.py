"""Runs registers, sets and counters on Consul's key-value store, with JSON values.

Consul compares a key's modification index, not its value. So `cas` and `add` read the key, and
then write it on the condition that the index is unchanged.
"""

from __future__ import annotations

import argparse
import base64
import functools
import json
from http.client import HTTPConnection, HTTPException
from typing import Any, NamedTuple
from urllib.parse import quote

from adapter import (
    CONFLICT,
    LOGIN,
    MISMATCH,
    MISSING_KEY,
    Client,
    Definite,
    Message,
    serve,
)


class Entry(NamedTuple):
    """A missing key has the value None and the index 0."""

    value: Any
    modify_index: int


class Consul(Client):
    def __init__(self, reads: str, host: str, port: int, timeout: float) -> None:
        self.reads = reads
        self.headers = {"X-Consul-Token": LOGIN["password"]} if "password" in LOGIN else {}
        self.http = HTTPConnection(host, port, timeout=timeout)
        self.http.connect()

    def call(self, method: str, key: str, query: str = "", body: bytes | None = None) -> Any:
        """Sends one request. Returns None if it reads a missing key."""
        try:
            self.http.request(method, f"/v1/kv/{quote(key)}?{query}", body, self.headers)
            response = self.http.getresponse()
            text = response.read().decode()
        except (OSError, HTTPException):
            # A late reply must not answer the next request.
            self.http.close()
            raise
        if method == "GET" and response.status == 404:
            return None
        if response.status != 200:
            raise HTTPException(f"{response.status} {text}")
        return json.loads(text)

    def get(self, key: str, mode: str) -> Entry:
        try:
            rows = self.call("GET", key, "" if mode == "default" else mode)
        except (OSError, HTTPException) as error:
            raise Definite(error) from error
        if rows is None:
            return Entry(None, 0)
        return Entry(json.loads(base64.b64decode(rows[0]["Value"])), rows[0]["ModifyIndex"])

    def replace(self, key: str, old: Entry, value: object) -> None:
        """Writes the value, unless the key has changed since `old` was read."""
        if not self.call("PUT", key, f"cas={old.modify_index}", json.dumps(value).encode()):
            raise Definite("concurrent update", CONFLICT)

    def read(self, request: Message) -> Message:
        return {"value": self.get(request["key"], self.reads).value}

    def read_replica(self, request: Message) -> Message:
        return {"value": self.get(request["key"], "stale").value}

    def write(self, request: Message) -> None:
        self.call("PUT", request["key"], body=json.dumps(request["value"]).encode())

    def delete(self, request: Message) -> None:
        self.call("DELETE", request["key"])

    def cas(self, request: Message) -> None:
        old = self.get(request["key"], self.reads)
        if old.value is None:
            raise Definite("no such key", MISSING_KEY)
        if old.value != request["from"]:
            raise Definite("another value", MISMATCH)
        self.replace(request["key"], old, request["to"])

    def add(self, request: Message) -> None:
        old = self.get(request["key"], self.reads)
        self.replace(request["key"], old, [*(old.value or []), request["value"]])

    def counter_add(self, request: Message) -> None:
        old = self.get(request["key"], self.reads)
        self.replace(request["key"], old, (old.value or 0) + request["value"])

    def counter_read(self, request: Message) -> Message:
        return {"value": self.read(request)["value"] or 0}

    def is_connected(self) -> bool:
        return self.http.sock is not None

    def close(self) -> None:
        self.http.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--reads", choices=["consistent", "default", "stale"], default="consistent")
    serve(functools.partial(Consul, parser.parse_args().reads))
