"""The first program of each Python client, with the client's default settings: python test_first.py CLIENT.

A program connects, and writes and reads records until test/published/run.sh has added a server. It then connects
again. Default timeouts can expire on a busy machine, so a step that fails is repeated. A wrong result is never excused.
"""

import contextlib
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import setups

T = TypeVar("T")
# Writes a value under a key, and returns what a read of the key then finds.
RoundTrip = Callable[[str, str], object]

# The clients are imported on demand, because the environment of aerospike-15 has no other client.
resources = contextlib.ExitStack()


def connect_aerospike() -> RoundTrip:
    import aerospike

    client = aerospike.client({"hosts": [(setups.HOST, setups.PORT)]})
    resources.callback(client.close)

    def round_trip(key: str, value: str) -> object:
        client.put(("test", "first", key), {"v": value})
        return client.get(("test", "first", key))[2]["v"]

    return round_trip


def connect_aerospike_sdk() -> RoundTrip:
    from aerospike_sdk import Behavior, DataSet
    from aerospike_sdk.sync import ClusterDefinition

    cluster = resources.enter_context(ClusterDefinition(setups.HOST, setups.PORT).connect())
    session, records = cluster.create_session(Behavior.DEFAULT), DataSet.of("test", "first")

    def round_trip(key: str, value: str) -> object:
        session.put(records.id(key), {"v": value})
        return session.get(records.id(key)).bins["v"]

    return round_trip


def connect_oxia() -> RoundTrip:
    import oxia

    client = resources.enter_context(oxia.Client(f"{setups.HOST}:{setups.PORT}"))

    def round_trip(key: str, value: str) -> object:
        client.put(key, value.encode())
        return client.get(key)[1].decode()

    return round_trip


def connect_pegasus() -> RoundTrip:
    from pypegasus.pgclient import Pegasus
    from twisted.internet import reactor, threads

    def call(function: Callable[..., Any], *args: object) -> Any:
        return threads.blockingCallFromThread(reactor, function, *args)

    if not reactor.running:
        threading.Thread(target=reactor.run, args=[False], daemon=True).start()
    setups.arion("table", "create", "pegasus")
    client = call(Pegasus, [setups.META], "pegasus")
    resources.callback(call, client.close)
    if not call(client.init):
        raise ConnectionError("init failed")

    def succeed(function: Callable[..., Any], *args: object) -> Any:
        code, result = call(function, *args)
        if code != 0:
            raise ConnectionError(f"error code {code}")
        return result

    def round_trip(key: str, value: str) -> object:
        succeed(client.set, key, "v", value)
        return succeed(client.get, key, "v").decode()

    return round_trip


def connect_ikv() -> RoundTrip:
    from ikvpy.clientoptions import ClientOptionsBuilder
    from ikvpy.document import IKVDocumentBuilder
    from ikvpy.factory import create_new_reader, create_new_writer

    setups.arion("table", "create", "ikv", "--ikv", "name")
    options = ClientOptionsBuilder().with_store_name("ikv")
    options.with_account_id(setups.USER).with_account_passkey(setups.PASSWORD)
    options.with_mount_directory(resources.enter_context(tempfile.TemporaryDirectory()))
    writer, reader = create_new_writer(options.build()), create_new_reader(options.build())
    for client in (writer, reader):
        client.startup()
        resources.callback(client.shutdown)

    def round_trip(key: str, value: str) -> object:
        writer.upsert_fields(IKVDocumentBuilder().put_string_field("name", key).put_string_field("v", value).build())
        setups.wait_until("the reader", lambda: reader.get_string_value(key, "v"))
        return reader.get_string_value(key, "v")

    return round_trip


CLIENTS = {
    "aerospike": connect_aerospike,
    "aerospike-15": connect_aerospike,
    "aerospike-sdk": connect_aerospike_sdk,
    "oxia": connect_oxia,
    "pegasus": connect_pegasus,
    "ikv": connect_ikv,
}


def retry(step: Callable[[], T]) -> T:
    """Calls step until it raises no exception, and returns its result."""
    deadline = time.monotonic() + 2 * setups.TIMEOUT
    while True:
        try:
            return step()
        except Exception:
            if time.monotonic() > deadline:
                raise
            traceback.print_exc(limit=0)
            time.sleep(1)


def check(round_trip: RoundTrip) -> None:
    key, value = setups.unique("key"), setups.unique("value")
    found = retry(lambda: round_trip(key, value))
    assert found == value, f"wrote {value!r}, but read {found!r}"


def main(client: str) -> None:
    directory = Path(setups.DIRECTORY)
    round_trip = retry(CLIENTS[client])
    check(round_trip)
    (directory / f"{client}.connected").touch()
    while not (directory / "added").exists():
        check(round_trip)
        time.sleep(0.1)
    check(retry(CLIENTS[client]))
    check(round_trip)


if __name__ == "__main__":
    with resources:
        main(sys.argv[1])
