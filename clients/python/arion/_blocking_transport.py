"""Runs steps on blocking sockets."""

import math
import os
import socket
import ssl
import time
from contextlib import suppress
from typing import cast

from ._transport import (
    READ_BYTES,
    NotSent,
    Reader,
    Response,
    Returned,
    Send,
    Server,
    Steps,
    T,
    Transport,
    finished,
    probing,
    time_left,
)

# A connection that has been idle for longer is checked before it is used, since the server may have closed it.
TRUSTED_IDLE_SECONDS = 1.0
# A socket's timeout may be wrong by so many seconds, since each change of it is a system call.
TIMEOUT_TOLERANCE = 0.005


class _Connection:
    def __init__(self, step: Send) -> None:
        host, port, _, tls = step.server
        try:
            plain = socket.create_connection((host, port), min(step.connect_timeout, step.next_wait()))
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.socket = tls.wrap_socket(plain, server_hostname=host) if tls else plain
        except OSError as error:
            raise NotSent(str(error)) from error
        self.reader = Reader()
        self.idle_since = 0.0

    def is_open(self) -> bool:
        if time.monotonic() - self.idle_since < TRUSTED_IDLE_SECONDS:
            return True
        self.socket.setblocking(False)
        try:
            self.socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
        return False

    def _limit(self, seconds: float) -> None:
        present = self.socket.gettimeout()
        if not present or abs(present - seconds) > TIMEOUT_TOLERANCE:
            self.socket.settimeout(seconds)

    def send(self, step: Send) -> None:
        self._limit(time_left(step.deadline))
        try:
            self.socket.sendall(step.request)
        except (ConnectionError, ssl.SSLEOFError):
            pass  # A server that refuses a large request answers without reading it. Otherwise the read fails too.

    def receive(self, step: Send) -> Response | None:
        """Return None if the server stays silent for the step's patience."""
        while not self.reader.response:
            self._limit(step.next_wait())
            try:
                self.reader.feed(self.socket.recv(READ_BYTES))
            except TimeoutError:
                if step.patience == math.inf:
                    raise
                return None
        return self.reader.take()


class BlockingTransport(Transport):
    """Threads share the idle connections through atomic operations on lists, since a fork could copy a held lock."""

    def __init__(self) -> None:
        # The key has the process id, so that a forked child never uses the connections of its parent.
        self._idle: dict[tuple[int, Server], list[_Connection]] = {}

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

    def _perform(self, step: Send | Returned | float) -> Response | None:
        if isinstance(step, Returned):
            finished(step.result)
            return None
        if not isinstance(step, Send):
            time.sleep(step)
            return None
        idle = self._idle.setdefault((os.getpid(), step.server), [])
        connection = self._reuse(idle) or _Connection(step)
        try:
            connection.send(step)
            response = connection.receive(step)
            while not response:
                probe = step.probe()
                with probing():
                    self._perform(probe)
                response = connection.receive(step)
        except BaseException:
            connection.socket.close()
            raise
        if connection.reader.keep_alive:
            connection.idle_since = time.monotonic()
            idle.append(connection)
        else:
            connection.socket.close()
        return response

    @staticmethod
    def _reuse(idle: list[_Connection]) -> _Connection | None:
        while True:
            try:
                connection = idle.pop()
            except IndexError:
                return None
            if connection.is_open():
                return connection
            connection.socket.close()

    def close(self) -> None:
        for idle in list(self._idle.values()):
            with suppress(IndexError):
                while True:
                    idle.pop().socket.close()  # Unlike shutdown, this leaves the connection to another process.
