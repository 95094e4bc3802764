"""A retry makes progress, loses nothing, and stays with its object."""

import asyncio
import json
import socket
import threading
import time
from collections.abc import Callable

import pytest
from conftest import Proxy, read_message
from test_faults import reply_of

import arion
from arion import Client, Table

BUSY = {"code": "unavailable", "error": "busy"}
FULL = {"code": "no_space", "error": ""}


def test_a_refusal_of_a_proxys_second_attempt_keeps_the_id(arion_table: Table, proxy: Proxy) -> None:
    t = proxy.connect().table(arion_table.name)
    proxy.replace_reply(b"/increment", lambda: reply_of(503, BUSY))
    assert t.incr("h", "n") == 1
    proxy.replace_reply(b"/batch", lambda: reply_of(207, {"results": [{"value": "2"}, BUSY]}))
    assert t.batch().incr("h", "n").incr("h", "n").execute() == [2, 3]


def test_a_retry_sends_no_settled_write(arion_table: Table, proxy: Proxy) -> None:
    done, doubt = {"value": "1"}, {"code": "outcome_unknown", "error": ""}
    sent = proxy.replace_reply(b"/batch", lambda: reply_of(207, {"results": [done, doubt, done, BUSY, done]}))
    batch = proxy.connect().table(arion_table.name).batch()
    for key, by in zip("abcde", [1, 2, 1, 4, 1], strict=True):
        batch.incr("h", key, by)
    assert batch.execute() == [1, 2, 1, 4, 1]
    operations = json.loads(sent[1].partition(b"\r\n\r\n")[2])["operations"]
    assert [operation["op"] for operation in operations] == ["increment", "get", "increment"]


def test_a_failed_batch_is_sent_by_the_next_execute(arion_client: Client) -> None:
    batch = arion_client.table("late").batch().incr("h", "n")
    for _ in range(2):
        with pytest.raises(arion.TableNotFound):
            batch.execute()
    arion_client.create_table("late", replicas=1)
    assert batch.execute() == [1]
    assert batch.execute() == []


@pytest.mark.parametrize(
    ("replies", "error"),
    [
        ([b"", reply_of(507, FULL)], arion.UnknownOutcome),
        ([reply_of(207, {"results": [{"value": "1"}, FULL]})], arion.PartialError),
    ],
    ids=["unknown", "partial"],
)
def test_the_next_execute_applies_nothing_twice(
    replies: list[bytes], error: type[Exception], arion_table: Table, proxy: Proxy
) -> None:
    left = iter(replies)
    proxy.meddle = lambda request, reply: next(left, reply) if b"/batch" in request else reply
    batch = proxy.connect().table(arion_table.name).batch().incr("h", "a").incr("h", "b", 5)
    with pytest.raises(error):
        batch.execute()
    assert batch.execute() == [1, 5]
    assert arion_table.multi_get("h", ["a", "b"]) == {"a": 1, "b": 5}


def test_a_refusal_stays_until_the_batch_is_refilled(arion_table: Table) -> None:
    batch = arion_table.batch().incr("h", "n").set("h", "large", "x" * (1 << 20))
    for _ in range(2):
        with pytest.raises(arion.PartialError, match="too large"):
            batch.execute()
    assert batch.incr("h", "n").execute() == [2]


def test_a_cancelled_batch_can_be_continued(arion_table: Table, proxy: Proxy) -> None:
    async def main() -> None:
        def cancel() -> bytes:
            call.get_loop().call_soon_threadsafe(call.cancel)
            return b""

        proxy.replace_reply(b"/batch", cancel)
        batch = arion.aio.connect(proxy.address).table(arion_table.name).batch().incr("h", "n")
        call = asyncio.create_task(batch.execute())
        await asyncio.wait([call])
        assert call.cancelled() and await batch.execute() == [1]

    asyncio.run(main())


def losing_after(action: Callable[[], object]) -> Callable[[], bytes]:
    def lose() -> bytes:
        action()
        return b""

    return lose


def test_a_repeated_drop_spares_a_new_table(arion_client: Client, arion_table: Table, proxy: Proxy) -> None:
    name = arion_table.name
    sent = proxy.replace_reply(b"DELETE", losing_after(lambda: arion_client.create_table(name, replicas=1)))
    proxy.connect().drop_table(name)
    assert len(sent) == 2 and name in [table["name"] for table in arion_client.tables()]


@pytest.mark.parametrize("recreated", [False, True])
def test_a_drop_that_a_proxy_repeats_succeeds(recreated: bool, arion_client: Client, proxy: Proxy) -> None:
    name = f"dropped_{recreated}"

    def repeat() -> bytes:
        if recreated:
            arion_client.create_table(name, replicas=1)
        with socket.create_connection(("127.0.0.1", proxy.port)) as server:
            server.sendall(sent[0])
            return read_message(server)

    arion_client.create_table(name, replicas=1)
    sent = proxy.replace_reply(b"DELETE", repeat)
    proxy.connect().drop_table(name)
    assert (name in [table["name"] for table in arion_client.tables()]) == recreated


def test_changes_by_name_are_not_repeated(arion_table: Table, proxy: Proxy) -> None:
    t = proxy.connect().table(arion_table.name)
    for create, change in [
        (lambda: arion_table.create_index("i", "a", wait=False), lambda: t.drop_index("i")),
        (lambda: arion_table.create_group("i"), lambda: t.delete_group("i")),
        (lambda: arion_table.create_group("i"), lambda: t.reset_group("i", "now")),
    ]:
        create()
        sent = proxy.replace_reply(b"s/i", losing_after(create))
        with pytest.raises(arion.UnknownOutcome):
            change()
        assert len(sent) == 1
    proxy.replace_reply(b"DELETE")
    t.delete_group("i")
    assert t.groups() == []


def test_a_worker_begins_no_change_after_its_lease(
    arion_table: Table, proxy: Proxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    arion_table.create_group("g")
    for n in range(3):
        arion_table.set("h", "s", n)
    proxy.meddle = lambda request, reply: b"" if b"/commit" in request else reply
    clock, stop, seen = time.monotonic, threading.Event(), []

    def handle(change: arion.Change) -> None:
        seen.append(change.value)
        monkeypatch.setattr(time, "monotonic", lambda: clock() + 11)
        stop.set()

    proxy.connect().table(arion_table.name).consume("g", handle, stop=stop)
    assert seen == [0]


def test_a_group_shows_the_exception_of_its_handler(arion_table: Table) -> None:
    arion_table.create_group("g")
    arion_table.set("ada", "s", 0)
    with pytest.raises(ZeroDivisionError):
        arion_table.consume("g", lambda change: 1 / change.value)
    [group] = arion_table.groups()
    assert group["state"] == "failing" and "'ada'" in group["left_with"] and "ZeroDivisionError" in group["left_with"]
