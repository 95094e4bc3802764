"""Failover and retries: which server gets a request, and what a failure says about a write."""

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
# Servers remember a write for ten minutes, so no retry may come later.
MAX_ID_SECONDS, MAX_TIMEOUT = 600, 540
# The seconds after which a silent server is given up. They double with each attempt that runs out of them.
QUICK, PAGED, SLOW = 2.0, 8.0, 35.0
FIRST_PAUSE, LONGEST_PAUSE = 0.01, 1.0
MAX_URL, MAX_BODY = 60 << 10, 32 << 20
MAX_OPERATIONS = 1000
DEFAULT_BATCH_BYTES = 4 << 20

# A repeated write gets these errors from its stored outcome, so they settle all earlier attempts.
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
    target: str  # below /api/v1/
    body: bytes = b""
    headers: str = ""
    attempt_timeout: float = QUICK

    def with_params(self, params: str) -> "Request":
        return self._replace(target=self.target + ("&" if "?" in self.target else "?") + params)


def segment(name: str) -> str:
    """Escape the name of a table, an index or a group."""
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
    """What the calls of one client share. `run` is the method of its transport."""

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
            raise errors.InvalidArgument("passwords and tokens are sent only over TLS: pass tls= or use https addresses")
        self.patience = QUICK
        self.table_ids: dict[str, int] = {}  # by the table's path

    def with_timeout(self, timeout: Duration) -> "Cluster":
        other = copy.copy(self)
        other.table_ids = self.table_ids  # A copy goes through __getstate__.
        other.timeout = _checked_timeout(timeout)
        return other

    def __getstate__(self) -> Object:
        return self.__dict__ | {"table_ids": {}}  # The receiver has to ask for the cluster's time too.

    def read(self, request: Request, parse: Callable[[Object], T]) -> Steps[T]:
        """Send a request that changes no record, and return what `parse` makes of its JSON answer."""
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
    except (ValueError, KeyError, TypeError):  # It comes from a proxy, which may have passed the request on.
        message = f"{server} responded with status {response.status}: {response.body[:200]!r}"
        if response.status in (413, 414, 431):
            return errors.TooLarge(f"{message}; raise the proxy's limit, or for a batch lower max_batch_bytes")
        kind = errors.Unavailable if response.status >= 500 or response.status == 429 else errors.ArionError
        error = kind(message)
        error.code = "internal" if response.status >= 500 else ""
    if error.code in ("invalid", "no_resource", "wrong_method") and not response.header(b"arion-release"):
        return errors.NotSupported(f"{server.address} runs Arion 0.11 or earlier, which is too old for this client")
    return error


class Call:
    """The attempts at one request, within one deadline."""

    def __init__(self, cluster: Cluster, writes: bool = False) -> None:
        self.cluster = cluster
        self.writes = writes
        self.in_doubt = False  # an attempt may have been applied
        self.restart()

    def restart(self) -> None:
        """Give the call its whole timeout."""
        self.deadline = time.monotonic() + self.cluster.timeout
        self._failures = 0
        self._timeouts = 0
        self._slow_connects = 0
        self._name = self.cluster.servers.current  # of the last attempt
        self._server = self.cluster.servers.names[self._name].given
        self._unfit: frozenset[int] = frozenset()  # names that will not take the request, however often it is sent

    def complete(self, request: Request) -> Steps[Response]:
        return self.parsed(request, lambda response: response)

    def parsed(self, request: Request, parse: Callable[[Response], T]) -> Steps[T]:
        """Complete the call, and return what `parse` makes of its response."""
        while True:
            try:
                response = yield from self.attempt(request)
                return self._parse(response, parse)
            except errors.ArionError as error:
                yield from self.recover(error)

    def _parse(self, response: Response, parse: Callable[[Response], T]) -> T:
        """Treat a malformed success, such as a proxy's own page, as a lost reply, and move on to the other servers."""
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
        if response.status < 300:
            return response
        error = _failure_of(response, self._server)
        if error.code == "wrong_server" or isinstance(error, errors.NotSupported):
            self._unfit |= {self._name}
        self.in_doubt |= self.writes and error.code in DOUBTFUL_CODES
        raise error

    def _send(self, request: Request, connect_timeout: float) -> Send:
        method, target, body, headers, timeout = request
        cluster = self.cluster
        several = cluster.servers.are_several()
        # A short timeout still leaves time for another server, after a wait and a probe.
        quick = min(cluster.patience, cluster.timeout / (3 if several else 1))
        patience = math.inf
        if timeout == QUICK:
            timeout = quick
        elif several:  # The request may be slow, so only a probe tells that the server hangs.
            patience = quick * 2**self._timeouts
        if method != "GET":
            headers += f"Content-Length: {len(body)}\r\n"
        headers += cluster.authorization
        head = f"{method} /api/v1/{target} HTTP/1.1\r\nHost: {self._server.address}\r\n{headers}\r\n"
        deadline = min(self.deadline, time.monotonic() + timeout * 2**self._timeouts)
        return Send(self._server, head.encode() + body, deadline, patience, connect_timeout)

    def _note_failure(self, cause: OSError) -> None:
        if isinstance(cause.__cause__, ssl.SSLCertVerificationError):
            self._unfit |= {self._name}
        self._timeouts += isinstance(cause, TimeoutError)
        if isinstance(cause, NotSent) and isinstance(cause.__cause__, TimeoutError):
            self._slow_connects += 1  # Each server is tried before any gets more time.
            self._timeouts += self._slow_connects % self.cluster.servers.count() == 0
        self.in_doubt |= self.writes and not isinstance(cause, NotSent)

    def may_retry(self, error: errors.ArionError) -> bool:
        if self._name in self._unfit:
            return len(self._unfit) < len(self.cluster.servers.names)
        return isinstance(error, TRANSIENT)

    def is_given_up(self) -> bool:
        """Return whether the call ends although another attempt might succeed."""
        return False

    def recover(self, error: errors.ArionError) -> Steps[None]:
        """Prepare the next attempt, or raise the error with which the call ends."""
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
            # An attempt without time would only add doubt.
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
    """Numbers the writes of this process, without a lock. A batch takes a number for each of its operations."""

    def __init__(self) -> None:
        self._singles = itertools.count()
        self._batches = itertools.count(step=1024)
        self.draw_sender()

    def draw_sender(self) -> None:
        self._sender = secrets.randbits(63)

    def take(self, batch: bool) -> tuple[int, int]:
        sender = self._sender + 2 * os.getpid() + batch  # A server written in C may fork without Python's hooks.
        return sender, next(self._batches if batch else self._singles)


_write_ids = _WriteIDs()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_write_ids.draw_sender)


class Write(Call):
    """A call that counts once. All attempts have one id and go to one table.

    That holds after a refusal too, since a proxy may have had the request applied by another server. Only the refusal
    of the id's time or table leads to a new id, and only if no attempt is in doubt.

    With a `table_id` it stays with that table in any case. A `key` is sent as the Idempotency-Key, in place of an id.
    """

    def __init__(self, cluster: Cluster, table: str, table_id: int = 0, key: str = "", batch: bool = False) -> None:
        super().__init__(cluster, writes=True)
        self.table_id = table_id
        self.pinned = table_id != 0
        self._table = table
        self._key = key
        self._batch = batch
        self._id: tuple[int, int, int] | None = None  # sender, sequence and time
        self.skipped = 0  # the operations at the start of a batch that the request leaves out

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
            life = MAX_ID_SECONDS if self._batch else math.ceil(cluster.timeout)  # A batch can be executed again.
            # Servers of 0.12 look for an earlier outcome only if the request has retry.
            params += f"&write_id={sender}.{sequence + self.skipped}.{sent_ms}.{life}&retry"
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
