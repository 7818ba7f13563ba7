"""Extends the built-in MongoDB client: in the keyspace `handoff`, a transaction changes drivers."""

import random
import threading
from argparse import Namespace
from contextlib import nullcontext
from typing import Any

from adapter import Message, serve
from mongodb_client import MongoDb, pool

DRIVER_COUNT = 3
# All connections share these, because each driver has threads that monitor every member.
DRIVERS: list[Any] = []
DRIVERS_LOCK = threading.Lock()
CONCERNS = Namespace(
    write_concern="majority", read_concern="linearizable", transaction_read_concern="snapshot"
)


class Handoff(MongoDb):  # type: ignore[misc, unused-ignore]
    def __init__(self, host: str, port: int, timeout: float) -> None:
        super().__init__(CONCERNS, host, port, timeout)
        with DRIVERS_LOCK:
            while len(DRIVERS) < DRIVER_COUNT:
                DRIVERS.append(pool.__wrapped__(host, port, timeout, False))

    def change_driver(self) -> None:
        # PyMongo has no public way to continue a session in another driver.
        self.session._client = self.cluster = random.choice(DRIVERS)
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
