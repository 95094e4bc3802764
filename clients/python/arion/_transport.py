"""Connections, and the two drivers that run the client's steps on them.

The rest of the package does no I/O. Its calls are generators, which yield a Send or the seconds of a pause, and get
back a Response or an OSError.

A connection returns to its pool only after a whole response. An interrupted or cancelled call therefore never leaves
its reply to the next one.
"""

import asyncio
import os
import socket
import ssl
import time
from collections import defaultdict
from collections.abc import Generator
from contextlib import suppress
from typing import Any, NamedTuple, TypeVar, cast

import httptools  # type: ignore[import-not-found,import-untyped,unused-ignore]

T = TypeVar("T")

CONNECT_TIMEOUT = 2.0
# A connection that has been idle for longer is checked before it is used, since the server may have closed it.
TRUSTED_IDLE_SECONDS = 1.0
# Further asyncio calls wait for their turn, so that a large gather does not use up the process's files.
MAX_ASYNC_CALLS = 128


class Server(NamedTuple):
    host: str
    port: int
    address: str
    tls: ssl.SSLContext | None


class Send(NamedTuple):
    server: Server
    request: bytes
    deadline: float  # on the clock of time.monotonic


class Response(NamedTuple):
    status: int
    headers: dict[bytes, bytes]  # with names in lower case
    body: bytes


Steps = Generator[Send | float, Any, T]


class NotSent(OSError):
    """No connection was made, so the server has not seen the request."""


class _Reader:
    """Collects one response. The parser calls the methods whose names begin with on_."""

    def __init__(self) -> None:
        self._parser: Any = httptools.HttpResponseParser(self)
        self._headers: dict[bytes, bytes] = {}
        self._body: list[bytes] = []
        self.response: Response | None = None
        self.keep_alive = False

    def on_header(self, name: bytes, value: bytes) -> None:
        self._headers[name.lower()] = value

    def on_body(self, data: bytes) -> None:
        self._body.append(data)

    def on_message_complete(self) -> None:
        self.keep_alive = self._parser.should_keep_alive()
        self.response = Response(self._parser.get_status_code(), self._headers, b"".join(self._body))

    def feed(self, data: bytes) -> None:
        if not data:
            raise ConnectionError("the server has closed the connection")
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            raise ConnectionError(f"the answer is not HTTP: {error}") from error
        if self.response:
            self._parser = None  # It refers back to this reader, which would keep the body until a collection.


def _time_left(deadline: float) -> float:
    left = deadline - time.monotonic()
    if left <= 0:
        raise TimeoutError("timed out")
    return left


def _is_open(connection: socket.socket) -> bool:
    connection.setblocking(False)
    try:
        connection.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False


class BlockingTransport:
    """Threads share the idle connections through atomic operations on lists, since a fork could copy a held lock."""

    def __init__(self) -> None:
        # The key has the process id, so that a forked child never uses the connections of its parent.
        self._idle: dict[tuple[int, Server], list[tuple[socket.socket, float]]] = {}

    def run(self, steps: Steps[T]) -> T:
        try:
            step = next(steps)
            while True:
                try:
                    response = self._perform(step)
                except OSError as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(response)
        except StopIteration as end:
            return cast(T, end.value)

    def _perform(self, step: Send | float) -> Response | None:
        if not isinstance(step, Send):
            time.sleep(step)
            return None
        idle = self._idle.setdefault((os.getpid(), step.server), [])
        connection = self._reuse(idle) or self._connect(step)
        reader = _Reader()
        try:
            connection.settimeout(_time_left(step.deadline))
            connection.sendall(step.request)
            while not reader.response:
                connection.settimeout(_time_left(step.deadline))
                reader.feed(connection.recv(1 << 16))
        except BaseException:
            connection.close()
            raise
        if reader.keep_alive:
            idle.append((connection, time.monotonic()))
        else:
            connection.close()
        return reader.response

    @staticmethod
    def _reuse(idle: list[tuple[socket.socket, float]]) -> socket.socket | None:
        while True:
            try:
                connection, since = idle.pop()
            except IndexError:
                return None
            if time.monotonic() - since < TRUSTED_IDLE_SECONDS or _is_open(connection):
                return connection
            connection.close()

    @staticmethod
    def _connect(step: Send) -> socket.socket:
        host, port, _, tls = step.server
        try:
            connection = socket.create_connection((host, port), min(CONNECT_TIMEOUT, _time_left(step.deadline)))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return tls.wrap_socket(connection, server_hostname=host) if tls else connection
        except OSError as error:
            raise NotSent(str(error)) from error

    def close(self) -> None:
        for idle in list(self._idle.values()):
            with suppress(IndexError):
                while True:
                    idle.pop()[0].close()  # Unlike shutdown, this leaves the connection to another process.


class _AsyncConnection(asyncio.Protocol):
    transport: asyncio.Transport
    _reader: _Reader
    _waiter: asyncio.Future[Response] | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def connection_lost(self, exc: Exception | None) -> None:
        self._fail(exc or ConnectionError("the server has closed the connection"))

    def data_received(self, data: bytes) -> None:
        if not self._waiter or self._waiter.done():
            self.transport.abort()
            return
        try:
            self._reader.feed(data)
        except OSError as error:
            self._fail(error)
            return
        if self._reader.response:
            self._waiter.set_result(self._reader.response)

    def _fail(self, error: Exception) -> None:
        if self._waiter and not self._waiter.done():
            self._waiter.set_exception(error)

    async def exchange(self, loop: asyncio.AbstractEventLoop, step: Send) -> Response:
        self._reader = _Reader()
        self._waiter = loop.create_future()
        timer = loop.call_later(step.deadline - time.monotonic(), self._fail, TimeoutError("timed out"))
        try:
            self.transport.write(step.request)
            response = await self._waiter
        except BaseException:
            self.transport.abort()
            raise
        finally:
            timer.cancel()
        if not self._reader.keep_alive:
            self.transport.abort()
        return response


class _LoopPool:
    """The connections of one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.turns = asyncio.Semaphore(MAX_ASYNC_CALLS)
        self.idle: dict[Server, list[_AsyncConnection]] = defaultdict(list)

    async def perform(self, step: Send | float) -> Response | None:
        if not isinstance(step, Send):
            await asyncio.sleep(step)
            return None
        idle = self.idle[step.server]
        while idle and idle[-1].transport.is_closing():
            idle.pop()
        connection = idle.pop() if idle else await self._connect(step)
        response = await connection.exchange(self.loop, step)
        idle.append(connection)
        return response

    async def _connect(self, step: Send) -> _AsyncConnection:
        host, port, _, tls = step.server
        try:
            async with asyncio.timeout(min(CONNECT_TIMEOUT, _time_left(step.deadline))):
                _, connection = await self.loop.create_connection(_AsyncConnection, host, port, ssl=tls)
        except OSError as error:
            raise NotSent(str(error) or "timed out") from error
        return connection


class AsyncTransport:
    """Each event loop has its own connections, and so has each thread and each forked child."""

    def __init__(self) -> None:
        self._pools: dict[asyncio.AbstractEventLoop, _LoopPool] = {}

    def _pool(self) -> _LoopPool:
        loop = asyncio.get_running_loop()
        if loop not in self._pools:
            for other in list(self._pools):
                if other.is_closed():
                    self._pools.pop(other, None)
            self._pools[loop] = _LoopPool(loop)
        return self._pools[loop]

    async def run(self, steps: Steps[T]) -> T:
        pool = self._pool()
        await pool.turns.acquire()
        try:
            step = next(steps)
            while True:
                try:
                    response = await pool.perform(step)
                except OSError as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(response)
        except StopIteration as end:
            return cast(T, end.value)
        finally:
            pool.turns.release()

    def close(self) -> None:
        for idle in self._pool().idle.values():
            while idle:
                idle.pop().transport.abort()
