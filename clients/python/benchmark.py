"""Starts a onebox and compares this client with redis-py against the same server:

    ARION_BIN=bin/arion python3 clients/python/benchmark.py

Each cell is the median of 15 alternating runs, and shows operations per second or the client's CPU time per
operation. One table is printed for the shard's leader and one for a follower, which forwards each call. The
extra hop costs both clients about the same time, so it brings their ratio closer to one.
"""

import argparse
import asyncio
import json
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import redis  # type: ignore[import-not-found,import-untyped,unused-ignore]
import redis.asyncio  # type: ignore[import-not-found,import-untyped,unused-ignore]

import arion
from arion.testing import onebox

KEYS = [f"key{i}" for i in range(100)]
VALUE = b"x" * 100
TASKS = 64

Work = Callable[[], int]  # A workload returns the number of operations that it performed.


def checked(values: list[Any]) -> int:
    assert values == [VALUE] * len(values)
    return len(values)


def batched(batch: Any, method: str, *value: bytes) -> list[Any]:
    add = getattr(batch, method)
    for key in KEYS:
        add(key, "field", *value)
    return list(batch.execute())


def workloads(blocking: Any, new_batch: Any, awaited: Any, prefix: str, runner: asyncio.Runner) -> dict[str, Work]:
    """Build the workloads for one client. `prefix` is "h" for redis-py, whose methods are hget and hset."""
    get, put = getattr(blocking, prefix + "get"), getattr(blocking, prefix + "set")
    async_get = getattr(awaited, prefix + "get")

    async def task() -> int:
        return checked([await async_get(key, "field") for key in KEYS[:20]])

    async def tasks() -> int:
        return sum(await asyncio.gather(*(task() for _ in range(TASKS))))

    return {
        "sets, one caller": lambda: len([put(key, "field", VALUE) for key in KEYS]),
        "gets, one caller": lambda: checked([get(key, "field") for key in KEYS]),
        "sets, batches of 100": lambda: len(batched(new_batch(), prefix + "set", VALUE)),
        "gets, batches of 100": lambda: checked(batched(new_batch(), prefix + "get")),
        f"gets, {TASKS} tasks": lambda: runner.run(tasks()),
    }


def measure(work: Work, seconds: float) -> tuple[float, float]:
    work()
    began, processor = time.perf_counter(), time.process_time()
    operations = 0
    while time.perf_counter() - began < seconds:
        operations += work()
    return operations / (time.perf_counter() - began), (time.process_time() - processor) / operations * 1e6


def compare(server: str, seconds: float, runner: asyncio.Runner) -> None:
    table = arion.connect(server).table("temp", arion.BYTES)
    ours = workloads(table, table.batch, arion.aio.connect(server).table("temp", arion.BYTES), "", runner)
    peer, async_peer = redis.from_url("redis://" + server), redis.asyncio.from_url("redis://" + server)
    theirs = workloads(peer, lambda: peer.pipeline(transaction=False), async_peer, "h", runner)
    print("| workload | arion | µs | redis-py | µs | ratio |\n|---|--:|--:|--:|--:|--:|")
    for name in ours:
        runs = [measure(ours[name], seconds) + measure(theirs[name], seconds) for _ in range(15)]
        cells = [statistics.median(column) for column in zip(*runs, strict=True)]
        print("|", name, "|", " | ".join(f"{cell:,.0f}" for cell in cells), f"| ×{cells[0] / cells[2]:.2f} |")
    runner.run(async_peer.connection_pool.disconnect())


def by_role(servers: list[str]) -> dict[str, str]:
    """Return the leader and a follower of the table's only shard. The leader varies from run to run."""
    host, port = servers[0].split(":")
    meta = f"{host}:{int(port) - 1}"  # `onebox` puts the meta server one port below the first replica server.
    command = [os.environ.get("ARION_BIN", "arion"), "--meta", meta, "shard", "list", "temp", "-o", "json"]
    (shard,) = json.loads(subprocess.check_output(command))["rows"]
    return {"leader": shard["leader"], "follower": min(shard["followers"])}


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--seconds", type=float, default=0.4, help="duration of each run")
    flags = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, onebox(Path(directory)) as servers, asyncio.Runner() as loop:
        roles = by_role(servers)
        for role, server in roles.items():
            print(f"\nConnected to the {role}:\n")
            compare(server, flags.seconds, loop)
        if by_role(servers) != roles:
            raise SystemExit("the leader changed during the benchmark; run it again")
