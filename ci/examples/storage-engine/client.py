"""The subprocess client of server.py, which understands schism's requests as they are."""

import json
import socket
import sys

UNKNOWN_OUTCOME = 13


def main() -> None:
    for line in sys.stdin:
        request = json.loads(line)
        reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
        try:
            if request["type"] == "init":
                ip, port = request["node"].rsplit(":", 1)
                timeout = request["timeout_ms"] / 1000
                server = socket.create_connection((ip, int(port)), timeout).makefile("rw")
            else:
                print(line, end="", file=server, flush=True)
                reply |= json.loads(server.readline())
        except (OSError, ValueError) as cause:
            reply |= {"type": "error", "code": UNKNOWN_OUTCOME, "text": repr(cause)}
        print(json.dumps(reply), flush=True)


if __name__ == "__main__":
    main()
