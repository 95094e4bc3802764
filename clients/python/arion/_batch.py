"""Batches, and the collecting of writes that they share with transactions."""

import json
import operator
from collections.abc import Iterable, Iterator, Sequence
from copy import deepcopy
from typing import Any, Self

from ._calls import public
from ._cluster import DOUBTFUL_CODES, MAX_BODY, MAX_OPERATIONS, PAGED, TRANSIENT, VERDICTS, Request, Write
from ._records import Handle, OnTable, update_members
from ._transport import Steps
from ._values import Duration, Key, Object, bytes_member, decode, put_member, to_json, ttl_seconds, with_keys
from .errors import ArionError, DecodeError, PartialError, UnknownOutcome, _error_of


class Operations(OnTable):
    """Collects writes. Their arguments are those of the table's methods of the same names."""

    def __init__(self, table: Handle) -> None:
        super().__init__(table)
        self._operations: list[Object] = []

    def _add(
        self, operation: Object, hash_key: Key, sort_key: Key, ttl: Duration | None = None, version: int | None = None
    ) -> Self:
        if ttl is not None:
            operation["ttl"] = ttl_seconds(ttl)
        if version is not None:
            operation["if_version"] = f"{version:d}"
        self._operations.append(with_keys(operation, hash_key, sort_key))
        return self

    def set(
        self, hash_key: Key, sort_key: Key, value: Any, *, ttl: Duration | None = None, if_version: int | None = None
    ) -> Self:
        """Store a value. With `if_version=0` the record must not exist."""
        operation = {"op": "put"}
        put_member(operation, "value", self._table.codec.encode(value))
        return self._add(operation, hash_key, sort_key, ttl, if_version)

    def delete(self, hash_key: Key, sort_key: Key, *, if_version: int | None = None) -> Self:
        """Delete a record, if there is one."""
        return self._add({"op": "delete"}, hash_key, sort_key, version=if_version)

    def incr(self, hash_key: Key, sort_key: Key, by: int = 1, *, ttl: Duration | None = None) -> Self:
        """Add to an integer, which starts at 0."""
        return self._add({"op": "increment", "by": operator.index(by), "decimal": True}, hash_key, sort_key, ttl)

    def update(
        self,
        hash_key: Key,
        sort_key: Key,
        actions: str,
        *args: Any,
        where: str | None = None,
        where_args: Sequence[Any] = (),
        create: bool = False,
    ) -> Self:
        """Change fields of a document, which must exist unless `create` is set."""
        members = deepcopy(update_members(actions, args, where, where_args))
        return self._add({"op": "update", "create": create} | members, hash_key, sort_key)


def get_of(members: Object) -> Object:
    """Return a get of the record that an operation or a condition names."""
    return {"op": "get"} | {name: key for name, key in members.items() if name.startswith(("hash_key", "sort_key"))}


def _requests(operations: list[Object]) -> Iterator[tuple[list[Object], bytes]]:
    """Divide operations among requests of moderate size, and give each its body."""
    start, count = 0, MAX_OPERATIONS
    while start < len(operations):
        part = operations[start : start + count]
        body = to_json({"operations": part})
        if len(body) > MAX_BODY // 8 and len(part) > 1:
            count = len(part) // 2
            continue
        yield part, body
        start += len(part)


class BatchSteps(Operations):
    _missing: Any = None  # the result of a get that finds no record
    _table_id = 0  # unless 0, the only table that the batch may use

    def get(self, hash_key: Key, sort_key: Key) -> Self:
        """Read a value. The result is None if there is no record."""
        return self._add({"op": "get"}, hash_key, sort_key)

    @public
    def execute(self) -> Steps[list[Any]]:
        """Run the operations, empty the batch, and return a result for each: a value, a sum, or None.

        If only some have failed, the error is PartialError. Its `result` tells which.
        """
        requests = list(_requests(self._operations))  # An argument that cannot be encoded fails before any write.
        total = len(self._operations)
        self._operations = []
        results: list[Any] = []
        table_id = self._table_id
        for operations, body in requests:
            call = Write(self._cluster, self._table.path, table_id, batch=True)
            call.writes = any(operation["op"] != "get" for operation in operations)
            settled: dict[int, Any] = {}
            try:
                yield from self._settle(call, operations, body, settled)
            except ArionError as error:
                if not results and not settled:
                    raise
                results += [settled.get(i, error) for i in range(len(operations))]
                results += [ArionError("not sent, since earlier operations had failed")] * (total - len(results))
                break
            results += [settled[i] for i in range(len(operations))]
            table_id = call.table_id
        failed = [i for i, result in enumerate(results) if isinstance(result, ArionError)]
        if failed:
            first = results[failed[0]]
            message = f"{len(failed)} of {total} operations have failed, first the one at index {failed[0]}: {first}"
            raise PartialError(message, results) from first
        return results

    def _settle(self, call: Write, operations: list[Object], body: bytes, settled: dict[int, Any]) -> Steps[None]:
        """Repeat a request until each operation has a final result in `settled`."""
        sent: Sequence[int] = range(len(operations))
        while True:
            request = Request("POST", self._table.path + "/batch", body, attempt_timeout=PAGED)
            response = yield from call.complete(self._table.aged(request))
            call.pinned = True
            was_in_doubt = call.in_doubt
            retry = None
            for i, answer in zip(sent, json.loads(response.body)["results"], strict=True):
                if i in settled:
                    continue
                result = self._result(operations[i]["op"], answer, was_in_doubt)
                if isinstance(result, TRANSIENT) and result.code:
                    call.in_doubt |= result.code in DOUBTFUL_CODES
                    retry = retry or result
                else:
                    settled[i] = result
            if retry is None:
                return
            yield from call.recover(retry)
            if not call.in_doubt:  # Otherwise each operation must keep its place, which is part of its id.
                sent = [i for i in sent if i not in settled]
            # A write that is reported as refused must not succeed now, so a get takes its place.
            refused = {i for i in sent if isinstance(settled.get(i), ArionError)}
            body = to_json({"operations": [get_of(operations[i]) if i in refused else operations[i] for i in sent]})

    def _result(self, op: str, answer: Object, in_doubt: bool) -> Any:
        if "code" in answer:
            if op == "get":
                return self._missing if answer["code"] == "no_record" else _error_of(answer)
            error = _error_of(answer)
            if (in_doubt or error.code in DOUBTFUL_CODES) and not isinstance(error, VERDICTS + TRANSIENT):
                return UnknownOutcome(f"the write may or may not have been applied (last attempt: {error})")
            return error
        if op != "get":
            return int(answer["value"]) if op == "increment" else None
        try:
            return decode(self._table.codec, bytes_member(answer, "value") or b"")
        except DecodeError as failure:
            return failure


class MultiGetSteps(OnTable):
    @public
    def multi_get(self, hash_key: Key, sort_keys: Iterable[Key]) -> Steps[dict[Key, Any]]:
        """Return the values of those sort keys that exist. The reads are independent, as in a batch."""
        if isinstance(sort_keys, str | bytes):
            raise TypeError("sort_keys is a list of keys")
        batch = BatchSteps(self._table)
        batch._missing = missing = object()
        keys = list(sort_keys)
        for key in keys:
            batch.get(hash_key, key)
        values = yield from BatchSteps.execute.steps(batch)
        return {key: value for key, value in zip(keys, values, strict=True) if value is not missing}
