"""Takes a lock or asks a rate limiter for libraries_test.go, which describes the arguments and the lines."""

import sys
from collections.abc import Callable

import cluster
import flask  # type: ignore[import-not-found, unused-ignore]
import flask_limiter  # type: ignore[import-not-found, unused-ignore]
import redis  # type: ignore[import-not-found, import-untyped, unused-ignore]

Actions = dict[str, Callable[[], bool]]


def lock(name: str, seconds: int) -> Actions:
    """Use the lock of redis-py."""
    held = redis.Redis.from_url(cluster.url(2)).lock(name, timeout=seconds)
    return {"take": lambda: bool(held.acquire(blocking=False)), "release": lambda: held.release() is None}


def limiter(name: str, limit: int) -> Actions:
    """Request a page that Flask-Limiter guards."""
    app = flask.Flask(name)
    app.testing = True  # errors are raised
    app.add_url_rule("/", "page", lambda: "")
    guard = flask_limiter.Limiter(key_func=lambda: name, app=app, default_limits=[f"{limit}/hour"], storage_uri=cluster.url(2))
    return {"take": lambda: guard.enabled and app.test_client().get("/").status_code == 200}


actions = {"redis-py": lock, "Flask-Limiter": limiter}[sys.argv[1]](sys.argv[1], int(sys.argv[2]))
for line in sys.stdin:
    try:
        print("yes" if actions[line.strip()]() else "no", flush=True)
    except redis.RedisError as error:
        print(repr(error), flush=True)
