"""An application with a bug: its driver retries a write that is not idempotent."""

import os

from redis import Redis, Sentinel
from redis.backoff import ConstantBackoff
from redis.retry import Retry


def connect() -> Redis:
    sentinels = [address.split(":") for address in os.environ["REDIS_SENTINELS"].split(",")]
    retry = Retry(ConstantBackoff(0.2), retries=50)
    db: Redis = Sentinel(sentinels, socket_timeout=0.5).master_for("main", retry=retry)
    return db


def place_order(db: Redis, order: str) -> None:
    db.rpush("orders", order)
