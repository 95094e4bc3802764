"""Pytest fixtures that run a real onebox. Enable them in conftest.py:

    pytest_plugins = ["arion.testing"]

The fixtures run the executable named by the environment variable ARION_BIN, or else `arion` from PATH.
"""

import os
import secrets
import select
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest  # type: ignore[import-not-found,unused-ignore]

from . import Client, Table, connect

_SERVERS = 3
_START_SECONDS = 120
_PORT_ATTEMPTS = 5


@contextmanager
def onebox(directory: Path) -> Iterator[list[str]]:
    """Run a onebox with its data and log in a directory, and yield the addresses of its replica servers.

    The ports are chosen at random from the range in ARION_TEST_PORTS (10000-12000 by default).
    """
    lowest, highest = map(int, os.environ.get("ARION_TEST_PORTS", "10000-12000").split("-"))
    log = directory / "onebox.log"
    for attempt in range(_PORT_ATTEMPTS):
        port = lowest + secrets.randbelow(highest - lowest - _SERVERS + 1)
        command = [
            os.environ.get("ARION_BIN", "arion"),
            "onebox",
            f"--dir={directory}/data{attempt}",
            f"--replicas={_SERVERS}",
            f"--meta-port={port}",
            f"--replica-port={port + 1}",
        ]
        with log.open("w") as errors, subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors) as process:
            assert process.stdout
            try:
                spoke, _, _ = select.select([process.stdout], [], [], _START_SECONDS)
                line = process.stdout.readline() if spoke else b""
                if line.startswith(b"READY"):
                    yield [f"127.0.0.1:{port + 1 + i}" for i in range(_SERVERS)]
                    return
            finally:
                process.kill()
        if "in use" not in log.read_text():
            break
    raise RuntimeError("the onebox did not start:\n" + log.read_text()[-2000:])


def _servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[str]]:
    """The addresses of a onebox that all tests share."""
    with onebox(tmp_path_factory.mktemp("arion")) as servers:
        yield servers


def _client(arion_servers: list[str]) -> Iterator[Client]:
    """A client connected to the onebox."""
    with connect(arion_servers) as client:
        yield client


def _table(arion_client: Client) -> Iterator[Table]:
    """An empty table with the change feed enabled. The table is dropped and purged after the test."""
    name = "test_" + secrets.token_hex(6)
    arion_client.create_table(name, replicas=1, settings={"changes.keep": 3600})
    yield arion_client.table(name)
    arion_client.drop_table(name, reserve=1)


arion_servers = pytest.fixture(_servers, name="arion_servers", scope="session")
arion_client = pytest.fixture(_client, name="arion_client", scope="session")
arion_table = pytest.fixture(_table, name="arion_table")
