from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

import arion
from arion import Table


def test_create_ttl_leaves_an_existing_expiry(arion_table: Table) -> None:
    arion_table.set("h", "put", 1, create_ttl=timedelta(hours=1))
    arion_table.incr("h", "incr", create_ttl=3600)
    arion_table.set("h", "put", 2, create_ttl=60)
    arion_table.batch().incr("h", "incr", create_ttl=60).execute()
    for sort_key in "put", "incr":
        record = arion_table.get_record("h", sort_key)
        assert record is not None and record.value == 2
        assert record.ttl is not None and 1800 < record.ttl <= 3600


@pytest.mark.parametrize(
    "write",
    [
        lambda t: t.set("h", "owner", 1, ttl="never"),
        lambda t: t.incr("h", "owner", ttl="never"),
        lambda t: t.expire("h", "owner", "never"),
        lambda t: t.update("h", "owner", "remove $expires"),
        lambda t: t.update("new", "owner", "n = 1", create=True, create_ttl="never"),
        lambda t: t.transact(lambda tx: tx.claim("h", "1", permanent=True)),
    ],
)
def test_permanent_writes(arion_table: Table, write: Callable[[Table], object]) -> None:
    arion_table.set("h", "owner", 1, ttl=3600)
    write(arion_table)
    record = arion_table.get_record("new", "owner") or arion_table.get_record("h", "owner")
    assert record is not None and record.ttl is None


@pytest.mark.parametrize("options", [{}, {"limit": 5}])
def test_updates_by_filter_compute_fields_and_expiries(arion_table: Table, options: dict[str, Any]) -> None:
    arion_table.set("h", "1", {"a": 3, "at": datetime(2101, 1, 1, tzinfo=UTC)})
    arion_table.set("h", "2", {"a": 4, "at": "never"})
    query = arion_table.query("exists(a)", hash_key="h", **options)
    assert query.update("half = a / 2, $expires = time(at) + ? rename a to b", timedelta(days=1)).changed == 2
    assert [record.value for record in arion_table.range("h", fields=["b", "half", "$expires"])] == [
        {"b": 3, "half": 1.5, "$expires": "2101-01-02T00:00:00.000000000Z"},
        {"b": 4, "half": 2},
    ]
    arion_table.update("h", "1", "$expires -= ?", timedelta(hours=1))
    assert arion_table.query("$expires = ?", datetime(2101, 1, 1, 23, tzinfo=UTC), hash_key="h").count() == 1


def test_other_text_is_no_ttl(arion_table: Table) -> None:
    with pytest.raises(arion.InvalidArgument, match="never"):
        arion_table.set("h", "s", 1, ttl="1h")  # type: ignore[arg-type]
