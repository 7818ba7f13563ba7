from shop import connect, place_order


def test_an_order_is_stored_once_if_its_reply_is_lost(cluster):
    db = connect()
    db.flushdb()
    with cluster.fault("client-partition", "leader", drop="replies", lasting="3s"):
        place_order(db, "order-17")
    assert db.lrange("orders", 0, -1) == [b"order-17"]
