"""Tests on a secured cluster of separate processes, which can be killed."""

import asyncio
import json
import os
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from conftest import Proxy, shell_for

import arion

LEASE_SECONDS = 10


class Cluster:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.port = int(os.environ.get("ARION_CLUSTER_PORT", 30000))
        self.servers = [f"127.0.0.1:{self.port + i}" for i in (1, 2, 3)]
        self.root = directory / "certs/clients/root"
        self.shell = shell_for(self.servers[0], "--cert", str(self.root))

    def control(self, *words: str) -> None:
        script = Path(__file__).parents[3] / "scripts/cluster.sh"
        subprocess.check_call(
            [script, "--dir", self.directory, *words], env=os.environ | {"ARION": os.environ["ARION_BIN"]}
        )

    def tls(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self.directory / "certs/ca.crt")

    def connect(self, **login: str) -> arion.Client:
        return arion.connect(self.servers, tls=self.tls(), timeout=120, **login)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    c = Cluster(tmp_path_factory.mktemp("cluster"))
    try:
        c.control("start", "--secure", "--metas", "1", "--meta-port", str(c.port), "--replica-port", str(c.port + 1))
        yield c
    finally:
        c.control("stop")


def wait_until(holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.1)


@pytest.fixture(scope="module")
def token(cluster: Cluster) -> str:
    cluster.shell("grant", "ada", "owner", "shop*", "--yes")
    cluster.shell("user", "passwd", "ada", "--yes", stdin="a long pässword\n")
    token = json.loads(cluster.shell("token", "create", "ada", "--yes", "-o", "json"))["token"]

    def known() -> bool:
        try:
            return all(arion.connect(s, tls=cluster.tls(), token=token).tables() == [] for s in cluster.servers)
        except arion.Denied:
            return False

    wait_until(known)
    return token


def test_logins(cluster: Cluster, token: str) -> None:
    db = cluster.connect(user="ada", password="a long pässword")
    db.create_table("shop")
    db.table("shop").set("h", "s", 1)
    assert (
        asyncio.run(arion.aio.connect(cluster.servers, tls=cluster.tls(), token=token).table("shop").get("h", "s")) == 1
    )
    tls = cluster.tls()
    tls.load_cert_chain(cluster.root / "tls.crt", cluster.root / "tls.key")
    assert arion.connect(cluster.servers, tls=tls).table("shop").get("h", "s") == 1
    for call in [
        lambda: db.create_table("other"),
        lambda: cluster.connect().drop_table("shop"),
        lambda: cluster.connect(token="wrong").table("shop").get("h", "s"),
    ]:
        with pytest.raises(arion.Denied):
            call()
    with pytest.raises(arion.Unavailable, match="CERTIFICATE"):
        arion.connect("https://" + cluster.servers[0]).tables()
    with pytest.raises(arion.InvalidArgument, match="TLS"):
        arion.connect(cluster.servers, token=token)


def test_large_values_over_tls(cluster: Cluster, token: str) -> None:
    db = cluster.connect(token=token)
    db.create_table("shop_large")
    blocking = db.table("shop_large", arion.BYTES)
    awaited = arion.aio.connect(cluster.servers, tls=cluster.tls(), token=token).table("shop_large", arion.BYTES)
    value = os.urandom(900_000)
    asyncio.run(awaited.set("h", "s", value))
    assert blocking.get("h", "s") == asyncio.run(awaited.get("h", "s")) == value
    with pytest.raises(arion.InvalidArgument, match="ttl"):
        blocking.set("h", "s", value * 16, ttl=10**12)
    with pytest.raises(arion.InvalidArgument, match="ttl"):
        asyncio.run(awaited.set("h", "s", value * 16, ttl=10**12))


def test_counters_and_workers_stay_exact_through_kills(cluster: Cluster, token: str) -> None:
    db = cluster.connect(token=token)
    db.create_table("shop_counters", settings={"changes.keep": 3600})
    t = db.table("shop_counters")
    t.create_group("g")
    counts = dict.fromkeys("abc", 0)
    handled = set()
    enough, stop = threading.Event(), threading.Event()
    increments = {
        "a": lambda: t.incr("a", "n"),
        "b": lambda: t.batch().incr("b", "n").execute(),
        "c": lambda: t.transact(lambda tx: tx.incr("c", "n")),
    }

    def count(name: str) -> None:
        while not enough.wait(0.02):
            increments[name]()
            counts[name] += 1

    def handle(change: arion.Change) -> None:
        time.sleep(0.005)
        handled.add((change.hash_key, change.value, change.id))

    def await_progress() -> None:
        before = dict(counts)
        wait_until(lambda: all(counts[name] > before[name] + 5 for name in counts) or any(c.done() for c in counters))

    with ThreadPoolExecutor(5) as pool:
        workers = [pool.submit(t.consume, "g", handle, stop=stop) for _ in range(2)]
        counters = [pool.submit(count, name) for name in counts]
        try:
            for server in "replica1", "replica2", "replica3":
                await_progress()
                cluster.control("kill", server)
                await_progress()
                cluster.control("start")
            enough.set()
            for counter in counters:
                counter.result()
            wait_until(lambda: len(handled) >= sum(counts.values()) or any(w.done() for w in workers))
        finally:
            enough.set()
            stop.set()
    for worker in workers:
        worker.result()
    assert {name: t.get(name, "n") for name in counts} == counts
    assert sorted(change[:2] for change in handled) == [(name, n + 1) for name in counts for n in range(counts[name])]


def test_a_slow_worker_keeps_its_share_through_lost_replies(arion_table: arion.Table, proxy: Proxy) -> None:
    t = arion.connect(proxy.address).table(arion_table.name)
    handled = []
    stop = threading.Event()

    def handle(change: arion.Change) -> None:
        if change.value == 0:
            time.sleep(LEASE_SECONDS + 3)
        handled.append(change.value)

    t.create_group("g")
    proxy.lose_first_replies()
    for n in range(20):
        t.set(str(n), "s", n)
    with ThreadPoolExecutor(2) as pool:
        workers = [pool.submit(t.consume, "g", handle, stop=stop) for _ in range(2)]
        try:
            wait_until(lambda: len(set(handled)) == 20)
        finally:
            stop.set()
    for worker in workers:
        worker.result()
    assert sorted(handled) == list(range(20))
