import asyncio
import functools
import os
import socket
import socketserver
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

import arion

pytest_plugins = ["arion.testing"]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--current", action="store_true", help="use uvloop, and add the tests of the folder current")


def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("--current"):
        import uvloop

        asyncio.run = functools.partial(asyncio.run, loop_factory=uvloop.new_event_loop)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """These tests need the packages of scripts/setup/python-tools.sh."""
    return (
        True if collection_path == Path(__file__).with_name("current") and not config.getoption("--current") else None
    )


class Proxy(socketserver.ThreadingTCPServer):
    """Passes requests on to a server. `meddle` gets each request with its reply, and returns what the client is sent.

    If that is nothing, the connection is closed.
    """

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, server: str) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.port = int(server.split(":")[1])
        self.meddle: Callable[[bytes, bytes], bytes] = lambda request, reply: reply

    def finish_request(self, client: socket.socket, _: object) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.port)) as server:
            for request in iter(lambda: read_message(client), b""):
                server.sendall(request)
                reply = self.meddle(request, read_message(server))
                if not reply:
                    return
                client.sendall(reply)

    def connect(self) -> arion.Client:
        """Return a client that abandons no slow attempt, so that `meddle` alone decides which replies are lost."""
        client = arion.connect(self.address)
        client._cluster.quick_timeout = client._cluster.timeout
        return client

    def replace_reply(self, marker: bytes, replace: Callable[[], bytes] = bytes) -> list[bytes]:
        """Replace or lose the reply to the first request with a marker. The result collects all such requests."""
        requests = []

        def meddle(request: bytes, reply: bytes) -> bytes:
            if marker not in request:
                return reply
            requests.append(request)
            return replace() if len(requests) == 1 else reply

        self.meddle = meddle
        return requests

    def lose_first_replies(self) -> None:
        seen = set()

        def meddle(request: bytes, reply: bytes) -> bytes:
            repeated = request in seen
            seen.add(request)
            return reply if repeated else b""

        self.meddle = meddle


def read_message(connection: socket.socket) -> bytes:
    head, length = b"", 0
    with connection.makefile("rb") as stream:
        for line in stream:
            head += line
            if line.lower().startswith(b"content-length:"):
                length = int(line.split()[1])
            if line == b"\r\n":
                return head + stream.read(length)
    return b""


@pytest.fixture
def proxy(arion_servers: list[str]) -> Iterator[Proxy]:
    with Proxy(arion_servers[0]) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


Shell = Callable[..., str]


def shell_for(replica: str, *flags: str) -> Shell:
    """Return a function that runs a command. The meta server has the port before the first replica server's."""
    meta = f"127.0.0.1:{int(replica.split(':')[1]) - 1}"
    program = [os.environ["ARION_BIN"], "--meta", meta, "--timeout", "1m", *flags]
    return lambda *words, stdin="": subprocess.check_output([*program, *words], input=stdin, text=True)


@pytest.fixture
def shell(arion_servers: list[str]) -> Shell:
    return shell_for(arion_servers[0])
