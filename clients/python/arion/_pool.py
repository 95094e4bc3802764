"""The pool of idle connections."""

import time
from collections import deque
from collections.abc import Hashable
from contextlib import suppress
from typing import Generic, Protocol, TypeVar

# Load balancers and NAT gateways often drop connections that have been idle for a minute or more.
MAX_IDLE_SECONDS = 30.0
SWEEP_SECONDS = 1.0


class Connection(Protocol):
    idle_since: float

    def is_open(self) -> bool: ...

    def close(self) -> None: ...


C = TypeVar("C", bound=Connection)


class Pool(Generic[C]):
    """Keeps up to `limit` idle connections per key, ordered from oldest to newest.

    The pool relies on atomic deque operations instead of a lock, because a fork could copy a lock while it is
    held. An IndexError means that a queue is empty, possibly because another thread has just emptied it.
    """

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._idle: dict[Hashable, deque[C]] = {}
        self._swept_at = 0.0

    def take(self, key: Hashable) -> C | None:
        now = time.monotonic()
        if now - self._swept_at >= SWEEP_SECONDS:
            self._sweep(now)
        while True:
            try:
                connection = self._idle[key].pop()
            except (KeyError, IndexError):
                return None
            if connection.is_open():
                return connection
            connection.close()

    def put(self, key: Hashable, connection: C) -> None:
        connection.idle_since = time.monotonic()
        idle = self._idle.get(key)
        if idle is None:
            idle = self._idle.setdefault(key, deque())
        idle.append(connection)
        if len(idle) > self._limit:
            with suppress(IndexError):
                idle.popleft().close()

    def _sweep(self, now: float) -> None:
        self._swept_at = now
        for idle in list(self._idle.values()):
            with suppress(IndexError):
                while now - idle[0].idle_since >= MAX_IDLE_SECONDS:
                    idle.popleft().close()

    def discard(self, key: Hashable) -> None:
        """Close all idle connections for a key. When one connection breaks, the others are usually broken too."""
        idle = self._idle.pop(key, deque())
        with suppress(IndexError):
            while True:
                idle.pop().close()

    def close(self) -> None:
        for key in list(self._idle):
            self.discard(key)
