"""Optimistic transactions: the commit succeeds only if none of the records that were read has changed since."""

import json
import random
import secrets
import time
from copy import deepcopy
from typing import Any, Self, cast
from urllib.parse import quote

from ._batch import Operations
from ._batch_run import get_of
from ._calls import public
from ._cluster import FIRST_PAUSE, PAGED, VERDICTS, Request, Write, log
from ._later_writes import noting
from ._records import Handle, OnTable, version_of
from ._transport import Steps
from ._typed_reads import public_value
from ._values import Key, Object, V, bytes_member, decode, key_bytes, to_json, with_keys
from .errors import AlreadyExists, ArionError, ConditionFailed, Conflict, InvalidArgument, TableReplaced, UnknownOutcome

# A claim is stored as the owner's name under this sort key, the same format that Go's typed.Unique uses.
OWNER_KEY = "owner"
LONGEST_CONFLICT_PAUSE = 0.25


class TransactionSteps(Operations[V]):
    def __init__(self, table: Handle) -> None:
        super().__init__(table)
        self._deadline = time.monotonic() + self._cluster.timeout
        self._pause = FIRST_PAUSE
        self._table_id = 0
        self._reads: list[Object] = []  # one version condition for each record that was read
        self._checks: list[Object] = []
        self._seen: dict[tuple[bytes, bytes], bytes | None] = {}
        self._written: dict[tuple[bytes, bytes], Object] = {}  # the last operation on each record
        self._failed_read: ArionError | None = None

    def _add(self, operation: Object, hash_key: Key, sort_key: Key, version: int | None = None) -> Self:
        super()._add(operation, hash_key, sort_key, version)
        self._written[key_bytes(hash_key), key_bytes(sort_key)] = operation
        return self

    def require(self, hash_key: Key, sort_key: Key, where: str, *args: Any) -> Self:
        """Commit only if the record, as it was before this transaction, matches a filter.

        Unlike a read, this does not conflict with concurrent writes to the record.
        """
        self._checks.append(with_keys({"where": where, "args": deepcopy(args)}, hash_key, sort_key))
        return self

    def _read(self, hash_key: Key, sort_key: Key) -> Steps[bytes | None]:
        record = key_bytes(hash_key), key_bytes(sort_key)
        if record in self._written:
            if self._written[record]["op"] not in ("put", "delete"):
                raise InvalidArgument("cannot read a record after incrementing or updating it; read it first")
            return bytes_member(self._written[record], "value")
        if record not in self._seen:
            try:
                table_id = yield from self._cluster.table_id(self._table.path)
                self._table_id = self._table_id or table_id
                request = self._table.request("GET", "record", (hash_key, sort_key), f"&table_id={self._table_id}")
                found = yield from self._table.fetch(request, lambda response: (response.body, version_of(response)))
            except ArionError as error:
                self._failed_read = error  # Fails the transaction even if the function catches the error.
                raise
            self._seen[record], version = found or (None, 0)
            self._reads.append(with_keys({"version": str(version)}, hash_key, sort_key))
        return self._seen[record]

    @public_value
    def get(self, hash_key: Key, sort_key: Key, default: object = None) -> Steps[V]:
        """Return a record's value, including this transaction's own writes, or `default` if it does not exist."""
        raw = yield from self._read(hash_key, sort_key)
        return cast(V, default if raw is None else decode(self._table.codec, raw))

    @public
    def claim(self, value: Key, owner: str, *, permanent: bool = False) -> Steps[None]:
        """Reserve a unique value, such as "email:" + address, for an owner.

        Raise AlreadyExists if a different owner holds it. The table's default TTL applies unless `permanent` is set.
        """
        present = yield from self._read(value, OWNER_KEY)
        if present not in (None, owner.encode()):
            raise AlreadyExists(f"{value!r} is already taken")
        if permanent:
            self._add({"op": "put", "value": owner, "ttl": "never"}, value, OWNER_KEY)
        elif present is None:
            self._add({"op": "put", "value": owner}, value, OWNER_KEY)

    @public
    def release(self, value: Key, owner: str) -> Steps[None]:
        """Release a unique value if this owner holds it."""
        present = yield from self._read(value, OWNER_KEY)
        if present == owner.encode():
            self.delete(value, OWNER_KEY)

    def _finish(self, failed: bool) -> Steps[bool]:
        """Commit or validate one run of the function.

        Return True if the run's result or exception is final, and False if the function must run again.
        """
        try:
            stands = yield from self._conclude(failed)
        except TableReplaced:
            self._cluster.table_ids.pop(self._table.path, None)
            stands = False
        if stands:
            return True
        if time.monotonic() > self._deadline:
            raise Conflict("the transaction timed out after repeated conflicts with other writers")
        log.debug("%s: retrying a transaction after a conflict", self._table.path)
        yield random.uniform(0, self._pause)
        return False

    def _next_run(self) -> Self:
        """Return a new transaction for the retry, because the function's tasks or threads may still write to
        this one.
        """
        tx = type(self)(self._table)
        tx._deadline = self._deadline
        tx._pause = min(2 * self._pause, LONGEST_CONFLICT_PAUSE)
        return tx

    def _conclude(self, failed: bool) -> Steps[bool]:
        if self._failed_read:
            raise self._failed_read
        if failed or not (self._operations or self._checks):
            return len(self._reads) < 2 or (yield from self._reads_hold())  # A single read is always consistent.
        try:
            yield from self._send(self._reads + self._checks, self._operations)
        except VERDICTS as error:
            if error.at.startswith("/conditions/") and int(error.at.split("/")[2]) < len(self._reads):
                return False
            # The failed operation may have been based on a stale read. If so, retry instead of raising the
            # error.
            current = not self._reads or (yield from self._reads_hold())
            if current:
                raise
            return False
        return True

    def _reads_hold(self) -> Steps[bool]:
        try:
            yield from self._send(self._reads, [])
        except ConditionFailed:
            return False
        return True

    def _send(self, conditions: list[Object], writes: list[Object]) -> Steps[None]:
        body = {"operations": writes}
        if conditions:
            body["conditions"] = conditions
        if not writes:  # The server requires at least one operation.
            body["operations"] = [get_of(conditions[0])]
        key = secrets.token_hex(16)
        call = Write(self._cluster, self._table.path, self._table_id, key)
        call.writes = bool(writes)
        request = Request("POST", self._table.path + "/transaction", to_json(body))
        steps = call.parsed(request, lambda response: json.loads(response.body))
        try:
            yield from noting(steps, self._cluster, self._table.path, lambda: writes)
        except UnknownOutcome as error:
            error.transaction_id = f"{call.table_id}.{key}"
            raise


class OutcomeSteps(OnTable):
    @public
    def transaction_done(self, transaction_id: str) -> Steps[bool]:
        """Return whether a transaction that raised UnknownOutcome was committed.

        Call this within ten minutes. If it returns False, the transaction can no longer commit.
        """
        table_id, _, key = quote(transaction_id, safe="").partition(".")
        target = f"{self._table.path}/transaction/outcome?table_id={table_id}&id={key}"
        return self._cluster.read(Request("POST", target, attempt_timeout=PAGED), lambda answer: bool(answer["done"]))
