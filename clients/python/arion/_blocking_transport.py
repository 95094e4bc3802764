"""Runs steps on blocking sockets."""

import math
import os
import socket
import ssl
import time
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
    finished,
    limit_unacknowledged,
    probing,
    raise_if_from_signal,
    time_left,
)

# For each server. Beyond these, a connection is open only while a call uses it.
MAX_IDLE_CONNECTIONS = 32
# A connection that has been idle for longer is checked before it is used, since the server may have closed it.
TRUSTED_IDLE_SECONDS = 1.0
# A socket's timeout may be wrong by so many seconds, since each change of it is a system call.
TIMEOUT_TOLERANCE = 0.005


class _Connection:
    def __init__(self, step: Send) -> None:
        host, port, _, tls, ip = step.server
        try:
            plain = socket.create_connection((ip, port), min(step.connect_timeout, step.next_wait()))
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            limit_unacknowledged(plain)
            self.socket = tls.wrap_socket(plain, server_hostname=host) if tls else plain
        except OSError as error:
            raise_if_from_signal(error)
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
            raise_if_from_signal(error)
            return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
        return False

    def close(self) -> None:
        self.socket.close()  # Unlike shutdown, this leaves the connection to another process.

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
            except TimeoutError as error:
                raise_if_from_signal(error)
                if step.patience == math.inf or error.errno:  # With a number, the kernel has given up.
                    raise
                return None
        return self.reader.take()


class BlockingTransport(Transport):
    def __init__(self) -> None:
        self._pool: Pool[_Connection] = Pool(MAX_IDLE_CONNECTIONS)

    def run(self, steps: Steps[T]) -> T:
        try:
            step = next(steps)
            while True:
                try:
                    result = self._exchange(step) if isinstance(step, Send) else self._perform(step)
                except OSError as error:
                    raise_if_from_signal(error)
                    step = steps.throw(error)
                else:
                    step = steps.send(result)
        except StopIteration as end:
            return cast(T, end.value)
        finally:
            steps.close()  # An interrupted call notes that it is in doubt.

    def _perform(self, step: Resolve | Returned | float) -> object:
        if isinstance(step, Resolve):
            return socket.getaddrinfo(step.host, step.port, 0, socket.SOCK_STREAM)
        if isinstance(step, Returned):
            finished(step.result)
        else:
            time.sleep(step)
        return None

    def _exchange(self, step: Send) -> Response:
        key = os.getpid(), step.server  # A forked child never uses the connections of its parent.
        connection = self._pool.take(key) or _Connection(step)
        try:
            connection.send(step)
            response = connection.receive(step)
            while not response:
                probe = step.probe()
                with probing():
                    self._exchange(probe)
                response = connection.receive(step)
        except BaseException as error:
            connection.close()
            if isinstance(error, OSError):
                self._pool.discard(key)
            raise
        if connection.reader.keep_alive:
            self._pool.put(key, connection)
        else:
            connection.close()
        return response

    def close(self) -> None:
        self._pool.close()
