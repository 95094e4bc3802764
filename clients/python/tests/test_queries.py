import multiprocessing
import tracemalloc
from typing import Any

import pytest

import arion
from arion import Table


def fill(table: Table, count: int, **more: str) -> Table:
    batch = table.batch()
    for n in range(count):
        batch.set(f"h{n % 10}", f"{n:05}", {"n": n, "odd": n % 2, "tags": [f"t{n % 3}"], **more})
    batch.execute()
    return table


def numbers(records: arion.Query | arion.Page) -> list[int]:
    return [record["n"] for record in records]


def test_ranges_and_scans(arion_table: Table) -> None:
    t = fill(arion_table, 1200)
    assert numbers(t.range("h3", sort_key_below="00040", reverse=True, limit=3)) == [33, 23, 13]
    assert numbers(t.query("n > ?", 1000, hash_key="h3", sort_key_suffix="13")) == [1013, 1113]
    assert t.range("h3").count() == 120
    assert sorted(n for part in t.scan().split(7) for n in numbers(part)) == sorted(numbers(t.scan())) == [*range(1200)]
    two = t.range("h0", limit=2)
    assert numbers(two.page(two.page().cursor)) == [20, 30]
    t.delete_range("h0", sort_key_from="00010")
    t.delete_range("h1", everything=True)
    assert t.scan().count() == 961


def test_a_missing_argument_never_selects_everything(arion_table: Table) -> None:
    t = fill(arion_table, 1)
    for call in [
        lambda: t.range(None),
        lambda: t.scan(hashkey="h"),
        lambda: t.scan(limit=0),
        lambda: t.scan().delete(),
        lambda: t.scan(limit=1).delete(),
        lambda: t.query("", scan=True, limit=1).delete(),
        lambda: t.query("n = 0", scan=True, hash_key_prefix="", limit=1).delete(),
        lambda: t.query("", scan=True).count(),
        lambda: t.query(None, scan=True).count(),
        lambda: t.range("h0", sort_key_below="").count(),
        lambda: t.delete_range("h0"),
        lambda: t.delete_range("h0", everything=None),
        lambda: t.delete_range("h0", everything=""),
        lambda: t.delete_range("h0", sort_key_prefix=""),
        lambda: t.query("n = 0", scan=True, hash_key_prefix="").delete(),
    ]:
        with pytest.raises((TypeError, arion.InvalidArgument)):
            call()
    assert t.scan().count() == 1


def test_a_scan_holds_only_a_page(arion_table: Table) -> None:
    t = fill(arion_table, 300, text="x" * 100_000)
    tracemalloc.start()
    size = sum(len(record.raw) for record in t.scan())
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert size > 30e6 and peak < 10e6


def test_order_aggregates_and_changes(arion_table: Table) -> None:
    t = fill(arion_table, 30)
    tagged = t.query("tags[*] = ?", "t1", order_by="n desc")
    with pytest.raises(arion.NoIndex):
        tagged.count()
    t.create_index("by_tag", "tags[*]", "n")
    assert numbers(tagged) == list(range(28, 0, -3))
    assert tagged.explain()["index"] == tagged.page().index == "by_tag"
    assert t.scan().aggregate("sum(n)", "sum(tags)", group_by="odd") == [
        ([0], [210, None], [0, 15]),
        ([1], [225, None], [0, 15]),
    ]
    assert t.scan().aggregate("sum(2 * n)", group_by="odd", having="sum(n) > ?", having_args=[210]) == [
        ([1], [450], [0])
    ]
    reports = []
    assert tagged.update("n += ?", 100, progress=reports.append) == reports[-1] == arion.Tally(changed=10)
    assert numbers(tagged) == list(range(128, 100, -3))
    with pytest.raises(arion.PartialError) as caught:
        tagged.update("tags += 1")
    assert caught.value.result == arion.Tally(failed=10)
    assert tagged.delete().changed == 10 and t.scan().count() == 20


def test_a_cursor_works_on_servers_without_a_replica(arion_client: arion.Client, arion_servers: list[str]) -> None:
    arion_client.create_table("small", partitions=2, replicas=1)
    fill(arion_client.table("small"), 1)
    arion_client.table("small").set("h0", "last", {"n": 1})
    ranges = [arion.connect(server).table("small").range("h0", limit=1) for server in arion_servers]
    [cursor] = {query.page().cursor for query in ranges}
    assert [numbers(query.page(cursor)) for query in ranges] == [[1]] * 3


def test_parts_and_records_travel_between_processes(arion_table: Table) -> None:
    parts = fill(arion_table, 30).scan().split(3)
    with multiprocessing.get_context("fork").Pool(2) as pool:
        records = sum(pool.map(list, parts), [])
    assert sorted(numbers(records)) == [*range(30)]
    assert "n" in records[0] and "m" not in records[0]


def test_a_change_with_a_limit_follows_the_order(arion_table: Table) -> None:
    t = fill(arion_table, 10)
    top = t.query("odd = ?", 1, scan=True, order_by="n desc", limit=2)
    projection = t.query("odd = ?", 1, scan=True, order_by="n desc", fields="n", limit=2)
    assert projection.update("n -= ?", 10) == top.delete() == arion.Tally(changed=2)
    assert sorted(numbers(t.query("odd = 1", scan=True))) == [-3, -1, 1]
    assert t.query("odd = 2", scan=True, limit=2).delete() == arion.Tally()
    with pytest.raises(arion.PartialError) as caught:
        top.update("tags += 1")
    assert caught.value.result == arion.Tally(failed=2)
    t.set("", "s", {"n": 100, "odd": 1})
    with pytest.raises(arion.InvalidArgument, match="without a limit"):
        top.delete()
    assert t.scan().count() == 9


@pytest.mark.parametrize("options", [{"fields": "note"}, {"fields": ["note"], "limit": 1}])
def test_a_delete_of_a_projection_is_refused(arion_table: Table, options: dict[str, Any]) -> None:
    arion_table.set("h", "s", {"n": 1, "note": "x"})
    query = arion_table.query("n = 1", scan=True, **options)
    for _ in "before a read", "after a read":
        with pytest.raises(arion.InvalidArgument, match="whole records"):
            query.delete()
        assert [record.value for record in query] == [{"note": "x"}]
    assert query.update("remove note").changed == 1
    assert arion_table.get("h", "s") == {"n": 1}


@pytest.mark.parametrize("options", [{}, {"fields": None}, {"fields": []}, {"keys_only": True}])
def test_a_delete_without_fields_removes_whole_records(arion_table: Table, options: dict[str, Any]) -> None:
    arion_table.set("h", "s", {"n": 1, "note": "x"})
    assert arion_table.query("n = 1", scan=True, **options).delete().changed == 1
    assert arion_table.get("h", "s") is None
