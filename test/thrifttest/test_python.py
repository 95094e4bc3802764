"""Makes every call with a generated Python client.

    test_python.py twisted PORT TABLE
    test_python.py blocking PORT TABLE CA_FILE USER PASSWORD
"""

import asyncio
import inspect
import ssl
import sys
import uuid

from arion_store import Store
from arion_store.ttypes import Check, CheckKind, Credentials, ErrorCode, Item, Range, StoreError, WriteOptions
from thrift.protocol.TBinaryProtocol import TBinaryProtocolAcceleratedFactory, TBinaryProtocolFactory
from thrift.protocol.TCompactProtocol import TCompactProtocolFactory
from thrift.transport import TSSLSocket, TTransport

PROTOCOLS = [TBinaryProtocolFactory(), TBinaryProtocolFactory(strictWrite=False), TBinaryProtocolAcceleratedFactory(), TCompactProtocolFactory()]
BINARY = bytes(range(256))


async def every_call(client, table):
    async def call(method, *args):
        result = getattr(client, method)(table, *args)
        return await result if inspect.isawaitable(result) else result

    async def code_of(method, *args):
        try:
            await call(method, *args)
        except StoreError as error:
            assert error.maybe_applied is False
            return error.code

    async def scan(scanner):
        keys, selection = [], Range(limit=2, prefix=b"o/", keys_only=True)
        while True:
            page = await call("scan", scanner, selection)
            keys += [r.sort_key for r in page.records if r.hash_key == key]
            if page.cursor is None:
                return keys
            selection.cursor = page.cursor

    key = uuid.uuid4().bytes
    await call("put", key, b"", BINARY, WriteOptions(ttl_seconds=3600))
    assert (await call("get", key, b"")).value == BINARY
    assert 3000 < (await call("ttl", key, b"")).ttl_seconds <= 3600
    assert await code_of("increment", key, b"", 1, None) == ErrorCode.NOT_A_NUMBER
    for method, *args in [("remove", key, None), ("put", None, b"", b""), ("put", key, b"", None), ("multi_remove", key, None)]:
        assert await code_of(method, *args, None) == ErrorCode.INVALID_ARGUMENT
    assert await call("exists", key, b"") is True
    await call("remove", key, b"", None)
    assert await call("exists", key, b"") is False
    for _ in range(2):
        assert await call("increment", key, b"n", 2**40, WriteOptions(request_id="once")) == 2**40
    assert await call("increment", key, b"n", None, None) == 2**40 + 1
    assert (await call("check_and_set", key, Check(b"n", CheckKind.INT_GREATER, b"9"), Item(b"o/0", b""), None)).applied
    await call("multi_put", key, [Item(b"o/%d" % i, b"v") for i in (1, 2, 3)], None)
    await call("multi_remove", key, [b"n", b"o/2"], None)
    assert [r.value for r in (await call("multi_get", key, [b"o/3", b"o/2", b"o/0"])).records] == [b"v", b""]
    page = await call("multi_get_range", key, Range(prefix=b"o/", reverse=True, limit=2))
    assert [r.sort_key for r in page.records] == [b"o/3", b"o/1"] and page.cursor
    assert await call("count_sort_keys", key) == 3
    assert await scan(await call("get_scanner", key)) == [b"o/0", b"o/1", b"o/3"]
    assert sorted([await scan(s) for s in await call("get_unordered_scanners", 2)]) == [[], [b"o/0", b"o/1", b"o/3"]]


def blocking(port, table, ca_file, user, password):
    for protocol in PROTOCOLS:
        for wrap in (TTransport.TFramedTransport, TTransport.TBufferedTransport):
            context = ssl.create_default_context(cafile=ca_file)
            transport = wrap(TSSLSocket.TSSLSocket("127.0.0.1", int(port), ssl_context=context, validate_callback=lambda cert, name: None))
            transport.open()
            client = Store.Client(protocol.getProtocol(transport))
            client.login(Credentials(user=user, password=password))
            asyncio.run(every_call(client, table))
            transport.close()
    print("passed")


def twisted(port, table):
    from thrift.transport.TTwisted import ThriftClientProtocol
    from twisted.internet import defer, endpoints, task

    async def run(reactor):
        endpoint = endpoints.TCP4ClientEndpoint(reactor, "127.0.0.1", int(port))
        for protocol in PROTOCOLS:
            client = (await endpoints.connectProtocol(endpoint, ThriftClientProtocol(Store.Client, protocol))).client
            await client.login(Credentials(token="any"))
            await every_call(client, table)
        puts = [client.put(table, b"many", b"%d" % i, b"v", None) for i in range(1000)]
        assert await client.count_sort_keys(table, b"many") == 1000
        await defer.gatherResults(puts)
        print("passed")

    task.react(run)


if __name__ == "__main__":
    {"blocking": blocking, "twisted": twisted}[sys.argv[1]](*sys.argv[2:])
