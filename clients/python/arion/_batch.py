"""Batches, and the code for buffering writes that batches share with transactions."""

import operator
from collections.abc import Iterable, Sequence
from copy import deepcopy
from typing import Any, Generic, Self

from ._batch_run import BatchRun
from ._calls import public
from ._cluster import log
from ._later_writes import current_writer
from ._records import Handle, OnTable, update_members
from ._transport import Steps
from ._typed_reads import public_values
from ._values import TTL, Key, Object, V, key_text, put_member, ttl_members, with_keys
from .errors import Conflict, InvalidArgument


class Operations(OnTable, Generic[V]):
    """Buffers writes. Each method takes the same arguments as the table method of the same name."""

    def __init__(self, table: Handle) -> None:
        super().__init__(table)
        self._operations: list[Object] = []

    def _add(self, operation: Object, hash_key: Key, sort_key: Key, version: int | None = None) -> Self:
        if not self._operations:
            # Create the writer now, so that a task wrapping `execute` (as in wait_for) inherits it.
            current_writer()
        if version is not None:
            operation["if_version"] = f"{version:d}"
        self._operations.append(with_keys(operation, hash_key, sort_key))
        return self

    def set(
        self,
        hash_key: Key,
        sort_key: Key,
        value: V,
        *,
        ttl: TTL | None = None,
        create_ttl: TTL | None = None,
        if_version: int | None = None,
    ) -> Self:
        """Store a value. With `if_version=0` the record must not exist."""
        operation = {"op": "put"} | ttl_members(ttl, create_ttl)
        put_member(operation, "value", self._table.codec.encode(value))
        return self._add(operation, hash_key, sort_key, if_version)

    def delete(self, hash_key: Key, sort_key: Key, *, if_version: int | None = None) -> Self:
        """Delete a record if it exists."""
        return self._add({"op": "delete"}, hash_key, sort_key, version=if_version)

    def incr(
        self, hash_key: Key, sort_key: Key, by: int = 1, *, ttl: TTL | None = None, create_ttl: TTL | None = None
    ) -> Self:
        """Increment an integer value. A missing record counts as 0."""
        operation = {"op": "increment", "by": operator.index(by)}
        return self._add(operation | ttl_members(ttl, create_ttl), hash_key, sort_key)

    def update(
        self,
        hash_key: Key,
        sort_key: Key,
        actions: str,
        *args: Any,
        where: str | None = None,
        where_args: Sequence[Any] = (),
        create: bool = False,
        create_ttl: TTL | None = None,
    ) -> Self:
        """Update fields of a document. The document must exist unless `create` is set."""
        members = deepcopy(update_members(actions, args, where, where_args)) | ttl_members(None, create_ttl)
        return self._add({"op": "update", "create": create} | members, hash_key, sort_key)


class BatchSteps(Operations[V]):
    _missing: Any = None  # the result of a get for a missing record
    _table_id = 0  # if non-zero, the batch fails unless the table has this id
    _failed: BatchRun | None = None

    def get(self, hash_key: Key, sort_key: Key) -> Self:
        """Read a value. The result is None if the record does not exist."""
        return self._add({"op": "get"}, hash_key, sort_key)

    @public
    def execute(self) -> Steps[list[Any]]:
        """Run the operations, clear the batch, and return one result per operation: a value, a sum, or None.

        If only some operations fail, PartialError is raised, and its `result` shows which. If any were
        rejected or have an unknown outcome, calling `execute` again resumes the batch without applying an
        operation twice. That call raises Conflict instead if resuming would undo or repeat a write that this
        thread or task has made since. Adding an operation to a failed batch starts a new batch.
        """
        run = self._failed
        if run is None or self._operations:
            if run:
                log.warning("%s: new operations discard the unfinished ones of a failed batch", self._table.path)
            run = BatchRun(self._table, self._operations, self._table_id, self._missing)
        elif run.unfinished.spoiled:
            keys = tuple(map(key_text, min(run.unfinished.spoiled)))
            raise Conflict(
                f"the record {keys} has been written since this batch failed, so nothing was sent; "
                "call clear() to discard the unfinished operations, or retry() to send them anyway"
            )
        return (yield from self._complete(run))

    @public
    def retry(self) -> Steps[list[Any]]:
        """Resume a failed batch like `execute`, but ignore conflicts with later writes.

        Return [] if the batch has not failed.
        """
        if self._operations:
            raise InvalidArgument("cannot retry a batch that has new operations; call execute() to send them")
        if self._failed is None:
            return []
        return (yield from self._complete(self._failed))

    def clear(self) -> Self:
        """Discard all operations, including those left by a failed `execute`. Applied writes are not undone."""
        self._operations, self._failed = [], None
        return self

    def _complete(self, run: BatchRun) -> Steps[list[Any]]:
        self.clear()
        try:
            return (yield from run.complete())
        except BaseException:
            self._failed = run if run.is_unfinished() else None
            raise


class MultiGetSteps(OnTable, Generic[V]):
    @public_values
    def multi_get(self, hash_key: Key, sort_keys: Iterable[Key]) -> Steps[dict[Key, V]]:
        """Return the values of the given sort keys, omitting missing records. The reads are not atomic."""
        if isinstance(sort_keys, str | bytes):
            raise TypeError("sort_keys must be a list of keys, not a single key")
        batch = BatchSteps(self._table)
        batch._missing = missing = object()
        keys = list(sort_keys)
        for key in keys:
            batch.get(hash_key, key)
        values = yield from BatchSteps.execute.steps(batch)
        return {key: value for key, value in zip(keys, values, strict=True) if value is not missing}
