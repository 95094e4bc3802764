"""Input for the type checkers; it never runs. They must report exactly the lines that end in `# mistake`."""

from dataclasses import dataclass
from typing import Any, assert_type

import arion


@dataclass
class Order:
    total: int


def encode(order: Order) -> bytes:
    return b"%d" % order.total


def decode(raw: bytes) -> Order:
    return Order(int(raw))


def decode_text(raw: bytes) -> str:
    return raw.decode()


def typed_reads(db: arion.Client) -> None:
    orders = db.table("orders", arion.model_codec(Order))
    assert_type(orders, arion.Table[Order])
    assert_type(db.table("orders", arion.Codec(encode, decode)), arion.Table[Order])
    print(orders.update("a", "b", "total += 1").total)
    print(orders.update("a", "b", "total += 1").totl)  # mistake
    assert_type(orders.multi_get("a", ["b"])["b"], Order)
    assert_type(orders.range("a", limit=None, sort_key_prefix=None).page().records[0].value, Order)
    for record in orders.scan().split(2)[0]:
        assert_type(record.value, Order)
    if found := orders.get_record("a", "b"):
        assert_type(found.value, Order)
    print(orders.get("a", "b").total)
    print(orders.get("a", "b").totl)  # mistake
    orders.transact(lambda tx: tx.get("a", "b").total)
    orders.transact(lambda tx: tx.get("a", "b").totl)  # mistake
    orders.consume("g", lambda change: change.value.total)
    orders.consume("g", lambda change: change.value.totl)  # mistake
    print(orders.changes().changes[0].old_value.totl)  # mistake
    orders.set("a", "b", {"total": 1})  # mistake
    orders.batch().set("a", "b", 1)  # mistake
    arion.Codec(encode, decode_text)  # mistake


async def awaited_reads(db: arion.aio.Client) -> Order:
    orders = db.table("orders", arion.model_codec(Order))
    async for record in orders.scan():
        assert_type(record.value, Order)
    print((await orders.get("a", "b")).totl)  # mistake
    return await orders.get("a", "b") or Order(0)


def untyped_reads(db: arion.Client, bare: arion.Table, query: arion.Query, page: arion.Page) -> list[arion.Record]:
    table = db.table("t")
    assert_type(table.get("a", "b"), Any)
    table.get("a")  # mistake
    table.multi_get("a")  # mistake
    print(table.get("a", "b")["total"] + bare.get("a", "b", 0) + table.update("a", "b", "n = 1")["n"])
    print(db.table("t", arion.DECIMAL_JSON).get("a", "b")["total"], [record.value["n"] for record in query])
    return [*page, *db.table("t", arion.TEXT).scan()]


def handle(change: arion.Change) -> None:
    print(change.value["n"])


def text_and_bytes(db: arion.Client) -> bytes:
    texts, blobs = db.table("t", arion.TEXT), db.table("t", arion.BYTES)
    print(texts.get("a", "b").upper(), texts.get("a", "b", None), blobs.get("a", "b").decode())
    texts.consume("g", handle)
    texts.set("a", "b", b"bytes")  # mistake
    blobs.set("a", "b", bytearray(1))
    blobs.batch().set("a", "b", memoryview(b""))
    blobs.set("a", "b", "text")  # mistake
    blobs.batch().set("a", "b", 1)  # mistake
    blobs.transact(lambda tx: tx.set("a", "b", "text"))  # mistake
    assert_type(blobs, arion.Table[bytes | bytearray | memoryview])
    stored: bytes = blobs.get("a", "b", b"")
    return stored


def annotated_buffers(blobs: arion.Table[bytes | bytearray | memoryview]) -> None:
    assert_type(blobs.set("a", "b", b""), int)
    print(blobs.get("a", "b").decode(), blobs.update("a", "b", "n = 1").decode())
    print(blobs.multi_get("a", ["b"])["b"].decode(), [record.value.decode() for record in blobs.scan()])
    blobs.transact(lambda tx: tx.get("a", "b").decode())
    blobs.consume("g", lambda change: change.value.decode() + change.old_value.decode())
    blobs.get("a")  # mistake
    if record := blobs.get_record("a", "b"):
        record.value = record.value.strip()


async def awaited_buffers(blobs: arion.aio.Table[bytes | bytearray | memoryview], bare: arion.aio.Table) -> None:
    print((await blobs.get("a", "b")).decode(), (await blobs.multi_get("a", ["b"]))["b"].decode())
    print(blobs.get("a", "b").decode())  # mistake
    print(bare.get("a", "b")["total"])  # mistake
