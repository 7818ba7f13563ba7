"""A client of server.py for custom.yaml: one process, with a thread for each connection."""

import json
import socket
import sys
import threading
from queue import SimpleQueue
from typing import Any

Message = dict[str, Any]
CRASH, NOT_SUPPORTED = 13, 10
output_lock = threading.Lock()


def reply(request: Message, kind: str, **fields: object) -> None:
    if request["type"] == "init":
        fields["multiplex"] = True
    message = {"type": kind, "in_reply_to": request["msg_id"], **fields}
    with output_lock:
        print(json.dumps(message), flush=True)


def ask(server: socket.socket, command: str) -> str:
    server.sendall(f"{command}\n".encode())
    with server.makefile() as stream:
        answer = stream.readline()
    if not answer.endswith("\n"):
        raise ConnectionError("connection closed")
    return answer.strip()


def execute(server: socket.socket, request: Message) -> None:
    if request["type"] == "put-document":
        document = json.dumps(request["value"], separators=(",", ":"))
        ask(server, f"SET {request['key']} {document}")
        reply(request, "put-document_ok")
    elif request["type"] == "get":
        found = ask(server, f"GET {request['key']}")
        reply(request, "get_ok", value=None if found == "-" else json.loads(found))
    else:
        reply(request, "error", code=NOT_SUPPORTED, text="unknown operation")


def serve(requests: SimpleQueue[Message]) -> None:
    request = requests.get()
    ip, port = request["node"].rsplit(":", 1)
    timeout = request["timeout_ms"] / 1000
    try:
        with socket.create_connection((ip, int(port)), timeout) as server:
            reply(request, "init_ok")
            while (request := requests.get())["type"] != "close":
                execute(server, request)
    except OSError as error:
        # The outcome is unknown, so schism closes this connection and opens another.
        reply(request, "error", code=CRASH, text=str(error))


def main() -> None:
    queues: dict[int, SimpleQueue[Message]] = {}
    for request in map(json.loads, sys.stdin):
        number = request.get("connection", 0)
        if request["type"] == "init":
            queues[number] = SimpleQueue()
            threading.Thread(target=serve, args=(queues[number],), daemon=True).start()
        queues[number].put(request)
        if request["type"] == "close":
            del queues[number]


main()
