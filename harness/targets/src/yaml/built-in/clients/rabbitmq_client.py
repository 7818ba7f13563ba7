"""Runs the workload `queue` on RabbitMQ, with durable queues, publisher confirms and manual acks."""

from __future__ import annotations

import argparse
import contextlib
import functools
import time
import warnings
from collections.abc import Iterator

from adapter import LOGIN, Client, Definite, Message, driver, serve

with driver("'pika<2'"):
    import pika

PERSISTENT = pika.BasicProperties(delivery_mode=2)

# From 4.0 on, a quorum queue drops a message after 20 failed deliveries by default. The value -1
# disables that, but 3.x treats it as 0. An unreachable limit works on both, and during an upgrade.
DELIVERY_LIMIT = 2**31 - 1


class RabbitMQ(Client):
    def __init__(self, queue_type: str, host: str, port: int, timeout: float) -> None:
        self.arguments: Message = {"x-queue-type": queue_type}
        if queue_type == "quorum":
            self.arguments["x-delivery-limit"] = DELIVERY_LIMIT
        self.timeout = timeout
        account = pika.PlainCredentials(LOGIN.get("user", "guest"), LOGIN.get("password", "guest"))
        # An idle BlockingConnection sends no heartbeats, so the broker must not expect any.
        self.parameters = pika.ConnectionParameters(
            host, port, LOGIN.get("database", "/"), account, heartbeat=0, stack_timeout=timeout
        )
        self.connect(time.monotonic() + timeout)

    def connect(self, deadline: float) -> None:
        self.connection = pika.BlockingConnection(self.parameters)
        self.declared: set[str] = set()
        with self.until(deadline):
            self.channel = self.connection.channel()
            self.channel.confirm_delivery()

    @contextlib.contextmanager
    def until(self, deadline: float) -> Iterator[None]:
        """Drops the connection at the deadline. Pika has no public way to time out a call."""
        inner = self.connection._impl
        abort = functools.partial(inner._terminate_stream, TimeoutError("no reply"))
        timer = inner.ioloop.call_later(max(0, deadline - time.monotonic()), abort)
        try:
            yield
        except pika.exceptions.AMQPChannelError:
            self.connection.close()
            raise
        finally:
            if self.connection.is_open:
                inner.ioloop.remove_timeout(timer)

    def prepare(self, queue: str) -> float:
        """Reconnects and declares the queue if necessary. Returns the operation's deadline."""
        deadline = time.monotonic() + self.timeout
        if not self.connection.is_open:
            self.connect(deadline)
        if queue not in self.declared:
            with self.until(deadline):
                self.channel.queue_declare(queue, durable=True, arguments=self.arguments)
            self.declared.add(queue)
        return deadline

    def queue_enqueue(self, request: Message) -> None:
        queue, body = request["key"], str(request["value"])
        try:
            deadline = self.prepare(queue)
        except Exception as error:
            raise Definite(repr(error)) from error
        # Without `mandatory`, the broker also confirms a message that reached no queue.
        with self.until(deadline):
            self.channel.basic_publish("", queue, body, PERSISTENT, mandatory=True)

    def queue_dequeue(self, request: Message) -> Message:
        try:
            with self.until(self.prepare(request["key"])):
                delivery, _, body = self.channel.basic_get(request["key"])
        except Exception as error:
            # The connection is closed, so the broker must requeue anything that it has sent.
            raise Definite(repr(error)) from error
        if delivery is None or delivery.delivery_tag is None or body is None:
            return {"value": None}
        # The message was delivered even if the ack is lost, which can only cause a duplicate.
        with contextlib.suppress(pika.exceptions.AMQPError):
            self.channel.basic_ack(delivery.delivery_tag)
        return {"value": int(body)}

    def is_connected(self) -> bool:
        return bool(self.connection.is_open)

    def close(self) -> None:
        with self.until(time.monotonic() + self.timeout):
            self.connection.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--queue-type", choices=["quorum", "classic"], default="quorum")
    # Its successor is missing from the releases of pika that distributions ship.
    warnings.filterwarnings("ignore", "BlockingConnection is deprecated")
    serve(functools.partial(RabbitMQ, parser.parse_args().queue_type))
