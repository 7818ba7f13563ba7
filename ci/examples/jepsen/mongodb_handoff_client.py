"""Extends the built-in MongoDB client: in the keyspace `handoff`, a transaction changes drivers."""

import random
from argparse import Namespace
from contextlib import nullcontext
from typing import Any

from adapter import Message, serve
from mongodb_client import MongoDb, pool

DRIVERS = 3
CONCERNS = Namespace(
    write_concern="majority", read_concern="linearizable", transaction_read_concern="snapshot"
)


class Handoff(MongoDb):  # type: ignore[misc, unused-ignore]
    def __init__(self, host: str, port: int, timeout: float) -> None:
        super().__init__(CONCERNS, host, port, timeout)
        self.drivers = [pool.__wrapped__(host, port, timeout, False) for _ in range(DRIVERS)]

    def close(self) -> None:
        for driver in self.drivers:
            driver.close()

    def change_driver(self) -> None:
        # PyMongo has no public way to continue a session in another driver.
        self.session._client = self.cluster = random.choice(self.drivers)
        self.items: Any = self.cluster.schism.item.with_options(
            read_concern=self.items.read_concern, write_concern=self.items.write_concern
        )

    def txn(self, request: Message) -> Message:
        with self.transaction() if len(request["txn"]) > 1 else nullcontext():
            for step in request["txn"]:
                key = f"{request['key']}/{step[1]}"
                if step[0] == "r":
                    step[2] = self.get(key)
                else:
                    self.push(key, step[2])
                if self.session and key.startswith("handoff:"):
                    self.change_driver()
        return {"txn": request["txn"]}


serve(Handoff)
