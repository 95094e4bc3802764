import asyncio
import signal
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType
from unittest import mock

import pytest
from conftest import Proxy
from test_faults import Run, reply_of, with_both_clients

import arion
from arion import Table
from arion._pool import MAX_IDLE_SECONDS, Pool


def test_a_pool_is_bounded_and_aged(monkeypatch: pytest.MonkeyPatch) -> None:
    pool, connections = Pool(2), [mock.Mock() for _ in range(3)]
    for connection in connections:
        pool.put("a", connection)
    assert [connection.close.called for connection in connections] == [True, False, False]
    later = time.monotonic() + MAX_IDLE_SECONDS + 1
    monkeypatch.setattr(time, "monotonic", lambda: later)
    assert pool.take("b") is None
    assert all(connection.close.called for connection in connections)


@pytest.mark.parametrize("module", [arion, arion.aio])
def test_one_dead_connection_discards_the_idle_ones(module: ModuleType, arion_table: Table, proxy: Proxy) -> None:
    all_open, dead, tried = threading.Barrier(8), set(), []

    def answer_once(request: bytes, reply: bytes) -> bytes:
        if threading.current_thread() in dead:  # Each connection has its own.
            tried.append(request)
            return b""
        if len(dead) < all_open.parties:
            dead.add(threading.current_thread())
            all_open.wait()
        return reply

    async def get(count: int) -> None:
        await asyncio.gather(*(t.get("h", "s") for _ in range(count)))

    proxy.meddle = answer_once
    t = module.connect(proxy.address).table(arion_table.name)
    t._cluster.quick_timeout = t._cluster.timeout
    with asyncio.Runner() as loop, ThreadPoolExecutor(all_open.parties) as threads:
        for count in all_open.parties, 1:
            if module is arion:
                list(threads.map(t.get, "h" * count, "s" * count))
            else:
                loop.run(get(count))
    assert len(tried) == 1


@with_both_clients
def test_every_address_of_a_name_is_tried(
    module: ModuleType, run: Run, arion_table: Table, proxy: Proxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    resolve = socket.getaddrinfo
    proxy.meddle = lambda request, reply: reply_of(503, {"code": "unavailable", "error": ""})
    with socket.socket() as dead, socket.create_server(("127.0.0.1", 0)) as silent:
        dead.bind(("127.0.0.1", 0))
        ports = [s.getsockname()[1] for s in (silent, dead, proxy.socket)] + [proxy.port]
        found = [resolve("127.0.0.1", port, 0, socket.SOCK_STREAM)[0] for port in ports]
        monkeypatch.setattr(
            socket, "getaddrinfo", lambda host, *rest: found if host == "localhost" else resolve(host, *rest)
        )
        if uvloop := sys.modules.get("uvloop"):  # It has its own resolver.
            monkeypatch.setattr(uvloop.Loop, "getaddrinfo", lambda *_, **__: asyncio.sleep(0, found))
        db = module.connect(f"localhost:{dead.getsockname()[1]}")
        db._cluster.quick_timeout = 0.05
        assert run(db.table(arion_table.name).scan().count()) == 0


@with_both_clients
def test_a_response_may_end_with_its_connection(module: ModuleType, run: Run) -> None:
    def serve() -> None:
        for rest in b"Content-Length: 2\r\n\r\n1", b"Transfer-Encoding: chunked\r\n\r\n1\r\n2\r\n", b"", b"\r\n3":
            with server.accept()[0] as connection:
                connection.recv(1000)
                connection.sendall(b"HTTP/1.1 200 OK\r\n" + rest)

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=serve, daemon=True).start()
        assert run(module.connect(f"127.0.0.1:{server.getsockname()[1]}").table("t").get("h", "s")) == 3


def test_the_error_of_a_signal_handler_ends_the_call(arion_table: Table, proxy: Proxy) -> None:
    def handler(*_: object) -> None:
        raise TimeoutError("the program's own")

    def interrupt() -> bytes:
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        return b""

    proxy.replace_reply(b"GET", interrupt)
    previous = signal.signal(signal.SIGUSR1, handler)
    try:
        with pytest.raises(TimeoutError, match="own"):
            proxy.connect().table(arion_table.name).get("h", "s")
    finally:
        signal.signal(signal.SIGUSR1, previous)


def test_retries_and_failovers_are_logged(arion_table: Table, proxy: Proxy, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO", "arion")
    proxy.replace_reply(b"GET")
    arion.connect([proxy.address] * 2).table(arion_table.name).get("secret", "s")
    assert [record.levelname for record in caplog.records][:2] == ["WARNING", "INFO"]
    assert proxy.address in caplog.text and "secret" not in caplog.text


def test_a_call_can_have_its_own_timeout(arion_table: Table, proxy: Proxy) -> None:
    db = proxy.connect()
    t = db.table(arion_table.name)
    for expired in t.with_timeout(1e-9), db.with_timeout(1e-9).table(t.name):
        with pytest.raises(arion.Unavailable):
            expired.get("h", "n")
    assert [t.with_timeout(60).incr("h", "n"), t.incr("h", "n")] == [1, 2]
    with pytest.raises(arion.InvalidArgument):
        t.with_timeout(0)


def test_a_proxys_limit_on_bodies(arion_table: Table, proxy: Proxy) -> None:
    def execute(**options: int) -> list[None]:
        batch = arion.connect(proxy.address, **options).table(arion_table.name).batch()
        return batch.set("h", "a", "x" * 900).set("h", "b", "x" * 900).execute()

    proxy.meddle = lambda request, reply: reply_of(413, "<html>") if len(request) > 1500 else reply
    with pytest.raises(arion.TooLarge, match="max_batch_bytes"):
        execute()
    assert execute(max_batch_bytes=1000) == [None, None]
