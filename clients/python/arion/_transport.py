"""Steps, and what the two transports that run them have in common.

Only the transports do I/O. The calls are generators, which yield a Send, a Resolve or the seconds of a pause, and
get back the result or an OSError. After calling a function of the user, they yield a Returned.

A connection returns to its pool only after a whole response. An interrupted or cancelled call therefore never leaves
its reply to the next one.
"""

import inspect
import itertools
import math
import socket
import ssl
import time
import traceback
from collections.abc import Generator, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, TypeVar

import httptools  # type: ignore[import-not-found,import-untyped,unused-ignore]

T = TypeVar("T")

CONNECT_TIMEOUT = 2.0
# A connection is dead if its peer acknowledges nothing for so long, however slow the request may be.
UNACKNOWLEDGED_MS = 5000
READ_BYTES = 1 << 16
NEEDS_AIO = "an async function requires the arion.aio client"


class Server(NamedTuple):
    host: str
    port: int
    address: str
    tls: ssl.SSLContext | None
    ip: str

    def __str__(self) -> str:
        return self.address if self.ip == self.host else f"{self.address} ({self.ip})"


class Resolve(NamedTuple):
    """Asks for the result of getaddrinfo."""

    host: str
    port: int
    deadline: float


# Each call makes a Send and a Response. A class with slots is faster to make and to read than a named tuple.
@dataclass(slots=True)
class Send:
    server: Server
    request: bytes
    deadline: float  # on the clock of time.monotonic
    patience: float = math.inf  # After so many seconds of silence, the server has as long again to answer a probe.
    connect_timeout: float = CONNECT_TIMEOUT

    def probe(self) -> "Send":
        request = f"GET /healthz HTTP/1.1\r\nHost: {self.server.address}\r\n\r\n"
        return replace(self, request=request.encode(), deadline=time.monotonic() + self.next_wait(), patience=math.inf)

    def next_wait(self) -> float:
        return min(self.patience, time_left(self.deadline))


@dataclass(slots=True)
class Response:
    status: int
    headers: dict[bytes, bytes]
    body: bytes

    def header(self, lower_name: bytes) -> bytes | None:
        return next((value for name, value in self.headers.items() if name.lower() == lower_name), None)


class Returned(NamedTuple):
    """The result of a callback, which may have to be awaited."""

    result: object


Steps = Generator[Send | Resolve | Returned | float, Any, T]


class NotSent(OSError):
    """No connection was made, so the server has not seen the request."""


class Reader:
    """Collects the responses of a connection. The parser calls the attributes whose names begin with on_."""

    def __init__(self) -> None:
        self._headers: dict[bytes, bytes] = {}
        self._body: list[bytes] = []
        self.on_header = self._headers.__setitem__
        self.on_body = self._body.append
        self._parser: Any = httptools.HttpResponseParser(self)
        self.response: Response | None = None
        self.keep_alive = False
        self._in_body = False

    def on_headers_complete(self) -> None:
        self._in_body = True

    def on_message_complete(self) -> None:
        status = self._parser.get_status_code()
        if status >= 200:  # A proxy may send an interim response first.
            self.keep_alive = self._parser.should_keep_alive()
            self.response = Response(status, self._headers.copy(), b"".join(self._body))
        self._headers.clear()
        self._body.clear()
        self._in_body = False

    def end(self) -> None:
        """Take the end of the connection, which completes a response that has no length (RFC 9112, 6.3)."""
        framed = any(name.lower() in (b"content-length", b"transfer-encoding") for name in self._headers)
        if framed or not self._in_body:
            raise ConnectionError("the server has closed the connection")
        self.on_message_complete()
        self.keep_alive = False

    def take(self) -> Response | None:
        response, self.response = self.response, None
        return response

    def feed(self, data: bytes | memoryview) -> None:
        if not data:
            self.end()
            return
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            raise ConnectionError(f"the response is not valid HTTP: {error}") from error


def finished(result: T) -> T:
    """Refuse the result of an async function, whose work would count as done although it never ran."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError(NEEDS_AIO)
    return result


def time_left(deadline: float) -> float:
    left = deadline - time.monotonic()
    if left <= 0:
        raise TimeoutError("timed out")
    return left


def limit_unacknowledged(connection: socket.socket) -> None:
    if hasattr(socket, "TCP_USER_TIMEOUT"):
        with suppress(OSError):  # The timeout of the attempt remains.
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, UNACKNOWLEDGED_MS)


def raise_if_from_signal(error: Exception) -> None:
    """Pass on an error of the program's signal handler, such as a TimeoutError, which looks like a socket's own.

    A handler is known by its argument: it is called with the frame that it has interrupted.
    """
    frames = (frame for frame, _ in traceback.walk_tb(error.__traceback__))
    for caller, called in itertools.pairwise(frames):
        for value in called.f_locals.values():
            if any(argument is caller for argument in (value if type(value) is tuple else (value,))):
                raise error


@contextmanager
def probing() -> Iterator[None]:
    """The request has been sent, even if its probe cannot be."""
    try:
        yield
    except OSError as error:
        raise_if_from_signal(error)
        raise TimeoutError(f"the server has stopped responding: {error}") from error


class Transport:
    def __reduce__(self) -> tuple[type, tuple[()]]:
        """A pickled client leaves its connections behind."""
        return type(self), ()
