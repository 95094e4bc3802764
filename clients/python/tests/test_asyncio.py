import asyncio

import pytest

import arion
from arion import Table


def test_both_clients_have_the_same_calls() -> None:
    for name in arion.aio.__all__:
        blocking, awaited = ({n for n in dir(getattr(module, name)) if n[0] != "_"} for module in (arion, arion.aio))
        assert blocking == awaited


def test_many_tasks_in_one_loop_after_another(arion_table: Table, arion_servers: list[str]) -> None:
    db = arion.aio.connect(arion_servers)
    t = db.table(arion_table.name)

    async def reset(tx: arion.aio.Transaction) -> int:
        total = await tx.get("h", "n")
        tx.set("h", "n", 0)
        return total

    async def main() -> None:
        async with db:
            assert sorted(await asyncio.gather(*(t.incr("h", "n") for _ in range(300)))) == list(range(1, 301))
            assert await t.transact(reset) == 300
            assert [record.value async for record in t.scan()] == [0]

    asyncio.run(main())
    asyncio.run(main())
    with pytest.raises(TypeError, match="arion.aio"):
        arion_table.transact(reset)


def test_a_failed_change_comes_again(arion_table: Table, arion_servers: list[str]) -> None:
    cursor = arion_table.changes().cursor
    arion_table.create_group("g")
    arion_table.set("h", "s", 0)
    [expected] = arion_table.changes(cursor).changes
    with pytest.raises(ZeroDivisionError):
        arion_table.consume("g", lambda change: 1 / change.value)

    async def main() -> None:
        async with arion.aio.connect(arion_servers) as db, asyncio.timeout(60):
            changes = asyncio.Queue()
            worker = asyncio.create_task(db.table(arion_table.name).consume("g", changes.put))
            change = await changes.get()
            assert (change.id, change.kind, change.hash_key, change.value) == (expected.id, "put", "h", 0)
            worker.cancel()
            await asyncio.wait([worker])

    asyncio.run(main())


def test_a_task_of_an_abandoned_run_writes_nothing(arion_table: Table, arion_servers: list[str]) -> None:
    db = arion.aio.connect(arion_servers)
    t = db.table(arion_table.name)
    funded = asyncio.Event()

    async def debit(tx: arion.aio.Transaction) -> None:
        balances = [await tx.get("payer", account) for account in ("cash", "savings")]
        if not any(balances):
            await t.set("payer", "cash", 1)  # as another writer would
            raise ValueError("no funds")
        funded.set()

    async def credit(tx: arion.aio.Transaction) -> None:
        await funded.wait()
        tx.incr("payee", "cash")

    async def main() -> None:
        async with db:
            await t.transact(lambda tx: asyncio.gather(debit(tx), credit(tx)))

    asyncio.run(main())
    assert arion_table.get("payee", "cash") == 1


@pytest.mark.parametrize("options", [{}, {"limit": 5}])
def test_progress_is_awaited(
    arion_table: Table, arion_servers: list[str], monkeypatch: pytest.MonkeyPatch, options: dict[str, int]
) -> None:
    monkeypatch.setattr("arion._async_transport.MAX_ASYNC_CALLS", 1)  # The callback needs the only turn.
    arion_table.set("h", "s", {"n": 0})
    db = arion.aio.connect(arion_servers)
    t = db.table(arion_table.name)
    reports = []

    async def report(tally: arion.Tally) -> None:
        reports.append((tally, await t.get("h", "s")))

    async def fail(tally: arion.Tally) -> None:
        raise BrokenPipeError

    async def main() -> None:
        query = t.query("n >= 0", hash_key="h", **options)
        async with db, asyncio.timeout(60):
            tally = await query.update("n += 1", progress=report)
            assert reports[-1] == (tally, {"n": 1})
            assert await query.update("n += 1", progress=reports.append) == reports[-1]
            with pytest.raises(BrokenPipeError):
                await query.delete(progress=fail)

    blocking = arion_table.query("n >= 0", hash_key="h", **options)
    with pytest.raises(TypeError, match="arion.aio"):
        blocking.delete(progress=report)
    with pytest.raises(TypeError, match="arion.aio"):
        blocking.update("n = 0", progress=lambda tally: report(tally))
    asyncio.run(main())


def test_a_claim_must_be_awaited(
    arion_table: arion.Table, arion_servers: list[str], request: pytest.FixtureRequest
) -> None:
    async def sign_up(tx: arion.aio.Transaction) -> None:
        await tx.set("user", "1", "Ada")
        request.addfinalizer(tx.claim("name:Ada", "1").close)  # Closing it spares Python's warning.

    with pytest.raises(TypeError, match="must be awaited"):
        asyncio.run(arion.aio.connect(arion_servers).table(arion_table.name).transact(sign_up))
    assert arion_table.get("user", "1") is None


def test_a_claim_can_be_permanent(arion_table: Table, arion_servers: list[str]) -> None:
    async def main() -> None:
        async with arion.aio.connect(arion_servers) as db:
            await db.table(arion_table.name).transact(lambda tx: tx.claim("name:Ada", "1", permanent=True))

    arion_table.set("name:Ada", "owner", 1, ttl=3600)
    asyncio.run(main())
    record = arion_table.get_record("name:Ada", "owner")
    assert record is not None and record.ttl is None
