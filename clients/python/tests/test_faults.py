import asyncio
import http.client
import json
import multiprocessing
import re
import socket
import threading
import time
from collections.abc import Callable
from contextlib import closing
from types import ModuleType
from typing import Any

import pytest
from conftest import Proxy, Shell

import arion
from arion import Client, Table


def test_writes_count_once_when_replies_are_lost(arion_table: Table, proxy: Proxy) -> None:
    t = proxy.connect().table(arion_table.name)
    proxy.lose_first_replies()
    assert t.incr("h", "n") == 1
    assert t.batch().incr("h", "n").incr("h", "n").execute() == [2, 3]
    t.transact(lambda tx: tx.incr("h", "n").incr("other", "n"))
    t.set("h", "doc", {"n": 0, "text": "x" * 100_000}, if_version=0)
    assert t.update("h", "doc", "n += 1")["n"] == 1
    with pytest.raises(arion.ConditionFailed):
        t.set("h", "doc", {}, if_version=0)
    assert t.query("n > 0", scan=True).update("n += 1") == arion.Tally(changed=1, exact=False)
    assert (t.get("h", "n"), t.get("h", "doc")["n"]) == (4, 2)


def reply_of(status: int, body: object) -> bytes:
    text = json.dumps(body)
    return f"HTTP/1.1 {status} X\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()


def test_a_batch_settles_an_operation_in_doubt(arion_table: Table, proxy: Proxy) -> None:
    results = [{"status": 200, "value": "1"}, {"status": 504, "code": "outcome_unknown", "error": ""}]
    doubt = reply_of(207, {"results": results})
    proxy.replace_reply(b"/batch", lambda: doubt)
    t = proxy.connect().table(arion_table.name)
    assert t.batch().incr("h", "a").incr("h", "b", 5).execute() == [1, 5]
    assert arion_table.multi_get("h", ["a", "b"]) == {"a": 1, "b": 5}


def test_a_retry_leaves_out_what_was_reported_as_refused(arion_table: Table, proxy: Proxy) -> None:
    t = proxy.connect().table(arion_table.name)
    t.incr("h", "n")
    results = [{"code": code, "error": ""} for code in ("no_space", "outcome_unknown")]
    sent = proxy.replace_reply(b"/batch", lambda: reply_of(207, {"results": results}))
    with pytest.raises(arion.PartialError) as caught:
        t.batch().incr("h", "a").incr("h", "b", 5).execute()
    refused, added = caught.value.result
    assert (type(refused), added, sent[-1].count(b"increment")) == (arion.DiskFull, 5, 1)


def test_a_refusal_after_a_lost_reply_leaves_the_outcome_unknown(arion_table: Table, proxy: Proxy) -> None:
    t = proxy.connect().table(arion_table.name)
    t.incr("h", "n")
    replies = iter([b"", reply_of(507, {"code": "no_space", "error": ""})] * 2)
    proxy.meddle = lambda request, reply: next(replies, reply)
    with pytest.raises(arion.UnknownOutcome):
        t.incr("h", "n")
    with pytest.raises(arion.UnknownOutcome) as caught:
        t.transact(lambda tx: tx.incr("h", "n"))
    assert t.transaction_done(caught.value.transaction_id) and t.get("h", "n") == 3


def test_a_throttle_only_slows_a_batch(arion_client: Client) -> None:
    arion_client.create_table("throttled", replicas=1, settings={"replica.write_throttling": "100*reject*0"})
    batch = arion_client.table("throttled").batch()
    for i in range(200):
        batch.incr(str(i % 100), "n")
    assert batch.execute() == [1] * 100 + [2] * 100


def test_dead_and_silent_servers_are_passed_over(arion_table: Table, arion_servers: list[str]) -> None:
    with socket.socket() as dead, socket.create_server(("127.0.0.1", 0)) as silent:
        dead.bind(("127.0.0.1", 0))
        bad = [f"127.0.0.1:{s.getsockname()[1]}" for s in (dead, silent)]
        db = arion.connect([*bad, arion_servers[0]])
        db._cluster.servers.current = 0
        assert db.table(arion_table.name).incr("h", "n") == 1
        with pytest.raises(arion.Unavailable):
            arion.connect(bad, timeout=0.2).table("t").incr("h", "n")
        with pytest.raises(arion.Unavailable):
            asyncio.run(arion.aio.connect(bad, timeout=0.2).table("t").get("h", "n"))


def test_a_client_stays_with_its_first_cluster(arion_table: Table, proxy: Proxy) -> None:
    proxy.meddle = lambda request, reply: re.sub(rb"Arion-Cluster-Id: \d+", b"Arion-Cluster-Id: 7", reply)
    db = proxy.connect()
    db.table(arion_table.name).get("h", "n")
    proxy.meddle = lambda request, reply: reply
    for client in db, db.with_timeout(5):
        t = client.table(arion_table.name)
        with pytest.raises(arion.OtherCluster, match="reopen the client"):
            t.incr("h", "n")
        with pytest.raises(arion.OtherCluster):
            t.get("h", "n")
    assert proxy.connect().table(arion_table.name).incr("h", "n") == 1


def test_a_server_of_another_cluster_is_passed_over(arion_table: Table, arion_servers: list[str], proxy: Proxy) -> None:
    proxy.meddle = lambda request, reply: reply_of(421, {"code": "other_cluster", "error": ""})
    db = arion.connect([proxy.address, arion_servers[0]])
    db._cluster.servers.current = 0
    assert db.table(arion_table.name).incr("h", "n") == 1


def test_servers_need_not_report_their_cluster(arion_table: Table, proxy: Proxy) -> None:
    proxy.meddle = lambda request, reply: re.sub(rb"Arion-Cluster-Id: \d+\r\n", b"", reply)
    t = proxy.connect().table(arion_table.name)
    assert [t.incr("h", "n"), t.incr("h", "n")] == [1, 2]


def test_a_wrong_clock_is_corrected(arion_table: Table) -> None:
    for i, error in enumerate([0, 3600, -3600]):
        arion_table._cluster.servers.clock_offset += error
        assert arion_table.incr("h", "n") == i + 1


def test_calls_stay_with_one_table_across_a_swap(arion_client: Client, proxy: Proxy, shell: Shell) -> None:
    for name in "left", "right":
        arion_client.create_table(name)
        arion_client.table(name).batch().set("h", "a", name).set("h", "b", name).execute()
    left = proxy.connect().table("left")
    cursor = left.scan(limit=1).page().cursor

    def copy(tx: arion.Transaction) -> None:
        tx.set("h", "copy", tx.get("h", "a"))
        if tx.get("h", "a") == "left":
            shell("table", "swap", "left", "right", "--yes")

    left.transact(copy)
    assert left.get("h", "copy") == "right"
    with pytest.raises(arion.TableReplaced):
        left.scan().page(cursor)
    arion_client.table("left").set("h", "a", "a new write follows the name")

    pending = threading.Lock()

    def swap_and_lose(request: bytes, reply: bytes) -> bytes:
        first = pending.acquire(blocking=False)
        if first:
            shell("table", "swap", "left", "right", "--yes")
        return reply if b"table_replaced" in reply else b""

    proxy.meddle = swap_and_lose
    with pytest.raises(arion.UnknownOutcome):
        left.incr("h", "n")
    assert [arion_client.table(name).get("h", "n") for name in ("left", "right")] == [None, 1]


def test_forked_children_have_their_own_connections_and_ids(arion_table: Table, proxy: Proxy) -> None:
    db = proxy.connect()
    t = db.table(arion_table.name)
    proxy.lose_first_replies()  # A retry would find the outcome of another process under a shared id.
    t.incr("h", "parent")

    def count(by: int) -> None:
        assert [t.incr("h", str(by), by) for _ in range(5)] == list(range(by, 6 * by, by))
        db.close()

    children = [multiprocessing.get_context("fork").Process(target=count, args=[by]) for by in (2, 3)]
    for child in children:
        child.start()
    count(1)
    for child in children:
        child.join()
        assert child.exitcode == 0


def test_a_cancelled_call_leaves_no_reply_behind(arion_table: Table, proxy: Proxy) -> None:
    arion_table.batch().set("h", "a", "a").set("h", "b", "b").execute()
    arrived, cancelled = threading.Event(), threading.Event()

    def hold(request: bytes, reply: bytes) -> bytes:
        arrived.set()
        cancelled.wait()
        return reply

    async def main() -> None:
        async with arion.aio.connect(proxy.address) as db:
            t = db.table(arion_table.name)
            call = asyncio.create_task(t.get("h", "a"))
            await asyncio.to_thread(arrived.wait)
            call.cancel()
            await asyncio.wait([call])
            cancelled.set()
            assert await t.get("h", "b") == "b"

    proxy.meddle = hold
    asyncio.run(main())


@pytest.mark.parametrize("header", ["Origin", "Sec-Fetch-Site", "X-Forwarded-For"])
def test_web_pages_and_proxies_drop_no_table(arion_table: Table, arion_servers: list[str], header: str) -> None:
    with closing(http.client.HTTPConnection(arion_servers[0])) as server:
        server.request("DELETE", f"/api/v1/tables/{arion_table.name}?confirm={arion_table.name}", headers={header: "x"})
        assert server.getresponse().status == 403
    assert arion_table.incr("h", "n") == 1


def test_a_slow_handler_gets_short_pages(arion_table: Table, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("arion._feed.PAGE_SECONDS", 0.001)
    arion_table.create_group("g")
    for n in range(30):
        arion_table.set("h", "s", n)
    stop = threading.Event()
    seen = []

    def handle(change: arion.Change) -> None:
        time.sleep(0.002)
        seen.append(change.value)
        if change.value == 12:
            stop.set()

    arion_table.consume("g", handle, stop=stop)
    assert seen == list(range(13))


def test_the_parts_of_a_query_stay_with_one_table(arion_client: Client, arion_table: Table, shell: Shell) -> None:
    other = arion_table.name + "_other"
    arion_client.create_table(other)
    arion_client.table(other).set("h", "s", {"n": 1})
    query = arion_table.query("n = 1", scan=True)
    [part] = query.split(1)
    shell("table", "swap", arion_table.name, other)
    for use in part.page, part.count, part.delete:
        with pytest.raises(arion.TableReplaced):
            use()
    assert sum(each.count() for each in query.split(2)) == 1


def test_a_limit_holds_through_lost_replies_and_other_writers(arion_table: Table, proxy: Proxy) -> None:
    for key in "abcde":
        arion_table.set("h", key, {"n": 0})
    lost = iter([b""])

    def meddle(request: bytes, reply: bytes) -> bytes:
        if b"/query" in request:
            arion_table.set("h", "b", {"n": 7})
        return next(lost, reply) if b"/batch" in request else reply

    proxy.meddle = meddle
    query = proxy.connect().table(arion_table.name).query("n < 5", hash_key="h", limit=3)
    assert query.update("n += 1") == arion.Tally(changed=2, skipped=1)
    assert [record["n"] for record in arion_table.range("h")] == [1, 7, 1, 0, 0]


Run = Callable[[Any], Any]
with_both_clients = pytest.mark.parametrize(("module", "run"), [(arion, lambda done: done), (arion.aio, asyncio.run)])


@with_both_clients
def test_a_long_call_leaves_a_server_that_hangs(
    module: ModuleType, run: Run, arion_table: Table, arion_servers: list[str]
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        db = module.connect([f"127.0.0.1:{silent.getsockname()[1]}", arion_servers[0]])
        db._cluster.servers.current, db._cluster.quick_timeout = 0, 0.05
        assert run(db.table(arion_table.name).scan().count()) == 0


@with_both_clients
def test_a_long_call_waits_while_probes_are_answered(
    module: ModuleType, run: Run, arion_table: Table, proxy: Proxy
) -> None:
    probes: list[bytes] = []
    probed = threading.Condition()

    def hold_for_two_probes(request: bytes, reply: bytes) -> bytes:
        with probed:
            if b"/healthz" in request:
                probes.append(request)
                probed.notify_all()
            else:
                before = len(probes)
                probed.wait_for(lambda: len(probes) >= before + 2, timeout=60)
        return reply

    proxy.meddle = hold_for_two_probes
    db = module.connect([proxy.address] * 2)
    db._cluster.quick_timeout = 0.05
    assert run(db.table(arion_table.name).scan().count()) == 0


@with_both_clients
def test_a_large_write_gets_its_early_refusal(
    module: ModuleType, run: Run, arion_table: Table, arion_servers: list[str]
) -> None:
    t = module.connect(arion_servers).table(arion_table.name, arion.BYTES)
    with pytest.raises(arion.InvalidArgument, match="ttl"):
        run(t.set("h", "s", bytes(15 << 20), ttl=10**12))


def test_an_interim_response_is_no_answer(arion_table: Table, proxy: Proxy) -> None:
    proxy.meddle = lambda request, reply: b"HTTP/1.1 102 Processing\r\n\r\n"
    with pytest.raises(arion.Unavailable):
        arion.connect(proxy.address, timeout=0.2).table(arion_table.name, arion.BYTES).get("h", "s")


def test_a_slow_connection_gets_more_time(
    arion_table: Table, arion_servers: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    connect = socket.create_connection

    def connect_in_three_seconds(address: tuple[str, int], timeout: float) -> socket.socket:
        if timeout < 3:
            raise TimeoutError("timed out")
        return connect(address, timeout)

    monkeypatch.setattr(socket, "create_connection", connect_in_three_seconds)
    with arion.connect(arion_servers) as db:
        assert db.table(arion_table.name).incr("h", "n") == 1


def test_a_change_that_a_full_disk_stops_tells_its_counts(arion_table: Table, proxy: Proxy) -> None:
    counts = {"changed": 7, "skipped": 1, "failed": 2, "unknown": 0}
    stopped = reply_of(207, counts | {"stopped": True, "code": "no_space", "error": ""})
    proxy.meddle = lambda request, reply: stopped if b"/query/update" in request else reply
    with pytest.raises(arion.PartialError, match="stopped after 7") as caught:
        proxy.connect().table(arion_table.name).query("n = 0", scan=True).update("n += 1")
    assert caught.value.result == arion.Tally(changed=7, skipped=1, failed=2)
    assert isinstance(caught.value.__cause__, arion.DiskFull)


def counters(table: Table) -> list[object]:
    return [table.get("h", str(i))["n"] for i in range(3)]


def test_resume_updates_only_the_failed_records(arion_table: Table) -> None:
    for options in ({}, {"limit": 3}):
        for i, n in enumerate([0, "zero", 0]):
            arion_table.set("h", str(i), {"n": n})
        query = arion_table.query("exists(n)", hash_key="h", **options)
        with pytest.raises(arion.PartialError) as caught:
            query.update("n += 1")
        arion_table.set("h", "1", {"n": 0})
        assert query.update("n += 1", resume=caught.value.resume) == arion.Tally(changed=1)
        assert counters(arion_table) == [1, 1, 1]


def test_an_update_that_is_interrupted_before_its_reply_resumes_with_its_key(
    arion_table: Table, monkeypatch: pytest.MonkeyPatch
) -> None:
    for i in range(3):
        arion_table.set("h", str(i), {"n": 0})
    query = arion_table.query("exists(n)", hash_key="h")

    def interrupt(response: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt) as caught:
        patch.setattr(arion._query, "_tally_of", interrupt)
        query.update("n += 1")
    resume = vars(caught.value)["resume"]
    assert resume in caught.value.__notes__[0]
    assert query.update("n += 1", resume=resume).changed == 3
    assert counters(arion_table) == [1, 1, 1]

    key, _, cursor = resume.split("~")
    for useless in (f"{key}~1~{cursor}", None):
        with pytest.raises(arion.InvalidArgument, match="cannot be resumed"):
            query.update("n += 1", resume=useless)
