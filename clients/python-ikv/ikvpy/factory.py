"""Makes readers and writers."""

from .client import IKVReader, IKVWriter
from .reader import IKVReaderImpl
from .writer import IKVWriterImpl


def create_new_writer(client_options) -> IKVWriter:
    """Makes an IKVWriter. Its startup() comes next."""
    return IKVWriterImpl(client_options)


def create_new_reader(client_options) -> IKVReader:
    """Makes an IKVReader. Its startup() comes next."""
    return IKVReaderImpl(client_options)
