"""Measures what write ids cost the servers, on a onebox of each program that is named. It needs Linux.

    python3 clients/python/benchmark_ids.py bin/arion "$(scripts/build-commit.sh COMMIT)"

Each cell is the median of alternating runs: the onebox's processor time for one put, in microseconds.
"""

import http.client
import itertools
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from pathlib import Path

from arion.testing import onebox

TABLE = "/api/v1/tables/temp/"
VALUE = "x" * 100
PUTS = [{"op": "put", "hash_key": f"key{i}", "sort_key": "s", "value": VALUE} for i in range(100)]
RUNS, SINGLES, BATCHES = 9, 512, 60

senders = itertools.count()


def processor_seconds(pid: str) -> float:
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def send(server: http.client.HTTPConnection, method: str, target: str, body: str = "") -> bytes:
    server.request(method, TABLE + target, body.encode())
    response = server.getresponse()
    assert response.status in (200, 204), response.read()
    return response.read()


def measure(address: str, pid: str, batches: bool) -> float:
    with closing(http.client.HTTPConnection(address)) as server:
        ids = f"table_id={json.loads(send(server, 'GET', 'identity'))['table_id']}&write_id={next(senders)}"
        batch = json.dumps({"operations": PUTS})
        before = processor_seconds(pid)
        for i in range(BATCHES if batches else SINGLES):
            life = f"{time.time_ns() // 10**6}.30"
            if batches:
                send(server, "POST", f"batch?{ids}.{i * 1024}.{life}", batch)
            else:
                send(server, "PUT", f"records/key{i}/s?{ids}.{i}.{life}", VALUE)
        return (processor_seconds(pid) - before) * 1e6 / (BATCHES * len(PUTS) if batches else SINGLES)


if __name__ == "__main__":
    with ExitStack() as stack:
        boxes = []
        for program in sys.argv[1:]:
            os.environ["ARION_BIN"] = program
            directory = stack.enter_context(tempfile.TemporaryDirectory())
            servers = stack.enter_context(onebox(Path(directory)))
            newest = subprocess.check_output(["pgrep", "--newest", "--parent", str(os.getpid())], text=True)
            boxes.append((servers[0], newest.strip()))
        print("workload", *sys.argv[1:], sep="\t")
        for name, batched in ("single puts", False), ("batches of 100", True):
            runs = [[measure(*box, batched) for box in boxes] for _ in range(RUNS)]
            print(name, *(f"{statistics.median(column):.1f}" for column in zip(*runs, strict=True)), sep="\t")
