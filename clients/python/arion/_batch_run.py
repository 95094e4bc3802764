"""Sends the operations of a batch and retries them until each has a final result."""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

from ._cluster import DOUBTFUL_CODES, MAX_OPERATIONS, PAGED, TRANSIENT, VERDICTS, Request, Write
from ._later_writes import UnfinishedWrites, current_writer, record_of
from ._records import Handle, OnTable
from ._transport import Response, Steps
from ._values import Object, bytes_member, decode, to_json
from .errors import ArionError, DecodeError, PartialError, UnknownOutcome, _error_of


def get_of(members: Object) -> Object:
    """Return a get operation for the record that an operation or a condition refers to."""
    return {"op": "get"} | {name: key for name, key in members.items() if name.startswith(("hash_key", "sort_key"))}


def _is_refusal(result: object) -> bool:
    """Return whether the result is an error from an operation that may not have run.

    Errors caused by the record's state or value, such as a failed condition, do not count.
    """
    return isinstance(result, ArionError) and not isinstance(result, (*VERDICTS, DecodeError))


class _Part:
    """The operations that are sent in one request, and the final results received so far, keyed by index."""

    def __init__(self, table: Handle, operations: list[Object], body: bytes) -> None:
        self.operations = operations
        self.body = body
        self.settled: dict[int, Any] = {}
        self.call = Write(table.cluster, table.path, batch=True)
        self.call.writes = any(operation["op"] != "get" for operation in operations)

    def is_unfinished(self) -> bool:
        return len(self.settled) < len(self.operations)

    def may_have_applied(self, i: int) -> bool:
        if i not in self.settled:
            return self.call.in_doubt
        return isinstance(self.settled[i], UnknownOutcome) or not isinstance(self.settled[i], ArionError)

    def rest(self) -> tuple[Sequence[int], bytes]:
        """Return the operation indexes and the body of the next request.

        Completed writes are omitted, because resending them would count against the table's throttle.
        """
        places: Sequence[int] = range(len(self.operations))
        if not self.settled:
            return places, self.body
        places = [i for i in places if i not in self.settled]
        if any(self.operations[i]["op"] != "get" for i in places):
            # A write's id depends on its index in the request, so completed operations in between are
            # replaced with gets.
            places = range(places[0], places[-1] + 1)
        operations = [get_of(self.operations[i]) if i in self.settled else self.operations[i] for i in places]
        return places, to_json({"operations": operations})


def _divide(table: Handle, operations: list[Object]) -> Iterator[_Part]:
    start, count = 0, MAX_OPERATIONS
    while start < len(operations):
        some = operations[start : start + count]
        body = to_json({"operations": some})
        if len(body) > table.cluster.max_batch_bytes and len(some) > 1:
            count = len(some) // 2
            continue
        yield _Part(table, some, body)
        start += len(some)


class BatchRun(OnTable):
    """The state of a batch that is being executed. After a failure, `complete` can be called again to resume it."""

    def __init__(self, table: Handle, operations: list[Object], table_id: int, missing: object) -> None:
        super().__init__(table)
        self._operations = operations
        # Encode everything first, so that a bad argument fails before any write.
        self._parts = list(_divide(table, operations))
        self._table_id = table_id
        self._missing = missing
        self.unfinished = UnfinishedWrites(table.cluster, table.path)

    def is_unfinished(self) -> bool:
        return any(part.is_unfinished() or any(map(_is_refusal, part.settled.values())) for part in self._parts)

    def _reopen(self) -> None:
        """Mark rejected operations for retry, unless a retry could reorder the writes to a record."""
        writes = Counter(record_of(operation) for operation in self._operations if operation["op"] != "get")
        for part in self._parts:
            for i, result in list(part.settled.items()):
                if _is_refusal(result) and writes[record_of(part.operations[i])] <= 1:
                    del part.settled[i]

    def _open_writes(self) -> list[tuple[_Part, int]]:
        return [
            (part, i)
            for part in self._parts
            for i, operation in enumerate(part.operations)
            if operation["op"] != "get" and i not in part.settled
        ]

    def complete(self) -> Steps[list[Any]]:
        writer = current_writer()
        sent = self._open_writes() if writer.failed else []
        try:
            return (yield from self._send_parts())
        finally:
            applied = [part.operations[i] for part, i in sent if part.may_have_applied(i)]
            writer.note(self._cluster, self._table.path, lambda: applied, by=self.unfinished)
            if self.is_unfinished():
                self._reopen()
                self.unfinished.reset(part.operations[i] for part, i in self._open_writes())
                writer.watch(self.unfinished)

    def _send_parts(self) -> Steps[list[Any]]:
        results: list[Any] = []
        stopped: ArionError | None = None
        for part in self._parts:
            if stopped:
                kind = UnknownOutcome if part.call.in_doubt else ArionError
                stopped = kind("not sent because earlier operations failed")
            else:
                stopped = yield from self._try(part)
            results += [part.settled.get(i, stopped) for i in range(len(part.operations))]
        failed = [i for i, result in enumerate(results) if isinstance(result, ArionError)]
        if failed:
            first = results[failed[0]]
            message = f"{len(failed)} of {len(results)} operations failed; the first failure is at index {failed[0]}"
            raise PartialError(f"{message}: {first}", results) from first
        return results

    def _try(self, part: _Part) -> Steps[ArionError | None]:
        """Send one part and return the error that stopped it, if any.

        If the batch has no other results to report, the error is raised instead.
        """
        try:
            yield from self._settle(part)
        except ArionError as error:
            if any(other.settled or (other.call.in_doubt and other is not part) for other in self._parts):
                return error
            raise
        except BaseException:  # The call was interrupted or cancelled.
            part.call.in_doubt = part.call.writes
            raise
        return None

    def _settle(self, part: _Part) -> Steps[None]:
        call = part.call
        call.restart()
        if self._table_id:
            call.table_id, call.pinned = self._table_id, True
        while part.is_unfinished():
            places, body = part.rest()
            call.skipped = places[0]
            request = Request("POST", self._table.path + "/batch", body, attempt_timeout=PAGED)
            results = yield from call.parsed(self._table.aged(request), partial(self._results, part, places))
            self._table_id, call.pinned = call.table_id, True
            retry = None
            for i, (result, doubtful) in results.items():
                call.in_doubt |= call.writes and doubtful
                if isinstance(result, TRANSIENT) and result.code and not isinstance(result, DecodeError):
                    retry = retry or result
                else:
                    part.settled[i] = result
            if retry:
                yield from call.recover(retry)

    def _results(self, part: _Part, places: Sequence[int], response: Response) -> dict[int, tuple[Any, bool]]:
        """Map the index of each pending operation to its result and a flag that is true if the outcome is
        unknown.
        """
        return {
            i: (
                self._result(part.operations[i]["op"], answer, part.call.in_doubt),
                answer.get("code") in DOUBTFUL_CODES,
            )
            for i, answer in zip(places, json.loads(response.body)["results"], strict=True)
            if i not in part.settled
        }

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
