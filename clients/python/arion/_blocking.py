"""The blocking client. Threads may share a client and its tables, and a forked child may go on using them."""

import inspect
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Concatenate, ParamSpec, Self, TypeVar, Unpack

from ._admin import AdminSteps, ClientSteps
from ._batch import BatchSteps, MultiGetSteps
from ._cluster import Cluster, Options
from ._feed import RENEWAL_SECONDS, Change, FeedOptions, FeedSteps, Worker
from ._help import describe_as
from ._query import QuerySteps, Selection, members_of
from ._records import RecordSteps
from ._transaction import OutcomeSteps, TransactionSteps
from ._transport import BlockingTransport, Steps
from ._values import JSON, Codec, Duration, Key, Record

__all__ = ["Batch", "Client", "Query", "Table", "Transaction", "connect"]

P = ParamSpec("P")
T = TypeVar("T")


def _method(steps: Callable[Concatenate[Any, P], Steps[T]]) -> Callable[Concatenate[Any, P], T]:
    def method(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        result: T = self._cluster.run(steps(self, *args, **kwargs))
        return result

    describe_as(method, steps)
    return method


def _finished(result: T) -> T:
    """Refuse the result of an async function, whose work would count as done although it never ran."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("an async function needs the client of arion.aio")
    return result


class Query(QuerySteps):
    """Selects records. Nothing is read until it is used, and a loop holds one page at a time."""

    page = _method(QuerySteps._page)
    count = _method(QuerySteps._count)
    aggregate = _method(QuerySteps._aggregate)
    explain = _method(QuerySteps._explain)
    update = _method(QuerySteps._update)
    delete = _method(QuerySteps._delete)

    def split(self, parts: int) -> list[Self]:
        """Divide the records among queries for several workers. After a swap, these raise TableReplaced."""
        queries: list[Self] = self._cluster.run(self._split(parts))
        return queries

    def __iter__(self) -> Iterator[Record]:
        cursor, taken = None, 0
        while True:
            page = self._cluster.run(self._next_page(cursor, taken))
            yield from page.records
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

    def transact(self, function: Callable[[Transaction], T]) -> T:
        """Run a function, commit its writes atomically, and return its result.

        The function runs again if a record that it has read has changed, so it should have no other effects. If it
        raises an exception, nothing is written.
        """
        tx = Transaction(self._table)
        while True:
            try:
                result = _finished(function(tx))
            except Exception:
                stands = self._cluster.run(tx._finish(failed=True))
                if stands:
                    raise
            else:
                stands = self._cluster.run(tx._finish(failed=False))
                if stands:
                    return result

    def consume(
        self,
        group: str,
        handler: Callable[[Change], object],
        *,
        stop: threading.Event | None = None,
        **options: Unpack[FeedOptions],
    ) -> None:
        """Work in a consumer group until `stop` is set, or the handler raises an exception.

        Each change comes at least once. A thread renews the worker's lease, however slow the handler is.
        See `changes` for the options.
        """
        worker = Worker(self._table, group, options)
        ended = threading.Event()

        def renew() -> None:
            while not ended.wait(RENEWAL_SECONDS):
                self._cluster.run(worker.renew())

        renewer = threading.Thread(target=renew, name="arion-lease", daemon=True)
        renewer.start()
        try:
            while not (stop and stop.is_set()):
                for change in self._cluster.run(worker.poll()):
                    _finished(handler(change))
        finally:
            ended.set()
            renewer.join()
            self._cluster.run(worker.leave())


class Client(ClientSteps):
    """The connections to a cluster; see `connect`."""

    def __init__(self, servers: str | Iterable[str], **options: Unpack[Options]) -> None:
        self._transport = BlockingTransport()
        self._cluster = Cluster(servers, self._transport.run, **options)

    tables = _method(ClientSteps._tables)
    create_table = _method(ClientSteps._create_table)
    drop_table = _method(ClientSteps._drop_table)

    def table(self, name: str, codec: Codec = JSON, *, max_age: Duration = 0) -> Table:
        """Return a handle, without any I/O. With `max_age`, reads may use a replica that is that far behind."""
        return Table(self._handle(name, codec, max_age))

    def close(self) -> None:
        """Close the idle connections. A later call opens new ones."""
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def connect(servers: str | Iterable[str], **options: Unpack[Options]) -> Client:
    """Return a client of some replica servers of one cluster. It connects when it is first used."""
    return Client(servers, **options)
