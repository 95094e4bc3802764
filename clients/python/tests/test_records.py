from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import pytest

import arion
from arion import Client, Table, Transaction


def test_versions_ttls_and_counters(arion_table: Table) -> None:
    t = arion_table
    assert t.get("h", "s") is None and t.get("h", "s", 7) == 7 and t.get_record("h", "s") is None
    version = t.set("h", "s", {"a": None}, ttl=timedelta(days=1), if_version=0)
    record = t.get_record("h", "s")
    assert (record.value, record.version) == ({"a": None}, version) and 86000 < record.ttl <= 86400
    for wrong in 0, version + 1:
        with pytest.raises(arion.ConditionFailed):
            t.set("h", "s", 1, if_version=wrong)
    with pytest.raises(arion.WrongType):
        t.incr("h", "s")
    with pytest.raises(arion.InvalidArgument):
        t.expire("h", "s", 0)
    t.expire("h", "s", None)
    assert t.get_record("h", "s").ttl is None
    t.delete("h", "s")
    with pytest.raises(arion.RecordNotFound):
        t.expire("h", "s", 5)
    assert t.incr("h", "s", 2**62 + 1) == t.get("h", "s") == 2**62 + 1


def test_any_bytes_are_keys_and_values(arion_client: Client, arion_table: Table) -> None:
    t = arion_client.table(arion_table.name, arion.BYTES)
    keys = [b"", b"..", b"a/b+c &=;%#?\r\n", "ü".encode(), bytes(range(256))]
    for key in keys:
        t.set(key, key, key)
        assert t.multi_get(key, [key, "missing"]) == {key: key}
        assert [record.value for record in t.range(key)] == [key]
    assert sorted(t.get(record.hash_key, record.sort_key) for record in t.scan()) == sorted(keys)
    with pytest.raises(arion.DecodeError, match="BYTES"):
        arion_table.get("..", "..")
    for wrong in 5, "text", None:
        with pytest.raises(TypeError):
            t.set("h", "s", wrong)


def test_documents_are_exact(arion_client: Client, arion_table: Table) -> None:
    t = arion_client.table(arion_table.name, arion.DECIMAL_JSON)
    time = datetime(2030, 1, 1, 9, tzinfo=timezone(timedelta(hours=2)))
    t.set("h", "s", {"sum": Decimal("1234567890123456.789"), "more": [0.5, Decimal(1)], "at": time})
    assert t.update("h", "s", "sum += ?", Decimal("0.002"), where="at = ?", where_args=[time]) == {
        "sum": Decimal("1234567890123456.791"),
        "more": [0.5, 1],
        "at": "2030-01-01T07:00:00.000000000Z",
    }
    for wrong in float("nan"), Decimal("inf"), datetime(2030, 1, 1), b"bytes":
        with pytest.raises((ValueError, TypeError)):
            t.set("h", "s", wrong)
    with pytest.raises(arion.RecordNotFound):
        t.update("h", "new", "n += 1")
    assert t.update("h", "new", "n += 1", create=True) == {"n": 1}


def test_failed_operations_of_a_batch_raise(arion_table: Table) -> None:
    batch = arion_table.batch()
    for i in range(1500):
        batch.incr(str(i), "n", i)
    with pytest.raises(arion.PartialError, match="1 of 1503") as caught:
        batch.update("h", "missing", "n = 1").get("h", "missing").get("7", "n").execute()
    *sums, failed, missing, found = caught.value.result
    assert (sums, type(failed), missing, found) == (list(range(1500)), arion.RecordNotFound, None, 7)
    assert batch.execute() == []


def test_transactions_of_several_threads(arion_table: Table) -> None:
    def move(tx: Transaction) -> None:
        a, b = tx.get("a", "n", 0), tx.get("b", "n", 0)
        assert a + b == 0  # A run whose reads do not fit together is repeated.
        tx.set("a", "n", a - 1).set("b", "n", b + 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(arion_table.transact, [move] * 20))
    assert arion_table.transact(lambda tx: (tx.get("a", "n"), tx.get("b", "n"))) == (-20, 20)


def test_a_failed_transaction_writes_nothing(arion_table: Table) -> None:
    t = arion_table
    t.transact(lambda tx: tx.claim("email:a", "ada"))
    t.transact(lambda tx: tx.release("email:a", "bob"))
    for error, step in {
        arion.AlreadyExists: lambda tx: tx.claim("email:a", "bob"),
        arion.ConditionFailed: lambda tx: tx.require("h", "other", "n = ?", 1),
        ZeroDivisionError: lambda tx: 1 / tx.get("h", "s"),
    }.items():
        with pytest.raises(error):
            t.transact(lambda tx, step=step: step(tx.set("h", "s", 0)))
    assert t.get("h", "s") is None
    t.transact(lambda tx: tx.set("h", "s", {}).update("h", "s", "n += 1"))
    assert t.get("h", "s") == {"n": 1}


def test_tables_indexes_and_groups(arion_client: Client, arion_table: Table) -> None:
    db, t = arion_client, arion_table
    db.create_table(t.name)
    assert [table["replicas"] for table in db.tables() if table["name"] == t.name] == [1]
    t.create_index("i", "n")
    assert t.indexes() == [{"name": "i", "paths": ["n"], "ready": True, "percent": 100}]
    t.create_group("g")
    t.reset_group("g", "oldest")
    assert [group["name"] for group in t.groups()] == ["g"]
    for error, call in [
        (arion.AlreadyExists, lambda: db.create_table(t.name, replicas=3)),
        (arion.AlreadyExists, lambda: t.create_index("i", "other")),
        (arion.InvalidArgument, lambda: t.create_index("j", "a b")),
        (arion.InvalidArgument, lambda: db.create_table("bad", settings={"default_ttl": "soon"})),
        (arion.NoIndex, lambda: t.drop_index("j")),
        (arion.TableNotFound, lambda: db.drop_table("missing")),
        (arion.TableNotFound, lambda: db.table("missing").get("h", "s")),
    ]:
        with pytest.raises(error):
            call()
    t.drop_index("i")
    t.delete_group("g")
    assert t.indexes() == t.groups() == []


def test_settings_take_durations(arion_servers: list[str]) -> None:
    db = arion.connect(arion_servers, tls=None, token=None)
    for day in "1d", timedelta(days=1), 86400:
        db.create_table("daily", replicas=1, settings={"default_ttl": day, "changes.keep": day})
    [settings] = [table["settings"] for table in db.tables() if table["name"] == "daily"]
    assert settings["default_ttl"] == settings["changes.keep"] == "86400"
    with pytest.raises(arion.InvalidArgument, match="default_ttl"):
        db.create_table("never", settings={"default_ttl": "soon"})


def test_a_whole_sum_can_stay_a_decimal(arion_client: Client, arion_table: Table) -> None:
    t = arion_client.table(arion_table.name, arion.ALL_DECIMAL_JSON)
    t.set("h", "s", {"price": Decimal("19.99")})
    assert repr(t.update("h", "s", "price += 0.01")["price"]) == "Decimal('20')"
    assert repr(t.scan().aggregate("sum(price)")[0].values) == "[Decimal('20')]"


def test_an_update_says_that_it_was_applied_before_its_codec_failed(arion_client: Client, arion_table: Table) -> None:
    with pytest.raises(arion.DecodeError, match="was applied") as caught:
        arion_client.table(arion_table.name, arion.Codec(bytes, int)).update("h", "s", "n = 1", create=True)
    assert caught.value.applied and arion_table.get("h", "s") == {"n": 1}


def test_a_condition_sees_the_earlier_writes_of_its_transaction(arion_table: Table) -> None:
    def buy(tx: arion.Transaction) -> None:
        for n in 4, 3:
            tx.update("p", "s", "stock -= ?", n, where="stock >= ?", where_args=[n])

    arion_table.set("p", "s", {"stock": 5})
    with pytest.raises(arion.ConditionFailed):
        arion_table.transact(buy)
    arion_table.transact(lambda tx: buy(tx.incr("other", "n").update("p", "s", "stock += 2")))
    assert arion_table.get("p", "s") == {"stock": 0}


def test_an_update_sees_that_its_transaction_deleted_the_record(arion_table: Table) -> None:
    arion_table.set("h", "s", {"n": 5})
    with pytest.raises(arion.ConditionFailed):
        arion_table.transact(lambda tx: tx.delete("h", "s").update("h", "s", "n += 1"))
    assert arion_table.get("h", "s") == {"n": 5}
    arion_table.transact(lambda tx: tx.delete("h", "s").update("h", "s", "n += 1", create=True))
    assert arion_table.get("h", "s") == {"n": 1}
