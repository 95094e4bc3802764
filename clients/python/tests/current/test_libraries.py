"""The client with the libraries that its users have."""

import asyncio
import json
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from enum import Enum, IntEnum
from typing import Any
from uuid import UUID

import numpy
import pandas
import polars
import pydantic
import pytest
import uvloop
from fastapi.encoders import jsonable_encoder

import arion

AT = datetime(2031, 3, 25, 14, 30, tzinfo=UTC)


class Size(Enum):
    SMALL = "s"


class Order(pydantic.BaseModel, strict=True, extra="forbid"):
    at: datetime
    total: Decimal
    id: UUID = UUID(int=1)
    size: Size = Size.SMALL
    unit_count: int = pydantic.Field(0, alias="unitCount")


class Details(pydantic.BaseModel):
    orders: dict[UUID, Order]
    times: set[datetime]
    wait: timedelta
    url: pydantic.HttpUrl
    data: bytes
    extra: dict[str, Any]


@dataclass
class Wrapper:
    details: Details


def test_the_tests_run_on_uvloop():
    async def running_loop():
        return asyncio.get_running_loop()

    assert isinstance(asyncio.run(running_loop()), uvloop.Loop)


def test_filters_and_updates_work_on_models(arion_client, arion_table):
    orders = arion_client.table(arion_table.name, arion.model_codec(Order))
    order = Order(at=AT, total=Decimal("19.99"), unitCount=3)
    orders.set("h", "s", order)
    assert orders.get("h", "s") == order
    assert [orders.query(f"at {test} ?", AT, hash_key="h").count() for test in ("=", "<=", ">")] == [1, 1, 0]
    assert orders.query("total > 5", hash_key="h").aggregate("sum(total)")[0].values == [Decimal("19.99")]
    assert orders.update("h", "s", "total += 1").total == Decimal("20.99")
    arion_table.set("h", "plain", order)
    assert orders.get("h", "plain") == order
    arion_table.set("h", "s", {})
    with pytest.raises(arion.DecodeError, match="Field required"):
        orders.get("h", "s")


def test_a_model_comes_back_whole():
    order = Order(at=AT, total=Decimal("12345678901234567890.10"))
    details = Details(
        orders={order.id: order}, times={AT}, wait=90, url="http://localhost/", data=b"a", extra={"x": 0.1}
    )
    for value in details, Wrapper(details):
        codec = arion.model_codec(type(value))
        assert codec.encode(value).count(b'"2031-03-25T14:30:00.000000000Z"') == 2
        assert repr(codec.decode(codec.encode(value))).replace("TzInfo(0)", "datetime.timezone.utc") == repr(value)


def test_a_secret_is_not_stored_as_asterisks():
    with pytest.raises(TypeError, match="SecretStr"):
        arion.JSON.encode(pydantic.create_model("Login", password=pydantic.SecretStr)(password="x"))


def test_values_of_numpy_and_pandas():
    time = pandas.Timestamp("2031-03-25T15:30:00.123456789+01:00")
    values = [numpy.uint64(2**64 - 1), numpy.float32(0.1), numpy.True_, {numpy.int8(1): numpy.arange(2)}, time]
    assert arion.JSON.encode(values) == b'[18446744073709551615,0.1,true,{"1":[0,1]},"2031-03-25T14:30:00.123456789Z"]'
    for wrong in numpy.float32("nan"), numpy.datetime64(1, "ns"), numpy.timedelta64(1, "ns"), pandas.NaT, pandas.NA:
        with pytest.raises((TypeError, arion.InvalidArgument), match="cannot encode .* as JSON"):
            arion.JSON.encode(wrong)


def test_libraries_do_not_see_the_codec(arion_table):
    arion_table.set("h", "s", {"n": 1})
    query = arion_table.range("h", limit=numpy.int64(5))
    fields = ["hash_key", "sort_key", "raw", "version", "ttl"]
    assert list(jsonable_encoder(query.page())["records"][0]) == fields
    assert list(json.loads(pydantic.TypeAdapter(arion.Record).dump_json(query.page().records[0]))) == fields
    assert list(pandas.DataFrame(query).columns) == polars.DataFrame(query).columns == fields


@pytest.mark.parametrize("method", ["to_pandas", "to_polars"])
def test_frames(method, arion_client, arion_table):
    def frame(query, **options):
        return getattr(query, method)(**options)

    t = arion_client.table(arion_table.name, arion.DECIMAL_JSON)
    batch = t.batch()
    for i in range(1001):
        batch.set("h", f"{i:04}", {"n": 1})
    batch.set("h", "last", {"n": Decimal("0.125"), "late": "x"}).set("other", "s", 7).execute()
    whole = frame(t.range("h"))
    assert list(whole.columns) == ["hash_key", "sort_key", "n", "late"]
    assert (len(whole), whole["n"].sum(), whole["late"][1001]) == (1002, Decimal("1001.125"), "x")
    assert frame(arion_table.range("h"))["n"].sum() == 1001.125
    assert frame(t.range("h", limit=3, fields="n"), keys=False).shape == (3, 1)
    assert list(frame(t.range("other"))["value"]) == [7]
    assert frame(t.range("other", keys_only=True)).shape == (1, 2)
    assert frame(t.range("missing")).shape == (0, 2)
    t.set("other", "s", {"sort_key": "different"})
    with pytest.raises(arion.InvalidArgument, match="keys=False"):
        frame(t.range("other"))

    orders = arion_client.table(t.name, arion.model_codec(Order))
    orders.set("model", "s", Order(at=AT, total=Decimal("19.99")))
    typed = frame(orders.range("model"))
    assert [typed[name][0] for name in ("at", "total", "size")] == [AT, Decimal("19.99"), "s"]


@pytest.mark.parametrize("method", ["to_pandas", "to_polars"])
def test_an_empty_frame_has_the_columns_of_its_model(method, arion_client, arion_table):
    class Aliased(Order, serialize_by_alias=True):
        note: str = pydantic.Field("", exclude=True)

    def frame(model, hash_key="missing", **options):
        table = arion_client.table(arion_table.name, arion.model_codec(model))
        return getattr(table.range(hash_key, **options), method)()

    keys = ["hash_key", "sort_key"]
    for model in Order, Aliased:
        arion_table.set("h", "s", model(at=AT, total=Decimal(1)))
        assert list(frame(model).columns) == list(frame(model, "h").columns)
    assert list(frame(Order)["total"]) == []
    assert list(frame(Order, fields=["at", "total"]).columns) == [*keys, "at", "total"]
    assert list(frame(Order, keys_only=True).columns) == keys
    for fields in None, "details.wait":
        assert list(frame(Wrapper, fields=fields).columns) == [*keys, "details"]


def test_polars_takes_lists_of_integers_and_fractions(arion_client, arion_table):
    arion_table.set("h", "1", {"a": [1], "b": [{"x": 1}, {"x": 2.5}], "c": [1]})
    arion_table.set("h", "2", {"a": [1, 2.5], "b": [], "c": [2]})
    frame = arion_table.range("h").to_polars(keys=False)
    assert frame.to_dicts() == [record.value for record in arion_table.range("h")]
    assert (frame["a"].dtype, frame["c"].dtype) == (polars.List(polars.Float64), polars.List(polars.Int64))
    decimals = arion_client.table(arion_table.name, arion.DECIMAL_JSON).range("h").to_polars()
    assert decimals["a"].to_list() == [[1], [1, Decimal("2.5")]]
    arion_table.set("h", "3", {"mixed": [1, {"x": 1}]})
    with pytest.raises(TypeError):
        arion_table.range("h").to_polars()


def test_pandas_keeps_large_integers_exact(arion_table):
    large = 2**53 + 1
    arion_table.set("h", "1", {"null": large, "absent": -large, "fraction": large, "whole": large, "small": 1})
    arion_table.set("h", "2", {"null": None, "fraction": 0.5, "whole": 1})
    frame = arion_table.range("h").to_pandas()
    assert (list(frame["null"]), list(frame["absent"])) == ([large, None], [-large, None])
    assert list(frame["fraction"]) == [large, 0.5]
    assert (frame["whole"].dtype, frame["small"].dtype) == ("int64", "float64")


def test_an_int_enum_can_be_the_key_of_a_dict():
    level = IntEnum("Level", {"LOW": 1})
    model = pydantic.create_model("Counts", counts=dict[level, int])
    codec, value = arion.model_codec(model), model(counts={level.LOW: 2})
    assert codec.decode(codec.encode(value)) == value
