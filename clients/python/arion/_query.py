"""Ranges, scans and queries, including counts, aggregates, and filtered updates and deletes."""

import importlib
import inspect
import json
from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from numbers import Integral
from typing import Any, Generic, NamedTuple, Self, TypedDict

from ._batch import BatchSteps
from ._calls import Blocking, public
from ._cluster import PAGED, SLOW, TRANSIENT, Call, Request, Write, check_options
from ._frames import column_names, pandas_frame, polars_frame, row_of, selected_names
from ._models import ModelCodec
from ._records import Handle, OnTable, action_args
from ._resume import Position, keys_of, token_of
from ._transport import NEEDS_AIO, Response, Returned, Steps
from ._values import (
    ALL_DECIMAL_JSON,
    DECIMAL_JSON,
    JSON,
    Key,
    Object,
    Record,
    V,
    bytes_member,
    key_member,
    put_member,
    to_json,
)
from .errors import (
    ArionError,
    ConditionFailed,
    InvalidArgument,
    PartialError,
    RecordNotFound,
    UnknownOutcome,
    _error_of,
)

PAGE_RECORDS = 1000
MAX_PAGE_RECORDS = 10_000
PAGE_BYTES = 1 << 20
# These options affect how records are returned, not which records match.
SHAPING = ("order_by", "reverse", "fields", "keys_only")


class Selection(TypedDict, total=False):
    """The keyword arguments of `Table.query`, `Table.range` and `Table.scan`. In reads, None means unset."""

    hash_key: Key
    hash_key_prefix: Key | None
    hash_key_suffix: Key | None
    hash_key_contains: Key | None
    sort_key_from: Key | None
    sort_key_below: Key | None
    sort_key_prefix: Key | None
    sort_key_suffix: Key | None
    sort_key_contains: Key | None
    index: str | None
    scan: bool | None
    order_by: str | Sequence[str] | None
    reverse: bool | None
    first_per_hash_key: bool | None
    fields: str | Sequence[str] | None
    keys_only: bool | None
    limit: int | None


@dataclass
class Page(Generic[V]):
    """One page of query results. If `cursor` is set, more records may follow, even if this page is empty."""

    records: list[Record[V]]
    cursor: str | None
    index: str | None
    examined: int

    def __iter__(self) -> Iterator[Record[V]]:
        return iter(self.records)


class Group(NamedTuple):
    """One row of aggregate results. `skipped[i]` counts the fields left out of `values[i]` for having the wrong
    type.
    """

    keys: list[Any]
    values: list[Any]
    skipped: list[int]


@dataclass
class Tally:
    """The record counts of a filtered update or delete.

    `skipped` counts the records that no longer matched the filter when they were to be changed. `exact` is
    false if a request was retried; the counts may then omit records that the first attempt changed.
    `may_have_missed` is true if concurrent writers could have moved matching records to a part of the index
    that was already scanned.
    """

    changed: int = 0
    skipped: int = 0
    failed: int = 0
    exact: bool = True
    may_have_missed: bool = False


def _as_list(items: Any) -> Any:
    return [items] if isinstance(items, str) else items


def members_of(options: Selection, **fixed: Any) -> Object:
    check_options(options, Selection)
    members: Object = {}
    given: Object = {**options}
    for name, value in dict(**given, **fixed).items():
        if name == "hash_key" and value is None:
            raise TypeError("hash_key is None; pass a key, or omit the argument to select all hash keys")
        if name.startswith(("hash_key", "sort_key")) and value is not None:
            put_member(members, name, value)
        elif name == "args":
            members[name] = deepcopy(action_args(value))
        else:
            members[name] = deepcopy(_as_list(value) if name in ("order_by", "fields") else value)
    limit = options.get("limit")
    if limit is not None and not (isinstance(limit, Integral) and int(limit) >= 1):
        raise InvalidArgument(f"the limit must be a positive integer, got {limit!r}")
    return members


class QuerySteps(OnTable, Generic[V]):
    _unset: Sequence[str] = ()  # the options that were passed as None

    def __init__(self, table: Handle, members: Object, table_id: int = 0) -> None:
        super().__init__(table)
        self._unset = [name for name, value in members.items() if value is None and name in Selection.__annotations__]
        self._members = {name: value for name, value in members.items() if name not in self._unset}
        self._table_id = table_id  # if non-zero, the query fails unless the table has this id

    def __repr__(self) -> str:
        members = "".join(f", {name}={value!r}" for name, value in self._members.items() if value != ())
        return f"<{type(self).__name__} of {self._table.name!r}{members}>"

    def _split(self, parts: int) -> Steps[list[Self]]:
        if parts < 1 or self._members.keys() & {"parts", "limit"}:
            raise InvalidArgument("a query can be split only once, without a limit, and into at least one part")
        table_id = yield from self._current_table_id()
        members = (self._members | dict.fromkeys(self._unset) | {"part": part, "parts": parts} for part in range(parts))
        return [type(self)(self._table, each, table_id) for each in members]

    def _current_table_id(self) -> Steps[int]:
        self._cluster.table_ids.pop(self._table.path, None)
        return self._cluster.table_id(self._table.path)

    def _request(self, resource: str, members: Object, attempt_timeout: float = SLOW) -> Request:
        if self._table_id:
            resource += f"?table_id={self._table_id}"
        return self._table.aged(Request("POST", self._table.path + resource, to_json(members), "", attempt_timeout))

    def _unordered(self) -> Object:
        """Return the request's members without the options in SHAPING."""
        return {name: value for name, value in self._members.items() if name not in SHAPING}

    @public
    def page(self, cursor: str | None = None) -> Steps[Page[V]]:
        """Return the first page, or the page after a cursor. A page has at most `limit` records (1,000 by
        default).
        """
        return self._next_page(cursor, 0)

    def _next_page(self, cursor: str | None, taken: int) -> Steps[Page[V]]:
        # Without an index, every page of a sorted query reads all matching records.
        ordered = "order_by" in self._members
        limit = MAX_PAGE_RECORDS if ordered and taken else PAGE_RECORDS
        if "limit" in self._members:
            limit = min(self._members["limit"] - taken, MAX_PAGE_RECORDS)
        members = self._members | {"limit": limit, "cursor": cursor or ""}
        if not ordered:
            members["max_bytes"] = PAGE_BYTES
        return self._cluster.read(self._request("/query", members, SLOW if ordered else PAGED), self._page)

    def _page(self, answer: Object) -> Page[V]:
        records = [self._record(found) for found in answer["records"]]
        return Page(records, answer.get("cursor"), answer.get("index"), answer["examined"])

    def _record(self, found: Object) -> Record[V]:
        keys = key_member(found, "hash_key"), key_member(found, "sort_key")
        version = int(found.get("version", 0))
        return Record(*keys, bytes_member(found, "value"), version, found.get("ttl"), self._table.codec)

    def _ends(self, page: Page, taken: int) -> bool:
        return page.cursor is None or taken == self._members.get("limit")

    def _rows(self, keys: bool) -> Steps[list[Object]]:
        rows: list[Object] = []
        cursor = None
        while True:
            page = yield from self._next_page(cursor, len(rows))
            rows += (row_of(record, keys) for record in page)
            if self._ends(page, len(rows)):
                return rows
            cursor = page.cursor

    def _columns(self, rows: list[Object], keys: bool) -> list[str]:
        """Return the column names for a data frame. For an empty result, they come from the model, if there is
        one.
        """
        codec = self._table.codec
        if not rows and isinstance(codec, ModelCodec) and not self._members.get("keys_only"):
            rows = [dict.fromkeys(selected_names(codec.field_names, self._members.get("fields")))]
        return column_names(rows, keys)

    @public
    def to_pandas(self, *, keys: bool = True) -> Steps[Any]:
        """Return all records as a pandas DataFrame: hash_key, sort_key, and a column for each field."""
        pandas = importlib.import_module("pandas")
        rows = yield from self._rows(keys)
        return pandas_frame(pandas, rows, self._columns(rows, keys))

    @public
    def to_polars(self, *, keys: bool = True) -> Steps[Any]:
        """Return all records as a Polars DataFrame: hash_key, sort_key, and a column for each field."""
        polars = importlib.import_module("polars")
        rows = yield from self._rows(keys)
        return polars_frame(polars, rows, self._columns(rows, keys))

    @public
    def count(self) -> Steps[int]:
        """Return the number of matching records. The counting is done on the servers."""
        return self._cluster.read(self._request("/query/count", self._unordered()), lambda answer: int(answer["count"]))

    @public
    def aggregate(
        self,
        *aggregates: str,
        group_by: str | Sequence[str] = (),
        having: str | None = None,
        having_args: Sequence[Any] = (),
    ) -> Steps[list[Group]]:
        """Compute terms such as "sum(qty * price)" for each group. `having` is a filter on the groups, such as
        "count(*) > ?". `order_by` and `limit` also apply to the groups.
        """
        given = {"aggregates": aggregates, "group_by": _as_list(group_by), "having_args": action_args(having_args)}
        members = self._members | {name: items for name, items in given.items() if items}
        if having is not None:
            members["having"] = having
        return Call(self._cluster).parsed(self._request("/query/aggregate", members), self._groups)

    def _groups(self, response: Response) -> list[Group]:
        codec = self._table.codec
        if codec not in (DECIMAL_JSON, ALL_DECIMAL_JSON):
            codec = DECIMAL_JSON if isinstance(codec, ModelCodec) else JSON
        return [Group(row["keys"], row["values"], row["skipped"]) for row in codec.decode(response.body)["groups"]]

    @public
    def explain(self) -> Steps[Object]:
        """Return the query plan: the chosen `index`, the `reason` for it, the `order` and the number of
        `shards`.
        """
        return self._cluster.read(self._request("/query/explain", self._members, PAGED), dict)

    @public
    def update(
        self, actions: str, *args: Any, progress: Callable[[Tally], object] | None = None, resume: str = ""
    ) -> Steps[Tally]:
        """Update every record that matches the filter. No record is updated twice.

        If the call fails or is interrupted, repeat it with the exception's `resume` to update the remaining records.
        """
        self._check_change(progress, resume)
        if "limit" in self._members:
            return self._change_first({"op": "update", "set": actions, "args": action_args(args)}, progress, resume)
        return self._update({"set": actions, "set_args": action_args(args)}, progress, resume)

    @public
    def delete(self, *, progress: Callable[[Tally], object] | None = None, resume: str = "") -> Steps[Tally]:
        """Delete every record that matches the filter. The query must not have `fields`.

        `resume` is as for `update`, but only a delete with a limit needs it.
        """
        self._check_change(progress, resume)
        if self._members.get("fields"):
            raise InvalidArgument(
                "delete() removes whole records, but the query has fields=, so nothing was deleted; "
                'omit fields= to delete the records, or call update("remove NAME") to remove a field'
            )
        if "limit" in self._members:
            return self._change_first({"op": "delete"}, progress, resume)
        if resume:
            raise InvalidArgument("a delete without a limit is finished by repeating it; omit resume")
        return self._change("/query/delete", {}, progress, Position())

    def _check_change(self, progress: object, resume: object) -> None:
        """Reject options set to None, which could select more records than intended.

        The blocking client also rejects an async progress callback.
        """
        if not isinstance(resume, str):
            raise InvalidArgument(f"resume is {resume!r}, so the change cannot be resumed; nothing was changed")
        if self._members.get("first_per_hash_key"):
            raise InvalidArgument("a filtered update or delete cannot use first_per_hash_key, so nothing was changed")
        for name in self._unset:
            if name not in SHAPING or ("limit" in self._members and name in ("order_by", "reverse")):
                raise InvalidArgument(f"{name} is None; in a filtered update or delete, set it or omit it")
        if isinstance(self, Blocking) and inspect.iscoroutinefunction(progress):
            raise TypeError(NEEDS_AIO)

    def _first_keys(self, table_id: int) -> Steps[list[tuple[str, str]]]:
        members = {name: value for name, value in self._members.items() if name != "fields"}
        query = QuerySteps(self._table._replace(max_age_ms=0), members | {"keys_only": True}, table_id)
        # Deduplicate, because a record that moves within an index can be returned twice.
        keys: dict[tuple[str, str], None] = {}
        cursor = None
        while True:
            page = yield from query._next_page(cursor, len(keys))
            keys |= {(record.hash_key, record.sort_key): None for record in page}
            if query._ends(page, len(keys)):
                return list(keys)
            cursor = page.cursor

    def _change_first(self, operation: Object, progress: Callable[[Tally], object] | None, resume: str) -> Steps[Tally]:
        """Update or delete the first `limit` matching records.

        The client selects the keys itself, because a server would select additional records if the request
        were retried.
        """
        if "where" not in self._members:
            raise InvalidArgument("a filtered update or delete requires a filter; exists($value) matches every record")
        for name, value in self._members.items():
            if name.startswith(("hash_key", "sort_key")) and not value:
                raise InvalidArgument(f"{name} is empty; set it or omit it")
        operation |= {"if": self._members["where"], "if_args": self._members["args"]}
        batch = BatchSteps(self._table)
        if resume:
            batch._table_id, keys = keys_of(resume)
        else:
            batch._table_id = self._table_id or (yield from self._current_table_id())
            keys = yield from self._first_keys(batch._table_id)
        for hash_key, sort_key in keys:
            if not hash_key:
                raise InvalidArgument("records with an empty hash key can only be changed by filter without a limit")
            batch._add(operation.copy(), hash_key, sort_key)
        try:
            results = yield from BatchSteps.execute.steps(batch)
        except PartialError as error:
            results = error.result
        failures = [result for result in results if result and not isinstance(result, ConditionFailed | RecordNotFound)]
        tally = Tally(changed=results.count(None), failed=len(failures))
        tally.skipped = len(results) - tally.changed - tally.failed
        tally.exact = not any(isinstance(failure, UnknownOutcome) for failure in failures)
        if progress:
            yield Returned(progress(replace(tally)))
        if failures:
            partial = PartialError(f"{tally.failed} records failed; first error: {failures[0]}", tally)
            settled = ConditionFailed | RecordNotFound | UnknownOutcome
            left = [key for key, r in zip(keys, results, strict=True) if r and not isinstance(r, settled)]
            partial.resume = token_of(batch._table_id, left)
            raise partial from failures[0]
        return tally

    def _update(self, members: Object, progress: Callable[[Tally], object] | None, resume: str) -> Steps[Tally]:
        position = Position.of(resume)
        try:
            return (yield from self._change("/query/update", members, progress, position))
        except BaseException as error:
            # An interrupted call is closed while its runner handles the real exception.
            position.attach_to(error.__context__ if isinstance(error, GeneratorExit) else error)
            raise

    def _change(
        self, resource: str, members: Object, progress: Callable[[Tally], object] | None, position: Position
    ) -> Steps[Tally]:
        members |= self._unordered()
        tally = position.tally = Tally()
        table_id = self._table_id
        failure: ArionError | None = None
        while True:
            if position.cursor:
                members["cursor"] = position.cursor
            call = Write(self._cluster, self._table.path, table_id, position.key)
            position.sending()
            try:
                answer = yield from _change_page(call, Request("POST", self._table.path + resource, to_json(members)))
            except ArionError as error:
                position.answered({}, call.in_doubt)
                if "cursor" not in members:
                    raise
                tally.exact &= not call.in_doubt
                raise PartialError(f"stopped after {tally.changed} records were changed: {error}", tally) from error
            position.answered(answer, call.in_doubt)
            table_id = call.table_id
            tally.changed += answer["changed"]
            tally.skipped += answer["skipped"]
            tally.failed += answer["failed"]
            tally.exact &= not call.in_doubt and not answer["unknown"]
            tally.may_have_missed |= answer.get("may_have_missed", False)
            if answer.get("stopped"):
                failure = _error_of(answer)
                raise PartialError(f"stopped after {tally.changed} records were changed: {failure}", tally) from failure
            if "code" in answer:
                failure = failure or _error_of(answer)
            if progress:
                yield Returned(progress(replace(tally)))
            if "cursor" not in answer:
                break
        if failure:
            raise PartialError(f"{tally.failed} records were not changed; first error: {failure}", tally) from failure
        return tally


def _tally_of(response: Response) -> Object:
    answer: Object = json.loads(response.body)
    return answer | {name: int(answer[name]) for name in ("changed", "skipped", "failed", "unknown")}


def _change_page(call: Write, request: Request) -> Steps[Object]:
    while True:
        answer = yield from call.parsed(request._replace(attempt_timeout=SLOW), _tally_of)
        if not answer.get("stopped") or not isinstance(_error_of(answer), TRANSIENT):
            return answer
        call.in_doubt = True
        yield from call.recover(_error_of(answer))
