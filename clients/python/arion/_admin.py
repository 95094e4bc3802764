"""Creating, listing and dropping tables, indexes and consumer groups."""

import copy
import math
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import timedelta
from operator import itemgetter
from typing import Any, Self, Unpack
from urllib.parse import urlencode

from ._async_transport import AsyncTransport
from ._blocking_transport import BlockingTransport
from ._calls import public
from ._cluster import PAGED, SLOW, Call, Cluster, Options, Request, segment
from ._feed import Start, start_text
from ._records import Handle, OnTable
from ._transport import Steps
from ._values import Codec, Duration, Object, seconds, to_json
from .errors import ArionError, Denied, TableNotFound, TableReplaced, UnknownOutcome

INDEX_POLL_SECONDS = 0.2


def _member(cluster: Cluster, target: str, member: str) -> Steps[Any]:
    return cluster.read(Request("GET", target, attempt_timeout=PAGED), itemgetter(member))


def _create(cluster: Cluster, target: str, body: bytes = b"") -> Steps[None]:
    yield from Call(cluster, writes=True).complete(Request("PUT", target, body, attempt_timeout=SLOW))


class _Unrepeatable(Call):
    """A change that is not retried once it may have been applied.

    It identifies its target only by name, so a retry could undo what another client has done in the meantime.
    """

    def is_given_up(self) -> bool:
        return self.in_doubt


def _remove(cluster: Cluster, collection: str, name: str, params: str = "", table_id: int = 0) -> Steps[None]:
    """Delete a table, an index or a group. If the reply is lost, list the collection to see whether it is gone."""
    request = Request("DELETE", f"{collection}/{segment(name)}{params}", attempt_timeout=SLOW)
    try:
        if table_id:
            yield from Call(cluster, writes=True).complete(request.with_params(f"table_id={table_id}"))
        else:
            yield from _Unrepeatable(cluster, writes=True).complete(request)
    except (UnknownOutcome, TableNotFound, TableReplaced) as error:
        # The caller has just looked up this table id. If the table is missing now, an earlier attempt that a
        # proxy retried may have dropped it.
        if not table_id and not isinstance(error, UnknownOutcome):
            raise
        member, removed = ("id", table_id) if table_id else ("name", name)
        with suppress(ArionError):
            left = yield from _member(cluster, collection, collection.rpartition("/")[2])
            if all(item[member] != removed for item in left):
                return
        raise


def _setting_text(value: str | int | timedelta) -> str:
    if isinstance(value, timedelta):
        return f"{value.total_seconds():f}s"
    return value if isinstance(value, str) else to_json(value).decode()


class ClientSteps:
    _transport_type: type[BlockingTransport | AsyncTransport]

    def __init__(self, servers: str | Iterable[str], **options: Unpack[Options]) -> None:
        self._transport = self._transport_type()
        self._cluster = Cluster(servers, self._transport.run, **options)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} of {self._cluster}>"

    def _handle(self, name: str, codec: Codec, max_age: Duration) -> Handle:
        return Handle(self._cluster, "tables/" + segment(name), codec, math.floor(seconds(max_age) * 1000))

    def with_timeout(self, timeout: Duration) -> Self:
        """Return a client with a different call timeout that shares this client's connections."""
        other = copy.copy(self)
        other._cluster = self._cluster.with_timeout(timeout)
        return other

    @public
    def tables(self) -> Steps[list[Object]]:
        """List the tables, each with its name, id, model, partitions, replicas and settings."""
        return _member(self._cluster, "tables", "tables")

    @public
    def create_table(
        self,
        name: str,
        *,
        settings: Mapping[str, str | int | timedelta] | None = None,
        partitions: int = 0,
        replicas: int = 0,
    ) -> Steps[None]:
        """Create a table, unless an identical one exists. The defaults are 256 partitions and 3 replicas."""
        texts = {key: _setting_text(value) for key, value in (settings or {}).items()}
        body = to_json({"partitions": partitions, "replicas": replicas, "settings": texts})
        return _create(self._cluster, "tables/" + segment(name), body)

    @public
    def drop_table(self, name: str, *, reserve: int | timedelta | None = None) -> Steps[None]:
        """Drop a table. It can be restored from the shell for `reserve` seconds (seven days by default)."""
        confirm = "?confirm=" + segment(name)
        if reserve is not None:
            confirm += "&" + urlencode({"reserve": _setting_text(reserve)})
        try:
            table_id = yield from _member(self._cluster, "tables/" + segment(name), "id")
            yield from _remove(self._cluster, "tables", name, confirm, table_id)
        except Denied:  # The user may be allowed to drop the table but not to look it up.
            request = Request("DELETE", f"tables/{segment(name)}{confirm}", attempt_timeout=SLOW)
            yield from _Unrepeatable(self._cluster, writes=True).complete(request)


class AdminSteps(OnTable):
    @public
    def indexes(self) -> Steps[list[Object]]:
        """List the indexes, each with its name, paths, readiness and build progress in percent."""
        return _member(self._cluster, self._table.path + "/indexes", "indexes")

    @public
    def create_index(self, name: str, *paths: str, sort_key_prefix: str = "", wait: bool = True) -> Steps[None]:
        """Create an index, unless an identical one exists. With `wait`, return only when the index has been
        built.
        """
        target = f"{self._table.path}/indexes/{segment(name)}"
        yield from _create(self._cluster, target, to_json({"paths": paths, "sort_key_prefix": sort_key_prefix}))
        while wait:
            try:
                ready = yield from _member(self._cluster, target, "ready")
            except ArionError as error:
                error.args = (f"the index was created, but waiting for it to become ready failed: {error}",)
                raise
            if ready:
                return
            yield INDEX_POLL_SECONDS

    @public
    def drop_index(self, name: str) -> Steps[None]:
        """Drop an index, even if it is still being built."""
        return _remove(self._cluster, self._table.path + "/indexes", name)

    @public
    def groups(self) -> Steps[list[Object]]:
        """List the consumer groups, each with its name, state, lag_seconds and workers."""
        return _member(self._cluster, self._table.path + "/groups", "groups")

    @public
    def create_group(self, name: str, start: Start = "now") -> Steps[None]:
        """Create a consumer group, which fixes its start position before any worker runs.

        An existing group is left unchanged.
        """
        query = urlencode({"start": start_text(start)})
        return _create(self._cluster, f"{self._table.path}/groups/{segment(name)}?{query}")

    @public
    def reset_group(self, name: str, to: Start) -> Steps[None]:
        """Reset a consumer group to a new start position."""
        target = f"{self._table.path}/groups/{segment(name)}/reset?{urlencode({'to': start_text(to)})}"
        yield from _Unrepeatable(self._cluster, writes=True).complete(Request("POST", target, attempt_timeout=SLOW))

    @public
    def delete_group(self, name: str) -> Steps[None]:
        """Delete a consumer group. Its workers stop and raise GroupNotFound."""
        return _remove(self._cluster, self._table.path + "/groups", name)
