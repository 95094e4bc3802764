"""Creating, listing and dropping tables, indexes and consumer groups."""

import math
from collections.abc import Mapping
from urllib.parse import urlencode

from ._cluster import PAGED, SLOW, Call, Cluster, Request, segment
from ._feed import Start
from ._records import Handle, OnTable
from ._transport import Steps
from ._values import Codec, Duration, Object, seconds, to_json
from .errors import GroupNotFound, NoIndex, TableNotFound, UnknownOutcome

INDEX_POLL_SECONDS = 0.2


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


class ClientSteps:
    _cluster: Cluster

    def _handle(self, name: str, codec: Codec, max_age: Duration) -> Handle:
        return Handle(self._cluster, "tables/" + segment(name), codec, math.floor(seconds(max_age) * 1000))

    def _tables(self) -> Steps[list[Object]]:
        """List the tables, each with its name, id, model, partitions, replicas and settings."""
        return _list(self._cluster, "tables", "tables")

    def _create_table(
        self, name: str, *, settings: Mapping[str, str | int] | None = None, partitions: int = 0, replicas: int = 0
    ) -> Steps[None]:
        """Create a table, unless it exists as described. By default it has 256 partitions and 3 replicas."""
        texts = {
            key: value if isinstance(value, str) else to_json(value).decode() for key, value in (settings or {}).items()
        }
        body = to_json({"partitions": partitions, "replicas": replicas, "settings": texts})
        return _change(self._cluster, "PUT", "tables/" + segment(name), body)

    def _drop_table(self, name: str) -> Steps[None]:
        """Drop a table. The shell can recall it for seven days."""
        return _change(self._cluster, "DELETE", f"tables/{segment(name)}?confirm={segment(name)}")


class AdminSteps(OnTable):
    def _indexes(self) -> Steps[list[Object]]:
        """List the indexes, each with its name, paths, whether it is ready, and the percent that is built."""
        return _list(self._cluster, self._table.path + "/indexes", "indexes")

    def _create_index(self, name: str, *paths: str, sort_key_prefix: str = "", wait: bool = True) -> Steps[None]:
        """Create an index, unless it exists as described, and wait for as long as it takes to build."""
        target = f"{self._table.path}/indexes/{segment(name)}"
        yield from _change(self._cluster, "PUT", target, to_json({"paths": paths, "sort_key_prefix": sort_key_prefix}))
        while wait:
            index = yield from self._cluster.read(Request("GET", target, attempt_timeout=PAGED))
            if index["ready"]:
                return
            yield INDEX_POLL_SECONDS

    def _drop_index(self, name: str) -> Steps[None]:
        """Drop an index, built or not."""
        return _change(self._cluster, "DELETE", f"{self._table.path}/indexes/{segment(name)}")

    def _groups(self) -> Steps[list[Object]]:
        """List the consumer groups, each with its name, state, lag_seconds and workers."""
        return _list(self._cluster, self._table.path + "/groups", "groups")

    def _create_group(self, name: str, start: Start = "now") -> Steps[None]:
        """Fix the beginning of a consumer group before any worker runs. An existing group stays as it is."""
        return _change(self._cluster, "PUT", f"{self._table.path}/groups/{segment(name)}?{urlencode({'start': start})}")

    def _reset_group(self, name: str, to: Start) -> Steps[None]:
        """Move a consumer group to a new beginning."""
        return _change(
            self._cluster, "POST", f"{self._table.path}/groups/{segment(name)}/reset?{urlencode({'to': to})}"
        )

    def _delete_group(self, name: str) -> Steps[None]:
        """Delete a consumer group. Its workers end with GroupNotFound."""
        return _change(self._cluster, "DELETE", f"{self._table.path}/groups/{segment(name)}")
