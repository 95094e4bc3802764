"""Creating, listing and dropping tables, indexes and consumer groups."""

import math
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Generic, TypeVar, Unpack
from urllib.parse import urlencode

from ._async_transport import AsyncTransport
from ._blocking_transport import BlockingTransport
from ._calls import public
from ._cluster import PAGED, SLOW, Call, Cluster, Options, Request, segment
from ._feed import Start
from ._records import Handle, OnTable
from ._transport import Steps
from ._values import JSON, Codec, Duration, Object, seconds, to_json
from .errors import GroupNotFound, NoIndex, TableNotFound, UnknownOutcome

INDEX_POLL_SECONDS = 0.2

T = TypeVar("T", bound=OnTable)


def _list(cluster: Cluster, target: str, member: str) -> Steps[list[Object]]:
    answer = yield from cluster.read(Request("GET", target, attempt_timeout=PAGED))
    return list(answer[member])


def _change(cluster: Cluster, method: str, target: str, body: bytes = b"") -> Steps[None]:
    try:
        yield from Call(cluster, writes=True).complete(Request(method, target, body, attempt_timeout=SLOW))
    except UnknownOutcome as error:
        gone = method == "DELETE" and isinstance(error.__cause__, TableNotFound | NoIndex | GroupNotFound)
        if not gone:
            raise


def _setting_text(value: str | int | timedelta) -> str:
    if isinstance(value, timedelta):
        return f"{value.total_seconds():f}s"
    return value if isinstance(value, str) else to_json(value).decode()


class ClientSteps(Generic[T]):
    _transport_type: type[BlockingTransport | AsyncTransport]
    _table_type: type[T]

    def __init__(self, servers: str | Iterable[str], **options: Unpack[Options]) -> None:
        self._transport = self._transport_type()
        self._cluster = Cluster(servers, self._transport.run, **options)

    def table(self, name: str, codec: Codec = JSON, *, max_age: Duration = 0) -> T:
        """Return a handle, without any I/O. With `max_age`, reads may use a replica that is that far behind."""
        max_age_ms = math.floor(seconds(max_age) * 1000)
        return self._table_type(Handle(self._cluster, "tables/" + segment(name), codec, max_age_ms))

    @public
    def tables(self) -> Steps[list[Object]]:
        """List the tables, each with its name, id, model, partitions, replicas and settings."""
        return _list(self._cluster, "tables", "tables")

    @public
    def create_table(
        self,
        name: str,
        *,
        settings: Mapping[str, str | int | timedelta] | None = None,
        partitions: int = 0,
        replicas: int = 0,
    ) -> Steps[None]:
        """Create a table, unless it exists as described. By default it has 256 partitions and 3 replicas."""
        texts = {key: _setting_text(value) for key, value in (settings or {}).items()}
        body = to_json({"partitions": partitions, "replicas": replicas, "settings": texts})
        return _change(self._cluster, "PUT", "tables/" + segment(name), body)

    @public
    def drop_table(self, name: str) -> Steps[None]:
        """Drop a table. The shell can recall it for seven days."""
        return _change(self._cluster, "DELETE", f"tables/{segment(name)}?confirm={segment(name)}")


class AdminSteps(OnTable):
    @public
    def indexes(self) -> Steps[list[Object]]:
        """List the indexes, each with its name, paths, whether it is ready, and the percent that is built."""
        return _list(self._cluster, self._table.path + "/indexes", "indexes")

    @public
    def create_index(self, name: str, *paths: str, sort_key_prefix: str = "", wait: bool = True) -> Steps[None]:
        """Create an index, unless it exists as described, and wait for as long as it takes to build."""
        target = f"{self._table.path}/indexes/{segment(name)}"
        yield from _change(self._cluster, "PUT", target, to_json({"paths": paths, "sort_key_prefix": sort_key_prefix}))
        while wait:
            index = yield from self._cluster.read(Request("GET", target, attempt_timeout=PAGED))
            if index["ready"]:
                return
            yield INDEX_POLL_SECONDS

    @public
    def drop_index(self, name: str) -> Steps[None]:
        """Drop an index, built or not."""
        return _change(self._cluster, "DELETE", f"{self._table.path}/indexes/{segment(name)}")

    @public
    def groups(self) -> Steps[list[Object]]:
        """List the consumer groups, each with its name, state, lag_seconds and workers."""
        return _list(self._cluster, self._table.path + "/groups", "groups")

    @public
    def create_group(self, name: str, start: Start = "now") -> Steps[None]:
        """Fix the beginning of a consumer group before any worker runs. An existing group stays as it is."""
        return _change(self._cluster, "PUT", f"{self._table.path}/groups/{segment(name)}?{urlencode({'start': start})}")

    @public
    def reset_group(self, name: str, to: Start) -> Steps[None]:
        """Move a consumer group to a new beginning."""
        return _change(
            self._cluster, "POST", f"{self._table.path}/groups/{segment(name)}/reset?{urlencode({'to': to})}"
        )

    @public
    def delete_group(self, name: str) -> Steps[None]:
        """Delete a consumer group. Its workers end with GroupNotFound."""
        return _change(self._cluster, "DELETE", f"{self._table.path}/groups/{segment(name)}")
