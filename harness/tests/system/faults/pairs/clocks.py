"""Checks that a node's clock is off by the sum of the active skews, and that each fault has evidence of its own.

The argument says whether the harness has `asked` the server for its time, or has `counted` its readings.
"""

import itertools
import socket
import sys
import time

from driver import Fault, Refused, address, ctl, run, seconds, until

# Covers the rounding to microseconds, which a drift multiplies.
TOLERANCE_SECONDS = 0.01
READINGS_MIN = 5


def read_clock(node):
    with socket.create_connection(address(node)) as connection:
        connection.sendall(b"TIME\r\n")
        reply = connection.makefile()
        lines = [reply.readline() for _ in range(5)]
    return int(lines[2]) + int(lines[4]) / 1e6


def phases(fault, before, after):
    """Returns the bounds of the fault's error in each phase that it can be in between two times."""
    [(kind, skew)] = fault.options["skews"][0].items()
    if kind == "drift":
        gain = skew["ppm"] / 1e6
        return {"drifting": sorted([(before - fault.begun) * gain, (after - fault.asked) * gain])}
    possible = {"skewed": [seconds(skew["by"])] * 2}
    if kind == "strobe":
        possible["back"] = [seconds(skew["back-to"])] * 2
    elif kind == "jump" and before < fault.begun + seconds(skew["after"]):
        possible["waiting"] = [0, 0]
    else:
        assert kind in ["offset", "jump"], f"unknown skew {kind}"
    return possible


def check(node, faults):
    """Reads the clock until it has shown every lasting phase. Each reading must be a sum of the faults' errors."""
    seen = set()
    readings = itertools.count(1)

    def missing():
        before = time.time()
        shown = read_clock(node)
        after = time.time()
        possible = [phases(fault, before, after) for fault in faults]
        is_explained = False
        for choice in itertools.product(*possible):
            low, high = (sum(it[name][end] for it, name in zip(possible, choice)) for end in [0, 1])
            if before + low - TOLERANCE_SECONDS <= shown <= after + high + TOLERANCE_SECONDS:
                # Two equal jumps explain one reading in both orders, so the wait for a jump must be over.
                seen.update(it for it in enumerate(choice) if it[1] != "waiting")
                is_explained = True
        assert is_explained, f"the clock is off by {shown - before} s under {faults}: {possible}"
        unseen = {(index, name) for index, it in enumerate(possible) for name in it} - seen
        return "more readings" if next(readings) < READINGS_MIN else unseen

    until(missing)


def offset(node, by):
    return Fault({"clock": {"nodes": ["A"], "skews": [{"offset": {"by": by}}]}}, node)


class Lane:
    def __init__(self, node):
        self.node = node

    def overlap(self, first, second, healed):
        faults = [Fault(first, self.node), Fault(second, self.node)]
        check(self.node, faults)
        if healed == 0:
            self.restart()
            check(self.node, faults)
        for index in [healed, 0]:
            has_evidence = faults.pop(index).heal()
            # A busy machine may not answer the harness in time.
            assert has_evidence or sys.argv[1] == "asked", "a skew that was read has no evidence"
            check(self.node, faults)

    def restart(self):
        Fault({"kill": {"nodes": ["A"]}}, self.node).heal()
        # A static program has the true time until the harness has patched it.
        until(lambda: time.time() - 1 < read_clock(self.node) < time.time() + 1 and "the clock is right")


def check_evidence(node):
    """A skew that has not begun gets no evidence from another one, nor from an earlier one in its slot."""
    other = offset(node, "100h")

    def lacks_evidence():
        second = offset(node, "100h")
        check(node, [other, second])
        return not second.heal() and "the second of two skews has no evidence"

    until(lacks_evidence)
    late = Fault({"clock": {"nodes": ["A"], "skews": [{"jump": {"by": "1h", "after": "110s"}}]}}, node)
    for _ in range(READINGS_MIN):
        check(node, [other])
    assert not late.heal(), "a jump that never happened has evidence"
    other.heal()


def check_limit(node):
    faults = [offset(node, f"{number}h") for number in range(1, 17)]
    try:
        offset(node, "1h")
        sys.exit("a 17th skew was accepted")
    except Refused as refusal:
        assert "already has 16 clock faults" in str(refusal), refusal
    check(node, faults)
    ctl("heal")
    check(node, [])


run("clocks", Lane, 1)
check_evidence("n1")
check_limit("n1")
