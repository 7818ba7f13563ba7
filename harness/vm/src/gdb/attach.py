"""Attaches gdb to a stopped replay, with the symbols of one node.

QEMU shows gdb a whole machine, in which nodes can have their code at the same addresses.
So every breakpoint gets a condition that holds only in the memory of this node.
"""

import fcntl
import json
import os
from pathlib import Path

import gdb

DIRECTORY = Path(__file__).parent
NODE = json.loads((DIRECTORY / "node.json").read_text())
ET_DYN = 3


def is_in_node() -> bool:
    for tag in NODE["tags"]:
        try:
            value = gdb.selected_inferior().read_memory(tag["address"], 8)
        except gdb.MemoryError:
            continue
        if int.from_bytes(bytes(value), "little") == tag["value"]:
            return True
    return False


class InNode(gdb.Function):  # type: ignore[misc]
    """Whether the CPU runs a process of the chosen node."""

    def invoke(self) -> bool:
        return is_in_node()


def restrict(point: "gdb.Breakpoint") -> None:
    if "$in_node()" not in (point.condition or ""):
        point.condition = "$in_node()" + (f" && ({point.condition})" if point.condition else "")


def report_stop(_event: "gdb.StopEvent") -> None:
    if not is_in_node():
        print(f"The CPU is not in {NODE['name']}, so this frame is not the server's.")


def load_symbols() -> None:
    # Programs that are not position-independent overlap, so only the first of them is loaded.
    offsets = set()
    for mapped in NODE["objects"]:
        if not mapped["file"]:
            print(f"{mapped['name']} was created during the run, so its symbols are missing.")
            continue
        with open(mapped["file"], "rb") as elf:
            header = elf.read(17)
        offset = mapped["address"] if header[-1] == ET_DYN else 0
        if header.startswith(b"\x7fELF") and offset not in offsets:
            offsets.add(offset)
            quoted = json.dumps(mapped["file"], ensure_ascii=False)
            gdb.execute(f"add-symbol-file {quoted} -o {offset}", to_string=True)


def attach() -> None:
    # While this is locked, a silent guest does not count as hung.
    fcntl.flock(os.open(DIRECTORY / "lock", os.O_CREAT | os.O_RDWR), fcntl.LOCK_EX)
    gdb.execute("set architecture i386:x86-64", to_string=True)
    # The server's code is not mapped while another process runs.
    gdb.execute("set trust-readonly-sections on")
    # These would make the replay diverge.
    for action in ("call-functions", "write-memory", "write-registers"):
        gdb.execute(f"set may-{action} off")
    gdb.execute("set remotetimeout 60")
    gdb.execute(f"target remote {DIRECTORY / 'socket'}", to_string=True)
    load_symbols()
    InNode("in_node")
    gdb.events.breakpoint_created.connect(restrict)
    # gdb sends no event for a dprintf.
    gdb.execute("define hookpost-dprintf\ncondition $bpnum $in_node()\nend")
    gdb.events.stop.connect(report_stop)
    print(f"Breakpoints stop only in {NODE['name']}, which runs {NODE['objects'][0]['name']}.")
    print("Set one, and continue.")


attach()
