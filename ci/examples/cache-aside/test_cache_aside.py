"""Fails: schism init --pytest && schism up redis postgres -- pytest

A reader refills the cache from a replica that has not seen the update, and the old price stays.
To fix that, replace `cache.delete(item)` with `cache.set(item, price)`.
"""

import os

import psycopg
import redis

cache = redis.Redis.from_url(os.environ["REDIS_URL"])
primary = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
replica = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, target_session_attrs="standby")


def get_price(item: str) -> int:
    if not cache.exists(item):
        [(price,)] = replica.execute("SELECT price FROM prices WHERE item = %s", [item])
        cache.set(item, price, nx=True)
    return int(cache[item])


def set_price(item: str, price: int) -> None:
    primary.execute("UPDATE prices SET price = %s WHERE item = %s", [price, item])
    cache.delete(item)


def test_the_cache_has_the_new_price_once_the_replicas_do(cluster):
    primary.execute("DROP TABLE IF EXISTS prices; CREATE TABLE prices AS SELECT 'tea' item, 3 price")
    cluster.wait_for("convergence")
    [lagging] = [name for name, (host, _) in cluster.nodes.items() if host == replica.info.host]
    with cluster.partition(lagging):
        set_price("tea", 4)
        get_price("tea")
    cluster.wait_for("convergence")
    assert get_price("tea") == 4
