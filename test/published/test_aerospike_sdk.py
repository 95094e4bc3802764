"""The package aerospike-sdk, which is built on Aerospike's Rust client."""

import unittest
from datetime import timedelta

import setups
from aerospike_sdk import AerospikeError, Behavior, DataSet, Exp, IndexType
from aerospike_sdk.policy import Settings, SystemSettings
from aerospike_sdk.sync import ClusterDefinition

AGES = list(range(20, 40))
# Every form in which the SDK sends a filter. Each selects the ages in MATCHES.
FILTERS = {
    "expression": Exp.gt(Exp.int_bin("age"), Exp.int_val(35)),
    "text": "$.age > 35",
}
MATCHES = [36, 37, 38, 39]


def setUpModule():
    global session
    timeout = timedelta(seconds=setups.TIMEOUT)
    definition = ClusterDefinition(setups.HOST, setups.PORT).with_system_settings(SystemSettings(tend_timeout=timeout, login_timeout=timeout))
    if setups.SECURED:
        definition.with_tls_config(tls_name=setups.TLS_NAME, ca_file=setups.CA).with_native_credentials(setups.USER, setups.PASSWORD)
    cluster = unittest.enterModuleContext(definition.connect())
    session = cluster.create_session(Behavior.DEFAULT.derive_with_changes("patient", all=Settings(total_timeout=timeout, socket_timeout=timeout)))


def ages(query):
    return sorted(row.record.bins["age"] for row in query.execute().collect() if row.is_ok)


class WithUsers(unittest.TestCase):
    def setUp(self):
        self.users = DataSet.of("test", setups.unique("users"))
        for age in AGES:
            session.put(self.users.id(age), {"age": age})


class Calls(WithUsers):
    def test_batch(self):
        keys = self.users.ids(*AGES)
        session.upsert(keys).bin("age").add(100).execute().collect()
        self.assertEqual(ages(session.query(keys)), [age + 100 for age in AGES])

    def test_transaction(self):
        def swap(tx):
            tx.upsert(self.users.id(20)).put({"age": 21}).execute()
            tx.upsert(self.users.id(21)).put({"age": 20}).execute()

        session.do_in_transaction(swap)
        self.assertEqual([session.get(self.users.id(n)).bins["age"] for n in (20, 21)], [21, 20])

    def check_filters(self):
        for form, condition in FILTERS.items():
            self.assertEqual(ages(session.query(self.users).where(condition)), MATCHES, f"query with {form}")
            self.assertEqual(ages(session.query(self.users.ids(*AGES)).where(condition)), MATCHES, f"batch with {form}")

    def test_filters(self):
        self.check_filters()
        session.create_index(self.users, setups.unique("age"), "age", IndexType.INTEGER).wait_till_complete_blocking()
        self.check_filters()


@unittest.skipUnless(setups.HAS_PROCESSES, "the servers of a onebox cannot be killed one by one")
class Failover(WithUsers):
    def test_filters_through_a_failover(self):
        """A query may fail while its server is dead, but must not return a wrong result."""

        def succeeds(condition):
            try:
                self.assertEqual(ages(session.query(self.users).where(condition)), MATCHES)
            except AerospikeError:
                return False
            return True

        setups.cluster("kill", "replica1")
        self.addCleanup(setups.cluster, "restart", "replica1")
        setups.wait_until("the failover", lambda: all(succeeds(condition) for condition in FILTERS.values()))


def load_tests(_loader, suites, _pattern):
    """Runs the failover last, because the SDK cannot finish a commit between dropping a dead server and learning the new leaders."""
    tests = [test for suite in suites for test in suite]
    return unittest.TestSuite(sorted(tests, key=lambda test: isinstance(test, Failover)))
