"""Uses a library for libraries_test.go, which describes the arguments and the lines."""

import sys
import uuid
from collections.abc import Callable

import cluster
import django  # type: ignore[import-not-found, import-untyped, unused-ignore]
import django.conf  # type: ignore[import-not-found, import-untyped, unused-ignore]
import django.core.cache  # type: ignore[import-not-found, import-untyped, unused-ignore]
import flask  # type: ignore[import-not-found, unused-ignore]
import flask_limiter  # type: ignore[import-not-found, unused-ignore]
import flask_session  # type: ignore[import-not-found, import-untyped, unused-ignore]
import redis  # type: ignore[import-not-found, import-untyped, unused-ignore]

Actions = dict[str, Callable[[], bool]]

NAME, URL, NUMBER = sys.argv[1], cluster.url(int(sys.argv[2])), int(sys.argv[3])
KEYS = [f"{NAME}:{n}".replace(" ", "-") for n in range(5)]


def lock() -> Actions:
    """Use the lock of redis-py."""
    held = redis.Redis.from_url(URL).lock(NAME, timeout=NUMBER)
    return {"take": lambda: bool(held.acquire(blocking=False)), "release": lambda: held.release() is None}


def pipeline() -> Actions:
    """Count several keys up in the default pipeline of redis-py."""
    client = redis.Redis.from_url(URL)

    def take() -> bool:
        pipe = client.pipeline()
        for key in KEYS:
            pipe.incr(key)
        return len(set(pipe.execute())) == 1

    return {"take": take}


def django_cache() -> Actions:
    """Write and read several keys of Django's cache."""
    backend = "django.core.cache.backends.redis.RedisCache" if django.VERSION >= (4,) else "django_redis.cache.RedisCache"
    django.conf.settings.configure(CACHES={"default": {"BACKEND": backend, "LOCATION": URL}})
    cache = django.core.cache.cache

    def take() -> bool:
        cache.set_many(dict.fromkeys(KEYS, uuid.uuid4().hex))
        values = list(cache.get_many(KEYS).values())
        return len(values) == len(KEYS) and len(set(values)) == 1

    return {"take": take}


def new_app() -> flask.Flask:
    """Return an application that raises its errors."""
    app = flask.Flask(NAME)
    app.testing = True
    return app


def limiter() -> Actions:
    """Request a page that Flask-Limiter guards."""
    app = new_app()
    app.add_url_rule("/", "page", lambda: "")
    guard = flask_limiter.Limiter(key_func=lambda: NAME, app=app, default_limits=[f"{NUMBER}/hour"], storage_uri=URL)
    return {"take": lambda: guard.enabled and app.test_client().get("/").status_code == 200}


def session() -> Actions:
    """Request a page twice that keeps a word in a new session of Flask-Session."""
    app = new_app()
    app.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis.Redis.from_url(URL))
    flask_session.Session(app)
    app.add_url_rule("/<word>", "page", lambda word: flask.session.setdefault("word", word))

    def take() -> bool:
        browser = app.test_client()
        return [browser.get(page).data for page in ("/first", "/second")] == [b"first", b"first"]

    return {"take": take}


actions = {"redis-py lock": lock, "redis-py pipeline": pipeline, "Django": django_cache, "Flask-Limiter": limiter, "Flask-Session": session}[NAME]()
for line in sys.stdin:
    try:
        print("yes" if actions[line.strip()]() else "no", flush=True)
    except redis.RedisError as error:
        print(repr(error), flush=True)
