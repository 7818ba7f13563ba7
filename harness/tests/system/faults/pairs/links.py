"""Checks that the links between two nodes and a client have exactly the sum of the active faults."""

import contextlib
import itertools
import math
import socket
import threading
import time
from collections import namedtuple
from dataclasses import dataclass, field
from multiprocessing.connection import Client

from driver import DEADLINE_SECONDS, Fault, address, run, seconds, until
from link_probe import HEADER, PORTS, Endpoint

# A channel is an index into PORTS. Only the last one is timed and counted.
Path = namedtuple("Path", "sender receiver channel")
NODE_PATHS = [Path(*ends, channel) for ends in ["AB", "BA"] for channel in [0, 1]]
CLIENT_PATHS = [Path("client", "A", 1), Path("A", "client", 1)]
LARGE_BYTES = 1400
HEADERS_BYTES = 28
# Less than the smallest delay, and than the time that a large datagram takes at the limited rate.
MARGIN_SECONDS = 0.03
# How long a link must stay silent, and a connection open.
SILENCE_SECONDS = 0.1
RESET_SECONDS = 0.35
BATCHES = itertools.count()
# Each reset stalls the harness for a quarter of the time, and with it the calls of all lanes.
RESETTING_LANES = threading.Semaphore(2)


@dataclass
class Effect:
    drops: bool = False
    holds: bool = False
    resets: bool = False
    delay: float = 0
    delivery: float = 1
    rate: float = math.inf

    def is_silent(self):
        return self.drops or self.holds or self.delay > DEADLINE_SECONDS

    def latency(self, size, count=1):
        return self.delay + count * (size + HEADERS_BYTES) * 8 / self.rate


def paths_of(fault):
    options = fault.options
    if fault.kind == "client-partition":
        return {"requests": CLIENT_PATHS[:1], "replies": CLIENT_PATHS[1:]}[options["drop"]]
    if options.get("clients"):
        return CLIENT_PATHS
    if fault.kind == "port-partition":
        return [it for it in NODE_PATHS if PORTS[it.channel] == options["port"]]
    if "direction" in options:
        return [it for it in NODE_PATHS if it.sender == {"outbound": "A", "inbound": "B"}[options["direction"]]]
    return NODE_PATHS


def effect_on(path, faults):
    effect = Effect()
    for fault in (it for it in faults if path in paths_of(it)):
        if fault.kind == "impair":
            how = dict(fault.options["how"])
            effect.delay += seconds(how.pop("delay", "0s"))
            effect.delivery *= 1 - how.pop("loss", 0)
            effect.rate = min(effect.rate, how.pop("rate", math.inf))
            assert not how, f"unknown impairment {how}"
        else:
            drops = dict.fromkeys(["partition", "port-partition", "client-partition"], "drops")
            setattr(effect, {"hold": "holds", "reset": "resets", **drops}[fault.kind], True)
    return effect


@dataclass
class Batch:
    path: Path
    size: int
    count: int
    latencies: list = field(default_factory=list)

    def check(self, effect):
        """Fails if the datagrams fared better than `effect` allows."""
        message = f"{self} under {effect}"
        assert not (self.latencies and (effect.drops or effect.holds)), message
        assert min(self.latencies, default=math.inf) >= 0.9 * effect.latency(self.size), message
        assert len(self.latencies) <= self.arrivals(effect, deviations=7), message

    def is_as_good_as(self, effect):
        if self.size == LARGE_BYTES:
            return min(self.latencies, default=math.inf) < effect.latency(self.size) + MARGIN_SECONDS
        return len(self.latencies) >= max(1, self.arrivals(effect, deviations=-2))

    def arrivals(self, effect, deviations):
        mean = self.count * effect.delivery
        return mean + deviations * math.sqrt(mean * (1 - effect.delivery))


class Remote:
    """The `Endpoint` in a node."""

    def __init__(self, node):
        self.orders = Client(f"{node}.socket", "AF_UNIX")

    def __getattr__(self, method):
        def call(*arguments):
            self.orders.send((method, arguments))
            return self.orders.recv()

        return call


class Lane:
    def __init__(self, a, b):
        self.names = {"A": a, "B": b}
        with socket.create_connection(address(a)) as connection:
            client = Endpoint(connection.getsockname()[0], [0, 0])
        self.ends = {"A": Remote(a), "B": Remote(b), "client": client}
        self.addresses = {name: end.addresses() for name, end in self.ends.items()}
        self.batches = {}

    def overlap(self, first, second, healed):
        self.batches = {}
        with contextlib.ExitStack() as turn:
            if "reset" in first | second:
                turn.enter_context(RESETTING_LANES)
            pair = [Fault(entry, *self.names.values()) for entry in [first, second]]
            self.check(pair, pair)
            faults = [pair[1 - healed]]
            pair[healed].heal()
            if faults[0].kind != "reset":
                turn.close()
            sent = self.check(faults, pair)
            for batch in self.batches.values():
                effect = effect_on(batch.path, faults)
                assert not (batch.latencies and (effect.drops or effect.holds)), f"{batch} got past {faults}"
            faults[0].heal()
        self.check([], pair)
        held = [it for it in sent if effect_on(it.path, faults).holds]
        until(lambda: self.receive() or [it for it in held if len(it.latencies) < it.count])
        assert not [it for it in sent if effect_on(it.path, faults).drops and it.latencies], "a drop was a hold"

    def check(self, faults, pair):
        """Sends datagrams until each path was once as good as `faults` allow. Returns their batches."""
        effects = {path: effect_on(path, faults) for path in NODE_PATHS + CLIENT_PATHS}
        has_loss = any("loss" in it.options.get("how", {}) for it in pair)
        wanted = [(path, LARGE_BYTES, 1) for path in effects if path.channel == 1]
        for path, effect in effects.items():
            # A link with a limited rate has a short queue.
            count = 200 if effect.delivery < 1 and effect.rate == math.inf else 24
            wanted.append((path, HEADER.size, count if has_loss and path.channel == 1 else 1))
        sent = []

        def missing():
            batches = [self.send(*it) for it in wanted]
            sent.extend(batches)
            waits = [
                SILENCE_SECONDS if effects[it.path].is_silent() else effects[it.path].latency(it.size, it.count)
                for it in batches
            ]
            time.sleep(max(waits) + 0.01)
            self.receive()
            for batch in sent:
                batch.check(effects[batch.path])
            done = [it for it in sent if effects[it.path].is_silent() or it.is_as_good_as(effects[it.path])]
            wanted[:] = [it for it in wanted if it not in [(it.path, it.size, it.count) for it in done]]
            return wanted and f"under {faults}, these were too slow or lost: {batches}"

        until(missing)
        for client, server in [("A", "B"), ("client", "A")]:
            if effect_on(Path(client, server, 1), pair).resets:
                self.check_connection(client, server, effects)
        return sent

    def check_connection(self, client, server, effects):
        both = [effects[Path(client, server, 1)], effects[Path(server, client, 1)]]
        if any(it.is_silent() or it.delivery < 1 for it in both):
            return
        resets = both[0].resets
        limit = DEADLINE_SECONDS if resets else RESET_SECONDS
        was_reset = self.ends[client].is_reset_within(address(self.names[server]), limit)
        assert was_reset == resets, f"the connection from {client} to {server} was reset: {was_reset}"

    def send(self, path, size, count):
        number = next(BATCHES)
        self.batches[number] = Batch(path, size, count)
        self.ends[path.sender].send(path.channel, self.addresses[path.receiver][path.channel], number, size, count)
        return self.batches[number]

    def receive(self):
        for end in self.ends.values():
            for number, latency in end.receive():
                if number in self.batches:
                    self.batches[number].latencies.append(latency)


run("links", Lane, 2)
