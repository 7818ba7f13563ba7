"""One end of the links under test. A node takes its orders on a Unix socket, which no link fault reaches."""

import contextlib
import select
import socket
import struct
import sys
import threading
import time
from multiprocessing.connection import Listener

PORTS = [7001, 7002]
SO_TIMESTAMPNS = 35
HEADER = struct.Struct("qd")


class Endpoint:
    def __init__(self, host, ports):
        self.sockets = [socket.socket(type=socket.SOCK_DGRAM) for _ in ports]
        for udp, port in zip(self.sockets, ports):
            udp.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
            udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
            udp.bind((host, port))

    def addresses(self):
        return [udp.getsockname() for udp in self.sockets]

    def send(self, channel, destination, batch, size, count):
        for _ in range(count):
            # A packet filter in the sender's namespace makes the call fail.
            with contextlib.suppress(PermissionError):
                self.sockets[channel].sendto(HEADER.pack(batch, time.time()).ljust(size), destination)

    def receive(self):
        """Returns the batch and the latency of each datagram since the last call, by the kernel's timestamp."""
        arrivals = []
        for udp in self.sockets:
            with contextlib.suppress(BlockingIOError):
                while True:
                    data, [(_, _, stamp)], _, _ = udp.recvmsg(HEADER.size, 64, socket.MSG_DONTWAIT)
                    batch, sent = HEADER.unpack(data)
                    whole, nanos = struct.unpack("qq", stamp)
                    arrivals.append((batch, whole + nanos / 1e9 - sent))
        return arrivals

    def is_reset_within(self, destination, limit):
        """Opens a connection, and waits for a reset."""
        try:
            with socket.create_connection(destination, 20) as connection:
                return bool(select.select([connection], [], [], limit)[0])
        except ConnectionResetError:
            return True


def keep_open(connection):
    with connection, contextlib.suppress(OSError):
        connection.recv(1)


def accept(listener):
    while True:
        with contextlib.suppress(OSError):
            threading.Thread(target=keep_open, args=[listener.accept()[0]], daemon=True).start()


if __name__ == "__main__":
    name, host, port = sys.argv[1:]
    endpoint = Endpoint(host, PORTS)
    control = Listener(f"{name}.socket", "AF_UNIX")
    threading.Thread(target=accept, args=[socket.create_server((host, int(port)))], daemon=True).start()
    orders = control.accept()
    with contextlib.suppress(EOFError):
        while True:
            method, arguments = orders.recv()
            orders.send(getattr(endpoint, method)(*arguments))
    threading.Event().wait()
