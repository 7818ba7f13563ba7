"""A server with GET and SET whose replies take a known time. Usage: known_delay.py IP PORT"""

import asyncio
import random
import sys

DELAY_SECONDS = 0.02
FACTOR = 1.0
# This share of the requests takes five times as long.
SLOW_SHARE = 0.0

records: dict[bytes, bytes] = {}


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while line := await reader.readline():
        words = []
        for _ in range(int(line[1:])):
            length = int((await reader.readline())[1:])
            words.append((await reader.readexactly(length + 2))[:-2])
        if words[0] == b"SET":
            records[words[1]] = words[2]
            writer.write(b"+OK\r\n")
            continue
        await asyncio.sleep(DELAY_SECONDS * FACTOR * (5 if random.random() < SLOW_SHARE else 1))
        value = records.get(words[1]) if words[0] == b"GET" else b"role:master\r\nmaster_repl_offset:0\r\n"
        writer.write(b"$-1\r\n" if value is None else b"$%d\r\n%s\r\n" % (len(value), value))


async def main() -> None:
    server = await asyncio.start_server(serve, sys.argv[1], int(sys.argv[2]))
    await server.serve_forever()


asyncio.run(main())
