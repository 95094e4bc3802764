"""Writes count once behind real load balancers, which repeat requests while servers are killed."""

import socket
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from conftest import Proxy
from test_cluster import Cluster, wait_until

import arion

# Apart from its paths, nginx has its default settings.
NGINX = """
daemon off; master_process off; pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; scgi_temp_path .; uwsgi_temp_path .;
    upstream 127.0.0.1 {{ {servers} }}
    server {{ listen {address}; location / {{ proxy_pass http://127.0.0.1; }} }}
}}
"""
HAPROXY = """
global
    maxconn 100
listen arion
    bind {address}
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m
    retry-on all-retryable-errors
    option redispatch 1
{servers}
"""


@contextmanager
def balancer(program: str, port: int, servers: list[str], directory: Path) -> Iterator[str]:
    def listens() -> bool:
        assert process.poll() is None
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    address, settings = f"127.0.0.1:{port}", directory / f"{program}.conf"
    if program == "nginx":
        template, flags = NGINX, ["-e", "stderr", "-p", directory, "-c", settings]
        lines = [f"server {server};" for server in servers]
    else:
        template, flags = HAPROXY, ["-db", "-f", settings]
        lines = [f"server s{i} {server}" for i, server in enumerate(servers)]
    settings.write_text(template.format(address=address, servers="\n".join(lines)))
    with subprocess.Popen([program, *flags]) as process:
        try:
            wait_until(listens)
            yield address
        finally:
            process.kill()


class Writer:
    """Makes each kind of write in turn, and checks its result."""

    def __init__(self, address: str, key: str) -> None:
        self.table = arion.connect(address, timeout=120).table("counters")
        self.key = key
        self.rounds = 0

    def run(self, enough: threading.Event) -> None:
        t, key = self.table, self.key
        while not enough.wait(0.02):
            version = t.set(key, "once", self.rounds, if_version=0)
            t.delete(key, "once", if_version=version)
            assert t.incr(key, "n") == 3 * self.rounds + 1
            assert t.batch().incr(key, "n").execute() == [3 * self.rounds + 2]
            t.transact(lambda tx: tx.incr(key, "n"))
            self.rounds += 1
        assert t.get(key, "n") == 3 * self.rounds


@contextmanager
def losing_replies(server: str, lost: list[bytes]) -> Iterator[str]:
    """A kill seldom falls between a write and its reply, so one more upstream loses the replies to all puts."""

    def meddle(request: bytes, reply: bytes) -> bytes:
        if not request.startswith(b"PUT"):
            return reply
        lost.append(request)
        return b""

    with Proxy(server) as relay:
        relay.meddle = meddle
        threading.Thread(target=relay.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield relay.address
        finally:
            relay.shutdown()


def test_counters_stay_exact_behind_nginx_and_haproxy(tmp_path: Path) -> None:
    c, enough = Cluster(tmp_path / "cluster"), threading.Event()
    lost: dict[str, list[bytes]] = {"nginx": [], "haproxy": []}
    writers: list[Writer] = []

    def await_progress() -> None:
        goals = [(writer, writer.rounds + 5) for writer in writers]
        wait_until(lambda: all(writer.rounds > goal for writer, goal in goals) or any(run.done() for run in runs))

    with ExitStack() as stack:
        stack.callback(c.control, "stop")
        c.control("start", "--metas", "1", "--meta-port", str(c.port), "--replica-port", str(c.port + 1))
        arion.connect(c.servers).create_table("counters")
        for port, program in enumerate(lost, c.port + 4):
            lossy = stack.enter_context(losing_replies(c.servers[0], lost[program]))
            address = stack.enter_context(balancer(program, port, [*c.servers, lossy], tmp_path))
            writers += [Writer(address, f"{program}{i}") for i in range(2)]
        threads = stack.enter_context(ThreadPoolExecutor(len(writers)))
        stack.callback(enough.set)
        runs = [threads.submit(writer.run, enough) for writer in writers]
        wait_until(lambda: all(lost.values()) or any(run.done() for run in runs))
        for server in "replica1", "replica2", "replica3":
            c.control("kill", server)
            await_progress()
            c.control("start")
            await_progress()
    for run in runs:
        run.result()
