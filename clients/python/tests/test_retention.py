from collections.abc import Callable
from datetime import timedelta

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
def test_permanent_write_is_applied_or_names_the_release_level(
    arion_table: Table, write: Callable[[Table], object]
) -> None:
    arion_table.set("h", "owner", 1, ttl=3600)
    try:
        write(arion_table)
    except arion.NotSupported as error:
        assert "cluster finalize" in str(error)
        record = arion_table.get_record("h", "owner")
        assert record is not None and record.ttl is not None
    else:
        record = arion_table.get_record("new", "owner") or arion_table.get_record("h", "owner")
        assert record is not None and record.ttl is None


def test_other_text_is_no_ttl(arion_table: Table) -> None:
    with pytest.raises(arion.InvalidArgument, match="never"):
        arion_table.set("h", "s", 1, ttl="1h")  # type: ignore[arg-type]
