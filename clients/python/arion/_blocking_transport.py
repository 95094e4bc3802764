"""The blocking transport, which runs the I/O steps of a call on blocking sockets."""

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

# The limit per server. Additional connections are closed as soon as their call finishes.
MAX_IDLE_CONNECTIONS = 32
# A connection that has been idle for longer than this is checked before reuse, because the server may have
# closed it.
TRUSTED_IDLE_SECONDS = 1.0
# Changing a socket's timeout costs a system call, so differences of up to this many seconds are ignored.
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
        self.socket.close()  # Unlike shutdown, close leaves the connection usable by a parent or child process.

    def _limit(self, seconds: float) -> None:
        present = self.socket.gettimeout()
        if not present or abs(present - seconds) > TIMEOUT_TOLERANCE:
            self.socket.settimeout(seconds)

    def send(self, step: Send) -> None:
        self._limit(time_left(step.deadline))
        try:
            self.socket.sendall(step.request)
        except (ConnectionError, ssl.SSLEOFError):
            # A server rejects an oversized request without reading it, so try to read its reply. If the
            # connection is really broken, the read fails too.
            pass

    def receive(self, step: Send) -> Response | None:
        """Wait for the response. Return None if no data arrives for `step.probe_after` seconds."""
        while not self.reader.response:
            self._limit(step.next_wait())
            try:
                self.reader.feed(self.socket.recv(READ_BYTES))
            except TimeoutError as error:
                raise_if_from_signal(error)
                # An errno means that the kernel timed out the connection.
                if step.probe_after == math.inf or error.errno:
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
            steps.close()  # Lets an interrupted call record that its outcome is unknown.

    def _perform(self, step: Resolve | Returned | float) -> object:
        if isinstance(step, Resolve):
            return socket.getaddrinfo(step.host, step.port, 0, socket.SOCK_STREAM)
        if isinstance(step, Returned):
            finished(step.result)
        else:
            time.sleep(step)
        return None

    def _exchange(self, step: Send) -> Response:
        key = os.getpid(), step.server  # Including the pid keeps a forked child from using its parent's connections.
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
