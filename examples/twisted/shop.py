"""Stores and reads orders with a client that the Thrift compiler has generated for Twisted.

    thrift --gen py:twisted -out examples/twisted idl/thrift/store.thrift
    python3 examples/twisted/shop.py [HOST PORT]
"""

# mypy: disable-error-code="import-not-found,import-untyped"

import sys
import uuid
from typing import Any

from arion_store import Store
from arion_store.ttypes import ErrorCode, Range, StoreError, WriteOptions
from thrift.protocol.TCompactProtocol import TCompactProtocolFactory
from thrift.transport.TTwisted import ThriftClientProtocol
from twisted.internet import defer, endpoints, task

TABLE = "temp"
TRANSIENT = (ErrorCode.OUTCOME_UNKNOWN, ErrorCode.UNAVAILABLE, ErrorCode.THROTTLED)


async def count_visit(reactor: Any, client: Store.Client, user: bytes) -> int:
    """Adds one visit. All attempts have the same request id, so it counts once."""
    options = WriteOptions(request_id=str(uuid.uuid4()))
    pauses = [0.1, 0.5, 2.0]
    while True:
        try:
            return int(await client.increment(TABLE, user, b"visits", 1, options))
        except StoreError as error:
            if error.code not in TRANSIENT or not pauses:
                raise
        await task.deferLater(reactor, pauses.pop(0), lambda: None)


async def count_orders(client: Store.Client, scanner: str) -> int:
    """Reads one worker's share of the table, page by page."""
    count = 0
    selection = Range(prefix=b"order/", keys_only=True)
    while True:
        page = await client.scan(TABLE, scanner, selection)
        count += len(page.records)
        if page.cursor is None:
            return count
        selection.cursor = page.cursor


async def main(reactor: Any, host: str = "127.0.0.1", port: str = "34801") -> None:
    endpoint = endpoints.HostnameEndpoint(reactor, host, int(port))
    connection = await endpoints.connectProtocol(endpoint, ThriftClientProtocol(Store.Client, TCompactProtocolFactory()))
    client = connection.client

    # Each call returns a Deferred, so these 500 are in flight together.
    await defer.gatherResults([client.put(TABLE, b"user%d" % (n % 10), b"order/%03d" % n, b"tea", None) for n in range(500)])

    page = await client.multi_get_range(TABLE, b"user1", Range(prefix=b"order/", reverse=True, limit=3))
    print("latest:", *(record.sort_key.decode() for record in page.records))
    print("visits:", await count_visit(reactor, client, b"user1"))

    scanners = await client.get_unordered_scanners(TABLE, 4)
    counts = await defer.gatherResults([defer.ensureDeferred(count_orders(client, scanner)) for scanner in scanners])
    print("orders:", sum(counts))


if __name__ == "__main__":
    task.react(main, sys.argv[1:])
