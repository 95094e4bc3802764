import http.client
import json
import os
import re
import runpy
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import pytest

import arion

PACKAGE = Path(__file__).parents[1]
ROOT = PACKAGE.parents[1]


def run_examples(page: str, server: str, library: Path) -> int:
    """Run the programs of a page that import arion. Each print must show what its comment says."""
    blocks = re.findall(r"(?s)```python\n(.*?)```", (ROOT / page).read_text())
    programs = [block for block in blocks if "import arion" in block]
    for program in programs:
        printed = subprocess.check_output(
            [sys.executable, "-c", re.sub(r"127\.0\.0\.1:3480\d", server, program)],
            env=os.environ | {"PYTHONPATH": str(library)},
            cwd=library,
            text=True,
            timeout=120,
        )
        assert printed.splitlines() == re.findall(r"print\b.*  # (.*)", program)
    return len(programs)


@pytest.mark.parametrize(("source", "page"), [("wheel", "docs/reference/python.md"), ("git", "docs/guides/python.md")])
def test_an_installed_package(source: str, page: str, arion_servers: list[str], tmp_path: Path) -> None:
    def run(*command: str | Path) -> None:
        subprocess.check_call(command, cwd=tmp_path)

    pip = [sys.executable, "-m", "pip", "--quiet", "--no-cache-dir", "--disable-pip-version-check"]
    offline = ["--no-index", "--no-deps", "--no-build-isolation"]
    shutil.copytree(PACKAGE, tmp_path / "clients/python")
    if source == "wheel":
        run(*pip, "wheel", *offline, "./clients/python")
        [requirement] = tmp_path.glob("*.whl")
    else:
        run("git", "init", "--quiet")
        run("git", "add", ".")
        run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--quiet", "-m", "copy")
        requirement = f"git+file://{tmp_path}#subdirectory=clients/python"
    run(*pip, "install", *offline, "--target", "installed", requirement)
    assert (tmp_path / "installed/arion/py.typed").exists()
    [licence] = (tmp_path / f"installed/arionkv-{arion.__version__}.dist-info").rglob("LICENSE")
    assert licence.read_text() == (ROOT / "LICENSE").read_text() == (ROOT / "clients/python-ikv/LICENSE").read_text()
    assert run_examples("clients/python/README.md", arion_servers[0], tmp_path / "installed")
    assert run_examples(page, arion_servers[0], tmp_path / "installed")


def test_orders(arion_table: arion.Table) -> None:
    example = runpy.run_path(str(PACKAGE / "examples/orders.py"))
    server = example["server_for"](example["Store"](arion_table), 0)
    threading.Thread(target=server.serve_forever, daemon=True).start()

    def call(line: str, body: object = None, status: int = 200) -> object:
        connection = http.client.HTTPConnection(*server.server_address)
        connection.request(*line.split(), json.dumps(body))
        response = connection.getresponse()
        answer = json.load(response)
        assert response.status == status, answer
        return answer

    call("PUT /customers/ada", {"email": "a@example.com"})
    call("PUT /customers/bob", {"email": "a@example.com"}, 409)
    call("PUT /customers/ada", {"email": "b@example.com"})
    call("PUT /customers/bob", {"email": "a@example.com"})
    call("PUT /products/tea", {"price": 450, "stock": 5})
    for order, status in (1, 200), (1, 409), (2, 200), (3, 409):
        call(f"PUT /customers/ada/orders/{order}", {"tea": 2}, status)
    call("PUT /customers/ada/orders/4", {"tea": -1}, 400)
    assert [order["id"] for order in call("GET /orders")["orders"]] == ["2", "1"]
    call("POST /customers/ada/orders/1/payment")
    call("POST /customers/ada/orders/1/payment", status=409)
    call("PUT /customers/ada/orders/2/tags/gift")
    assert [order["id"] for order in call("GET /tags/gift/orders")["orders"]] == ["2"]
    assert call("DELETE /customers/ada/orders/2/tags/gift")["tags"] == []
    assert len(call("GET /customers/ada/orders")["orders"]) == 2
    assert call("GET /totals") == [{"status": status, "orders": 1, "total": 900} for status in ("open", "paid")]
    server.shutdown()
