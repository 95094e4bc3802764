"""Tests of ikvpy against a cluster that ARION_META names, with a table users whose primary key
is firstname. test/embedded runs them."""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from ikvpy import utils
from ikvpy.client import IKVReader, IKVWriter
from ikvpy.clientoptions import ClientOptionsBuilder
from ikvpy.document import IKVDocumentBuilder
from ikvpy.factory import create_new_reader, create_new_writer
from ikvpy.reader import IKVReaderImpl
from ikvpy.writer import IKVWriterImpl


def options():
    return (
        ClientOptionsBuilder()
        .with_store_name("users")
        .with_account_id("me")
        .with_account_passkey("secret")
        .with_mount_directory(os.environ["MOUNT"])
        .build()
    )


def document(name, **fields):
    b = IKVDocumentBuilder().put_string_field("firstname", name)
    for field, value in fields.items():
        b.put_string_field(field, value) if isinstance(value, str) else b.put_bytes_field(field, value)
    return b.build()


def eventually(condition, seconds=20):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise AssertionError("timed out waiting for the condition")
        time.sleep(0.01)


class Options(unittest.TestCase):
    def test_bad_input(self):
        b = ClientOptionsBuilder()
        self.assertRaises(TypeError, b.with_store_name, 1)
        self.assertRaises(ValueError, b.with_store_name, " ")
        self.assertRaises(ValueError, b.with_console_logging, "loud")
        self.assertRaises(ValueError, create_new_writer, ClientOptionsBuilder().build())
        self.assertRaises(ValueError, create_new_reader(ClientOptionsBuilder().build()).startup)
        d = IKVDocumentBuilder()
        self.assertRaises(TypeError, d.put_bytes_field, "a", bytearray(b"x"))
        self.assertRaises(TypeError, d.put_string_field, "a", b"x")
        self.assertRaises(ValueError, d.put_string_field, "a", " ")
        self.assertRaises(ValueError, d.put_bytes_field, "a", b"")
        self.assertEqual(len(d.build()), 0)


    def test_failing_start_with_console(self):
        """It is told, and leaves alone what the console is: a file here, with text in it."""
        with tempfile.NamedTemporaryFile() as there, tempfile.TemporaryFile() as console:
            code = (
                "from test_ikvpy import *; o = options(); o._config.update(console=True, mount_directory=%r)\n"
                "print('before', file=sys.stderr, flush=True)\n"
                "try: create_new_reader(o).startup()\n"
                "except RuntimeError: print('after', file=sys.stderr, flush=True)" % there.name
            )
            here = os.path.dirname(os.path.abspath(__file__))
            self.assertEqual(subprocess.run([sys.executable, "-c", code], stderr=console, cwd=here).returncode, 0)
            console.seek(0)
            said = console.read().decode()
            self.assertTrue(said.startswith("before\n") and said.endswith("after\n"), said)


class NamesOfIKV(unittest.TestCase):
    def test_documents(self) -> None:
        class Blob(bytes):
            pass

        builder = IKVDocumentBuilder().put_bytes_field("photo", Blob(b"x")).put_string_field("city", "Ulm")
        self.assertEqual(builder.fields, {"photo": b"x", "city": b"Ulm"})
        self.assertEqual(builder.build().len(), 2)

    def test_mount_directory_has_both_keywords(self) -> None:
        for keyword in "dir", "mount_directory":
            built = ClientOptionsBuilder().with_mount_directory(**{keyword: "/x"}).build()
            self.assertEqual(built.get_ikv_config()["mount_directory"], "/x")
        self.assertRaises(TypeError, ClientOptionsBuilder().with_mount_directory)
        self.assertRaises(TypeError, ClientOptionsBuilder().with_mount_directory, "/x", dir="/y")

    def test_stand_ins_need_no_options(self) -> None:
        class Reader(IKVReader):
            def get_bytes_value(self, primary_key: str, field_name: str) -> bytes:
                return b"fake"

        class Writer(IKVWriter):
            pass

        self.assertEqual(Reader().get_string_value("a", "b"), "fake")
        writer = Writer()
        writer.startup()
        self.assertRaisesRegex(RuntimeError, "no options", writer.drop_all_fields)

    def test_factory(self) -> None:
        self.assertIsInstance(create_new_reader(options()), IKVReaderImpl)
        self.assertIsInstance(create_new_writer(options()), IKVWriterImpl)
        self.assertRaises(TypeError, create_new_reader, None)
        self.assertRaises(TypeError, create_new_writer, None)

    def test_utils(self) -> None:
        packed = utils.concat_as_utf8_with_size_prefix([b"\xff"], ["\u00e4", ""])
        self.assertEqual(packed, b"\1\0\0\0\xff\2\0\0\0\xc3\xa4\0\0\0\0")
        texts = utils.unpack_size_prefixed_bytes_as_str(packed[5:] + b"\xff" * 4)
        self.assertEqual(list(texts), ["\u00e4", "", None])
        self.assertRaises(ValueError, list, utils.unpack_size_prefixed_bytes_as_bytes(packed[:7]))
        self.assertEqual([utils.compare_semver("1.10.0", v) for v in ("1.9.9", "1.10.0", "2.0.0")], [1, 0, -1])
        self.assertRaises(ValueError, utils.is_valid_str_or_raise, " ")
        self.assertRaises(TypeError, utils.is_valid_bytes_or_raise, "x")

    def test_failing_start_names_its_cause_with_console_logging(self) -> None:
        o = options()
        o._config.update(console=True, store_name="nosuch")
        self.assertRaisesRegex(RuntimeError, "cannot follow nosuch: .*table create nosuch --ikv", create_new_reader(o).startup)

    def test_log_level(self) -> None:
        for level, logs_calls in (("TRACE", True), ("info", False)):
            with tempfile.NamedTemporaryFile("r") as log:
                b = ClientOptionsBuilder().with_store_name("users").with_account_id("me").with_account_passkey("x")
                writer = create_new_writer(b.with_file_logging(level, log.name).build())
                writer.startup()
                writer.delete_document(document("nobody"))
                writer.shutdown()
                self.assertEqual("call " in log.read(), logs_calls)


class Daemons(unittest.TestCase):
    """A reader in a process whose parent has exited, and whose updater then ends."""

    def check(self, how: str) -> None:
        with tempfile.TemporaryDirectory() as mount:
            done = subprocess.run(
                [sys.executable, "-c", _DAEMON, how],
                cwd=os.path.dirname(os.path.abspath(__file__)),
                env={**os.environ, "MOUNT": mount},
                stdout=subprocess.PIPE,
                text=True,
                timeout=120,
            )
        self.assertEqual(done.stdout, "follows\n")

    def test_updater_is_killed_after_a_read(self) -> None:
        self.check("read")

    def test_updater_is_killed_before_the_first_read(self) -> None:
        self.check("idle")

    def test_all_files_are_closed(self) -> None:
        self.check("close")


_DAEMON = """
from test_ikvpy import *
how, reader = sys.argv[1], create_new_reader(options())
reader.startup()
parent, pipes = os.getpid(), [reader._process.stdin.fileno(), reader._process.stdout.fileno()]
if os.fork():
    os._exit(0)
eventually(lambda: os.getppid() != parent)
if how == "close":
    for pipe in pipes:
        os.dup2(1, pipe)  # closes it, and gives its number to another file
if how == "read":
    reader.get_string_value(how, "turn")
writer = create_new_writer(options())
writer.startup()
for turn in "12":
    if (how, turn) != ("close", "1"):
        os.kill(reader._process.pid, signal.SIGKILL)
    writer.upsert_fields(document(how, turn=turn))
    eventually(lambda: reader.get_string_value(how, "turn") == turn and reader._owner == os.getpid())
reader.shutdown()
writer.shutdown()
if how == "close":
    for pipe in pipes:
        os.fstat(pipe)  # is still open
print("follows")
"""


class Documents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.writer, cls.reader = create_new_writer(options()), create_new_reader(options())
        cls.writer.startup()
        cls.reader.startup()
        cls.reader.startup()  # may be repeated

    @classmethod
    def tearDownClass(cls):
        cls.writer.shutdown()
        cls.reader.shutdown()
        cls.reader.shutdown()

    def see(self, key, field, value):
        eventually(lambda: self.reader.get_string_value(key, field) == value)

    def test_upsert_and_delete(self):
        self.assertRaises(ValueError, self.writer.upsert_fields, None)
        self.assertRaises(ValueError, self.writer.upsert_fields, IKVDocumentBuilder().build())
        with self.assertRaisesRegex(RuntimeError, "primary key"):
            self.writer.upsert_fields(IKVDocumentBuilder().put_string_field("city", "x").build())
        self.writer.upsert_fields(document("dan", city="Köln", long="x" * 100_000))
        self.writer.upsert_fields(document("dan", age="8"))
        self.see("dan", "age", "8")
        self.assertEqual(self.reader.get_string_value(b"dan", "city"), "Köln")
        self.assertEqual(len(self.reader.get_bytes_value(bytearray(b"dan"), "long")), 100_000)
        self.assertRaises(TypeError, self.reader.get_bytes_value, 1, "city")
        self.writer.delete_fields(document("dan"), ["city", "firstname"])
        self.see("dan", "city", None)
        self.assertEqual(self.reader.get_string_value("dan", "age"), "8")
        self.writer.delete_document(document("dan"))
        self.see("dan", "age", None)

    def test_a_text_is_no_list(self):
        self.assertRaises(TypeError, self.writer.delete_fields, document("lea"), "city")
        self.assertRaises(TypeError, self.writer.drop_fields_by_name, "city")
        self.assertRaises(TypeError, self.writer.drop_fields_by_name_prefix, "city")
        self.assertRaises(TypeError, self.reader.multiget_string_values, str_primary_keys="lea", field_names=["city"])
        self.assertRaises(TypeError, self.reader.multiget_string_values, str_primary_keys=["lea"], field_names="city")

    def test_interrupted_call(self):
        """The next call gets its own answer."""

        def interrupt(*_):
            raise KeyboardInterrupt

        before = signal.signal(signal.SIGALRM, interrupt)
        self.writer.upsert_fields(document("max"))
        process = self.writer._process
        process.send_signal(signal.SIGSTOP)
        signal.setitimer(signal.ITIMER_REAL, 0.05)
        try:
            with self.assertRaises(KeyboardInterrupt):
                self.writer.upsert_fields(document("max"))
        finally:
            signal.signal(signal.SIGALRM, before)
            process.send_signal(signal.SIGCONT)
        with self.assertRaisesRegex(RuntimeError, "primary key"):
            self.writer.upsert_fields(IKVDocumentBuilder().put_string_field("city", "x").build())

    def test_multiget(self):
        self.writer.upsert_fields(document("eve", a="1", b="2"))
        self.writer.upsert_fields(document("fay", a="3", b="4"))
        self.see("fay", "b", "4")
        got = self.reader.multiget_string_values(bytes_primary_keys=[b"fay"], str_primary_keys=["eve", "none"], field_names=["b", "a"])
        self.assertEqual(list(got), ["4", "3", "2", "1", None, None])
        self.assertEqual(list(self.reader.multiget_bytes_values(str_primary_keys=["eve"])), [])

    def test_drops(self):
        self.writer.upsert_fields(document("gus", tmp_a="1", tmp_b="2", rest="3"))
        self.writer.drop_fields_by_name(["rest", "firstname"])
        self.writer.drop_fields_by_name_prefix(["tmp_"])
        self.writer.drop_fields_by_name([])
        self.writer.upsert_fields(document("gus", rest="4"))
        self.see("gus", "rest", "4")
        self.assertIsNone(self.reader.get_string_value("gus", "tmp_a"))
        self.assertEqual(self.reader.get_string_value("gus", "firstname"), "gus")

    def test_drop_of_the_empty_name_and_prefix(self) -> None:
        self.writer.upsert_fields(document("oda", city="Hof"))
        self.writer.drop_fields_by_name([""])
        self.writer.upsert_fields(document("oda", age="9"))
        self.see("oda", "age", "9")
        self.assertEqual(self.reader.get_string_value("oda", "city"), "Hof")
        self.writer.drop_fields_by_name_prefix([""])
        self.see("oda", "city", None)
        self.assertIsNone(self.reader.get_string_value("oda", "age"))
        self.assertEqual(self.reader.get_string_value("oda", "firstname"), "oda")

    def test_threads(self):
        self.writer.upsert_fields(document("hal", city="Bonn"))
        self.see("hal", "city", "Bonn")
        wrong = []

        def read():
            for _ in range(20_000):
                if self.reader.get_string_value("hal", "city") != "Bonn":
                    wrong.append(1)

        threads = [threading.Thread(target=read) for _ in range(4)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        self.assertEqual(wrong, [])

    def test_fork(self):
        self.writer.upsert_fields(document("ida", city="Ulm"))
        self.see("ida", "city", "Ulm")
        child = os.fork()
        if child == 0:
            status = 1
            try:
                assert self.reader.get_string_value("ida", "city") == "Ulm"
                self.writer.upsert_fields(document("ida", city="Jena"))
                eventually(lambda: self.reader.get_string_value("ida", "city") == "Jena")
                self.writer.shutdown()
                self.reader.shutdown()
                status = 0
            finally:
                os._exit(status)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        self.see("ida", "city", "Jena")
        self.writer.upsert_fields(document("ida", city="Kiel"))
        self.see("ida", "city", "Kiel")

    def test_takes_over(self):
        """A second process reads the same copy, and keeps it when the first one has ended."""
        other = subprocess.Popen(
            [sys.executable, "-c", _OTHER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=os.environ
        )
        self.assertEqual(other.stdout.readline(), "reads\n")
        self.reader.shutdown()
        self.writer.upsert_fields(document("jan", city="Graz"))
        other.stdin.write("go\n")
        other.stdin.flush()
        self.assertEqual(other.stdout.readline(), "Graz\n")
        self.reader.startup()
        self.see("jan", "city", "Graz")
        other.stdin.close()
        self.assertEqual(other.wait(), 0)
        other.stdout.close()

    def test_directory_is_removed(self):
        """The copy begins anew, and readers go on with it, in other places as well."""
        self.writer.upsert_fields(document("nat", city="Genf"))
        self.see("nat", "city", "Genf")
        directory = os.path.join(os.environ["MOUNT"], "users")
        before = os.getcwd()
        os.chdir("/")
        try:
            shutil.rmtree(directory)
            self.assertEqual(self.reader.get_string_value("nat", "city"), "Genf")
            eventually(lambda: os.path.exists(os.path.join(directory, "current")))
            self.reader._process.send_signal(signal.SIGKILL)
            self.writer.upsert_fields(document("nat", city="Bern"))
            self.see("nat", "city", "Bern")
        finally:
            os.chdir(before)

    def test_process_is_killed(self):
        self.reader._process.send_signal(signal.SIGKILL)
        self.writer._do("upsert", document("kim"))
        self.writer._process.send_signal(signal.SIGKILL)
        self.writer._process.wait()
        with self.assertRaisesRegex(RuntimeError, "may or may not have been applied"):
            self.writer.upsert_fields(document("kim", city="Linz"))
        self.writer.upsert_fields(document("kim", city="Graz"))
        self.see("kim", "city", "Graz")


_OTHER = """
import sys, time
sys.path.insert(0, %r)
from test_ikvpy import create_new_reader, eventually, options
reader = create_new_reader(options())
reader.startup()
print("reads", flush=True)
sys.stdin.readline()
eventually(lambda: reader.get_string_value("jan", "city") == "Graz")
print("Graz", flush=True)
sys.stdin.read()
reader.shutdown()
""" % os.path.dirname(os.path.abspath(__file__))


if __name__ == "__main__":
    unittest.main()
