import dataclasses
import pickle
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum
from typing import Any, Literal, NewType
from uuid import UUID

import pytest

import arion

ID = UUID(int=1)
AT = datetime(2031, 3, 25, 14, 30, tzinfo=UTC)
Cents = NewType("Cents", int)


class Size(Enum):
    SMALL = 1
    LARGE = 2


@dataclass(frozen=True)
class Line:
    price: Decimal
    size: Size


@dataclass
class Order:
    id: UUID
    at: datetime
    total: Decimal
    lines: list[Line] = field(default_factory=list)
    due: date | None = None
    stock: dict[Size, dict[int, Cents]] = field(default_factory=dict)
    pair: tuple[float, Literal["a"]] = (0.1, "a")
    extra: Any = None
    parent: "Order | None" = None
    label: str = field(init=False, default="")


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (ID, f'"{ID}"'),
        ([date(2031, 3, 25), AT], '["2031-03-25","2031-03-25T14:30:00.000000000Z"]'),
        (Size.LARGE, "2"),
        ([Line(Decimal("19.90"), Size.SMALL)], '[{"price":19.90,"size":1}]'),
        ({ID: 1, Size.SMALL: 2, date(2031, 3, 25): 3}, f'{{"{ID}":1,"1":2,"2031-03-25":3}}'),
        ({"a": Decimal(1), 2: 0.5, None: (True,), False: "é"}, '{"a":1,"2":0.5,"null":[true],"false":"é"}'),
    ],
)
def test_common_values(value, text):
    assert arion.JSON.encode(value).decode() == text


@pytest.mark.parametrize("value", [Line, {1}, [Decimal(1), b""], {(1, 2): 3}, arion.Record("h", "s", b"1", 1, None)])
def test_other_values_are_refused(value):
    with pytest.raises(TypeError, match="JSON"):
        arion.JSON.encode(value)


def test_a_dataclass_comes_back_whole():
    codec = pickle.loads(pickle.dumps(arion.model_codec(Order)))
    order = Order(ID, AT, Decimal("12345678901234567890.10"), [Line(Decimal(20), Size.LARGE)], date(2031, 4, 1))
    order.stock, order.extra, order.label = {Size.SMALL: {7: Cents(5)}}, {"x": [0.1, "y"]}, "set later"
    order.parent = Order(ID, AT, Decimal("19.99"))
    assert repr(codec.decode(codec.encode(order))) == repr(order)
    with pytest.raises(TypeError, match="stores Order, not dict"):
        codec.encode({})


@pytest.mark.parametrize("hint", [set[int], bytes, Line | Order, str | datetime, list[complex]])
def test_a_field_that_cannot_be_read_back_is_refused(hint):
    with pytest.raises(TypeError, match="model_codec cannot decode"):
        arion.model_codec(dataclasses.make_dataclass("Model", [("x", hint)]))


def test_filters_and_updates_work_on_dataclasses(arion_client, arion_table):
    orders = arion_client.table(arion_table.name, arion.model_codec(Order))
    orders.set("h", "s", Order(ID, AT, Decimal("19.99")))
    filters = "at = ?", "at <= ?", "at > ?"
    assert [orders.query(where, AT, hash_key="h").count() for where in filters] == [1, 1, 0]
    assert orders.query("id = ? and total > 5", ID, hash_key="h").aggregate("sum(total)")[0].values == [
        Decimal("19.99")
    ]
    assert orders.update("h", "s", "total += 1, unknown = 1") == Order(ID, AT, Decimal("20.99"))
    arion_table.update("h", "s", 'total = "much"')
    with pytest.raises(arion.DecodeError, match="Order.total cannot be 'much'"):
        orders.get("h", "s")


class Rejected(Exception):
    def __init__(self, *, reason):
        self.reason = reason


def reject(raw):
    raise Rejected(reason=raw)


def test_any_failure_of_a_codec_is_a_decode_error(arion_client, arion_table):
    t = arion_client.table(arion_table.name, arion.Codec(arion.JSON.encode, lambda raw: Line(**arion.JSON.decode(raw))))
    t.set("h", "s", {"other": 1})
    with pytest.raises(arion.PartialError) as partial:
        t.batch().incr("h", "n").get("h", "s").execute()
    total, failure = partial.value.result
    assert total == 1 and isinstance(failure, arion.DecodeError)
    with pytest.raises(TypeError) as caught:  # A program can still catch its codec's own type.
        t.update("h", "s", "other += 1")
    for error in caught.value, pickle.loads(pickle.dumps(caught.value)):
        assert isinstance(error, arion.DecodeError) and isinstance(error, TypeError) and error.applied
    with pytest.raises(Rejected, match="the codec cannot decode the value") as rejected:
        arion_client.table(t.name, arion.Codec(bytes, reject)).get("h", "n")
    assert rejected.value.reason == b"1"


def test_the_codec_is_no_field():
    record = arion.Record("h", "s", b'{"n":0.1}', 7, None, arion.DECIMAL_JSON)
    change = arion.Change("1", "put", "h", "s", {"value": '{"n":0.1}'}, _codec=arion.DECIMAL_JSON)
    assert dataclasses.astuple(record) == ("h", "s", b'{"n":0.1}', 7, None)
    assert list(dataclasses.asdict(change)) == ["id", "kind", "hash_key", "sort_key", "details"]
    for each in record, change:
        for copy in pickle.loads(pickle.dumps(each)), dataclasses.replace(each, sort_key="t"):
            assert copy.value == {"n": Decimal("0.1")}
    assert dict(record) == record.value


def test_none_is_absent_for_reads_but_refused_for_changes(arion_table):
    t = arion_table
    t.set("h", "s", {"n": 1})
    for name in arion._query.Selection.__annotations__.keys() - {"hash_key"}:
        query = t.query("n = 1", hash_key="h", **{name: None})
        assert [record.sort_key for record in query] == ["s"] and query.count() == 1
        if name not in arion._query.SHAPING:
            for refused in query, query.split(1)[0]:
                with pytest.raises(arion.InvalidArgument, match=f"{name} is None"):
                    refused.delete()
                with pytest.raises(arion.InvalidArgument, match=f"{name} is None"):
                    refused.update("n = 2")
    with pytest.raises(arion.InvalidArgument, match="order_by is None"):
        t.query("n = 1", hash_key="h", limit=1, order_by=None).delete()
    with pytest.raises(TypeError):
        t.scan(hash_key=None)
    assert t.changes(limit=None).changes == []
    assert t.query("n = 1", hash_key="h", order_by=None).delete().changed == 1


def test_reprs_show_no_login():
    db = arion.connect("https://127.0.0.1:1", token="secret")
    assert repr(db) == "<Client of 127.0.0.1:1>"
    assert repr(db.table("a b")) == "<Table 'a b' on 127.0.0.1:1>"
    assert repr(db.table("t").range("h", limit=2)) == "<Query of 't', limit=2, hash_key='h'>"


def test_a_codec_may_raise_an_error_of_the_client(arion_client, arion_table):
    decoded = []

    def follow_reference(raw):
        decoded.append(raw)
        error = arion.Unavailable("the table of blobs is unavailable")
        error.code = "unavailable"
        raise error

    arion_table.set("h", "s", 1)
    table = arion_client.table(arion_table.name, arion.Codec(bytes, follow_reference))
    with pytest.raises(arion.Unavailable) as single:
        table.get("h", "s")
    assert single.value.code == "unavailable"
    with pytest.raises(arion.PartialError) as partial:
        table.batch().get("h", "s").incr("h", "n").execute()
    assert isinstance(partial.value.result[0], arion.DecodeError)
    assert partial.value.result[1] == 1
    assert len(decoded) == 2  # The batch was not sent again.
