"""The I/O step types, and the code shared by the two transports that execute them.

Only the transports perform I/O. Each call is a generator that yields a Send, a Resolve or a number of seconds
to sleep, and receives the result or an OSError. After invoking a user callback, it yields a Returned.

A connection goes back to its pool only after a complete response, so the reply to an interrupted or cancelled
call is never delivered to the next call.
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
# A connection is considered dead if sent data stays unacknowledged for this long, regardless of the
# request's timeout.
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
    """A step that resolves a host name with getaddrinfo."""

    host: str
    port: int
    deadline: float


# Every call creates a Send and a Response. Slotted classes are faster to create and access than named
# tuples.
@dataclass(slots=True)
class Send:
    server: Server
    request: bytes
    deadline: float  # in time.monotonic() seconds
    # After this many seconds without data, a health probe is sent, with the same timeout.
    probe_after: float = math.inf
    connect_timeout: float = CONNECT_TIMEOUT

    def probe(self) -> "Send":
        request = f"GET /healthz HTTP/1.1\r\nHost: {self.server.address}\r\n\r\n"
        deadline = time.monotonic() + self.next_wait()
        return replace(self, request=request.encode(), deadline=deadline, probe_after=math.inf)

    def next_wait(self) -> float:
        return min(self.probe_after, time_left(self.deadline))


@dataclass(slots=True)
class Response:
    status: int
    headers: dict[bytes, bytes]
    body: bytes

    def header(self, lower_name: bytes) -> bytes | None:
        return next((value for name, value in self.headers.items() if name.lower() == lower_name), None)


class Returned(NamedTuple):
    """A step that carries a callback's return value, so that the asyncio transport can await it."""

    result: object


Steps = Generator[Send | Resolve | Returned | float, Any, T]


class NotSent(OSError):
    """The connection could not be established, so the request was certainly not sent."""


class Reader:
    """Assembles the HTTP responses of one connection. The on_* attributes are the parser's callbacks."""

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
        if status >= 200:  # Skip any 1xx response from a proxy.
            self.keep_alive = self._parser.should_keep_alive()
            self.response = Response(status, self._headers.copy(), b"".join(self._body))
        self._headers.clear()
        self._body.clear()
        self._in_body = False

    def end(self) -> None:
        """Handle the end of the stream, which completes a response that has no length (RFC 9112, 6.3)."""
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
    """Return a callback's result, or raise TypeError if it is a coroutine.

    The blocking client cannot await a coroutine, so its work would be treated as done without ever running.
    """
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
        with suppress(OSError):  # The attempt's own timeout still applies.
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, UNACKNOWLEDGED_MS)


def raise_if_from_signal(error: Exception) -> None:
    """Re-raise the error if it was raised by one of the program's signal handlers.

    Such an error, for example a TimeoutError, would otherwise be mistaken for a socket error. A handler is
    recognised in the traceback by its argument, which is the frame that it interrupted.
    """
    frames = (frame for frame, _ in traceback.walk_tb(error.__traceback__))
    for caller, called in itertools.pairwise(frames):
        for value in called.f_locals.values():
            if any(argument is caller for argument in (value if type(value) is tuple else (value,))):
                raise error


@contextmanager
def probing() -> Iterator[None]:
    """Turn a failed health probe into a TimeoutError. NotSent would be wrong, because the original request was
    sent.
    """
    try:
        yield
    except OSError as error:
        raise_if_from_signal(error)
        raise TimeoutError(f"the server has stopped responding: {error}") from error


class Transport:
    def __reduce__(self) -> tuple[type, tuple[()]]:
        """Pickle a transport without its connections."""
        return type(self), ()
