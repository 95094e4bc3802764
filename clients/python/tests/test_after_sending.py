"""Whatever goes wrong after a request was sent must surface as an ArionError that says whether the outcome is known."""

import asyncio
import time

import pytest
from test_outcomes import WRITES

import arion
from arion._async_transport import _AsyncConnection, _LoopPool
from arion._transport import Send

READS = {
    "get_record": lambda t: t.get_record("h", "n"),
    "multi_get": lambda t: t.multi_get("h", ["n"]),
    "page": lambda t: t.range("h").page(),
    "count": lambda t: t.range("h").count(),
    "aggregate": lambda t: t.range("h").aggregate("count(*)"),
    "changes": lambda t: t.changes(),
    "indexes": lambda t: t.indexes(),
    "transaction_done": lambda t: t.transaction_done(f"{next(iter(t._cluster.table_ids.values()))}.x"),
}
WRITES_WITH_RESULTS = ["Table.set", "Table.incr", "Table.update", "Table.transact", "Batch.execute", "Query.update"]


def run(servers, table, call):
    async def main():
        async with arion.aio.connect(servers) as db:
            t = db.table(table.name)
            await t.set("h", "n", 1)
            await t.set("h", "doc", {"n": 1})
            return await call(t)

    return asyncio.run(main())


@pytest.mark.parametrize("name", [*READS, *WRITES_WITH_RESULTS])
def test_a_malformed_answer(name, proxy, arion_table):
    page = b'HTTP/1.1 200 OK\r\nETag: "page"\r\nContent-Length: 6\r\n\r\n<html>'

    def call(t):
        proxy.meddle = lambda request, reply: reply if name in WRITES and request.startswith(b"GET") else page
        return (READS | WRITES)[name](t)

    with pytest.raises(arion.UnknownOutcome if name in WRITES else arion.Unavailable, match="malformed response"):
        run(proxy.address, arion_table, call)


def test_a_write_counts_once_if_the_event_loop_fails(arion_servers, arion_table, monkeypatch):
    receive = _AsyncConnection.receive

    async def fail_once(connection, step):
        await receive(connection, step)
        monkeypatch.undo()
        raise RuntimeError("the handler is closed")

    def call(t):
        monkeypatch.setattr(_AsyncConnection, "receive", fail_once)
        return t.incr("h", "n")

    assert run(arion_servers, arion_table, call) == arion_table.get("h", "n") == 2


def test_a_timer_that_wakes_early():
    """For a delay that rounds to 0 ms, uvloop's call_at returns a handle without when()."""

    async def main():
        loop, connection = asyncio.get_running_loop(), _AsyncConnection()
        connection._loop = type("Loop", (), {"time": lambda _: 0.0, "create_future": lambda _: loop.create_future()})()
        connection._loop.call_at = lambda when, callback: loop.call_soon(connection._wake)
        connection._wake_at = 0.0001
        connection._check_time()
        assert await connection.receive(Send(None, b"", time.monotonic() + 60)) is None

    asyncio.run(main())


def test_a_cancelled_worker_leaves_within_a_second(arion_servers, arion_table, monkeypatch):
    arion_table.create_group("g")
    arion_table.set("h", "s", 1)
    exchange, time_to_leave = _LoopPool._exchange, []

    async def hang_on_leave(pool, step):
        if b"/leave" not in step.request:
            return await exchange(pool, step)
        time_to_leave.append(step.deadline - time.monotonic())
        await asyncio.sleep(time_to_leave[-1])
        raise TimeoutError

    async def cancel(change):
        asyncio.current_task().cancel()
        await asyncio.sleep(0)

    monkeypatch.setattr(_LoopPool, "_exchange", hang_on_leave)
    with pytest.raises(asyncio.CancelledError):
        run(arion_servers, arion_table, lambda t: t.consume("g", cancel))
    assert time_to_leave and sum(time_to_leave) <= 1
