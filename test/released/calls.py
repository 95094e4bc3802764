"""Evaluates lists of calls from standard input, and prints their results as JSON. See generatedrun_test.go."""

import json
import sys
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import arion

PROXY, TABLE = sys.argv[1:]


def tell_proxy(path: str) -> None:
    with closing(HTTPConnection(PROXY)) as connection:
        connection.request("GET", path)
        connection.getresponse().read()


def denied(call: Callable[[], object]) -> object:
    """Make a call while the proxy refuses all requests."""
    tell_proxy("/deny")
    try:
        return call()
    finally:
        tell_proxy("/allow")


def result_of(call: str, names: dict[str, Any]) -> str:
    try:
        result = eval(call, names)
    except arion.ArionError as error:
        result = [error, getattr(error, "result", None)]
    return json.dumps(result, default=lambda value: type(value).__name__)


def main() -> None:
    table = arion.connect(PROXY, timeout=120).table(TABLE)
    results = []
    for number, calls in enumerate(json.load(sys.stdin)):
        names = {"table": table, "batch": table.batch(), "key": str(number), "denied": denied}
        results.append([result_of(call, names) for call in calls])
    json.dump(results, sys.stdout)


if __name__ == "__main__":
    main()
