from datetime import UTC, datetime, timedelta, timezone

import pytest

import arion
from arion import Table

TIMES = {
    "1": "2031-03-02T11:00:00+02:00",
    "2": "2031-03-02 10:00:00",
    "3": "2031-03-02T10:00:00.5Z",
    "4": "2031-03-02T06:30:00-05:00",
}


@pytest.fixture
def readings(arion_table: Table) -> Table:
    for sort_key, at in TIMES.items():
        arion_table.set("a", sort_key, {"at": at})
    arion_table.set("b", "1", {})
    return arion_table


def test_datetime_bound_compares_instants(readings: Table) -> None:
    bound = datetime(2031, 3, 2, 11, tzinfo=timezone(timedelta(hours=1)))
    found = [record.sort_key for record in readings.query("at >= ?", bound, hash_key="a", order_by="at desc")]
    assert found == ["4", "3", "2"]


def test_timedelta_is_a_duration_in_a_filter(readings: Table) -> None:
    found = readings.query("time(at) + ? >= ?", timedelta(hours=1), "2031-03-02T11:00:00Z", hash_key="a")
    assert [record.sort_key for record in found] == ["2", "3", "4"]


def test_hourly_buckets_and_newest_records(readings: Table) -> None:
    newest = readings.scan(first_per_hash_key=True, reverse=True)
    assert sorted((record.hash_key, record.sort_key) for record in newest) == [("a", "4"), ("b", "1")]
    hours = readings.range("a").aggregate("count(*)", group_by='time(at, "hour")')
    assert [(datetime.fromisoformat(group.keys[0]), group.values[0]) for group in hours] == [
        (datetime(2031, 3, 2, hour, tzinfo=UTC), count) for hour, count in [(9, 1), (10, 2), (11, 1)]
    ]


def test_first_records_cannot_be_changed(readings: Table) -> None:
    with pytest.raises(arion.InvalidArgument, match="first_per_hash_key"):
        readings.query("exists(at)", first_per_hash_key=True, limit=1).delete()
