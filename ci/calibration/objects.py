"""An in-memory server of counters, ids, queues, locks, logs, watches, siblings and rows.

With --defective, each keyspace has the defect that it is named after, so one run shows them all.
"""

import argparse
import json
import socketserver
import threading
import time
from collections.abc import Callable

from server import PORT, Message, Server

POLL_RECORDS = 4
# A defect affects every third opportunity.
PERIOD = 3


class Object:
    """The state of one key."""

    def __init__(self, defect: str | None) -> None:
        self.defect, self.opportunities = defect, 0
        self.number = 0
        self.values: list[int] = []
        self.owner, self.expires_at = 0, 0.0
        self.changes: list[int | None] = [None]
        self.compacted = 0
        self.rows: dict[int, int] = {}

    def has(self, defect: str) -> bool:
        self.opportunities += defect == self.defect
        return defect == self.defect and self.opportunities % PERIOD == 0

    def counter(self, request: Message) -> Message:
        if request["type"] == "add":
            self.number += request["value"] * (2 if self.has("retries-add") else 1)
        return {"value": self.number}

    def unique_ids(self, _: Message) -> Message:
        self.number += not self.has("reuses-id")
        return {"value": f"id-{self.number}"}

    def queue(self, request: Message) -> Message:
        if request["type"] == "enqueue":
            if not self.has("drops-message"):
                position = 0 if self.has("jumps-queue") else len(self.values)
                self.values.insert(position, request["value"])
            return {}
        if not self.values:
            return {"value": None}
        return {"value": self.values[0] if self.has("redelivers") else self.values.pop(0)}

    def lock(self, request: Message) -> Message:
        now = time.monotonic()
        is_held = now < self.expires_at
        # A release has no lease, and so expires at once.
        expires_at = now + request.get("lease_ms", 0) / 1000
        if request["type"] == "acquire":
            if is_held and not self.has("expires-early"):
                return {"value": False}
            self.owner, self.expires_at = request["owner"], expires_at
            self.number += not self.has("reuses-token")
            return {"value": self.number}
        is_owner = is_held and request["owner"] == self.owner
        if is_owner:
            self.expires_at = expires_at
        return {"value": is_owner}

    def log(self, request: Message) -> Message:
        """Uses only even offsets, because gaps are legal."""
        if request["type"] == "send":
            self.values += [request["value"]] * (2 if self.has("retries-send") else 1)
            return {"value": 2 * len(self.values)}
        visible = self.values[:-1] if self.defect == "hides-tail" else self.values
        records = [[2 * index, value] for index, value in enumerate(visible, 1)]
        return {"value": [it for it in records if it[0] >= request["offset"]][:POLL_RECORDS]}

    def watch(self, request: Message) -> Message:
        """A change's revision is its index. Watches return at once."""
        latest = len(self.changes) - 1
        if request["type"] == "delete" and (self.changes[-1] is None or self.has("skips-delete")):
            return {"value": None}
        if request["type"] in ("write", "delete"):
            self.changes.append(request.get("value"))
            return {"value": latest + 1}
        revision = request["revision"]
        if revision < self.compacted:
            return {"value": "compacted"}
        if request["type"] == "compact":
            self.compacted = min(revision, latest)
            return {}
        if request["type"] == "read_at":
            return {"value": self.changes[revision] if revision <= latest else "future"}
        events = [[at, self.changes[at]] for at in range(revision, latest + 1)]
        events = [it for it in events if it[1] is not None or not self.has("omits-delete")]
        return {"value": [*events, [latest]] if request["progress"] else events}

    def mv_register(self, request: Message) -> Message:
        """Values are unique, so those that were read serve as the context."""
        if request["type"] in ("read", "read_replica"):
            return {"value": self.values, "context": self.values}
        replaced = [] if self.has("ignores-context") else request["context"]
        self.values = [it for it in self.values if it not in replaced]
        if request["type"] == "write":
            self.values.append(request["value"])
        return {}

    def txn(self, request: Message) -> Message:
        for step in request["txn"]:
            match step:
                case ["w", key, value]:
                    self.rows[key] = value
                case ["r", key, _]:
                    step[2] = self.rows.get(key)
                case ["select", value, _]:
                    keys = [key for key, it in self.rows.items() if it == value]
                    step[2] = keys[:-1] if self.has("stale-index") else keys
        return {"txn": request["txn"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ip")
    parser.add_argument("--defective", action="store_true")
    options = parser.parse_args()
    objects: dict[str, Object] = {}
    mutex = threading.Lock()

    def serve(request: Message) -> Message:
        key, method = request["key"], request.get("datatype", "txn").replace("-", "_")
        state = objects.setdefault(key, Object(key.split(":")[0] if options.defective else None))
        handler: Callable[[Message], Message] = getattr(state, method)
        return handler(request)

    class Connection(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            for line in self.rfile:
                with mutex:
                    reply = json.dumps(serve(json.loads(line)))
                self.wfile.write(reply.encode() + b"\n")

    Server((options.ip, PORT), Connection).serve_forever()


if __name__ == "__main__":
    main()
