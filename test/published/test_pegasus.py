"""The package pypegasus3."""

import setups
from pypegasus.base.ttypes import error_types
from pypegasus.pgclient import Pegasus
from pypegasus.utils.tools import ScanOptions
from twisted.internet import defer
from twisted.trial import unittest

OK = error_types.ERR_OK.value


def code_of(result):
    """Calls return a pair, but a bare code if the server refuses them."""
    return result.value if isinstance(result, error_types) else result[0]


class Calls(unittest.TestCase):
    @defer.inlineCallbacks
    def setUp(self):
        self.table = setups.unique("pegasus")
        setups.arion("table", "create", self.table, "--partition_count", "2", "--envs", "storage.shards=2")
        self.client = Pegasus([setups.META], self.table, timeout=setups.TIMEOUT * 1000)
        self.addCleanup(self.client.close)
        self.assertTrue((yield self.client.init()))
        self.client.timer.delay(3600)  # a refresh of the routes would interrupt the calls in flight

    @defer.inlineCallbacks
    def test_records(self):
        self.assertEqual(code_of((yield self.client.set("ada", "photo", b"\xff\xd8", ttl=3600))), OK)
        self.assertEqual(code_of((yield self.client.multi_set("ada", {"city": "London", "born": "1815"}))), OK)
        self.assertEqual((yield self.client.get("ada", "photo")), (OK, b"\xff\xd8"))
        self.assertEqual((yield self.client.multi_get("ada", {"city"})), (OK, {b"city": b"London"}))
        self.assertEqual(code_of((yield self.client.remove("ada", "photo"))), OK)
        self.assertEqual((yield self.client.sort_key_count("ada")), (OK, 2))
        options = ScanOptions()
        options.timeout_millis = setups.TIMEOUT * 1000
        scanner, found = self.client.get_unordered_scanners(1, options)[0], []
        while record := (yield scanner.get_next()):
            found.append(record)
        self.assertEqual(found, [(("ada", "born"), b"1815"), (("ada", "city"), b"London")])

    @defer.inlineCallbacks
    def test_standby_refuses_writes_and_serves_reads(self):
        self.assertEqual(code_of((yield self.client.set("ada", "city", "London"))), OK)
        setups.arion("--table", self.table, "envs", "set", "replica.deny_client_request", "standby*write")
        while (code := code_of((yield self.client.set("ada", "city", "London")))) == OK:
            pass  # the setting has not reached the leader yet
        self.assertEqual(error_types(code), error_types.ERR_SERVICE_NOT_ACTIVE)
        self.assertEqual((yield self.client.get("ada", "city")), (OK, b"London"))

    @defer.inlineCallbacks
    def test_old_routes_work_after_a_doubling_and_a_split(self):
        setups.arion("table", "double", self.table, "--yes")
        for shard in range(2):
            setups.arion("shard", "split", f"{self.table}.{shard}")
        stale = (error_types.ERR_OBJECT_NOT_FOUND.value, error_types.ERR_INVALID_STATE.value)
        for n in range(20):
            while (code := code_of((yield self.client.set(f"key{n}", "", "v")))) in stale:
                if setups.NAME != "one":  # the new shard may have another leader
                    yield self.client.init()
            self.assertEqual(error_types(code), error_types.ERR_OK)
