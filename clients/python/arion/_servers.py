"""The client's server list: resolves host names and tracks which server is in use."""

import ipaddress
import math
import secrets
import ssl
import time
from collections.abc import Iterable
from contextlib import suppress
from urllib.parse import urlsplit

from ._pool import MAX_IDLE_SECONDS
from ._transport import NotSent, Resolve, Response, Server, Steps
from .errors import InvalidArgument

DEFAULT_PORT = 34801


class Name:
    """A configured server address. Its host name is resolved again after a failure or an idle period."""

    def __init__(self, address: str, tls: ssl.SSLContext | None) -> None:
        url = urlsplit(address if "://" in address else "//" + address)
        has_more = url.path.strip("/") or url.username or url.query
        if not url.hostname or url.scheme not in ("", "http", "https") or has_more:
            raise InvalidArgument("a server address must be HOST:PORT or https://HOST:PORT")
        if url.scheme == "https":
            tls = tls or ssl.create_default_context()
        self.given = Server(url.hostname, url.port or DEFAULT_PORT, url.netloc, tls, url.hostname)
        # The first entry is in use. For thread safety, the list is replaced rather than modified.
        self.servers: list[Server] = []
        with suppress(ValueError):
            ipaddress.ip_address(url.hostname)
            self.servers = [self.given]
        self.is_numeric = bool(self.servers)
        self._used_at = -math.inf

    def server(self, deadline: float) -> Steps[Server]:
        """Return the current server for this host name, resolving the name if needed.

        Callers use `given` directly for a numeric address.
        """
        if time.monotonic() - self._used_at > MAX_IDLE_SECONDS:
            yield from self._resolve(deadline)
        self._used_at = time.monotonic()
        return self.servers[0]

    def _resolve(self, deadline: float) -> Steps[None]:
        try:
            answers = yield Resolve(self.given.host, self.given.port, deadline)
        except OSError as error:
            if self.servers:
                return
            raise NotSent(str(error) or "the DNS lookup timed out") from error
        found = []
        for *_, (ip, port, *ipv6) in answers:
            scope = f"%{ipv6[1]}" if ipv6 and ipv6[1] else ""
            found.append(self.given._replace(ip=ip + scope, port=port))
        kept = [server for server in self.servers if server in found]
        self.servers = list(dict.fromkeys(kept + found))

    def expire(self) -> None:
        self._used_at = -math.inf

    def put_last(self, failed: Server) -> None:
        self.servers = sorted(self.servers, key=lambda server: server == failed)


class Servers:
    """The server list, shared by a client and all its `with_timeout` copies."""

    def __init__(self, addresses: Iterable[str], tls: ssl.SSLContext | None) -> None:
        self.names = [Name(address.strip(), tls) for address in addresses]
        if not self.names:
            raise InvalidArgument("at least one replica server address is required")
        self.current = secrets.randbelow(len(self.names))  # A random start spreads clients over the servers.
        self.clock_offset = 0.0  # cluster time minus time.monotonic()
        self.cluster_header = ""  # keeps all requests with the first cluster that has reported its id

    def note_cluster(self, response: Response) -> None:
        if self.cluster_header:
            return
        cluster_id = response.header(b"arion-cluster-id")
        if cluster_id and cluster_id.strip().isdigit():
            self.cluster_header = f"Arion-Cluster-Id: {int(cluster_id)}\r\n"

    def count(self) -> int:
        return sum(len(name.servers) or 1 for name in self.names)

    def are_several(self) -> bool:
        return len(self.names) > 1 or len(self.names[0].servers) > 1

    def leave(self, name: int, server: Server) -> bool:
        """Switch away from a failed server, unless another call already has.

        Return whether this call switched to a different configured address.
        """
        self.names[name].put_last(server)
        if self.current != name:
            return False
        self.current = (name + 1) % len(self.names)
        return len(self.names) > 1
