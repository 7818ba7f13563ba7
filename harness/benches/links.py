"""Measures how closely `impair` keeps to a delay and a rate between a client and a node.

Usage: python3 links.py SCHISM
"""

import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

PORT = 7000
DELAYS_MS = [1, 10, 100]
RATES_MBIT = [10, 100, 1000, 10_000]
TRANSFER_SECONDS = 3
# A full TCP packet, with and without its headers.
FRAME_BYTES = 1514
PAYLOAD_BYTES = 1448


def answer(connection: socket.socket) -> None:
    """Replies to each question mark with the number of bytes so far."""
    total = 0
    with connection:
        while data := connection.recv(1 << 20):
            total += len(data)
            if data.endswith(b"?"):
                connection.sendall(b"%d" % total)


def serve(ip: str) -> None:
    listener = socket.create_server((ip, PORT))
    while True:
        threading.Thread(target=answer, args=(listener.accept()[0],), daemon=True).start()


def connect() -> socket.socket:
    return socket.create_connection((os.environ["SCHISM_N1_HOST"], PORT), timeout=30)


def ask(connection: socket.socket) -> int:
    connection.sendall(b"?")
    return int(connection.recv(32))


@contextmanager
def impaired(*options: str) -> Iterator[None]:
    ctl = ["schism", "ctl"]
    subprocess.run([*ctl, "impair", "n1", "clients=true", *options], check=True, stdout=subprocess.DEVNULL)
    yield
    subprocess.run([*ctl, "heal"], check=True, stdout=subprocess.DEVNULL)


def round_trip_ms() -> float:
    times = []
    with connect() as connection:
        for _ in range(31):
            start = time.perf_counter()
            ask(connection)
            times.append((time.perf_counter() - start) * 1000)
    return statistics.median(times)


def upload_mbit() -> float:
    chunk = bytes(1 << 16)
    with connect() as connection:
        start = time.perf_counter()
        while time.perf_counter() - start < TRANSFER_SECONDS:
            connection.sendall(chunk)
        bits = ask(connection) * 8 * FRAME_BYTES / PAYLOAD_BYTES
        return bits / (time.perf_counter() - start) / 1e6


def measure() -> None:
    baseline = round_trip_ms()
    print(f"no fault: {baseline:.3f} ms, {upload_mbit():.0f} Mbit/s")
    for direction, ways in [("inbound", 1), ("outbound", 1), ("both", 2)]:
        for delay in DELAYS_MS:
            with impaired(f"direction={direction}", f"how.delay={delay}ms"):
                error = round_trip_ms() - baseline - ways * delay
            print(f"{delay} ms {direction}: {error:+.3f} ms")
    for rate in RATES_MBIT:
        with impaired(f"how.rate={rate * 10**6}"):
            print(f"{rate} Mbit/s: {upload_mbit():.1f} Mbit/s")


def run_cluster(schism: str) -> None:
    script = [sys.executable, str(Path(__file__).resolve())]
    target = {
        "start": [*script, "--serve", "{{ip}}"],
        "ready": {"tcp": "{{ip}}:{{port}}"},
        "client": {"command": ["true"]},
    }
    with tempfile.TemporaryDirectory() as directory:
        suite = {"suite": "links", "cluster": {"nodes": 1, "target": target}}
        Path(directory, "suite.yaml").write_text(json.dumps(suite))
        command = [os.path.abspath(schism), "up", "suite.yaml", "--", *script, "--measure"]
        subprocess.run(command, cwd=directory, check=True)


match sys.argv[1:]:
    case ["--serve", ip]:
        serve(ip)
    case ["--measure"]:
        measure()
    case [schism]:
        run_cluster(schism)
    case _:
        sys.exit(__doc__)
