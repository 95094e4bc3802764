import asyncio
import re
import threading
from datetime import UTC, datetime, timedelta, timezone

import pytest
from conftest import Proxy

import arion
from arion import Change, Table


def write_waiting_changes(table: Table, count: int) -> None:
    table.create_group("g")
    for number in range(count):
        table.set("h", str(number), number)


def test_a_batch_is_committed_as_one(arion_table: Table) -> None:
    write_waiting_changes(arion_table, 7)
    batches: list[list[int]] = []
    stop = threading.Event()

    def fail_second(batch: list[Change]) -> None:
        batches.append([change.value for change in batch])
        if len(batches) == 2:
            batch.clear()
            raise ZeroDivisionError
        if 6 in batches[-1]:
            stop.set()

    with pytest.raises(ZeroDivisionError):
        arion_table.consume_batches("g", fail_second, limit=3)
    [group] = arion_table.groups()
    assert "'3'" in group["left_with"] and "in a batch of 3" in group["left_with"]
    arion_table.consume_batches("g", fail_second, limit=3, stop=stop)
    assert batches == [[0, 1, 2], [3, 4, 5], [3, 4, 5], [6]]


def test_an_async_handler_gets_batches(arion_table: Table, arion_servers: list[str]) -> None:
    write_waiting_changes(arion_table, 3)
    values: list[int] = []

    async def main() -> None:
        stop = asyncio.Event()

        async def handle(batch: list[Change]) -> None:
            values.extend(change.value for change in batch)
            stop.set()

        async with arion.aio.connect(arion_servers) as db:
            await db.table(arion_table.name).consume_batches("g", handle, stop=stop)

    asyncio.run(main())
    assert values == [0, 1, 2]


def test_a_start_time_is_sent_in_utc(arion_table: Table, proxy: Proxy) -> None:
    table = proxy.connect().table(arion_table.name)
    future = datetime(2131, 3, 2, 11, tzinfo=timezone(timedelta(hours=1)))
    requests: list[bytes] = []

    def record(request: bytes, reply: bytes) -> bytes:
        requests.append(request)
        return reply

    proxy.meddle = record
    for start in (
        lambda time: table.changes(start=time),
        lambda time: table.create_group("g", time),
        lambda time: table.reset_group("g", time),
    ):
        with pytest.raises(arion.ArionError, match="in the future"):
            start(future)
        assert b"=2131-03-02T10%3A00%3A00.000000000Z" in requests[-1]
        with pytest.raises(arion.InvalidArgument, match="no time zone"):
            start(future.replace(tzinfo=None))


def test_the_feed_starts_at_a_past_time(arion_table: Table) -> None:
    arion_table.set("h", "s", "earlier")
    past = datetime.now(UTC) - timedelta(hours=1)
    assert [change.value for change in arion_table.changes(start=past).changes] == ["earlier"]


@pytest.mark.parametrize(("options", "during_copy", "afterwards"), [({}, 1000, 100), ({"limit": 50}, 50, 50)])
def test_a_copy_has_larger_pages_unless_a_limit_is_given(
    arion_table: Table,
    proxy: Proxy,
    monkeypatch: pytest.MonkeyPatch,
    options: dict[str, int],
    during_copy: int,
    afterwards: int,
) -> None:
    monkeypatch.setattr("arion._feed.PAGE_SECONDS", 1e9)  # the handler's speed must not matter
    for number in range(30):
        arion_table.set("h", str(number), number)
    limits: list[int] = []
    stop = threading.Event()

    def record(request: bytes, reply: bytes) -> bytes:
        limits.extend(int(limit) for limit in re.findall(rb"/poll\?\S*limit=(\d+)", request))
        return reply

    def handle(change: Change) -> None:
        if change.value == 31:
            stop.set()
        elif change.sort_key == "9" or change.value == 30:  # "9" is the last key of the copy
            value = max(change.value + 1, 30)
            arion_table.set("h", str(value), value)

    proxy.meddle = record
    proxy.connect().table(arion_table.name).consume("g", handle, start="copy", stop=stop, **options)
    assert (max(limits), limits[-1]) == (during_copy, afterwards)
