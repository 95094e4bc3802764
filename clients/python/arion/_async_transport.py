"""The asyncio transport, which runs the I/O steps of a call on an event loop."""

import asyncio
import inspect
import socket
from typing import cast

from ._pool import Pool
from ._transport import (
    READ_BYTES,
    NotSent,
    Reader,
    Resolve,
    Response,
    Returned,
    Send,
    Steps,
    T,
    Transport,
    limit_unacknowledged,
    probing,
    raise_if_from_signal,
    time_left,
)

# The limit on concurrent asyncio calls. Further calls wait, so that a large gather cannot exhaust the
# process's file descriptors.
MAX_ASYNC_CALLS = 128


class _AsyncConnection(asyncio.BufferedProtocol):
    transport: asyncio.Transport

    def __init__(self) -> None:
        self.reader = Reader()
        self.idle_since = 0.0
        self._loop = asyncio.get_running_loop()
        self._buffer = memoryview(bytearray(READ_BYTES))
        self._expecting = False
        self._error: Exception | None = None
        self._waiter: asyncio.Future[None] | None = None
        self._wake_at = 0.0
        # Reused across requests, because creating a timer is expensive.
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at = 0.0  # Stored here because uvloop's handle lacks when() if its delay rounds to 0 ms.

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        limit_unacknowledged(transport.get_extra_info("socket"))

    def is_open(self) -> bool:
        return not self.transport.is_closing()

    def close(self) -> None:
        self.transport.abort()

    def eof_received(self) -> None:
        self.buffer_updated(0)

    def connection_lost(self, exc: Exception | None) -> None:
        self._error = self._error or exc or ConnectionError("the server has closed the connection")
        if self._timer:
            self._timer.cancel()
        self._wake()

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        if not self._expecting:
            self.transport.abort()
            return
        try:
            self.reader.feed(self._buffer[:nbytes])
        except OSError as error:
            self._error = error
            self.transport.abort()
        if self.reader.response:
            self._expecting = False
            self._wake()

    def _wake(self) -> None:
        if self._waiter and not self._waiter.done():
            self._waiter.set_result(None)

    def _check_time(self) -> None:
        if self._timer:
            self._timer.cancel()
        self._timer = None
        if self._loop.time() < self._wake_at:
            self._timer_at = self._wake_at
            self._timer = self._loop.call_at(self._wake_at, self._check_time)
        else:
            self._wake()

    def send(self, step: Send) -> None:
        self._expecting = True
        self.transport.write(step.request)

    async def receive(self, step: Send) -> Response | None:
        """Wait for the response. Return None if it is incomplete after `step.probe_after` seconds."""
        if not self.reader.response and not self._error:
            self._wake_at = self._loop.time() + step.next_wait()
            self._waiter = self._loop.create_future()
            if not self._timer or self._timer_at > self._wake_at:
                self._check_time()
            await self._waiter
        if self._error and not self.reader.response:
            raise self._error
        return self.reader.take()


class _LoopPool:
    """The connection pool of one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.turns = asyncio.Semaphore(MAX_ASYNC_CALLS)
        self.idle: Pool[_AsyncConnection] = Pool(MAX_ASYNC_CALLS)

    async def perform(self, step: Send | Resolve | float) -> object:
        if isinstance(step, Send):
            return await self._exchange(step)
        if isinstance(step, Resolve):
            async with asyncio.timeout(time_left(step.deadline)):
                return await self.loop.getaddrinfo(step.host, step.port, type=socket.SOCK_STREAM)
        await asyncio.sleep(step)
        return None

    async def _exchange(self, step: Send) -> Response:
        connection = self.idle.take(step.server) or await self._connect(step)
        try:
            connection.send(step)
            response = await connection.receive(step)
            while not response:
                probe = step.probe()
                with probing():
                    await self._exchange(probe)
                response = await connection.receive(step)
        except BaseException as error:
            connection.close()
            if isinstance(error, OSError):
                self.idle.discard(step.server)
            elif isinstance(error, Exception):
                # Some event loops report a broken connection with other exceptions; uvloop uses
                # RuntimeError. The request may have been sent, so the call must treat this as a lost reply.
                raise_if_from_signal(error)
                raise ConnectionError(f"the connection has failed: {error!r}") from error
            raise
        if connection.reader.keep_alive:
            self.idle.put(step.server, connection)
        else:
            connection.close()
        return response

    async def _connect(self, step: Send) -> _AsyncConnection:
        host, port, _, tls, ip = step.server
        try:
            async with asyncio.timeout(min(step.connect_timeout, step.next_wait())):
                _, connection = await self.loop.create_connection(
                    _AsyncConnection, ip, port, ssl=tls, server_hostname=host if tls else None
                )
        except OSError as error:
            raise NotSent(str(error) or "timed out") from error
        return connection


class AsyncTransport(Transport):
    """The asyncio transport. It has one connection pool per event loop, so threads and forked children share
    none.
    """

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
        while True:
            await pool.turns.acquire()
            try:
                step = next(steps)
                while not isinstance(step, Returned):
                    try:
                        response = await pool.perform(step)
                    except OSError as error:
                        step = steps.throw(error)
                    else:
                        step = steps.send(response)
            except StopIteration as end:
                return cast(T, end.value)
            except BaseException:
                steps.close()  # Lets a cancelled call record that its outcome is unknown.
                raise
            finally:
                pool.turns.release()
            if inspect.isawaitable(step.result):
                await step.result  # Awaited outside the semaphore, which the callback's own calls may need.

    def close(self) -> None:
        self._pool().idle.close()
