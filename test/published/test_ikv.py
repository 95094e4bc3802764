"""Arion's package for programs that were written for IKV."""

import tempfile
import unittest

import setups
from ikvpy.clientoptions import ClientOptionsBuilder
from ikvpy.document import IKVDocumentBuilder
from ikvpy.factory import create_new_reader, create_new_writer


class Calls(unittest.TestCase):
    def start(self, client):
        client.startup()
        self.addCleanup(client.shutdown)
        return client

    def test_reader_follows_the_writer(self):
        store = setups.unique("users")
        setups.arion("table", "create", store, "--ikv", "name")
        options = ClientOptionsBuilder().with_store_name(store).with_account_id(setups.USER).with_account_passkey(setups.PASSWORD)
        options.with_mount_directory(self.enterContext(tempfile.TemporaryDirectory()))
        if setups.SECURED:
            options.with_certificate(setups.CA)
        ada = IKVDocumentBuilder().put_string_field("name", "Ada").put_string_field("city", "London").build()

        writer = self.start(create_new_writer(options.build()))
        writer.upsert_fields(ada)
        reader = self.start(create_new_reader(options.build()))
        self.assertEqual(reader.get_string_value("Ada", "city"), "London")
        writer.delete_document(ada)
        setups.wait_until("the delete", lambda: reader.get_string_value("Ada", "city") is None)
