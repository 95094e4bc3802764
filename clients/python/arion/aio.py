"""The asyncio client. It has the same methods as the blocking client, but they must be awaited."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Generator, Iterable
from contextlib import closing
from typing import Any, Self, TypeVar, Unpack

from ._admin import ClientSteps
from ._async_transport import AsyncTransport
from ._batch import BatchSteps
from ._calls import Awaited, with_methods
from ._cluster import Options
from ._feed import RENEWAL_SECONDS, Change, FeedOptions, Worker
from ._query import QuerySteps
from ._records import Handle
from ._table import TableSteps
from ._transaction import TransactionSteps
from ._values import JSON, Codec, Duration, Key, Record, V

__all__ = ["Batch", "Client", "Query", "Table", "Transaction", "connect"]

T = TypeVar("T")


@with_methods
class Query(QuerySteps[V], Awaited):
    """The asyncio version of `arion.Query`."""

    async def split(self, parts: int) -> list[Self]:
        """Split the query into disjoint queries for parallel workers.

        The returned queries raise TableReplaced if the table is swapped with another.
        """
        queries: list[Self] = await self._cluster.run(self._split(parts))
        return queries

    async def __aiter__(self) -> AsyncIterator[Record[V]]:
        cursor, taken = None, 0
        while True:
            page = await self._cluster.run(self._next_page(cursor, taken))
            for record in page.records:
                yield record
            cursor, taken = page.cursor, taken + len(page.records)
            if self._ends(page, taken):
                return


@with_methods
class Batch(BatchSteps[V], Awaited):
    """The asyncio version of `arion.Batch`."""


@with_methods
class Transaction(TransactionSteps[V], Awaited):
    """The asyncio version of `arion.Transaction`. Only `get`, `claim` and `release` must be awaited."""

    def __await__(self) -> Generator[None, None, Self]:
        """Allow `await tx.set(...)`, although there is nothing to wait for."""
        yield from ()
        return self


class _CheckedTransaction(Transaction):
    """Detects a claim or release that was not awaited, which could let the transaction commit a duplicate value."""

    def __init__(self, table: Handle) -> None:
        super().__init__(table)
        self._claims: list[Coroutine[Any, Any, None]] = []

    def claim(  # pyright: ignore[reportIncompatibleVariableOverride]
        self, value: Key, owner: str, *, permanent: bool = False
    ) -> Coroutine[Any, Any, None]:
        self._claims.append(super().claim(value, owner, permanent=permanent))
        return self._claims[-1]

    def release(self, value: Key, owner: str) -> Coroutine[Any, Any, None]:  # pyright: ignore[reportIncompatibleVariableOverride]
        self._claims.append(super().release(value, owner))
        return self._claims[-1]

    def _check_awaited(self) -> None:
        if any(inspect.getcoroutinestate(claim) != inspect.CORO_CLOSED for claim in self._claims):
            raise TypeError("tx.claim and tx.release must be awaited; nothing was written")


@with_methods
class Table(TableSteps[Query[V], Batch[V], V], Awaited):
    """A handle to a table, returned by `Client.table`."""

    _query_type: type[Query] = Query
    _batch_type: type[Batch] = Batch

    async def transact(self, function: Callable[[Transaction[V]], Awaitable[T]]) -> T:
        """Like `arion.Table.transact`, but for an async function. The function is run again after a conflict."""
        tx = _CheckedTransaction(self._table)
        while True:
            try:
                result = await function(tx)
                tx._check_awaited()
            except Exception:
                stands = await self._cluster.run(tx._finish(failed=True))
                if stands:
                    raise
            else:
                stands = await self._cluster.run(tx._finish(failed=False))
                if stands:
                    return result
            tx = tx._next_run()

    async def consume(
        self,
        group: str,
        handler: Callable[[Change[V]], Awaitable[object]],
        *,
        stop: asyncio.Event | None = None,
        **options: Unpack[FeedOptions],
    ) -> None:
        """Like `arion.Table.consume`, but for an async handler. A background task renews the worker's lease."""
        worker = Worker(self._table, group, options, whole_pages=False)
        await self._work(worker, lambda one: handler(one[0]), stop)

    async def consume_batches(
        self,
        group: str,
        handler: Callable[[list[Change[V]]], Awaitable[object]],
        *,
        stop: asyncio.Event | None = None,
        **options: Unpack[FeedOptions],
    ) -> None:
        """Like `consume`, but pass the handler a list of up to `limit` changes, which is committed as one."""
        await self._work(Worker(self._table, group, options, whole_pages=True), handler, stop)

    async def _work(
        self, worker: Worker, handler: Callable[[list[Change[V]]], Awaitable[object]], stop: asyncio.Event | None
    ) -> None:
        stopped = stop.is_set if stop else lambda: False
        # A separate transport, so that lease renewals do not queue behind the program's other calls.
        transport = AsyncTransport()

        async def renew() -> None:
            while True:
                await asyncio.sleep(RENEWAL_SECONDS)
                await transport.run(worker.renew(lambda: False))

        renewer = asyncio.create_task(renew())
        cancelled = False
        try:
            while not stopped():
                for batch in await transport.run(worker.poll(stopped)):
                    with worker.handling(batch):
                        await handler(batch)
        except asyncio.CancelledError:
            cancelled = True
            raise
        finally:
            renewer.cancel()
            with closing(transport):
                await transport.run(worker.leave(cancelled))


@with_methods
class Client(ClientSteps, Awaited):
    """An asyncio client for one cluster; see `connect`."""

    _transport_type = AsyncTransport

    def table(self, name: str, codec: Codec[V] = JSON, *, max_age: Duration = 0) -> Table[V]:
        """Return a table handle without any I/O. With `max_age`, reads may use a replica that lags by up to that
        long.
        """
        return Table(self._handle(name, codec, max_age))

    async def close(self) -> None:
        """Close the idle connections. A later call opens new ones."""
        self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def connect(servers: str | Iterable[str], **options: Unpack[Options]) -> Client:
    """Return a client for the given replica servers, which must belong to one cluster. It connects on first use."""
    return Client(servers, **options)
