"""Tracks the writes that a thread or task makes after one of its batches has failed.

A program may abandon a failed batch, write the same records some other way, and later call `execute` on the
batch again as part of its normal flow. That call must not undo or repeat the newer writes.
"""

import asyncio
import weakref
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from typing import TypeVar

from ._cluster import Cluster
from ._transport import Steps
from ._values import Object, bytes_member, key_bytes
from .errors import ArionError, UnknownOutcome

T = TypeVar("T")
RecordKey = tuple[bytes, bytes]


def record_of(operation: Object) -> RecordKey:
    return bytes_member(operation, "hash_key") or b"", bytes_member(operation, "sort_key") or b""


def _addresses(cluster: Cluster) -> set[str]:
    return {name.given.address for name in cluster.servers.names}


def _is_in_range(record: RecordKey, bounds: Object) -> bool:
    hash_key, sort_key = record
    start, below, prefix = (key_bytes(bounds.get("sort_key_" + name, "")) for name in ("from", "below", "prefix"))
    within = start <= sort_key and (not below or sort_key < below) and sort_key.startswith(prefix)
    return within and hash_key == key_bytes(bounds["hash_key"])


def _would_spoil(unfinished: Object, later: Object) -> bool:
    """Return whether resending a failed batch's write would undo or repeat a later write to the same record."""
    if "if_version" in unfinished:  # The server checks whether the record has changed.
        return False
    match unfinished["op"], later["op"]:
        case "delete", "delete" | "delete_range":
            return False
        case "put", "put":
            values = bytes_member(unfinished, "value"), bytes_member(later, "value")
            return values[0] != values[1] or any(unfinished.get(ttl) != later.get(ttl) for ttl in ("ttl", "create_ttl"))
        case "increment", "increment":
            return bool(unfinished["by"] == later["by"])
    return True


class UnfinishedWrites:
    """The writes that a failed batch would resend. `spoiled` contains the records for which resending is unsafe."""

    def __init__(self, cluster: Cluster, path: str) -> None:
        self._cluster = cluster
        self._path = path
        self._by_record: dict[RecordKey, list[Object]] = {}
        self.spoiled: set[RecordKey] = set()

    def reset(self, writes: Iterable[Object]) -> None:
        self._by_record, self.spoiled = {}, set()
        for write in writes:
            self._by_record.setdefault(record_of(write), []).append(write)

    def is_for(self, cluster: Cluster, path: str) -> bool:
        return bool(self._by_record and path == self._path and _addresses(cluster) & _addresses(self._cluster))

    def note(self, later: Object) -> None:
        if later["op"] == "delete_range":
            records = [record for record in self._by_record if _is_in_range(record, later)]
        else:
            records = [record_of(later)]
        for record in records:
            if any(_would_spoil(write, later) for write in self._by_record.get(record, ())):
                self.spoiled.add(record)


class Writer:
    """The state of one thread or task: its failed batches, in the order in which they first failed."""

    def __init__(self, task: object) -> None:
        self.task = weakref.ref(task) if task else lambda: None
        self.failed: list[weakref.ref[UnfinishedWrites]] = []

    def watch(self, batch: UnfinishedWrites) -> None:
        if weakref.ref(batch) not in self.failed:
            self.failed = [*(other for other in self.failed if other()), weakref.ref(batch)]

    def note(
        self, cluster: Cluster, path: str, writes: Callable[[], Iterable[Object]], by: UnfinishedWrites | None = None
    ) -> None:
        """Record new writes in the failed batches.

        If the writes come from the failed batch `by`, they are recorded only in batches that failed before
        it.
        """
        batches = [batch for reference in self.failed if (batch := reference())]
        if not batches:
            self.failed = []
        for batch in batches:
            if batch is by:
                return
            for write in writes() if batch.is_for(cluster, path) else ():
                batch.note(write)


_writer: ContextVar[Writer | None] = ContextVar("arion_writer", default=None)


def _own_task() -> object:
    """Return the current task, or None if it merely wraps a call of this package, as in wait_for and gather."""
    try:
        task = asyncio.current_task()
    except RuntimeError:
        return None
    frame = getattr(task and task.get_coro(), "cr_frame", None)
    return None if frame and frame.f_globals.get("__package__") == __package__ else task


def current_writer() -> Writer:
    writer, task = _writer.get(), _own_task()
    if writer is None or (task and writer.task() is not task):
        writer = Writer(task)
        _writer.set(writer)
    return writer


def noting(steps: Steps[T], cluster: Cluster, path: str, writes: Callable[[], Iterable[Object]]) -> Steps[T]:
    """Wrap the steps of a write call so that failed batches record its writes. Does nothing if no batch has
    failed.
    """
    writer = _writer.get()
    return _noting(steps, cluster, path, writes) if writer and writer.failed else steps


def _noting(steps: Steps[T], cluster: Cluster, path: str, writes: Callable[[], Iterable[Object]]) -> Steps[T]:
    writer, may_be_applied = current_writer(), True
    try:
        return (yield from steps)
    except ArionError as error:
        may_be_applied = isinstance(error, UnknownOutcome)
        raise
    finally:
        if may_be_applied:
            writer.note(cluster, path, writes)
