"""The blocking client. A client and its tables are thread-safe and remain usable in a forked child."""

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
    """A lazily evaluated query. Iterating over it keeps only one page of records in memory at a time."""

    def split(self, parts: int) -> list[Self]:
        """Split the query into disjoint queries for parallel workers.

        The returned queries raise TableReplaced if the table is swapped with another.
        """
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
    """A batch of operations that succeed or fail independently. Writes to the same record are applied in order."""


@with_methods
class Transaction(TransactionSteps[V], Blocking):
    """The object passed to a `Table.transact` function. Reads run immediately; writes are buffered until commit."""


@with_methods
class Table(TableSteps[Query[V], Batch[V], V], Blocking):
    """A handle to a table, returned by `Client.table`."""

    _query_type: type[Query] = Query
    _batch_type: type[Batch] = Batch

    def transact(self, function: Callable[[Transaction[V]], T]) -> T:
        """Run a function, commit its writes atomically, and return its result.

        The function is run again if a record that it read has changed, so it should have no side effects. If
        it raises an exception, nothing is written.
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
        """Process changes as a worker of a consumer group until `stop` is set or the handler raises an
        exception.

        Each change is delivered at least once. A background thread renews the worker's lease, so the handler
        may take any amount of time. See `changes` for the options.
        """
        worker = Worker(self._table, group, options, whole_pages=False)
        self._work(worker, lambda one: handler(one[0]), stop)

    def consume_batches(
        self,
        group: str,
        handler: Callable[[list[Change[V]]], object],
        *,
        stop: threading.Event | None = None,
        **options: Unpack[FeedOptions],
    ) -> None:
        """Like `consume`, but pass the handler a list of up to `limit` changes, which is committed as one."""
        self._work(Worker(self._table, group, options, whole_pages=True), handler, stop)

    def _work(self, worker: Worker, handler: Callable[[list[Change[V]]], object], stop: threading.Event | None) -> None:
        stopped = stop.is_set if stop else lambda: False
        ended = threading.Event()

        def renew() -> None:
            while not ended.wait(RENEWAL_SECONDS):
                self._cluster.run(worker.renew(ended.is_set))

        renewer = threading.Thread(target=renew, name="arion-lease", daemon=True)
        renewer.start()
        try:
            while not stopped():
                for batch in self._cluster.run(worker.poll(stopped)):
                    with worker.handling(batch):
                        finished(handler(batch))
        finally:
            ended.set()
            renewer.join()
            self._cluster.run(worker.leave())


@with_methods
class Client(ClientSteps, Blocking):
    """A blocking client for one cluster; see `connect`."""

    _transport_type = BlockingTransport

    def table(self, name: str, codec: Codec[V] = JSON, *, max_age: Duration = 0) -> Table[V]:
        """Return a table handle without any I/O. With `max_age`, reads may use a replica that lags by up to that
        long.
        """
        return Table(self._handle(name, codec, max_age))

    def close(self) -> None:
        """Close the idle connections. A later call opens new ones."""
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def connect(servers: str | Iterable[str], **options: Unpack[Options]) -> Client:
    """Return a client for the given replica servers, which must belong to one cluster. It connects on first use."""
    return Client(servers, **options)
