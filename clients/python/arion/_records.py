"""Operations on single records."""

import operator
import re
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import Any, Generic, NamedTuple, cast
from urllib.parse import quote_from_bytes, unquote
from zlib import crc32

from ._calls import public
from ._cluster import Call, Cluster, Request, Write
from ._later_writes import noting
from ._transport import Response, Steps, T
from ._typed_reads import public_value
from ._values import (
    TTL,
    Codec,
    Key,
    Object,
    Record,
    V,
    decode,
    key_bytes,
    key_text,
    put_member,
    to_json,
    ttl_members,
    with_keys,
)
from .errors import DecodeError, RecordNotFound


class Handle(NamedTuple):
    """The state of a table handle: the client, the table's URL path, and the options it was opened with."""

    cluster: Cluster
    path: str
    codec: Codec
    max_age_ms: int = 0

    @property
    def name(self) -> str:
        return unquote(self.path.removeprefix("tables/"))

    def request(
        self, method: str, resource: str, keys: tuple[Key, Key], params: str = "", body: bytes = b"", headers: str = ""
    ) -> Request:
        """Build a request for a single record."""
        target = f"{self.path}/{resource}?hash_key={_escape(keys[0])}&sort_key={_escape(keys[1])}{params}"
        return Request(method, target, body, headers + _key_check(keys[0], keys[1]))

    def aged(self, request: Request) -> Request:
        return request.with_params(f"max_age_ms={self.max_age_ms}") if self.max_age_ms else request

    def fetch(self, request: Request, parse: Callable[[Response], T]) -> Steps[T | None]:
        try:
            return (yield from Call(self.cluster).parsed(request, parse))
        except RecordNotFound:
            return None

    def write(
        self, request: Request, parse: Callable[[Response], T], operations: Callable[[], list[Object]]
    ) -> Steps[T]:
        """Send a write. `operations` returns it in batch format, and is called only if a batch has failed
        earlier.
        """
        return noting(Write(self.cluster, self.path).parsed(request, parse), self.cluster, self.path, operations)


class OnTable:
    """Base class of all objects that operate on a table."""

    def __init__(self, table: Handle) -> None:
        self._table = table
        self._cluster = table.cluster


_needs_escape = re.compile(r"[^A-Za-z0-9_.:/-]").search


def _escape(key: Key) -> str:
    if type(key) is str and not _needs_escape(key):
        return key
    return quote_from_bytes(key_bytes(key), ":/")


def _key_check(hash_key: Key, sort_key: Key | None = None) -> str:
    """Return a header with checksums of the keys, which lets the server detect a proxy that has rewritten the
    URL.
    """
    sums = crc32(key_bytes(hash_key)).to_bytes(4)
    if sort_key is not None:
        sums += crc32(key_bytes(sort_key)).to_bytes(4)
    return f"Arion-Key-Check: {sums.hex('.', 4)}\r\n"


def _body_of(response: Response) -> bytes:
    return response.body


def version_of(response: Response) -> int:
    return int((response.header(b"etag") or b"0").removeprefix(b"W/").strip(b'"'))


def _sum_of(response: Response) -> int:
    return int(response.body)


def _precondition(version: int | None) -> str:
    if version is None:
        return ""
    return "If-None-Match: *\r\n" if version == 0 else f'If-Match: "{version:d}"\r\n'


def _document_of(response: Response) -> bytes | None:
    """Return the document from an update's response. The check keeps a proxy's own page from counting as
    success.
    """
    if not response.body.startswith(b"{") and not version_of(response):
        raise ValueError("the response contains neither a document nor a version")
    return None if response.status == 204 else response.body


def _ttl_params(ttl: TTL | None, create_ttl: TTL | None = None) -> str:
    return "".join(f"&{name}={value}" for name, value in ttl_members(ttl, create_ttl).items())


def _as_put(hash_key: Key, sort_key: Key, value: bytes, ttls: Object) -> Object:
    put: Object = {"op": "put"} | ttls
    put_member(put, "value", value)
    return with_keys(put, hash_key, sort_key)


def action_args(args: Sequence[Any]) -> list[Any]:
    """Convert each timedelta to seconds, which an expression can add to a time."""
    return [arg.total_seconds() if isinstance(arg, timedelta) else arg for arg in args]


def update_members(actions: str, args: Sequence[Any], where: str | None, where_args: Sequence[Any]) -> Object:
    members: Object = {"set": actions, "args": action_args(args)}
    if where is not None or where_args:
        members |= {"if": where or "", "if_args": action_args(where_args)}
    return members


class RecordSteps(OnTable, Generic[V]):
    @property
    def name(self) -> str:
        """The name of the table."""
        return self._table.name

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} on {self._cluster}>"

    def _fetch(self, hash_key: Key, sort_key: Key, parse: Callable[[Response], T]) -> Steps[T | None]:
        table = self._table
        return table.fetch(table.aged(table.request("GET", "record", (hash_key, sort_key))), parse)

    def _write(
        self, request: Request, parse: Callable[[Response], T], hash_key: Key, sort_key: Key, **operation: object
    ) -> Steps[T]:
        return self._table.write(request, parse, lambda: [with_keys(operation, hash_key, sort_key)])

    @public_value
    def get(self, hash_key: Key, sort_key: Key, default: object = None) -> Steps[V]:
        """Return a record's value, or `default` if the record does not exist."""
        raw = yield from self._fetch(hash_key, sort_key, _body_of)
        return cast(V, default if raw is None else decode(self._table.codec, raw))

    @public
    def get_record(self, hash_key: Key, sort_key: Key) -> Steps[Record[V] | None]:
        """Return a record with its version and TTL, or None if it does not exist."""
        keys = key_text(hash_key), key_text(sort_key)

        def record_of(response: Response) -> Record[V]:
            left = response.header(b"arion-ttl")
            return Record(*keys, response.body, version_of(response), int(left) if left else None, self._table.codec)

        return self._fetch(hash_key, sort_key, record_of)

    @public
    def set(
        self,
        hash_key: Key,
        sort_key: Key,
        value: V,
        *,
        ttl: TTL | None = None,
        create_ttl: TTL | None = None,
        if_version: int | None = None,
    ) -> Steps[int]:
        """Store a value, and return its version. With `if_version=0` the record must not exist.

        `ttl="never"` overrides the table's default TTL. With `create_ttl`, an existing record keeps its expiry.
        """
        table = self._table
        body, headers = table.codec.encode(value), _precondition(if_version)
        request = table.request("PUT", "record", (hash_key, sort_key), _ttl_params(ttl, create_ttl), body, headers)
        return (
            yield from table.write(
                request, version_of, lambda: [_as_put(hash_key, sort_key, body, ttl_members(ttl, create_ttl))]
            )
        )

    @public
    def delete(self, hash_key: Key, sort_key: Key, *, if_version: int | None = None) -> Steps[None]:
        """Delete a record if it exists."""
        request = self._table.request("DELETE", "record", (hash_key, sort_key), headers=_precondition(if_version))
        yield from self._write(request, _body_of, hash_key, sort_key, op="delete")

    @public
    def expire(self, hash_key: Key, sort_key: Key, ttl: TTL | None) -> Steps[None]:
        """Change a record's TTL. None resets it to the table's default, and "never" makes the record permanent."""
        request = self._table.request("PATCH", "record", (hash_key, sort_key), _ttl_params(ttl) or "&ttl=none")
        yield from self._write(request, _body_of, hash_key, sort_key, op="expire")

    @public
    def incr(
        self, hash_key: Key, sort_key: Key, by: int = 1, *, ttl: TTL | None = None, create_ttl: TTL | None = None
    ) -> Steps[int]:
        """Increment an integer and return its new value.

        A missing record counts as 0. Without `ttl`, the record keeps its current TTL, and a new one gets
        `create_ttl`. Use "never" for a sequence counter.
        """
        by = operator.index(by)
        params = f"&by={by:d}" + _ttl_params(ttl, create_ttl)
        request = self._table.request("POST", "record/increment", (hash_key, sort_key), params)
        return (yield from self._write(request, _sum_of, hash_key, sort_key, op="increment", by=by))

    @public_value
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
    ) -> Steps[V]:
        """Atomically update fields of a document if it matches the filter `where`, and return the new value.

        The result is None if no record is left, because the update has set $expires to a past time.
        """
        members = update_members(actions, args, where, where_args) | {"create": create, "return": True}
        body = to_json(with_keys(members | ttl_members(None, create_ttl), hash_key, sort_key))
        request = Request("POST", self._table.path + "/record/update", body)
        raw = yield from self._write(request, _document_of, hash_key, sort_key, op="update")
        try:
            return cast(V, None if raw is None else decode(self._table.codec, raw))
        except DecodeError as error:
            error.args, error.applied = (f"the update was applied, but {error}",), True
            raise

    @public
    def delete_range(self, /, hash_key: Key, *, everything: bool = False, **bounds: Key) -> Steps[None]:
        """Atomically delete a range of records within one hash key.

        Specify the range with sort_key_from, sort_key_below and sort_key_prefix, or pass everything=True.
        """
        if bool(everything) == bool(bounds):
            raise TypeError("pass either sort key bounds or everything=True")
        params = "".join(f"&{_escape(name)}={_escape(bound)}" for name, bound in bounds.items()) or "&all=true"
        target = f"{self._table.path}/records?hash_key={_escape(hash_key)}{params}"
        request = Request("DELETE", target, headers=_key_check(hash_key))
        yield from self._table.write(
            request, _body_of, lambda: [{**bounds, "op": "delete_range", "hash_key": hash_key}]
        )
