"""The change feed, and the workers of consumer groups."""

import json
import math
import secrets
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import InitVar, dataclass, field
from datetime import datetime
from typing import Any, Generic, Literal, NamedTuple, TypedDict, Unpack
from urllib.parse import urlencode

from ._calls import public
from ._cluster import PAGED, QUICK, Call, Cluster, Request, check_options, log, segment
from ._json import Envelope, _time_text
from ._records import Handle, OnTable
from ._transport import Response, Steps
from ._typed_reads import value_property
from ._values import JSON, Codec, Object, V, bytes_member, decode, key_member, to_json
from .errors import ArionError, Unavailable

# LEASE_SECONDS must match Lease in kv/feed/group. The lease is long enough for a renewal to fail over.
LEASE_SECONDS, RENEWAL_SECONDS = 10.0, 2.0
# Polls are short because a worker checks for a stop request only when its poll returns.
POLL_SECONDS = 1
# A worker can commit, stop or hand over slots only between pages, so it sizes each page to take about this
# long to process.
PAGE_SECONDS = 5.0
FIRST_LIMIT, DEFAULT_LIMIT = 10, 100
# The default limit during the first copy, whose speed would otherwise be that of the commits.
COPY_LIMIT = 1000
# The timeout for leaving the group after cancellation. It is short because the caller is waiting.
CANCELLED_LEAVE_SECONDS = 1.0

Start = Literal["now", "oldest", "copy"] | datetime


def start_text(start: Start) -> str:
    """Return a start position as the HTTP API takes it."""
    return _time_text(start) if isinstance(start, datetime) else start


class FeedOptions(TypedDict, total=False):
    """The keyword arguments of `Table.changes` and `Table.consume`."""

    start: Start
    where: str
    args: Sequence[Any]
    departures: bool
    limit: int | None


@dataclass
class Change(Envelope, Generic[V]):
    """A change to a record. `id` stays the same on redelivery, and `details` contains everything the server
    sent.
    """

    id: str
    kind: Literal["put", "delete", "expire", "wipe"]
    hash_key: str
    sort_key: str
    details: Object = field(repr=False)
    _codec: InitVar[Codec[Any]] = JSON  # See Record.

    def __post_init__(self, _codec: Codec[Any]) -> None:
        vars(self)["_codec"] = _codec

    @value_property
    def value(self) -> V | Any:
        """The value written by a put, or None for other kinds of change."""
        return self._decode("value")

    @value_property
    def old_value(self) -> V | Any:
        """The value before the change, if the record existed and the table keeps old values."""
        return self._decode("old_value")

    def _decode(self, member: str) -> Any:
        raw = bytes_member(self.details, member)
        return None if raw is None else decode(vars(self)["_codec"], raw)


class ChangePage(NamedTuple, Generic[V]):
    """A page of changes, and the cursor from which to continue."""

    changes: list[Change[V]]
    cursor: str


def _progress(cursor: str | None) -> Object:
    return {} if cursor is None else {"cursor": cursor}


def _read(
    call: Call, codec: Codec, request: Request, cursor: str | None, wait: int, options: FeedOptions
) -> Steps[ChangePage]:
    check_options(options, FeedOptions)
    # The first request must not long-poll. If its reply were lost, the retry would resolve "now" to a later
    # position and miss changes.
    params: Object = {**options, "wait": 0 if cursor is None else min(wait, int(call.cluster.timeout / 2))}
    if options.get("limit") is None:
        params.pop("limit", None)
    if "start" in options:
        params["start"] = start_text(options["start"])
    if "args" in options:
        params["args"] = to_json(options["args"])
    request = request._replace(body=to_json(_progress(cursor)))
    return (yield from call.parsed(request.with_params(urlencode(params)), lambda response: _page_of(response, codec)))


def _page_of(response: Response, codec: Codec) -> ChangePage:
    answer = json.loads(response.body)
    changes = [
        Change(item["id"], item["change"], key_member(item, "hash_key"), key_member(item, "sort_key"), item, codec)
        for item in answer["changes"]
    ]
    return ChangePage(changes, answer["cursor"])


class FeedSteps(OnTable, Generic[V]):
    @public
    def changes(
        self, cursor: str | None = None, *, wait: int = 5, **options: Unpack[FeedOptions]
    ) -> Steps[ChangePage[V]]:
        """Return the changes after a cursor, waiting up to `wait` seconds for the first one.

        Without a cursor, reading starts at the option `start` ("now", "oldest", "copy" or a past datetime).
        The other options are `limit` and, for filtering, `where`, `args` and `departures`.
        """
        request = Request("POST", self._table.path + "/changes", attempt_timeout=wait + 2 * QUICK)
        return _read(Call(self._cluster), self._table.codec, request, cursor, wait, options)


class _WorkerCall(Call):
    def __init__(self, cluster: Cluster, timeout: float, needless: Callable[[], bool]) -> None:
        super().__init__(cluster)
        self.deadline = time.monotonic() + timeout
        self._needless = needless

    def is_given_up(self) -> bool:
        return self._needless()


class Worker(OnTable):
    """A worker in a consumer group. `renew` runs concurrently with the other methods, in its own thread or task."""

    def __init__(self, table: Handle, group: str, options: FeedOptions, *, whole_pages: bool) -> None:
        super().__init__(table)
        self._whole_pages = whole_pages
        self._path = f"{table.path}/groups/{segment(group)}"
        self._name = urlencode({"worker": f"{socket.gethostname()[:60]}-{secrets.token_hex(6)}"})
        limit = options.get("limit")
        self._max_limit = DEFAULT_LIMIT if limit is None else limit
        self._copy_limit = COPY_LIMIT if limit is None and not whole_pages else self._max_limit
        self._options = options.copy()
        self._options["limit"] = min(self._max_limit, FIRST_LIMIT)
        self._cursor: str | None = None  # the position after the last fully processed page
        self._page: ChangePage | None = None  # the page being processed
        self._lost: ChangePage | None = None  # the page during which this worker's slots were reassigned
        # Measured from before the request is sent, so the lease expires here earlier than on the servers.
        self._lease_end = 0.0
        self._failure = ""

    def _request(self, action: str, body: bytes = b"") -> Request:
        return Request("POST", f"{self._path}/{action}?{self._name}", body)

    def poll(self, stopped: Callable[[], bool]) -> Steps[Iterator[list[Change]]]:
        """Commit the processed changes and return an iterator over the batches of the next page.

        The page counts as processed once the iterator is exhausted.
        """
        lease_end = time.monotonic() + LEASE_SECONDS
        call = _WorkerCall(self._cluster, min(self._cluster.timeout, LEASE_SECONDS), stopped)
        request = self._request("poll")._replace(attempt_timeout=LEASE_SECONDS)
        try:
            page = yield from _read(call, self._table.codec, request, self._cursor, POLL_SECONDS, self._options)
        except Unavailable as error:
            if not stopped():
                log.warning("%s: poll failed; the worker will retry: %s", self._path, error)
                yield POLL_SECONDS
            return iter(())
        self._lease_end = lease_end
        return self._deliver(page)

    def _has_lease(self) -> bool:
        return time.monotonic() < self._lease_end

    def _deliver(self, page: ChangePage) -> Iterator[list[Change]]:
        self._page = page
        began, handled = time.monotonic(), 0
        size = max(len(page.changes), 1) if self._whole_pages else 1
        for first in range(0, len(page.changes), size):
            if self._lost is page or not self._has_lease():
                log.warning("%s: the worker has lost its lease, so its current page will be redelivered", self._path)
                break
            yield page.changes[first : first + size]
            handled += size
        else:
            self._cursor = page.cursor
        self._adjust_limit(page, handled, time.monotonic() - began)
        self._page = None

    @contextmanager
    def handling(self, batch: list[Change]) -> Iterator[None]:
        """Record any exception that the handler raises, so that it can be shown in the group's status."""
        change, more = batch[0], f", in a batch of {len(batch)}," if len(batch) > 1 else ""
        try:
            yield
        except Exception as error:
            record = f"{change.hash_key!r:.60} : {change.sort_key!r:.60}"
            self._failure = f"handling the {change.kind} of {record} ({change.id}){more} failed: {error!a:.250}"
            raise

    def _adjust_limit(self, page: ChangePage, handled: int, seconds: float) -> None:
        if handled:
            fitting = math.ceil(handled * PAGE_SECONDS / max(seconds, 0.001))
            copying = page.changes[-1].details.get("place") == 0
            self._options["limit"] = min(self._copy_limit if copying else self._max_limit, fitting)

    def renew(self, ended: Callable[[], bool]) -> Steps[None]:
        page = self._page
        if page is None:
            return
        lease_end = time.monotonic() + LEASE_SECONDS
        error = yield from self._report(_WorkerCall(self._cluster, PAGED, ended), self._request("commit"))
        if error is None:
            self._lease_end = max(self._lease_end, lease_end)
        elif error.code in ("fenced", "no_group"):
            self._lost = page

    def leave(self, cancelled: bool = False) -> Steps[None]:
        if self._cursor is None and self._page is None:
            return
        body = to_json(_progress(self._cursor) | {"failure": self._failure})
        timeout = CANCELLED_LEAVE_SECONDS if cancelled else PAGED
        # This also shortens the timeout of each attempt.
        cluster = self._cluster.with_timeout(timeout) if cancelled else self._cluster
        call = _WorkerCall(cluster, timeout, lambda: not self._has_lease())
        yield from self._report(call, self._request("leave", body))

    def _report(self, call: Call, request: Request) -> Steps[ArionError | None]:
        """Send a commit or leave request, and return its error, if any.

        The error is not raised, because the only consequence is that changes are redelivered.
        """
        try:
            yield from call.complete(request)
        except ArionError as error:
            log.warning("%s: changes may be redelivered: %s", self._path, error)
            return error
        return None
