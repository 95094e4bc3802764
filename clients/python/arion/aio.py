"""The client for asyncio. Its calls are those of the blocking client, and are awaited."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable
from contextlib import closing
from typing import Any, Concatenate, ParamSpec, Self, TypeVar, Unpack

from ._admin import AdminSteps, ClientSteps
from ._batch import BatchSteps, MultiGetSteps
from ._cluster import Cluster, Options
from ._feed import RENEWAL_SECONDS, Change, FeedOptions, FeedSteps, Worker
from ._help import describe_as
from ._query import QuerySteps, Selection, members_of
from ._records import RecordSteps
from ._transaction import OutcomeSteps, TransactionSteps
from ._transport import AsyncTransport, Steps
from ._values import JSON, Codec, Duration, Key, Record

__all__ = ["Batch", "Client", "Query", "Table", "Transaction", "connect"]

P = ParamSpec("P")
T = TypeVar("T")


def _method(steps: Callable[Concatenate[Any, P], Steps[T]]) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    async def method(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        result: T = await self._cluster.run(steps(self, *args, **kwargs))
        return result

    describe_as(method, steps)
    return method


class Query(QuerySteps):
    """Selects records. Nothing is read until it is used, and a loop holds one page at a time."""

    page = _method(QuerySteps._page)
    count = _method(QuerySteps._count)
    aggregate = _method(QuerySteps._aggregate)
    explain = _method(QuerySteps._explain)
    update = _method(QuerySteps._update)
    delete = _method(QuerySteps._delete)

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


class Batch(BatchSteps):
    """Collects operations that succeed or fail independently. Writes of the same record keep their order."""

    execute = _method(BatchSteps._execute)


class Transaction(TransactionSteps):
    """What the function of `Table.transact` works on. It reads at once, and collects the writes for the commit."""

    get = _method(TransactionSteps._get)
    claim = _method(TransactionSteps._claim)
    release = _method(TransactionSteps._release)


class Table(RecordSteps, MultiGetSteps, OutcomeSteps, FeedSteps, AdminSteps):
    """A handle on a table, from `Client.table`."""

    get = _method(RecordSteps._get)
    get_record = _method(RecordSteps._get_record)
    set = _method(RecordSteps._set)
    delete = _method(RecordSteps._delete)
    expire = _method(RecordSteps._expire)
    incr = _method(RecordSteps._incr)
    update = _method(RecordSteps._update)
    delete_range = _method(RecordSteps._delete_range)
    multi_get = _method(MultiGetSteps._multi_get)
    transaction_done = _method(OutcomeSteps._transaction_done)
    changes = _method(FeedSteps._changes)
    indexes = _method(AdminSteps._indexes)
    create_index = _method(AdminSteps._create_index)
    drop_index = _method(AdminSteps._drop_index)
    groups = _method(AdminSteps._groups)
    create_group = _method(AdminSteps._create_group)
    reset_group = _method(AdminSteps._reset_group)
    delete_group = _method(AdminSteps._delete_group)

    def query(self, where: str, /, *args: Any, **options: Unpack[Selection]) -> Query:
        """Select the records that pass a filter. It needs an index that fits, a `hash_key`, or `scan=True`.

        The options are index, scan, order_by, reverse, limit, fields, keys_only, and these tests of keys:
        hash_key, hash_key_prefix, hash_key_suffix, hash_key_contains,
        sort_key_from, sort_key_below, sort_key_prefix, sort_key_suffix and sort_key_contains.
        """
        return Query(self._table, members_of(options, where=where, args=args))

    def range(self, key: Key, /, **options: Unpack[Selection]) -> Query:
        """Select the records of a hash key, in the order of their sort keys. See `query` for the options."""
        return Query(self._table, members_of(options, hash_key=key))

    def scan(self, **options: Unpack[Selection]) -> Query:
        """Select the records of the whole table. See `query` for the options."""
        return Query(self._table, members_of(options, scan=True))

    def batch(self) -> Batch:
        """Return an empty batch, which its `execute` sends."""
        return Batch(self._table)

    async def transact(self, function: Callable[[Transaction], Awaitable[T]]) -> T:
        """Run a function, commit its writes atomically, and return its result.

        The function runs again if a record that it has read has changed, so it should have no other effects. If it
        raises an exception, nothing is written.
        """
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

    async def consume(
        self,
        group: str,
        handler: Callable[[Change], Awaitable[object]],
        *,
        stop: asyncio.Event | None = None,
        **options: Unpack[FeedOptions],
    ) -> None:
        """Work in a consumer group until `stop` is set, or the handler raises an exception.

        Each change comes at least once. A task renews the worker's lease, however slow the handler is.
        See `changes` for the options.
        """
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


class Client(ClientSteps):
    """The connections to a cluster; see `connect`."""

    def __init__(self, servers: str | Iterable[str], **options: Unpack[Options]) -> None:
        self._transport = AsyncTransport()
        self._cluster = Cluster(servers, self._transport.run, **options)

    tables = _method(ClientSteps._tables)
    create_table = _method(ClientSteps._create_table)
    drop_table = _method(ClientSteps._drop_table)

    def table(self, name: str, codec: Codec = JSON, *, max_age: Duration = 0) -> Table:
        """Return a handle, without any I/O. With `max_age`, reads may use a replica that is that far behind."""
        return Table(self._handle(name, codec, max_age))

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
