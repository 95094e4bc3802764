"""The change feed, and the workers of consumer groups."""

import logging
import math
import secrets
import socket
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, TypedDict, Unpack
from urllib.parse import urlencode

from ._calls import public
from ._cluster import PAGED, QUICK, Call, Request, check_options, segment
from ._records import Handle, OnTable
from ._transport import Steps
from ._values import Codec, Object, bytes_member, decode, key_member, to_json
from .errors import ArionError, Unavailable

# A worker's lease lasts ten seconds, which leaves time to fail over in a renewal.
RENEWAL_SECONDS = 2.0
# A worker notices that it is to stop when its poll returns.
POLL_SECONDS = 1
# A worker commits, stops and hands over slots only between pages. So it asks for what it handles in about this time.
PAGE_SECONDS = 5.0
FIRST_LIMIT, DEFAULT_LIMIT = 10, 100

Start = Literal["now", "oldest", "copy"]

log = logging.getLogger("arion")


class FeedOptions(TypedDict, total=False):
    """The keyword arguments of `Table.changes` and `Table.consume`."""

    start: Start
    where: str
    args: Sequence[Any]
    departures: bool
    limit: int


@dataclass
class Change:
    """A change of a record. `id` is the same in each delivery, and `details` has all that the server has sent."""

    id: str
    kind: Literal["put", "delete", "expire", "wipe"]
    hash_key: str
    sort_key: str
    details: Object = field(repr=False)
    _codec: Codec = field(repr=False, compare=False)

    @property
    def value(self) -> Any:
        """The value of a put, and otherwise None."""
        return self._decode("value")

    @property
    def old_value(self) -> Any:
        """The value before the change, if there was one and the table keeps old values."""
        return self._decode("old_value")

    def _decode(self, member: str) -> Any:
        raw = bytes_member(self.details, member)
        return None if raw is None else decode(self._codec, raw)


class ChangePage(NamedTuple):
    """Some changes, and the cursor behind them."""

    changes: list[Change]
    cursor: str


def _progress(cursor: str | None) -> Object:
    return {} if cursor is None else {"cursor": cursor}


def _read(table: Handle, request: Request, cursor: str | None, wait: int, options: FeedOptions) -> Steps[ChangePage]:
    check_options(options, FeedOptions)
    # The first request does not wait: if its reply were lost, "now" would be later for the next attempt.
    params: Object = {**options, "wait": 0 if cursor is None else min(wait, int(table.cluster.timeout / 2))}
    if "args" in options:
        params["args"] = to_json(options["args"])
    request = request._replace(body=to_json(_progress(cursor)), attempt_timeout=wait + 2 * QUICK)
    answer = yield from table.cluster.read(request.with_params(urlencode(params)))
    changes = [
        Change(
            item["id"], item["change"], key_member(item, "hash_key"), key_member(item, "sort_key"), item, table.codec
        )
        for item in answer["changes"]
    ]
    return ChangePage(changes, answer["cursor"])


class FeedSteps(OnTable):
    @public
    def changes(self, cursor: str | None = None, *, wait: int = 5, **options: Unpack[FeedOptions]) -> Steps[ChangePage]:
        """Return the changes after a cursor, waiting some seconds for one. Without a cursor, begin at `start`.

        The options are start ("now", "oldest" or "copy"), limit, and for a filter where, args and departures.
        """
        return _read(self._table, Request("POST", self._table.path + "/changes"), cursor, wait, options)


class Worker(OnTable):
    """A worker of a group. `renew` runs beside the other methods, on a thread or task of its own."""

    def __init__(self, table: Handle, group: str, options: FeedOptions) -> None:
        super().__init__(table)
        self._path = f"{table.path}/groups/{segment(group)}"
        self._name = urlencode({"worker": f"{socket.gethostname()[:60]}-{secrets.token_hex(6)}"})
        self._max_limit = options.get("limit", DEFAULT_LIMIT)
        self._options = options.copy()
        self._options["limit"] = min(self._max_limit, FIRST_LIMIT)
        self._cursor: str | None = None  # behind the last page that was handled whole
        self._page: ChangePage | None = None  # that is being handled
        self._lost: ChangePage | None = None  # the page during which the share went to another worker

    def _request(self, action: str, body: bytes = b"") -> Request:
        return Request("POST", f"{self._path}/{action}?{self._name}", body)

    def poll(self) -> Steps[Iterator[Change]]:
        """Commit what was handled, and return the next changes. They count as handled once the iterator has ended."""
        try:
            page = yield from _read(self._table, self._request("poll"), self._cursor, POLL_SECONDS, self._options)
        except Unavailable as error:
            log.warning("%s: the worker keeps trying: %s", self._path, error)
            yield POLL_SECONDS
            return iter(())
        return self._deliver(page)

    def _deliver(self, page: ChangePage) -> Iterator[Change]:
        self._page = page
        began = time.monotonic()
        for change in page.changes:
            if self._lost is page:
                break
            yield change
        else:
            self._cursor = page.cursor
            self._adjust_limit(len(page.changes), time.monotonic() - began)
        self._page = None

    def _adjust_limit(self, handled: int, seconds: float) -> None:
        if handled:
            fitting = math.ceil(handled * PAGE_SECONDS / max(seconds, 0.001))
            self._options["limit"] = min(self._max_limit, fitting)

    def renew(self) -> Steps[None]:
        page = self._page
        if page is not None:
            code = yield from self._report(self._request("commit"))
            if code in ("fenced", "no_group"):
                self._lost = page

    def leave(self) -> Steps[None]:
        if self._cursor is not None or self._page is not None:
            yield from self._report(self._request("leave", to_json(_progress(self._cursor))))

    def _report(self, request: Request) -> Steps[str]:
        """Return the code of the error, if any. Its only harm is that changes come again, so it is not raised."""
        call = Call(self._cluster)
        call.deadline = time.monotonic() + PAGED
        try:
            yield from call.complete(request)
        except ArionError as error:
            log.warning("%s: changes may come again: %s", self._path, error)
            return error.code
        return ""
