"""The blocking client. Threads may share a client and its tables, and a forked child may go on using them."""

import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Self, TypeVar, Unpack

from ._admin import ClientSteps
from ._batch import BatchSteps
from ._blocking_transport import BlockingTransport
from ._calls import Blocking, with_methods
from ._cluster import Options
from ._feed import RENEWAL_SECONDS, Change, FeedOptions, Worker
from ._query import QuerySteps
from ._table import TableSteps
from ._transaction import TransactionSteps
from ._transport import finished
from ._values import JSON, Codec, Duration, Record, V

__all__ = ["Batch", "Client", "Query", "Table", "Transaction", "connect"]

T = TypeVar("T")


@with_methods
class Query(QuerySteps[V], Blocking):
    """Selects records. Nothing is read until it is used, and a loop holds one page at a time."""

    def split(self, parts: int) -> list[Self]:
        """Divide the records among queries for several workers. After a swap, these raise TableReplaced."""
        queries: list[Self] = self._cluster.run(self._split(parts))
        return queries

    def __iter__(self) -> Iterator[Record[V]]:
        cursor, taken = None, 0
        while True:
            page = self._cluster.run(self._next_page(cursor, taken))
            yield from page.records
            cursor, taken = page.cursor, taken + len(page.records)
            if self._ends(page, taken):
                return


@with_methods
class Batch(BatchSteps[V], Blocking):
    """Collects operations that succeed or fail independently. Writes of the same record keep their order."""


@with_methods
class Transaction(TransactionSteps[V], Blocking):
    """What the function of `Table.transact` works on. It reads at once, and collects the writes for the commit."""


@with_methods
class Table(TableSteps[Query[V], Batch[V], V], Blocking):
    """A handle on a table, from `Client.table`."""

    _query_type: type[Query] = Query
    _batch_type: type[Batch] = Batch

    def transact(self, function: Callable[[Transaction[V]], T]) -> T:
        """Run a function, commit its writes atomically, and return its result.

        The function runs again if a record that it has read has changed, so it should have no other effects. If it
        raises an exception, nothing is written.
        """
        tx = Transaction(self._table)
        while True:
            try:
                result = finished(function(tx))
            except Exception:
                stands = self._cluster.run(tx._finish(failed=True))
                if stands:
                    raise
            else:
                stands = self._cluster.run(tx._finish(failed=False))
                if stands:
                    return result
            tx = tx._next_run()

    def consume(
        self,
        group: str,
        handler: Callable[[Change[V]], object],
        *,
        stop: threading.Event | None = None,
        **options: Unpack[FeedOptions],
    ) -> None:
        """Work in a consumer group until `stop` is set, or the handler raises an exception.

        Each change comes at least once. A thread renews the worker's lease, however slow the handler is.
        See `changes` for the options.
        """
        worker = Worker(self._table, group, options)
        stopped = stop.is_set if stop else lambda: False
        ended = threading.Event()

        def renew() -> None:
            while not ended.wait(RENEWAL_SECONDS):
                self._cluster.run(worker.renew(ended.is_set))

        renewer = threading.Thread(target=renew, name="arion-lease", daemon=True)
        renewer.start()
        try:
            while not stopped():
                for change in self._cluster.run(worker.poll(stopped)):
                    with worker.handling(change):
                        finished(handler(change))
        finally:
            ended.set()
            renewer.join()
            self._cluster.run(worker.leave())


@with_methods
class Client(ClientSteps, Blocking):
    """The connections to a cluster; see `connect`."""

    _transport_type = BlockingTransport

    def table(self, name: str, codec: Codec[V] = JSON, *, max_age: Duration = 0) -> Table[V]:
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
