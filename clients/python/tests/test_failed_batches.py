"""A failed batch is sent again, but not over what its program has written since."""

import asyncio
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from unittest.mock import patch

import pytest

import arion
from arion import Batch, Table
from arion._cluster import Call


@contextmanager
def denial() -> Iterator[None]:
    with patch.object(Call, "attempt", side_effect=arion.Denied("no")), pytest.raises(arion.Denied):
        yield


def failed(batch: Batch) -> Batch:
    with denial():
        batch.execute()
    return batch


def test_execute_spoils_no_later_write(arion_table: Table) -> None:
    t = arion_table
    writes: list[Callable[[], object]] = [
        lambda: t.set(b"h", "a", 2),
        lambda: t.with_timeout(60).incr("h", "a"),
        lambda: t.expire("h", "a", 600),
        lambda: t.delete("h", "a"),
        lambda: t.delete_range("h", sort_key_prefix="a"),
        lambda: t.batch().set("h", "a", 2).execute(),
        lambda: t.transact(lambda tx: tx.set("h", "a", 2)),
    ]
    for write in writes:
        batch = failed(t.batch().set("h", "a", 1))
        write()
        written = t.get("h", "a")
        with pytest.raises(arion.Conflict, match="retry"):
            batch.execute()
        assert t.get("h", "a") == written
        assert batch.retry() == [None]
        assert (t.get("h", "a"), batch.retry()) == (1, [])

    batch = failed(t.batch().incr("acct", "credit", 50))
    t.incr("acct", "credit", 50)
    with pytest.raises(arion.Conflict):
        batch.execute()
    assert batch.clear().execute() == []
    assert t.get("acct", "credit") == 50
    with pytest.raises(arion.InvalidArgument):
        batch.delete("h", "a").retry()


def test_execute_still_resends_beside_other_writes(arion_table: Table) -> None:
    t = arion_table
    first = failed(t.batch().set("h", "a", 1).incr("h", "n", 50).delete("h", "gone"))
    t.set("h", "other", 2)
    t.set("h", "a", 1)
    t.incr("h", "n", 3)
    t.delete_range("h", sort_key_from="b", sort_key_below="n")
    with denial():
        t.set("h", "a", 3)
    thread = threading.Thread(target=t.set, args=["h", "a", 4])
    thread.start()
    thread.join()
    second = failed(t.batch().set("h", "a", 5))
    assert first.execute() == [None, 53, None]
    assert second.execute() == [None]
    assert t.get("h", "a") == 5


def test_only_the_same_task_counts(arion_table: Table, arion_servers: list[str]) -> None:
    db = arion.aio.connect(arion_servers)
    t = db.table(arion_table.name)

    async def other_task() -> None:
        await t.set("h", "b", 2)

    async def main() -> None:
        async with db:
            a, b = t.batch().set("h", "a", 1), t.batch().set("h", "b", 1)
            for batch in a, b:
                with denial():
                    await asyncio.wait_for(batch.execute(), 60)
            await asyncio.gather(t.set("h", "a", 2), other_task())
            with pytest.raises(arion.Conflict):
                await a.execute()
            assert await b.execute() == [None]

    asyncio.run(main())
