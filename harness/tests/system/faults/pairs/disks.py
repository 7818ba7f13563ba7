"""Checks pairs of disk faults. A node takes only one at a time, so the second is refused there and goes to another."""

import socket
from functools import partial

from driver import DEADLINE_SECONDS, Fault, Refused, address, ctl, run, seconds, until

SLOW_SECONDS = 0.1


def effect(fault):
    """Returns the outcome of each operation that the fault changes."""
    if fault.kind != "disk":
        return {"crash-point": {"trap": "crash"}, "out-of-files": {"open": "EMFILE"}}[fault.kind]
    error = fault.options["error"]
    if error == "full":
        return {"write": "ENOSPC", "trap": "ENOSPC"}
    if "slow-syncs" in error:
        assert seconds(error["slow-syncs"]) >= SLOW_SECONDS
        return {"fsync": "slow"}
    [kind] = error
    return {"failing-writes": {"write": "EIO", "trap": "EIO"}, "failing-syncs": {"fsync": "EIO"}}[kind]


class Node:
    def __init__(self, name):
        self.name = name
        self.connect()

    def connect(self):
        self.connection = socket.create_connection(address(self.name), DEADLINE_SECONDS)
        # The node must have accepted the connection before it runs out of files.
        self.perform("open")

    def perform(self, operation):
        try:
            self.connection.sendall(operation.encode())
            reply = self.connection.recv(64).decode()
        except ConnectionError:
            reply = ""
        if not reply:
            return "crash"
        outcome, took = reply.split()
        return "slow" if (operation, outcome) == ("fsync", "ok") and float(took) >= SLOW_SECONDS else outcome

    def check(self, faults, may_crash):
        own = {name: outcome for it in faults if it.node == self.name for name, outcome in effect(it).items()}
        for operation in ["write", "fsync", "open", "trap"]:
            expected = own.get(operation, "ok")
            if expected != "crash" or may_crash:
                until(partial(self.mismatch, operation, expected))

    def mismatch(self, operation, expected):
        outcome = self.perform(operation)
        message = f"{operation} on {self.name}: {outcome}, not {expected}"
        # A busy machine is slow, and a closed connection of the harness makes room for a file.
        assert outcome == expected or (outcome, expected) in [("slow", "ok"), ("ok", "EMFILE")], message
        return outcome != expected and message


class Lane:
    def __init__(self, *names):
        self.nodes = [Node(name) for name in names]

    def overlap(self, first, second, healed):
        a, b = (node.name for node in self.nodes)
        faults = [Fault(first, a)]
        try:
            Fault(second, a)
            raise AssertionError("a node took two disk faults; this test must now check their sum")
        except Refused as refusal:
            assert f"already affects {a}" in str(refusal), refusal
        faults.append(Fault(second, b))
        for index in [healed, 0]:
            for node in self.nodes:
                node.check(faults, may_crash=node.name == faults[index].node)
            fault = faults.pop(index)
            has_evidence = fault.heal()
            # The kernel accepts the harness's connection to a node that is out of files.
            assert has_evidence or fault.kind == "out-of-files", f"{fault} has no evidence"
            next(node for node in self.nodes if node.name == fault.node).connect()
        for node in self.nodes:
            node.check([], may_crash=False)


def check_blocked_fsync(name):
    """An fsync that a healed fault has delayed ends with it."""
    node = Node(name)

    def missed_fsync():
        fault = Fault({"disk": {"nodes": ["A"], "error": {"slow-syncs": "100s"}}}, name)
        node.connection.sendall(b"fsync")
        ctl("status")
        was_delayed = fault.heal()
        assert node.connection.recv(64).startswith(b"ok")
        return not was_delayed and "the fsync began after the fault"

    until(missed_fsync)


run("disks", Lane, 2)
check_blocked_fsync("n1")
