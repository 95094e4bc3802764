"""A counting client for failover_test.go. The argument is redis-py or asyncio."""

import asyncio
import sys

import cluster
import redis  # type: ignore[import-not-found, import-untyped, unused-ignore]
import redis.asyncio  # type: ignore[import-not-found, import-untyped, unused-ignore]


def code(error: redis.ResponseError) -> str:
    """Return the first word of an error, which redis-py removes if it is ERR."""
    return "UNKNOWN" if str(error).startswith("UNKNOWN") else "ERR"


def count(name: str) -> None:
    """Count with the blocking client."""
    client = redis.Redis.from_url(cluster.url(2))
    while True:
        try:
            if client.exists("stop"):
                return
            print(client.incr(name))
        except redis.ResponseError as error:
            print(code(error))


async def count_async(name: str) -> None:
    """Count with the client for asyncio."""
    async with redis.asyncio.Redis.from_url(cluster.url(2)) as client:
        while True:
            try:
                if await client.exists("stop"):
                    return
                print(await client.incr(name))
            except redis.ResponseError as error:
                print(code(error))


if sys.argv[1] == "asyncio":
    asyncio.run(count_async(sys.argv[1]))
else:
    count(sys.argv[1])
