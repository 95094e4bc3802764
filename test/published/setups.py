"""The cluster that test/published/run.sh has started for a test program."""

import os
import subprocess
import time
import uuid
from collections.abc import Callable

NAME = os.environ["SETUP"]  # one, three, five, container or tls
HOST = "127.0.0.1"
PORT = int(os.environ["REPLICA_PORT"])
META = os.environ["ARION_META"]
DIRECTORY = os.environ["CLUSTER_DIR"]
SECURED = NAME == "tls"
HAS_PROCESSES = NAME in ("three", "five", "tls")  # the servers of a onebox cannot be killed one by one

# The login of a secured cluster. The user has all rights.
CA = DIRECTORY + "/certs/clients/root/ca.crt"
TLS_NAME = "replica1"
USER = "app"
PASSWORD = os.environ["PASSWORD"]

# The timeout of all calls, in seconds. The clients' defaults of about a second are too short for a busy machine.
TIMEOUT = 30


def arion(*args: str) -> str:
    """Runs a command of the shell as root, and returns its output."""
    login = ["--cert", os.path.dirname(CA)] if SECURED else []
    return subprocess.check_output([os.environ["ARION"], *login, *args], text=True).strip()


def cluster(*args: str) -> None:
    """Runs a command of scripts/cluster.sh, such as `kill replica1`."""
    subprocess.check_call([os.environ["CLUSTER_SCRIPT"], "--dir", DIRECTORY, *args])


def unique(prefix: str) -> str:
    """Returns a name for a table, set or index that no other test uses."""
    return prefix + uuid.uuid4().hex[:8]


def wait_until(what: str, holds: Callable[[], object]) -> None:
    """Calls holds until it returns a true value."""
    deadline = time.monotonic() + 2 * TIMEOUT
    while not holds():
        if time.monotonic() > deadline:
            raise TimeoutError("timed out waiting for " + what)
        time.sleep(0.02)
