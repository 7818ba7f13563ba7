"""Cuts the power of n1, and asserts what its clients and its packet capture show."""

import contextlib
import os
import select
import socket
import struct
import subprocess
import sys
import time
from pathlib import Path

NODE = (os.environ["SCHISM_N1_HOST"], int(os.environ["SCHISM_N1_PORT"]))
RST = 0x04


def ctl(line):
    subprocess.run(["schism", "ctl", *line.split()], check=True)


def connect(request=b".", reply=b"."):
    connection = socket.create_connection(NODE, timeout=60)
    connection.sendall(request)
    assert not reply or connection.recv(99) == reply
    return connection


def has_news(connection):
    return bool(select.select([connection], [], [], 0)[0])


def is_reset(connection):
    """Reads to the end of the stream."""
    try:
        while connection.recv(65536):
            pass
    except ConnectionResetError:
        return True
    return False


def frames():
    """Yields the time and the bytes of each frame that was captured so far."""
    data = Path("runs/power/latest/pcap/n1.pcap").read_bytes()
    offset = 24
    while offset + 16 <= len(data):
        seconds, micros, length, _ = struct.unpack_from("<4I", data, offset)
        offset += 16 + length
        if offset <= len(data):
            yield seconds + micros / 1e6, data[offset - length : offset]


def is_from_node(frame):
    """Looks at the sender's address in an ARP or IPv4 packet."""
    offset = {b"\x08\x06": 28, b"\x08\x00": 26}.get(frame[12:14])
    return offset and frame[offset : offset + 4] == socket.inet_aton(NODE[0])


def flags_sent_to(port, since):
    is_segment = lambda frame: frame[23] == socket.IPPROTO_TCP and frame[36:38] == port.to_bytes(2, "big")
    return [frame[47] for at, frame in frames() if at > since and is_from_node(frame) and is_segment(frame)]


def cut_at_a_write():
    ctl("crash-point n1 by=power-loss nth=1")
    with connect(b"w", None):
        ctl("await exit n1")


def assert_silence(cut, stays_off=True):
    idle = connect()
    orphan = connect(b"f", None)
    connect(b"?").close()
    port = idle.getsockname()[1]
    began = time.time()
    cut()
    off = time.time()
    if stays_off:
        with socket.socket() as caller, socket.socket(type=socket.SOCK_DGRAM) as datagrams:
            caller.setblocking(False)
            caller.connect_ex(NODE)
            datagrams.sendto(b"?", NODE)
            ctl("status")
    on = time.time()
    ctl("heal")
    connect().close()
    assert not has_news(idle), "the idle connection was told"
    prompted = time.time()
    idle.sendall(b".")
    assert is_reset(idle)
    assert is_reset(orphan), "data that was unsent at the power loss has arrived"
    deadline = time.time() + 60
    while not flags_sent_to(port, prompted):
        assert time.time() < deadline, "the capture lacks the reset"
    assert flags_sent_to(port, began) == flags_sent_to(port, prompted), "a segment was not prompted"
    assert all(flags & RST for flags in flags_sent_to(port, began))
    assert not [frame for at, frame in frames() if off < at < on and is_from_node(frame)]


def silent():
    assert_silence(lambda: ctl("power-loss n1"))
    assert_silence(cut_at_a_write)
    assert_silence(lambda: ctl("disk n1 error.slow-syncs=1ms power-loss=true") or write(), stays_off=False)
    assert_silence(lambda: [ctl(it) for it in ["hold n1", "partition n1 n2", "power-loss n1"]])
    assert_kill_closes()


def write():
    connect(b"w").close()


def assert_kill_closes():
    idle = connect()
    ctl("kill n1")
    assert idle.recv(1) == b""
    with contextlib.suppress(ConnectionRefusedError):
        connect()
        raise AssertionError("the node has accepted a connection")
    ctl("heal")


def bundled():
    for power_loss in ["true", "false"]:
        idle = connect(b"PING\r\n", b"+PONG\r\n")
        ctl(f"crash-at n1 points=[log-written] power-loss={power_loss}")
        with connect(b"SET register:1 1\r\n", None):
            ctl("await exit n1")
        ctl("heal")
        connect(b"PING\r\n", b"+PONG\r\n").close()
        assert has_news(idle) == (power_loss == "false")


globals()[sys.argv[1]]()
