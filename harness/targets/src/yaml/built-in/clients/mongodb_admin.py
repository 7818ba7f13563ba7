"""Manages MongoDB clusters: `mongodb_admin.py COMMAND HOME ADDRESS [REPLICA_SETS | MEMBER]`.

HOME is a node's directory. A replica set is written as `name/host:port,host:port`, and several are
separated by spaces.
"""

from __future__ import annotations

import json
import re
import socket
import struct
import sys
import time
from pathlib import Path
from typing import Any

OP_MSG = 2013
# BSON elements: a type, a name and, where it matters, a value.
IS_PRIMARY = b"\x08ismaster\0\x01"
IS_SECONDARY = b"\x08secondary\0\x01"
HAS_PRIMARY = b"\x02primary\0"
HAS_REPLICA_SET = b"\x02setName\0"
HAS_ERROR = b"\x02errmsg\0"


def ask(address: str, command: bytes) -> bytes:
    """Returns the raw reply to a command. Checks run often, and the driver is slow to import."""
    fields = b"\x10" + command + b"\0\x01\0\0\0" + b"\x02$db\0\x06\0\0\0admin\0"
    document = struct.pack("<i", len(fields) + 5) + fields + b"\0"
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port))) as stream, stream.makefile("rb") as reply:
        stream.sendall(struct.pack("<5ib", len(document) + 21, 1, 0, OP_MSG, 0, 0) + document)
        if not (length := int.from_bytes(reply.read(4), "little")):
            raise ConnectionError("the server closed the connection")
        return reply.read(length - 4)


def ready(home: Path, address: str) -> None:
    state = ask(address, b"isMaster")
    if b"isdbgrid" in state:
        if HAS_ERROR in ask(address, b"listDatabases"):
            sys.exit("the router does not reach every shard")
    elif HAS_REPLICA_SET in state or (home / "restarted").exists():
        is_serving = IS_PRIMARY in state or IS_SECONDARY in state
        if not (is_serving and HAS_PRIMARY in state):
            sys.exit("the member is recovering, or knows no primary")


def leader(_: Path, address: str) -> None:
    state = ask(address, b"isMaster")
    if not (IS_PRIMARY in state and HAS_REPLICA_SET in state):
        sys.exit("not a primary")


def connect(hosts: str | list[str], **options: Any) -> Any:
    from pymongo import MongoClient

    return MongoClient(hosts, w="majority", heartbeatFrequencyMS=500, **options)


def initiate(home: Path, replica_set: str) -> Any:
    """Forms a replica set, and returns a client of it once all members are in service."""
    name, addresses = replica_set.split("/")
    hosts = addresses.rstrip(",").split(",")
    # At most seven members may vote.
    members = [
        {"_id": index, "host": host, "votes": int(index < 7), "priority": int(index < 7)}
        for index, host in enumerate(hosts)
    ]
    settings = json.loads((home / "replica-set.json").read_text())
    config = {"_id": name, "configsvr": name == "config", "members": members, **settings}
    connect(hosts[0], directConnection=True).admin.command("replSetInitiate", config)
    client = connect(hosts, replicaSet=name)
    while not client.primary or len(client.secondaries) < len(hosts) - 1:
        time.sleep(0.2)
    return client


def set_up_replicas(home: Path, _: str, replica_set: str) -> None:
    client = initiate(home, replica_set)
    # Before 4.4, a transaction cannot create a collection.
    if not replica_set.startswith("config/"):
        client.schism.create_collection("item")


def set_up_shards(home: Path, address: str, shards: str) -> None:
    router = connect(address)
    for shard in shards.split():
        initiate(home, shard).close()
        router.admin.command("addShard", shard.rstrip(","))
    router.admin.command("enableSharding", "schism")
    router.admin.command("shardCollection", "schism.item", key={"_id": "hashed"})


def list_members(_: Path, address: str) -> None:
    """Prints the members. A node that still copies the data fails, so that a join waits for it."""
    state = ask(address, b"isMaster")
    if not (HAS_REPLICA_SET in state and (IS_PRIMARY in state or IS_SECONDARY in state)):
        sys.exit("neither a primary nor a secondary")
    print(b" ".join(re.findall(rb"[\d.]+:\d+(?=\0)", state)).decode())


def set_member(address: str, host: str, is_member: bool) -> None:
    direct = connect(address, directConnection=True, serverSelectionTimeoutMS=2000)
    primary = direct.admin.command("isMaster")["primary"]
    admin = connect(primary, directConnection=True, serverSelectionTimeoutMS=2000).admin
    if host == primary and not is_member:
        # A primary cannot remove itself. The harness repeats the request.
        admin.command("replSetStepDown", 30)
        return
    config = admin.command("replSetGetConfig")["config"]
    if any(it["host"] == host for it in config["members"]) == is_member:
        return
    new = {"_id": max(it["_id"] for it in config["members"]) + 1, "host": host}
    others = [it for it in config["members"] if it["host"] != host]
    config.update(members=[*others, new] if is_member else others, version=config["version"] + 1)
    admin.command("replSetReconfig", config)


if __name__ == "__main__":
    commands: dict[str, Any] = {
        "ready": ready,
        "leader": leader,
        "members": list_members,
        "add": lambda _, address, host: set_member(address, host, is_member=True),
        "remove": lambda _, address, host: set_member(address, host, is_member=False),
        "set-up-replicas": set_up_replicas,
        "set-up-shards": set_up_shards,
    }
    if len(sys.argv) < 4 or sys.argv[1] not in commands:
        sys.exit(__doc__)
    try:
        commands[sys.argv[1]](Path(sys.argv[2]), *sys.argv[3:])
    except Exception as error:  # noqa: BLE001
        hint = " For MongoDB 4.2: python3 -m pip install 'pymongo<4.14'"
        sys.exit(f"{error}{hint if 'wire version' in str(error) else ''}")
