"""A one-node store of registers, sets, queues and ids whose outages are given as arguments.

    outages.py IP DATA [HABIT ...]

`first:OPERATIONS:SECONDS` refuses the operations that match a pattern for that long after the first
start, and `later:...` after a restart. With `forgets`, a restart loses all data. With
`needs-config`, it needs a file that the first start wrote without an fsync. Its errors are
indeterminate with `vague`, and ask for a new connection with `redirects`. With `writes-once`, it
refuses to overwrite a register. With `hides`, the first dequeue finds the queue empty. With
`drops-writes`, it acknowledges writes after a restart and ignores them. With `no-local-reads`, it
does not support `read_replica`. With `corrupts`, the first write after a `read_replica` gets junk.
With `starves`, it has after a restart so many busy processes on one CPU that each mostly waits.
With `stumbles`, it refuses the first eight writes after a `read_replica`.
With `hangs`, it answers nothing after a restart.
With `lags`, reads show an update only three seconds after it.
"""

import json
import os
import re
import socketserver
import sys
import threading
import time
from pathlib import Path

ip, directory, *habits = sys.argv[1:]
log_path, config = Path(directory, "log"), Path(directory, "config")
life = "later" if log_path.exists() else "first"
log = log_path.open("a")
os.fsync(log.fileno())
if "needs-config" in habits:
    if life == "first":
        config.write_text("x" * 100_000)
    assert config.read_text() == "x" * 100_000
# A power loss can leave a torn line, or zeros in its place.
lines = [] if "forgets" in habits else log_path.read_text().split("\0")[0].split("\n")[:-1]
if (length := sum(len(line) + 1 for line in lines)) < log_path.stat().st_size:
    log.truncate(length)
if "starves" in habits and life == "later":
    for _ in range(16):
        if os.fork() == 0:
            os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
            os.nice(19)
            while True:
                pass
values = dict(json.loads(line) for line in lines)
mutex, first_request = threading.Lock(), []
seen: set[str] = set()
visible_at: list[tuple[float, str, object]] = []
stumbles = iter(range(1, 9))


def is_refused(operation):
    first_request[:] = first_request or [time.monotonic()]
    outages = [habit.split(":")[1:] for habit in habits if habit.startswith(life)]
    age = time.monotonic() - first_request[0]
    return any(re.fullmatch(pattern, operation) and age < float(seconds) for pattern, seconds in outages)


def serve(request):
    operation, key = request["type"], request["key"]
    seen.add(operation)
    if "no-local-reads" in habits and operation == "read_replica":
        return {"type": "error", "code": 10}
    if "corrupts" in habits and operation == "write" and "read_replica" in seen:
        habits.remove("corrupts")
        return {"type": "error", "corrupt": True, "text": "#junk"}
    if "stumbles" in habits and operation == "write" and "read_replica" in seen and next(stumbles, None):
        return {"type": "error", "code": 13, "text": "SLOW"}
    if is_refused(operation) or ("writes-once" in habits and operation == "write" and key in values):
        return {"type": "error", "code": 13 if "vague" in habits else 11, "text": "OUTAGE", "reconnect": "redirects" in habits}
    result = old = values.get(key)
    match operation:
        case "read" | "read_replica" if "lags" in habits:
            result = {name: value for at, name, value in visible_at if at < time.monotonic()}.get(key)
        case "write" if "drops-writes" in habits and life == "later":
            pass
        case "cas" if old != request["from"]:
            return {"type": "error", "code": 22}
        case "cas":
            values[key] = request["to"]
        case "write":
            values[key] = request["value"]
        case "add" | "enqueue":
            values[key] = [*(old or []), request["value"]]
        case "dequeue" if "hides" in habits:
            habits.remove("hides")
            result = None
        case "dequeue":
            result, *values[key] = old or [None]
        case "generate":
            result = values[key] = (old or 0) + 1
    if values.get(key) != old:
        visible_at.append((time.monotonic() + 3, key, values[key]))
        print(json.dumps([key, values[key]]), file=log, flush=True)
        os.fsync(log.fileno())
    return {} if "value" in request else {"value": result}


class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            if "hangs" in habits and life == "later":
                threading.Event().wait()
            with mutex:
                self.wfile.write(json.dumps(serve(json.loads(line))).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64


Server((ip, 7000), Connection).serve_forever()
