import os
import socket
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from uuid import UUID

import requests

PACKAGE = Path(__file__).parents[2]


@contextmanager
def service(servers, table):
    """Run the example under uvicorn, and yield its URL. Requests wait in the socket's backlog until it has started."""
    env = os.environ | {"ARION_SERVERS": ",".join(servers), "ARION_TABLE": table, "PYTHONPATH": str(PACKAGE)}
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port, fd = listener.getsockname()[1], listener.fileno()
        command = [sys.executable, "-m", "uvicorn", "--loop=uvloop", f"--fd={fd}", "fastapi_orders:app"]
        process = subprocess.Popen(command, cwd=PACKAGE / "examples", env=env, pass_fds=[fd])
    with process:
        try:
            yield f"http://127.0.0.1:{port}"
        finally:
            process.terminate()


def test_the_example(arion_servers, arion_table):
    def call(method, path, status=200, **options):
        response = requests.request(method, url + path, timeout=120, **options)
        assert response.status_code == status, response.text
        return response.json()

    first, second = (f"/customers/ada/orders/{UUID(int=n)}" for n in (1, 2))
    order = {"total": "19.99", "placed": "2031-03-25T14:30:00Z", "status": "open"}
    with service(arion_servers, arion_table.name) as url:
        call("GET", first, 404)
        call("PUT", first, 201, json=order)
        call("PUT", first, 409, json=order)
        call("PUT", second, 201, json=order | {"total": "0.11"})
        assert call("GET", first) == order
        assert call("GET", "/revenue", params={"since": order["placed"]}) == "0"
        for path in first, second:
            assert call("POST", path + "/payment")["status"] == "paid"
        call("POST", first + "/payment", 409)
        assert call("GET", "/revenue", params={"since": "2031-03-25T15:30:00+01:00"}) == "20.1"
        assert call("GET", "/revenue", params={"since": "2031-03-25T14:30:00.000001Z"}) == "0"
        assert len(call("GET", "/customers/ada/orders")["orders"]) == 2
        page = call("GET", "/customers/ada/orders", params={"limit": 1})
        assert list(call("GET", "/customers/ada/orders", params={"cursor": page["cursor"]})["orders"]) == [second[-36:]]
