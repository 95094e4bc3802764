"""Ends each write of the asyncio client at each of its requests, and holds the error against what was stored."""

import asyncio
import inspect
import itertools
from contextlib import suppress

import pytest

import arion
from arion._admin import _Unrepeatable
from arion._async_transport import _LoopPool
from arion._cluster import Call
from arion._transport import NotSent


def batch(t):
    b = t.batch()
    for hash_key in "h", "other":
        b.incr(hash_key, "n")
        b.set(hash_key, "padding", "x" * 300)
    return b


async def raise_by_one(tx):
    tx.set("h", "n", await tx.get("h", "n") + 1)


WRITES = {
    "Table.set": lambda t: t.set("h", "n", 7),
    "Table.delete": lambda t: t.delete("h", "n"),
    "Table.expire": lambda t: t.expire("h", "n", 3600),
    "Table.incr": lambda t: t.incr("h", "n"),
    "Table.update": lambda t: t.update("h", "doc", "n += 1"),
    "Table.delete_range": lambda t: t.delete_range("h", everything=True),
    "Table.transact": lambda t: t.transact(raise_by_one),
    "Table.create_group": lambda t: t.create_group("new"),
    "Table.delete_group": lambda t: t.delete_group("old"),
    "Batch.execute": lambda t: batch(t).execute(),
    "Query.update": lambda t: t.query("n >= 0", hash_key="h").update("n += 1"),
    "Query.delete": lambda t: t.query("n >= 0", hash_key="h", limit=5).delete(),
}
READS = "aggregate changes consume count explain get get_record groups indexes multi_get page split transaction_done"
READS += " consume_batches to_pandas to_polars"
# These take the paths of delete_group and execute, or have a test below.
LIKE_OTHERS = "create_index drop_index reset_group retry"


def test_every_write_is_listed():
    for cls in arion.aio.Table, arion.aio.Batch, arion.aio.Query:
        for name, _ in inspect.getmembers(cls, inspect.iscoroutinefunction):
            assert name[0] == "_" or f"{cls.__name__}.{name}" in WRITES or name in f"{READS} {LIKE_OTHERS}".split()


def run_until(moment, by, write, servers, table):
    """Return the error of a write that ends at a moment: 0 is before its first request, and 1 before the reply."""
    db = arion.aio.connect(servers, max_batch_bytes=500)
    moments = itertools.count()
    exchange = _LoopPool._exchange

    async def reach(failure):
        if next(moments) < moment:
            return
        if by == "deadline":
            # _Unrepeatable overrides the method, and would otherwise retry until the real deadline.
            for cls in Call, _Unrepeatable:
                patch.setattr(cls, "is_given_up", lambda _: True)
            raise failure
        if by == "close":
            return await db.__aexit__(None, None, None)
        asyncio.current_task().cancel()
        await asyncio.Event().wait()

    async def interrupted(pool, step):
        await reach(NotSent("timed out"))
        response = await exchange(pool, step)
        await reach(TimeoutError("timed out"))
        return response

    async def main():
        async with db:
            [result] = await asyncio.gather(write(db.table(table.name)), return_exceptions=True)
        return result if isinstance(result, BaseException) else None

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_LoopPool, "_exchange", interrupted)
        return asyncio.run(main())


def contents(t):
    return [(r.hash_key, r.sort_key, r.version) for r in t.scan()], [group["name"] for group in t.groups()]


def test_errors_are_true(arion_table, arion_servers):
    t = arion_table
    admitting = {"deadline": (arion.UnknownOutcome, arion.PartialError), "cancel": asyncio.CancelledError, "close": ()}
    for (name, write), by in itertools.product(WRITES.items(), admitting):
        for moment in itertools.count():
            t.set("h", "n", 1)
            t.set("h", "doc", {"n": 1})
            t.create_group("old")
            with suppress(arion.GroupNotFound):
                t.delete_group("new")
            before = contents(t)
            error = run_until(moment, by, write, arion_servers, t)
            stored = contents(t) != before
            if error is None:
                assert stored, name
                break
            assert not stored or isinstance(error, admitting[by]), (name, by, moment, error)
            assert moment < 20, (name, by, error)


def test_a_failed_wait_says_that_the_index_exists(arion_table, arion_servers):
    error = run_until(2, "deadline", lambda t: t.create_index("by_n", "n"), arion_servers, arion_table)
    assert isinstance(error, arion.Unavailable) and "the index was created" in str(error)
    assert [index["name"] for index in arion_table.indexes()] == ["by_n"]
