"""The Python client for Arion. `connect` returns a blocking client, and `aio.connect` an asyncio client.

    orders = arion.connect(["127.0.0.1:34801"]).table("orders")
    orders.set("customer:17", "order/1042", {"status": "open", "total": 250})
"""

from . import aio
from ._blocking import Batch, Client, Query, Table, Transaction, connect
from ._feed import Change, ChangePage
from ._models import model_codec
from ._query import Group, Page, Tally
from ._values import ALL_DECIMAL_JSON, BYTES, DECIMAL_JSON, JSON, TEXT, TTL, Codec, Duration, Key, Record
from .errors import (
    AlreadyExists,
    ArionError,
    ChangesLost,
    ConditionFailed,
    Conflict,
    DecodeError,
    Denied,
    DiskFull,
    GroupNotFound,
    IndexNotReady,
    InvalidArgument,
    NoIndex,
    NotSupported,
    OtherCluster,
    PartialError,
    RecordNotFound,
    TableNotFound,
    TableReplaced,
    TooLarge,
    Unavailable,
    UnknownOutcome,
    WrongType,
)

__version__ = "1.4.0"

__all__ = [
    "ALL_DECIMAL_JSON",
    "AlreadyExists",
    "ArionError",
    "BYTES",
    "Batch",
    "Change",
    "ChangePage",
    "ChangesLost",
    "Client",
    "Codec",
    "ConditionFailed",
    "Conflict",
    "DECIMAL_JSON",
    "DecodeError",
    "Denied",
    "DiskFull",
    "Duration",
    "Group",
    "GroupNotFound",
    "IndexNotReady",
    "InvalidArgument",
    "JSON",
    "Key",
    "NoIndex",
    "NotSupported",
    "Page",
    "OtherCluster",
    "PartialError",
    "Query",
    "Record",
    "RecordNotFound",
    "TEXT",
    "TTL",
    "Table",
    "TableNotFound",
    "TableReplaced",
    "Tally",
    "TooLarge",
    "Transaction",
    "Unavailable",
    "UnknownOutcome",
    "WrongType",
    "aio",
    "connect",
    "model_codec",
]
