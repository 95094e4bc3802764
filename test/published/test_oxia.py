"""The package oxia."""

import unittest

import oxia
import setups


class Calls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.namespace = setups.unique("jobs")
        setups.arion("table", "create", cls.namespace, "--model", "ordered", "--partition_count", "4")
        cls.client = cls.enterClassContext(cls.connect())

    @classmethod
    def connect(cls):
        return oxia.Client(f"{setups.HOST}:{setups.PORT}", namespace=cls.namespace)

    def test_conditional_write_and_list(self):
        _, version = self.client.put("/jobs/7", b"waiting")
        self.client.put("/jobs/7", b"running", expected_version_id=version.version_id())
        with self.assertRaises(oxia.ex.UnexpectedVersionId):
            self.client.put("/jobs/7", b"lost", expected_version_id=version.version_id())
        self.client.put("/jobs/8", b"waiting")
        self.assertEqual(self.client.get("/jobs/7")[1], b"running")
        self.assertEqual(self.client.list("/jobs/", "/jobs//"), ["/jobs/7", "/jobs/8"])

    def test_sequence_with_fewer_deltas(self):
        self.client.put("q", b"", partition_key="q", sequence_keys_deltas=[1, 5])
        key, _ = self.client.put("q", b"", partition_key="q", sequence_keys_deltas=[1])
        self.assertEqual(key, f"q-{2:020}-{5:020}")

    def test_ephemeral_record_ends_with_its_client(self):
        notifications = self.client.get_notifications()
        with self.connect() as owner:
            owner.put("/hosts/1", b"up", ephemeral=True)
        seen = [next(notifications) for _ in range(2)]
        self.assertEqual(
            [(n.notification_type(), n.key()) for n in seen],
            [(oxia.NotificationType.KEY_CREATED, "/hosts/1"), (oxia.NotificationType.KEY_DELETED, "/hosts/1")],
        )
