"""Runs the pairs of a family in `schism up`. Lanes of nodes take cases side by side.

A measurement that is better than the active faults allow fails at once. One that is worse may come from a busy
machine, so it is repeated until a deadline.
"""

import itertools
import json
import os
import queue
import random
import re
import subprocess
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

DEADLINE_SECONDS = 25
LABELS = itertools.count()


class Refused(Exception):
    pass


def ctl(*words):
    command = [os.environ["SCHISM"], "ctl", "--json", *words]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode == 254:
        raise Refused(done.stdout)
    assert done.returncode == 0, f"ctl {words}: {done.stdout}{done.stderr}"
    return json.loads(done.stdout)


def address(node):
    host, port = os.environ[f"SCHISM_{node.upper()}"].split(":")
    return host, int(port)


def seconds(duration):
    number, unit = re.fullmatch(r"(-?\d+)(ms|s|h)", duration).groups()
    return int(number) * {"ms": 0.001, "s": 1, "h": 3600}[unit]


def until(missing):
    """Calls `missing` until it returns nothing."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while what := missing():
        assert time.monotonic() < deadline, what
        time.sleep(0.005)


class Fault:
    """An injected entry of the table. It began between `asked` and `begun`."""

    def __init__(self, entry, a, b=None):
        [(self.kind, self.options)] = entry.items()
        self.node = a
        self.label = f"pair-{next(LABELS)}"
        step = json.dumps({self.kind: {**self.options, "as": self.label}})
        self.asked = time.time()
        ctl("start", step.replace('"A"', f'"{a}"').replace('"B"', f'"{b}"'))
        self.begun = time.time()

    def __repr__(self):
        return f"{self.kind} {self.options}"

    def heal(self):
        """Returns whether the fault has evidence of an effect."""
        return ctl("heal", self.label)["faults"][0]["took_effect"]


def run(family, lane_class, nodes_per_lane):
    """Calls `overlap(first, second, index of the one to heal first)` of some lane for every case."""
    with open("faults.json") as file:
        pairs = itertools.combinations_with_replacement(json.load(file)[family], 2)
    cases = queue.SimpleQueue()
    # Shuffled, so that the slow cases of one fault do not occupy all lanes at once.
    ordered = list(itertools.product(pairs, [0, 1]))
    for (first, second), healed in random.Random(0).sample(ordered, len(ordered)):
        cases.put((first, second, healed))
    count = cases.qsize()

    def work(nodes):
        lane = lane_class(*nodes)
        while True:
            try:
                case = cases.get_nowait()
            except queue.Empty:
                return None
            try:
                lane.overlap(*case)
            except (AssertionError, OSError, Refused):
                # The lane's nodes may still have faults, so it takes no further case.
                return f"on {nodes}: {case}\n{traceback.format_exc()}"

    names = os.environ["SCHISM_NODE_NAMES"].split(",")
    lanes = [names[index : index + nodes_per_lane] for index in range(0, len(names), nodes_per_lane)]
    with ThreadPoolExecutor(len(lanes)) as pool:
        if failures := list(filter(None, pool.map(work, lanes))):
            sys.exit("\n".join(failures))
    print(f"{family}: {count} cases passed")
