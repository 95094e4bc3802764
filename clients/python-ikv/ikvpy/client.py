"""Readers and writers of documents."""

import abc
import base64
import ctypes
import json
import os
import struct
import threading
import time
import weakref
from typing import Optional

from . import _follow
from .clientoptions import ClientOptions

_ABSENT = -1
_ROOM = 4096  # for values; longer ones are asked for again
_CATCH_UP_SECONDS = 5  # that a child's first read waits if it finds the copy without an updater


def _load():
    lib = ctypes.CDLL(_follow.library())
    lib.arion_copy_open.argtypes = [ctypes.c_char_p, ctypes.c_char_p, ctypes.c_size_t]
    lib.arion_copy_open.restype = ctypes.c_void_p
    lib.arion_copy_close.argtypes = [ctypes.c_void_p]
    lib.arion_copy_close.restype = None
    key = [ctypes.c_char_p, ctypes.c_size_t]
    lib.arion_copy_get.argtypes = [ctypes.c_void_p, *key, *key, ctypes.c_void_p, ctypes.c_size_t]
    lib.arion_copy_get.restype = ctypes.c_int64
    lib.arion_copy_multiget.argtypes = lib.arion_copy_get.argtypes
    lib.arion_copy_multiget.restype = ctypes.c_int64
    return lib


class _Room(threading.local):
    """Memory for the values that a thread reads."""

    def __init__(self):
        self.grow(_ROOM)

    def grow(self, size):
        self.size = size
        self.buffer = ctypes.create_string_buffer(size)


class _Copy:
    """An open copy. It is closed when nobody refers to it: a thread may still be reading."""

    def __init__(self, directory):
        self.lib = _load()
        self.room = _Room()
        why = ctypes.create_string_buffer(512)
        self.pointer = self.lib.arion_copy_open(os.fsencode(directory), why, len(why))
        if not self.pointer:
            raise RuntimeError(f"Cannot open IKV reader: {why.value.decode(errors='replace')}")

    def __del__(self):
        if self.pointer:
            self.lib.arion_copy_close(self.pointer)

    def ask(self, call, a, b):
        """Calls a function of the library that fills a buffer; None if there is no value."""
        room = self.room
        while True:
            n = call(self.pointer, a, len(a), b, len(b), room.buffer, room.size)
            if n == _ABSENT:
                return None
            if n <= room.size:
                return ctypes.string_at(room.buffer, n)
            room.grow(2 * n)


def _key(primary_key):
    if isinstance(primary_key, str):
        return primary_key.encode()
    if isinstance(primary_key, (bytes, bytearray)):
        return bytes(primary_key)
    raise TypeError(f"a primary key must be str, bytes or bytearray, not {type(primary_key).__name__}")


def _several(items):
    """The same, but for a text alone, which would be taken for its letters."""
    if isinstance(items, (str, bytes, bytearray)):
        raise TypeError(f"expected a list, not {type(items).__name__}")
    return items or ()


def _list(items):
    return b"".join(struct.pack("=I", len(item)) + item for item in items)


class IKVReader(abc.ABC):
    """Reads documents from a copy of the table on this machine. It may be used by several
    threads, and goes on in a child after fork. A subclass that stands in for it needs no options."""

    def __init__(self, client_options: Optional[ClientOptions] = None):
        self._config = {} if client_options is None else client_options.get_ikv_config()
        self._copy = None
        self._process = None
        self._owner = None
        self._directory = None
        self._keeper = None  # id of the process in which a thread runs _keep
        self._lock = threading.Lock()
        self._handover = threading.Lock()  # for changes of _process; _keep must not wait for _lock

    def startup(self):
        """Returns when the copy has caught up with the table."""
        with self._lock:
            if self._copy:
                self._adopt()
                return
            _readers.add(self)
            _follow.require(self._config, "account_id", "account_passkey", "store_name", "mount_directory")
            # Absolute: the process is started again, maybe when this one is elsewhere.
            directory = os.path.abspath(os.path.join(self._config["mount_directory"], self._config["store_name"]))
            process = _follow.start(self._config, directory)
            try:
                copy = _Copy(directory)
            except (OSError, RuntimeError):
                _follow.stop(process)
                raise
            self._process, self._owner, self._directory = process, os.getpid(), directory
            self._adopt()
            self._copy = copy

    def _adopt(self) -> None:
        """Starts the thread that keeps the updater running, unless this process has it. Threads do not
        survive fork. The caller holds the lock."""
        if self._keeper == os.getpid():
            return
        inherited, replaced = self._owner != os.getpid(), threading.Event()
        stale = inherited and _follow.lost(self._process, 0)
        args = (weakref.ref(self), self._process, self._directory, inherited, replaced)
        threading.Thread(target=_keep, args=args, daemon=True).start()
        if stale:
            replaced.wait(_CATCH_UP_SECONDS)
        self._keeper = os.getpid()

    def shutdown(self):
        """Ends following. The copy stays for the next startup."""
        with self._lock:
            if not self._copy:
                return
            with self._handover:
                process = self._process
                self._process = self._copy = self._keeper = None
            if self._owner == os.getpid():
                _follow.stop(process)
            else:
                _follow.forget(process)

    def _started(self):
        copy = self._copy
        if copy is None:
            raise RuntimeError("the reader is not started: call startup()")
        if self._keeper != os.getpid():
            with self._lock:
                if self._copy:
                    self._adopt()
        return copy

    def get_bytes_value(self, primary_key, field_name):
        """The value of a field, or None."""
        copy = self._started()
        return copy.ask(copy.lib.arion_copy_get, _key(primary_key), field_name.encode())

    def get_string_value(self, primary_key, field_name):
        """The value of a field as a text, or None."""
        value = self.get_bytes_value(primary_key, field_name)
        return None if value is None else value.decode()

    def multiget_bytes_values(self, bytes_primary_keys=[], str_primary_keys=[], field_names=[]):
        """An iterator over the values of all fields of the first key, the second, and so on;
        first come the keys that are bytes. None stands for what there is not."""
        keys = _list(_key(k) for keys in (bytes_primary_keys, str_primary_keys) for k in _several(keys))
        fields = _list(name.encode() for name in _several(field_names))
        copy = self._started()
        return _values(copy.ask(copy.lib.arion_copy_multiget, keys, fields))

    def multiget_string_values(self, bytes_primary_keys=[], str_primary_keys=[], field_names=[]):
        """The same, as texts."""
        values = self.multiget_bytes_values(bytes_primary_keys, str_primary_keys, field_names)
        return (None if value is None else value.decode() for value in values)


def _values(data):
    at = 0
    while at < len(data):
        (n,) = struct.unpack_from("=i", data, at)
        at += 4
        yield None if n == _ABSENT else data[at : at + n]
        at += max(n, 0)


def _keep(reader, process, directory, inherited: bool, replaced: threading.Event):
    """Starts the process again if it ends while the reader is in use. An inherited one is the parent's."""
    pause = 0 if inherited else 1
    while True:
        if inherited:
            ended = _follow.lost(process, 1)
        else:
            ended = process.wait() is not None
        me = reader()
        if me is None or me._process is not process:
            return
        config = me._config
        del me
        if not ended:
            continue
        time.sleep(pause)
        pause = 1
        try:
            process_next = _follow.start(config, directory)
        except (OSError, RuntimeError):
            continue  # the copy is as old as it is; the log has the reason
        if not _replace(reader(), process, process_next):
            _follow.stop(process_next)
            return
        _follow.forget(process)
        process, inherited = process_next, False
        replaced.set()


def _replace(reader: Optional[IKVReader], old: object, new: object) -> bool:
    """Gives a reader a new process, unless it has been shut down meanwhile."""
    if reader is None:
        return False
    with reader._handover:
        if reader._process is not old:
            return False
        reader._process, reader._owner = new, os.getpid()
        return True


_readers: "weakref.WeakSet[IKVReader]" = weakref.WeakSet()
_writers = weakref.WeakSet()


def _after_fork():
    for reader in list(_readers):
        reader._lock, reader._handover = threading.Lock(), threading.Lock()
    for writer in list(_writers):
        writer._lock = threading.Lock()
        if writer._process:
            _follow.forget(writer._process)
            writer._process = None


os.register_at_fork(after_in_child=_after_fork)


class IKVWriter(abc.ABC):
    """Writes documents. A call returns when the servers have stored it; what fails is a
    RuntimeError. It may be used by several threads, and in a child after fork. A subclass that
    stands in for it needs no options."""

    def __init__(self, client_options: Optional[ClientOptions] = None):
        self._config = None
        if client_options is not None:
            self._config = client_options.get_ikv_config()
            _follow.require(self._config, "account_id", "account_passkey", "store_name")
        self._started = False
        self._process = None
        self._lock = threading.Lock()
        _writers.add(self)

    def startup(self):
        """Makes the writer ready. It calls nobody."""
        self._started = True

    def shutdown(self):
        """Ends the writer."""
        with self._lock:
            self._started = False
            if self._process:
                _follow.stop(self._process)
                self._process = None

    def _do(self, what, document=None, names=()):
        order = {"do": what, "names": list(names)}
        if document is not None:
            order["document"] = {k: base64.b64encode(v).decode() for k, v in document.fields.items()}
        line = json.dumps(order).encode() + b"\n"
        with self._lock:
            if not self._started:
                raise RuntimeError("the writer is not started: call startup()")
            if self._config is None:
                raise RuntimeError("the writer has no options: create it with create_new_writer")
            if not self._process:
                self._process = _follow.start(self._config)
            try:
                answer = _follow.ask(self._process, line)
            except BaseException:  # an interrupt: the next call must not get the answer to this one
                process, self._process = self._process, None
                _follow.stop(process, 0)
                raise
            if not answer:
                _follow.stop(self._process)
                self._process = None
                raise RuntimeError("the writer process exited; the write may or may not have been applied")
        error = json.loads(answer).get("error")
        if error:
            raise RuntimeError(error)

    @staticmethod
    def _check(document):
        if document is None or len(document) == 0:
            raise ValueError("the document is empty")

    def upsert_fields(self, document):
        """Writes the fields of a document, all at once. Its other fields stay."""
        self._check(document)
        self._do("upsert", document)

    def delete_fields(self, document, fields_to_delete):
        """Deletes fields of a document, of which the primary key is enough."""
        self._check(document)
        if _several(fields_to_delete):
            self._do("delete_fields", document, fields_to_delete)

    def delete_document(self, document):
        """Deletes a document, of which the primary key is enough."""
        self._check(document)
        self._do("delete", document)

    def drop_fields_by_name(self, field_names):
        """Makes fields vanish from all documents. The primary key stays."""
        if _several(field_names):
            self._do("drop_fields", names=field_names)

    def drop_fields_by_name_prefix(self, field_name_prefixes):
        """Makes all fields vanish whose names begin so. The primary key stays."""
        if _several(field_name_prefixes):
            self._do("drop_prefixes", names=field_name_prefixes)

    def drop_all_fields(self):
        """Makes all documents vanish."""
        self._do("drop_all")
