"""Serves schism's client protocol, with one thread for each connection.

A client subclasses `Client` and has one method for each request type that it supports, such as
`read` or `txn`. For a request with a `datatype`, the method starts with that name:
`counter_add`, `queue_enqueue`, `unique_ids_generate`. A method takes the request and returns the
fields of the reply, or None. Any exception other than `Definite` makes the operation indeterminate,
and `Corrupt` also makes the run invalid. An `ImportError` or `NameError` is a failure of the client
itself, and ends the run with an error.
"""

from __future__ import annotations

import contextlib
import json
import os
import sys
import threading
from collections.abc import Callable, Iterator
from queue import SimpleQueue
from typing import Any, NoReturn

Message = dict[str, Any]

NOT_SUPPORTED = 10
UNAVAILABLE = 11
INDETERMINATE = 13
ABORTED = 14
MISSING_KEY = 20
MISMATCH = 22
CONFLICT = 30
NOT_A_REPLICA = 32

OUTPUT = threading.Lock()

# The `user`, `password` and `database` that the target's `login` has. Set before `connect` is called.
LOGIN: dict[str, str] = {}


class Definite(Exception):
    """The operation did not take effect, and never will."""

    def __init__(self, reason: object, code: int = UNAVAILABLE) -> None:
        super().__init__(str(reason))
        self.code = code


class NotReplica(Definite):
    """In `read_replica`: this node does not own the key."""

    def __init__(self, reason: object = "this node does not own the key") -> None:
        super().__init__(reason, NOT_A_REPLICA)


class Corrupt(Exception):
    """The server returned data that no client can have written. This is a violation."""


class Client:
    """One connection to one node."""

    def is_connected(self) -> bool:
        """Whether schism should keep this connection after a definite error."""
        return True

    def close(self) -> None:
        """Frees the connection, after its last operation has returned."""


# Takes the node's host and port, and the timeout of an operation in seconds.
Connect = Callable[[str, int, float], Client]


@contextlib.contextmanager
def driver(package: str) -> Iterator[None]:
    """Wraps the imports of a driver, and exits with the command to install it if they fail."""
    try:
        yield
    except ImportError as error:
        sys.exit(f"{error}; install it with: python3 -m pip install {package}")


def give_up(error: Exception) -> NoReturn:
    """Ends the client from any thread. An error reply would be blamed on the server."""
    print(f"{type(error).__name__}: {error}", file=sys.stderr, flush=True)
    os._exit(1)


def reply(request: Message, fields: Message) -> None:
    message = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"], **fields}
    if "connection" not in request:
        message["multiplex"] = True
    with OUTPUT:
        print(json.dumps(message), flush=True)


def error_fields(code: int, text: str) -> Message:
    return {"type": "error", "code": code, "text": text[:200]}


def invoke(client: Client, request: Message) -> Message:
    name = "_".join(filter(None, [request.get("datatype"), request["type"]])).replace("-", "_")
    if not hasattr(client, name):
        return error_fields(NOT_SUPPORTED, f"this client does not support {name}")
    try:
        return getattr(client, name)(request) or {}
    except Definite as error:
        return {**error_fields(error.code, str(error)), "reconnect": not client.is_connected()}
    except Corrupt as error:
        return {**error_fields(INDETERMINATE, str(error)), "corrupt": True}
    except (ImportError, NameError) as error:
        give_up(error)
    except Exception as error:  # noqa: BLE001
        return error_fields(INDETERMINATE, f"{type(error).__name__}: {error}")


def serve_connection(connect: Connect, requests: SimpleQueue[Message]) -> None:
    init = requests.get()
    LOGIN.update(init.get("login", {}))
    host, port = init["node"].rsplit(":", 1)
    try:
        client = connect(host, int(port), init["timeout_ms"] / 1000)
    except (ImportError, NameError) as error:
        give_up(error)
    except Exception as error:  # noqa: BLE001
        reply(init, error_fields(UNAVAILABLE, f"{type(error).__name__}: {error}"))
        return
    reply(init, {})
    while (request := requests.get())["type"] != "close":
        reply(request, invoke(client, request))
    with contextlib.suppress(Exception):
        client.close()


def serve(connect: Connect) -> None:
    """Answers requests until standard input ends. `connect` must return within its timeout."""
    connections: dict[int, SimpleQueue[Message]] = {}
    for line in sys.stdin:
        request = json.loads(line)
        number = request.get("connection", 0)
        if request["type"] == "init":
            connections[number] = SimpleQueue()
            arguments = (connect, connections[number])
            threading.Thread(target=serve_connection, args=arguments, daemon=True).start()
        connections[number].put(request)
        if request["type"] == "close":
            del connections[number]
    # A normal exit would wait for the driver's threads, which may be blocked on a dead node.
    os._exit(0)
