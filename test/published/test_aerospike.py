"""The package aerospike, which is built on Aerospike's C client."""

import time
import unittest

import aerospike
import setups
from aerospike import predicates
from aerospike_helpers import expressions
from aerospike_helpers.operations import expression_operations, list_operations, operations

TIMEOUT_MS = setups.TIMEOUT * 1000


def setUpModule():
    global client, config
    patient = {"total_timeout": TIMEOUT_MS}
    policies = {kind: patient for kind in ("read", "write", "operate", "remove", "batch", "batch_parent_write")}
    policies.update(info={"timeout": TIMEOUT_MS}, admin={"timeout": TIMEOUT_MS}, login_timeout_ms=TIMEOUT_MS)
    config = {"hosts": [(setups.HOST, setups.PORT)], "connect_timeout": TIMEOUT_MS, "policies": policies}
    if setups.SECURED:
        config.update(
            hosts=[(setups.HOST, setups.PORT, setups.TLS_NAME)],
            tls={"enable": True, "cafile": setups.CA},
            user=setups.USER,
            password=setups.PASSWORD,
        )
    client = aerospike.client(config)
    unittest.addModuleCleanup(client.close)


class Calls(unittest.TestCase):
    def setUp(self):
        self.set = setups.unique("set")

    def key(self, name):
        return "test", self.set, name

    def bins(self, name):
        return client.get(self.key(name))[2]

    def exists(self, name):
        return client.exists(self.key(name))[1] is not None

    def run_job(self, ops, policy):
        query = client.query("test", self.set)
        query.add_ops(ops)
        job = query.execute_background(policy)
        setups.wait_until("the job", lambda: client.job_info(job, aerospike.JOB_QUERY)["status"] == aerospike.JOB_STATUS_COMPLETED)

    def test_records_and_batches(self):
        for n in range(20):
            client.put(self.key(n), {"n": n, "tags": ["a", {"b": 1.5}]})
        self.assertEqual(self.bins(7), {"n": 7, "tags": ["a", {"b": 1.5}]})
        with self.assertRaises(aerospike.exception.RecordExistsError):
            client.put(self.key(7), {"n": 0}, policy={"exists": aerospike.POLICY_EXISTS_CREATE})
        keys = [self.key(n) for n in range(20)]
        client.batch_operate(keys, [operations.increment("n", 100)])
        self.assertEqual([row.record[2]["n"] for row in client.batch_read(keys).batch_records], list(range(100, 120)))

    def test_query_by_index(self):
        for n in range(20):
            client.put(self.key(n), {"n": n})
        if hasattr(client, "index_single_value_create"):
            client.index_single_value_create("test", self.set, "n", aerospike.INDEX_INTEGER, self.set)
        else:  # release 15
            client.index_integer_create("test", self.set, "n", self.set)
        query = client.query("test", self.set)
        query.where(predicates.between("n", 5, 8))
        self.assertEqual(sorted(bins["n"] for _, _, bins in query.results()), [5, 6, 7, 8])

    def test_job_obeys_replace(self):
        client.put(self.key(1), {"n": 1})
        self.run_job([operations.write("z", 1)], {"exists": aerospike.POLICY_EXISTS_REPLACE})
        self.assertEqual(self.bins(1), {"z": 1})

    def test_job_ignores_create_only(self):
        client.put(self.key(1), {"n": 1})
        self.run_job([operations.write("z", 1)], {"exists": aerospike.POLICY_EXISTS_CREATE})
        self.assertEqual(self.bins(1), {"n": 1, "z": 1})

    def test_truncation_spares_the_given_time(self):
        client.put(self.key("old"), {"n": 1})
        time.sleep(0.01)  # into a later millisecond
        client.put(self.key("new"), {"n": 1})
        read_time = expression_operations.expression_read("written", expressions.LastUpdateTime().compile())
        client.truncate("test", self.set, client.operate(self.key("new"), [read_time])[2]["written"])
        setups.wait_until("the truncation", lambda: not self.exists("old"))
        self.assertTrue(self.exists("new"))

    def test_ordered_list_matches_in_the_order_of_the_request(self):
        ordered = {"list_order": aerospike.LIST_ORDERED}
        client.operate(self.key(1), [list_operations.list_append_items("prices", [10, 20, 30, 40], ordered)])
        find = list_operations.list_get_by_value_list("prices", [40, 10, 30], aerospike.LIST_RETURN_INDEX)
        self.assertEqual(client.operate(self.key(1), [find])[2], {"prices": [3, 0, 2]})

    def test_record_lives_for_its_whole_ttl(self):
        written = {}
        for n in range(4):  # at different fractions of a second
            written[n] = time.monotonic()
            client.put(self.key(n), {"n": n}, meta={"ttl": 1}, policy={"ttl": 1})  # release 15 reads the first, 20 the second
            time.sleep(0.2)

        def all_expired():
            for n in [n for n in written if not self.exists(n)]:
                self.assertGreaterEqual(time.monotonic() - written.pop(n), 1)
            return not written

        setups.wait_until("the records to expire", all_expired)

    def test_set_index_is_reported(self):
        client.put(self.key(1), {"n": 1})
        for _, answer in client.info_all(f"set-config:context=namespace;id=test;set={self.set};enable-index=true").values():
            self.assertEqual(answer.split()[-1].lower(), "ok")
        setups.wait_until("enable-index", lambda: "enable-index=true" in client.info_random_node("sets/test/" + self.set))

    if setups.SECURED:

        def test_client_continues_after_changing_its_password(self):
            user = setups.unique("user")
            client.admin_create_user(user, "old", ["read-write"])
            login = {**config, "user": user, "password": "old"}
            rotating = aerospike.client(login)
            self.addCleanup(rotating.close)
            keys = [self.key(key) for key in range(30)]  # on every server
            for key in keys:
                rotating.put(key, {"n": 1})
            rotating.admin_change_password(user, "new")
            for key in keys:
                try:
                    rotating.put(key, {"n": 2})
                except aerospike.exception.AerospikeError as error:
                    self.assertEqual(error.code, 66, "only a new connection may fail, because its session has expired")
            client.admin_set_password(user, "reset")
            setups.wait_until("the old password to end", lambda: self.is_locked_out(rotating))

        def is_locked_out(self, other):
            try:
                other.get(self.key(0))
            except aerospike.exception.AerospikeError:
                return True
            return False

        def test_one_quota_is_set_alone(self):
            role = setups.unique("role")
            client.admin_create_role(role, [{"code": aerospike.PRIV_READ}], write_quota=100)
            client.admin_set_quotas(role, read_quota=250)
            setups.wait_until("the quota", lambda: client.admin_get_role(role)["read_quota"] == 250)
            self.assertEqual(client.admin_get_role(role)["write_quota"], 100)
