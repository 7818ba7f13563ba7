"""A client for MongoDB 4.2 or later. The driver finds the primary, or uses its node as a router."""

from __future__ import annotations

import argparse
import contextlib
import functools
from collections.abc import Iterator
from typing import Any

from adapter import (
    ABORTED,
    LOGIN,
    MISMATCH,
    NOT_SUPPORTED,
    Client,
    Definite,
    Message,
    driver,
    serve,
)

with driver("pymongo"):
    from pymongo import MongoClient, WriteConcern
    from pymongo.errors import PyMongoError, ServerSelectionTimeoutError
    from pymongo.read_concern import ReadConcern


@functools.cache
def pool(host: str, port: int, timeout: float, is_direct: bool) -> Any:
    """Connections share a driver, which remembers the other members while its own node is down."""
    return MongoClient(
        host,
        port,
        username=LOGIN.get("user"),
        password=LOGIN.get("password"),
        authSource=LOGIN.get("database", "admin"),
        connect=not is_direct,
        directConnection=is_direct,
        retryReads=False,
        retryWrites=False,
        maxPoolSize=None,
        heartbeatFrequencyMS=1000,
        serverSelectionTimeoutMS=timeout * 500,
        connectTimeoutMS=timeout * 1000,
        socketTimeoutMS=timeout * 1000,
    )


class MongoDb(Client):
    def __init__(self, options: argparse.Namespace, host: str, port: int, timeout: float) -> None:
        self.cluster = pool(host, port, timeout, is_direct=False)
        self.replica = pool(host, port, timeout, is_direct=True)
        self.transaction_read_concern = ReadConcern(options.transaction_read_concern)
        self.database = LOGIN.get("database", "schism")
        self.items = self.cluster[self.database].item.with_options(
            read_concern=ReadConcern(options.read_concern),
            write_concern=WriteConcern(options.write_concern),
        )
        self.session: Any = None

    @contextlib.contextmanager
    def transaction(self) -> Iterator[None]:
        try:
            # Ending a session aborts its open transaction.
            with self.cluster.start_session(causal_consistency=False) as self.session:
                concerns = self.transaction_read_concern, self.items.write_concern
                self.session.start_transaction(*concerns)
                try:
                    yield
                except PyMongoError as error:
                    raise Definite(error, ABORTED) from error
                # The driver retries a commit despite `retryWrites`. An error may therefore follow
                # an attempt that succeeded, and is never definite.
                self.session.commit_transaction()
        finally:
            self.session = None

    def get(self, key: str, default: int | None = None) -> Any:
        return (self.items.find_one(key, session=self.session) or {}).get("value", default)

    def update(self, key: str, expression: Any) -> Any:
        """Sets the key to an aggregation expression, and returns its previous value."""
        # An update that changes nothing is not replicated, so a deposed primary could confirm it.
        change = {"value": expression, "version": {"$sum": ["$version", 1]}}
        try:
            previous = self.items.find_one_and_update(
                {"_id": key}, [{"$set": change}], upsert=True, session=self.session
            )
        except ServerSelectionTimeoutError as error:
            raise Definite(error) from error
        return (previous or {}).get("value")

    def push(self, key: str, value: int) -> None:
        self.update(key, {"$concatArrays": [{"$ifNull": ["$value", []]}, [value]]})

    def read(self, request: Message) -> Message:
        return {"value": self.get(request["key"])}

    counter_read = read

    def read_replica(self, request: Message) -> Message:
        document = self.replica[self.database].item.find_one(request["key"])
        return {"value": (document or {}).get("value")}

    def write(self, request: Message) -> None:
        self.update(request["key"], request["value"])

    def delete(self, request: Message) -> None:
        self.update(request["key"], "$$REMOVE")

    def cas(self, request: Message) -> None:
        swap = {"$cond": [{"$eq": ["$value", request["from"]]}, request["to"], "$value"]}
        if self.update(request["key"], swap) != request["from"]:
            raise Definite("the key has another value", MISMATCH)

    def add(self, request: Message) -> None:
        self.push(request["key"], request["value"])

    def counter_add(self, request: Message) -> None:
        self.update(request["key"], {"$sum": ["$value", request["value"]]})

    def txn(self, request: Message) -> Message:
        with self.transaction():
            for step in request["txn"]:
                action, key = step[0], f"{request['key']}/{step[1]}"
                if action == "r":
                    step[2] = self.get(key)
                elif action == "w":
                    self.update(key, step[2])
                elif action == "append":
                    self.push(key, step[2])
                else:
                    raise Definite(f"this client does not support {action}", NOT_SUPPORTED)
        return {"txn": request["txn"]}

    def transfer(self, request: Message) -> None:
        with self.transaction():
            for side, sign in ("from", -1), ("to", 1):
                key = f"{request['key']}/{request[side]}"
                balance = self.get(key, request["initial_balance"]) + sign * request["amount"]
                if balance < 0:
                    raise Definite("insufficient funds", ABORTED)
                self.update(key, balance)


def concern(text: str) -> str | int | None:
    """Parses a level, a number of nodes, or `default`, which leaves the choice to the server."""
    if text == "0":
        raise argparse.ArgumentTypeError("unacknowledged writes cannot be checked")
    return None if text == "default" else int(text) if text.isdigit() else text


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write-concern", type=concern, default="majority")
    parser.add_argument("--read-concern", type=concern, default="linearizable")
    parser.add_argument("--transaction-read-concern", type=concern, default="snapshot")
    serve(functools.partial(MongoDb, parser.parse_args()))
