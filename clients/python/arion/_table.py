"""The table methods shared by the blocking and asyncio clients."""

from typing import Any, Generic, Self, TypeVar, Unpack

from ._admin import AdminSteps
from ._batch import BatchSteps, MultiGetSteps
from ._feed import FeedSteps
from ._query import QuerySteps, Selection, members_of
from ._records import RecordSteps
from ._transaction import OutcomeSteps
from ._values import Duration, Key, V

Q = TypeVar("Q", bound=QuerySteps)
B = TypeVar("B", bound=BatchSteps)


class TableSteps(RecordSteps[V], MultiGetSteps[V], OutcomeSteps, FeedSteps[V], AdminSteps, Generic[Q, B, V]):
    _query_type: type[Q]
    _batch_type: type[B]

    def with_timeout(self, timeout: Duration) -> Self:
        """Return a handle with a different call timeout that shares the client's connections."""
        return type(self)(self._table._replace(cluster=self._cluster.with_timeout(timeout)))

    def query(self, where: str, /, *args: Any, **options: Unpack[Selection]) -> Q:
        """Select the records that match a filter. This requires a suitable index, a `hash_key`, or `scan=True`.

        The options are index, scan, order_by, reverse, limit, fields, keys_only, and the following key
        conditions: hash_key, hash_key_prefix, hash_key_suffix, hash_key_contains, sort_key_from,
        sort_key_below, sort_key_prefix, sort_key_suffix and sort_key_contains.

        `first_per_hash_key=True` returns only the first match of each hash key, or the last with `reverse=True`.
        """
        return self._query_type(self._table, members_of(options, where=where, args=args))

    def range(self, key: Key, /, **options: Unpack[Selection]) -> Q:
        """Select the records of a hash key in sort key order. See `query` for the options."""
        return self._query_type(self._table, members_of(options, hash_key=key))

    def scan(self, **options: Unpack[Selection]) -> Q:
        """Select all records of the table. See `query` for the options."""
        return self._query_type(self._table, members_of(options, scan=True))

    def batch(self) -> B:
        """Return an empty batch. Add operations to it, then call its `execute` method."""
        return self._batch_type(self._table)
