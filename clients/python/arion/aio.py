"""The client for asyncio. Its calls are those of the blocking client, and are awaited."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import closing
from typing import Self, TypeVar, Unpack

from ._admin import ClientSteps
from ._async_transport import AsyncTransport
from ._batch import BatchSteps
from ._calls import Awaited, with_methods
from ._cluster import Options
from ._feed import RENEWAL_SECONDS, Change, FeedOptions, Worker
from ._query import QuerySteps
from ._table import TableSteps
from ._transaction import TransactionSteps
from ._values import Record

__all__ = ["Batch", "Client", "Query", "Table", "Transaction", "connect"]

T = TypeVar("T")


@with_methods
class Query(QuerySteps, Awaited):
    """Like `arion.Query`, with calls that are awaited."""

    async def split(self, parts: int) -> list[Self]:
        """Divide the records among queries for several workers. After a swap, these raise TableReplaced."""
        queries: list[Self] = await self._cluster.run(self._split(parts))
        return queries

    async def __aiter__(self) -> AsyncIterator[Record]:
        cursor, taken = None, 0
        while True:
            page = await self._cluster.run(self._next_page(cursor, taken))
            for record in page.records:
                yield record
            cursor, taken = page.cursor, taken + len(page.records)
            if self._ends(page, taken):
                return


@with_methods
class Batch(BatchSteps, Awaited):
    """Like `arion.Batch`, with calls that are awaited."""


@with_methods
class Transaction(TransactionSteps, Awaited):
    """Like `arion.Transaction`, with calls that are awaited."""


@with_methods
class Table(TableSteps[Query, Batch], Awaited):
    """A handle on a table, from `Client.table`."""

    _query_type = Query
    _batch_type = Batch

    async def transact(self, function: Callable[[Transaction], Awaitable[T]]) -> T:
        """Like `arion.Table.transact`, for an async function. It runs again after a conflict."""
        tx = Transaction(self._table)
        while True:
            try:
                result = await function(tx)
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
        handler: Callable[[Change], Awaitable[object]],
        *,
        stop: asyncio.Event | None = None,
        **options: Unpack[FeedOptions],
    ) -> None:
        """Like `arion.Table.consume`, for an async handler. A task renews the worker's lease."""
        worker = Worker(self._table, group, options)
        transport = AsyncTransport()  # The lease must not wait for its turn behind the program's other calls.

        async def renew() -> None:
            while True:
                await asyncio.sleep(RENEWAL_SECONDS)
                await transport.run(worker.renew())

        renewer = asyncio.create_task(renew())
        try:
            while not (stop and stop.is_set()):
                for change in await transport.run(worker.poll()):
                    await handler(change)
        finally:
            renewer.cancel()
            with closing(transport):
                await transport.run(worker.leave())


@with_methods
class Client(ClientSteps[Table], Awaited):
    """The connections to a cluster; see `connect`."""

    _transport_type = AsyncTransport
    _table_type = Table

    async def close(self) -> None:
        """Close the idle connections. A later call opens new ones."""
        self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def connect(servers: str | Iterable[str], **options: Unpack[Options]) -> Client:
    """Return a client of some replica servers of one cluster. It connects when it is first used."""
    return Client(servers, **options)
