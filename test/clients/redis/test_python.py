"""Tests with redis-py, and with Django's cache and sessions."""

import asyncio
import unittest

import cluster
import django
import redis
import redis.asyncio
from django.conf import settings
from django.core.cache import cache
from django.http import HttpRequest, HttpResponse
from django.test import Client
from django.urls import path


def visit(request: HttpRequest) -> HttpResponse:
    """Count the visits of a session, or end it."""
    if "logout" in request.GET:
        request.session.flush()
        return HttpResponse("0")
    request.session["visits"] = request.session.get("visits", 0) + 1
    return HttpResponse(str(request.session["visits"]))


urlpatterns = [path("", visit)]

# Django has a backend of its own from version 4 on.
BACKEND = "django.core.cache.backends.redis.RedisCache" if django.VERSION >= (4,) else "django_redis.cache.RedisCache"
settings.configure(
    ALLOWED_HOSTS=["testserver"],
    CACHES={"default": {"BACKEND": BACKEND, "LOCATION": cluster.url(0)}},
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
)
django.setup()


class Blocking(unittest.TestCase):
    def setUp(self) -> None:
        self.client = redis.Redis.from_url(cluster.url(2))
        self.addCleanup(self.client.connection_pool.disconnect)
        self.client.flushdb()

    def test_values_are_any_bytes(self) -> None:
        data = bytes(range(256))
        self.client.hset(data, data, data)
        self.assertEqual(self.client.hgetall(data), {data: data})
        self.assertEqual(list(self.client.scan_iter()), [data])

    def test_a_rate_limit(self) -> None:
        for expected in ([1, True], [2, False]):
            self.assertEqual(self.client.pipeline().incr("rate").expire("rate", 3600, nx=True).execute(), expected)

    def test_a_watched_key_that_changes(self) -> None:
        with self.client.pipeline() as pipe:
            pipe.watch("n")
            self.client.set("n", 1)
            pipe.multi()
            pipe.set("n", 2)
            self.assertRaises(redis.WatchError, pipe.execute)
        self.assertEqual(self.client.get("n"), b"1")

    def test_a_pipeline_that_is_larger_than_the_buffers(self) -> None:
        key, value = "k" * 10_000, b"v" * 10_000
        self.client.set(key, value)
        pipe = self.client.pipeline(transaction=False)
        for _ in range(2000):
            pipe.get(key)
        self.assertEqual(pipe.execute(), [value] * 2000)


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def test_concurrent_increments(self) -> None:
        client = redis.asyncio.Redis.from_url(cluster.url(2))
        await client.delete("hits")
        sums = await asyncio.gather(*(client.hincrby("hits", "page") for _ in range(20)))
        self.assertEqual(sorted(sums), list(range(1, 21)))
        await client.connection_pool.disconnect()


class Django(unittest.TestCase):
    def test_cache(self) -> None:
        cache.clear()
        self.assertTrue(cache.add("a", {"x": 1}))
        self.assertFalse(cache.add("a", 2))
        cache.set_many({"b": 2, "c": 3}, timeout=3600)
        self.assertEqual(cache.incr("b", 5), 7)
        self.assertTrue(cache.touch("c", None))
        self.assertEqual(cache.get_many(["a", "b", "c", "d"]), {"a": {"x": 1}, "b": 7, "c": 3})
        cache.delete_many(["a", "b"])
        self.assertEqual(cache.get_or_set("a", "new"), "new")

    def test_sessions(self) -> None:
        ada, bob = Client(), Client()
        pages = [ada.get("/"), ada.get("/"), bob.get("/"), ada.get("/?logout"), ada.get("/")]
        self.assertEqual([p.content for p in pages], [b"1", b"2", b"1", b"0", b"1"])
