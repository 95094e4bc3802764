"""Starts a onebox and measures how much server CPU time a write_id costs. Linux only.

    ARION_BIN=bin/arion python3 clients/python/benchmark_ids.py

If a write has no write_id, the server assigns one itself and skips the lookup of an earlier outcome. Each
cell is the onebox's CPU time per put in microseconds, as the median of alternating runs.
"""

import http.client
import itertools
import json
import os
import statistics
import subprocess
import tempfile
import time
from contextlib import closing
from pathlib import Path

from arion.testing import onebox

TABLE = "/api/v1/tables/temp/"
VALUE = "x" * 100
PUTS = [{"op": "put", "hash_key": f"key{i}", "sort_key": "s", "value": VALUE} for i in range(100)]
RUNS, SINGLES, BATCHES = 9, 256, 40

senders = itertools.count()


def processor_seconds(pid: str) -> float:
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def send(server: http.client.HTTPConnection, method: str, target: str, body: str = "") -> bytes:
    server.request(method, TABLE + target, body.encode())
    response = server.getresponse()
    assert response.status in (200, 204), response.read()
    return response.read()


def measure(address: str, pid: str, batches: bool, with_ids: bool) -> float:
    with closing(http.client.HTTPConnection(address)) as server:
        ids = f"table_id={json.loads(send(server, 'GET', 'identity'))['table_id']}&write_id={next(senders)}"
        batch = json.dumps({"operations": PUTS})
        before = processor_seconds(pid)
        for i in range(BATCHES if batches else SINGLES):
            params = f"{ids}.{i * 1024 if batches else i}.{time.time_ns() // 10**6}.600" if with_ids else ""
            if batches:
                send(server, "POST", f"batch?{params}", batch)
            else:
                send(server, "PUT", f"records/key{i}/s?{params}", VALUE)
        return (processor_seconds(pid) - before) * 1e6 / (BATCHES * len(PUTS) if batches else SINGLES)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory, onebox(Path(directory)) as servers:
        child = subprocess.check_output(["pgrep", "--parent", str(os.getpid())], text=True).strip()
        print("workload", "without write_id", "with it", sep="\t")
        for name, batched in ("single puts", False), ("batches of 100", True):
            runs = [[measure(servers[0], child, batched, ids) for ids in (False, True)] for _ in range(RUNS)]
            print(name, *(f"{statistics.median(column):.1f}" for column in zip(*runs, strict=True)), sep="\t")
