"""Failover and retries: chooses the server for each request, and tracks whether a failed write may have been
applied.
"""

import copy
import itertools
import json
import logging
import math
import os
import random
import secrets
import ssl
import time
from base64 import b64encode
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple, TypedDict, Unpack
from urllib.parse import quote

from . import errors
from ._servers import Servers
from ._transport import CONNECT_TIMEOUT, NotSent, Response, Send, Server, Steps, T, raise_if_from_signal
from ._values import Duration, Object, seconds

DEFAULT_TIMEOUT = 30.0
# Servers keep the outcome of a write for ten minutes, so all retries must happen within that time.
MAX_ID_SECONDS, MAX_TIMEOUT = 600, 540
# Timeouts for a single attempt, in seconds. The timeout doubles after each attempt that times out.
QUICK, PAGED, SLOW = 2.0, 8.0, 35.0
FIRST_PAUSE, LONGEST_PAUSE = 0.01, 1.0
MAX_URL, MAX_BODY = 60 << 10, 32 << 20
MAX_OPERATIONS = 1000
DEFAULT_BATCH_BYTES = 4 << 20

# A retried write gets these errors from its stored outcome, so they are final for all earlier attempts too.
VERDICTS = (errors.RecordNotFound, errors.ConditionFailed, errors.WrongType)
TRANSIENT = (errors.Unavailable, errors.UnknownOutcome)
# After an error with one of these codes, a write may have been applied.
DOUBTFUL_CODES = ("outcome_unknown", "internal")

log = logging.getLogger("arion")


class Options(TypedDict, total=False):
    """The keyword arguments of `connect`."""

    timeout: Duration
    tls: ssl.SSLContext | None
    user: str | None
    password: str | None
    token: str | None
    max_batch_bytes: int


class Request(NamedTuple):
    method: str
    target: str  # relative to /api/v1/
    body: bytes = b""
    headers: str = ""
    attempt_timeout: float = QUICK

    def with_params(self, params: str) -> "Request":
        return self._replace(target=self.target + ("&" if "?" in self.target else "?") + params)


def segment(name: str) -> str:
    """URL-encode the name of a table, an index or a group."""
    if name in ("", ".", ".."):
        raise errors.InvalidArgument(f"{name!r} is not a valid name")
    return quote(name, safe="")


def check_options(given: Iterable[str], known: type) -> None:
    for name in given:
        if name not in known.__annotations__:
            raise TypeError(f"unknown option {name!r}; the options are {', '.join(known.__annotations__)}")


def _checked_timeout(timeout: Duration) -> float:
    if not 0 < seconds(timeout) <= MAX_TIMEOUT:
        raise errors.InvalidArgument(f"the timeout must be greater than 0 and at most {MAX_TIMEOUT} seconds")
    return seconds(timeout)


def _authorization(options: Options) -> str:
    match options.get("user"), options.get("password"), options.get("token"):
        case None, None, None:
            return ""
        case None, None, str(token) if len(token.split()) == 1:
            return f"Authorization: Bearer {token.strip()}\r\n"
        case str(user), str(password), None:
            login = b64encode(f"{user}:{password}".encode()).decode()
            return f"Authorization: Basic {login}\r\n"
    raise errors.InvalidArgument("pass either a user and a password, or a token without whitespace")


class Cluster:
    """The state shared by all calls of one client. `run` is the transport's method for running a call's steps."""

    def __init__(self, servers: str | Iterable[str], run: Callable[[Steps[Any]], Any], **options: Unpack[Options]):
        check_options(options, Options)
        addresses = servers.split(",") if isinstance(servers, str) else servers
        self.servers = Servers(addresses, options.get("tls"))
        self.run = run
        self.timeout = _checked_timeout(options.get("timeout", DEFAULT_TIMEOUT))
        self.authorization = _authorization(options)
        self.max_batch_bytes = options.get("max_batch_bytes", DEFAULT_BATCH_BYTES)
        if not 0 < self.max_batch_bytes <= MAX_BODY:
            raise errors.InvalidArgument(f"max_batch_bytes must be between 1 and {MAX_BODY}")
        if self.authorization and not all(name.given.tls for name in self.servers.names):
            raise errors.InvalidArgument("passwords and tokens are sent only over TLS: pass tls= or https addresses")
        self.quick_timeout = QUICK
        self.table_ids: dict[str, int] = {}  # keyed by the table's URL path

    def with_timeout(self, timeout: Duration) -> "Cluster":
        other = copy.copy(self)
        other.table_ids = self.table_ids  # Share the cache, which copy.copy has dropped through __getstate__.
        other.timeout = _checked_timeout(timeout)
        return other

    def __getstate__(self) -> Object:
        # An empty cache makes the unpickled client fetch the cluster's time again, along with the table ids.
        return self.__dict__ | {"table_ids": {}}

    def read(self, request: Request, parse: Callable[[Object], T]) -> Steps[T]:
        """Send a request that does not modify records, and return the result of calling `parse` on the JSON
        response.
        """
        return Call(self).parsed(request, lambda response: parse(json.loads(response.body)))

    def __str__(self) -> str:
        return ",".join(name.given.address for name in self.servers.names)

    def table_id(self, table: str, deadline: float | None = None) -> Steps[int]:
        table_id = self.table_ids.get(table)
        if table_id is None:
            call = Call(self)
            call.deadline = deadline or call.deadline
            table_id, now = yield from call.parsed(Request("GET", table + "/identity"), _identity_of)
            self.servers.clock_offset = now - time.monotonic()
            self.table_ids[table] = table_id
        return table_id


def _identity_of(response: Response) -> tuple[int, float]:
    identity = json.loads(response.body)
    return int(identity["table_id"]), identity["time_ms"] / 1000


def _failure_of(response: Response, server: Server) -> errors.ArionError:
    try:
        error = errors._error_of(json.loads(response.body))
    # The response comes from a proxy, which may have forwarded the request.
    except (ValueError, KeyError, TypeError):
        message = f"{server} responded with status {response.status}: {response.body[:200]!r}"
        if response.status in (413, 414, 431):
            return errors.TooLarge(f"{message}; raise the proxy's limit, or for a batch lower max_batch_bytes")
        kind = errors.Unavailable if response.status >= 500 or response.status == 429 else errors.ArionError
        error = kind(message)
        error.code = "internal" if response.status >= 500 else ""
    return error


class Call:
    """One request and its retries, which share a deadline."""

    def __init__(self, cluster: Cluster, writes: bool = False) -> None:
        self.cluster = cluster
        self.writes = writes
        self.in_doubt = False  # true if an attempt may have been applied
        self.restart()

    def restart(self) -> None:
        """Reset the deadline and the retry state."""
        self.deadline = time.monotonic() + self.cluster.timeout
        self._failures = 0
        self._timeouts = 0
        self._slow_connects = 0
        self._name = self.cluster.servers.current  # index of the address used by the last attempt
        self._server = self.cluster.servers.names[self._name].given
        self._unfit: frozenset[int] = frozenset()  # addresses at which a retry cannot succeed
        self._foreign: frozenset[Server] = frozenset()  # servers of another cluster

    def complete(self, request: Request) -> Steps[Response]:
        return self.parsed(request, lambda response: response)

    def parsed(self, request: Request, parse: Callable[[Response], T]) -> Steps[T]:
        """Send the request, retrying as needed, and return the result of calling `parse` on the response."""
        while True:
            try:
                response = yield from self.attempt(request)
                return self._parse(response, parse)
            except errors.ArionError as error:
                yield from self.recover(error)

    def _parse(self, response: Response, parse: Callable[[Response], T]) -> T:
        """Parse a successful response.

        A malformed one, such as a proxy's own HTML page, is treated as a lost reply, so other servers are
        tried.
        """
        try:
            return parse(response)
        except (ValueError, LookupError, TypeError, AttributeError) as cause:
            raise_if_from_signal(cause)
            self.in_doubt |= self.writes
            self._unfit |= {self._name}
            message = f"{self._server} sent a malformed response ({cause!r:.100}): {response.body[:200]!r}"
            raise errors.Unavailable(message) from cause

    def attempt(self, request: Request) -> Steps[Response]:
        if len(request.target) > MAX_URL:
            raise errors.TooLarge("the keys are too long for a URL; use a batch")
        if len(request.body) > MAX_BODY:
            raise errors.TooLarge(f"the request is larger than {MAX_BODY >> 20} MiB")
        self._name = self.cluster.servers.current
        name = self.cluster.servers.names[self._name]
        self._server = name.given
        connect_timeout = CONNECT_TIMEOUT * 2**self._timeouts
        try:
            if not name.is_numeric:
                self._server = yield from name.server(min(self.deadline, time.monotonic() + connect_timeout))
            response: Response = yield self._send(request, connect_timeout)
        except OSError as cause:
            name.expire()
            self._note_failure(cause)
            raise errors.Unavailable(f"{self._server}: {cause}") from cause
        self.cluster.servers.note_cluster(response)
        if response.status < 300:
            return response
        error = _failure_of(response, self._server)
        if error.code == "wrong_server" or isinstance(error, errors.NotSupported):
            self._unfit |= {self._name}
        if isinstance(error, errors.OtherCluster):
            self._foreign |= {self._server}
            name.expire()
        self.in_doubt |= self.writes and error.code in DOUBTFUL_CODES
        raise error

    def _send(self, request: Request, connect_timeout: float) -> Send:
        method, target, body, headers, timeout = request
        cluster = self.cluster
        several = cluster.servers.are_several()
        # With several servers, wait for at most a third of the call's timeout. That leaves time for a health
        # probe and for an attempt on another server.
        quick = min(cluster.quick_timeout, cluster.timeout / (3 if several else 1))
        probe_after = math.inf
        if timeout == QUICK:
            timeout = quick
        elif several:  # The request may legitimately be slow, so use a health probe to detect a hung server.
            probe_after = quick * 2**self._timeouts
        if method != "GET":
            headers += f"Content-Length: {len(body)}\r\n"
        headers += cluster.authorization + cluster.servers.cluster_header
        head = f"{method} /api/v1/{target} HTTP/1.1\r\nHost: {self._server.address}\r\n{headers}\r\n"
        deadline = min(self.deadline, time.monotonic() + timeout * 2**self._timeouts)
        return Send(self._server, head.encode() + body, deadline, probe_after, connect_timeout)

    def _note_failure(self, cause: OSError) -> None:
        if isinstance(cause.__cause__, ssl.SSLCertVerificationError):
            self._unfit |= {self._name}
        self._timeouts += isinstance(cause, TimeoutError)
        if isinstance(cause, NotSent) and isinstance(cause.__cause__, TimeoutError):
            self._slow_connects += 1  # Try every server once before increasing the timeout.
            self._timeouts += self._slow_connects % self.cluster.servers.count() == 0
        self.in_doubt |= self.writes and not isinstance(cause, NotSent)

    def may_retry(self, error: errors.ArionError) -> bool:
        if isinstance(error, errors.OtherCluster):
            return len(self._foreign) < self.cluster.servers.count()
        if self._name in self._unfit:
            return len(self._unfit) < len(self.cluster.servers.names)
        return isinstance(error, TRANSIENT)

    def is_given_up(self) -> bool:
        """Return whether to stop retrying even though another attempt might succeed."""
        return False

    def recover(self, error: errors.ArionError) -> Steps[None]:
        """Prepare the next attempt, or raise the call's final error if it cannot be retried."""
        if isinstance(error, VERDICTS):
            raise error
        if self.may_retry(error):
            servers = self.cluster.servers
            moved = servers.leave(self._name, self._server)
            rounds = min(self._failures // servers.count(), 10)
            if moved and rounds == 0 and isinstance(error.__cause__, OSError):
                log.warning("failing over to %s: %s", servers.names[servers.current].given, error)
            self._failures += 1
            pause = min(FIRST_PAUSE * 2**rounds, LONGEST_PAUSE) * random.uniform(0.5, 1)
            # Do not retry just before the deadline: the attempt would time out and leave the outcome
            # unknown.
            if time.monotonic() + 2 * pause < self.deadline and not self.is_given_up():
                log.info("retrying in %.2f s after attempt %d at %s: %s", pause, self._failures, self._server, error)
                yield pause
                return
        if self.in_doubt:
            raise errors.UnknownOutcome(
                f"the write may or may not have been applied (last attempt: {error})"
            ) from error
        raise error


class _WriteIDs:
    """Allocates write ids for this process without locking. A batch reserves one sequence number per operation."""

    def __init__(self) -> None:
        self._singles = itertools.count()
        self._batches = itertools.count(step=1024)
        self.draw_sender()

    def draw_sender(self) -> None:
        self._sender = secrets.randbits(63)

    def take(self, batch: bool) -> tuple[int, int]:
        # Include the pid, because a host program written in C may fork without running Python's fork hooks.
        sender = self._sender + 2 * os.getpid() + batch
        return sender, next(self._batches if batch else self._singles)


_write_ids = _WriteIDs()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_write_ids.draw_sender)


class Write(Call):
    """A write that is applied at most once. All attempts use the same write id and the same table id.

    The id is kept even after a rejection, because a proxy may already have sent the request to another server
    that applied it. A new id is allocated only if the server rejects the id's timestamp or table, and no
    earlier attempt may have been applied.

    If `table_id` is given, the write never switches to another table. If `key` is given, it is sent as the
    Idempotency-Key header instead of a write id.
    """

    def __init__(self, cluster: Cluster, table: str, table_id: int = 0, key: str = "", batch: bool = False) -> None:
        super().__init__(cluster, writes=True)
        self.table_id = table_id
        self.pinned = table_id != 0
        self._table = table
        self._key = key
        self._batch = batch
        self._id: tuple[int, int, int] | None = None  # sender, sequence number and timestamp
        self.skipped = 0  # the number of leading batch operations omitted from the request

    def attempt(self, request: Request) -> Steps[Response]:
        cluster = self.cluster
        if self._id is None:
            current = yield from cluster.table_id(self._table, self.deadline)
            if not self.pinned:
                self.table_id = current
            now_ms = int((time.monotonic() + cluster.servers.clock_offset) * 1000)
            self._id = (*_write_ids.take(self._batch), now_ms)
        params = f"table_id={self.table_id}"
        if self._key:
            request = request._replace(headers=f"Idempotency-Key: {self._key}\r\n")
        elif self.writes:
            sender, sequence, sent_ms = self._id
            # A failed batch can be resumed later, so its id gets the maximum lifetime.
            life = MAX_ID_SECONDS if self._batch else math.ceil(cluster.timeout)
            params += f"&write_id={sender}.{sequence + self.skipped}.{sent_ms}.{life}"
        return (yield from super().attempt(request.with_params(params)))

    def may_retry(self, error: errors.ArionError) -> bool:
        if isinstance(error, errors.TableReplaced):
            return not self.pinned and not self.in_doubt
        return super().may_retry(error)

    def recover(self, error: errors.ArionError) -> Steps[None]:
        if error.code in ("table_replaced", "untimely"):
            self.cluster.table_ids.pop(self._table, None)
            if not self.in_doubt:
                self._id = None
        return super().recover(error)
