"""Turns records into the columns of a data frame."""

from collections.abc import Iterable
from datetime import date
from decimal import Decimal
from enum import Enum
from typing import Any

from ._json import map_leaves, simplify
from ._values import Object, Record
from .errors import InvalidArgument


def _cell(value: Any) -> Any:
    """Take models apart, but keep the types that data frames support, such as times and decimals."""
    if value is None or (isinstance(value, str | bytes | int | float | Decimal | date) and not isinstance(value, Enum)):
        return value
    try:
        simpler = simplify(value)
    except TypeError:  # It comes from the program's own codec.
        return value
    return map_leaves(simpler, _cell)


def row_of(record: Record, keys: bool) -> Object:
    """Return a record's keys and the fields of its document. Any other value goes into the column `value`."""
    row: Object = {"hash_key": record.hash_key, "sort_key": record.sort_key} if keys else {}
    if record.raw is None:
        return row
    value = map_leaves(record.value, _cell)
    fields = value if isinstance(value, dict) else {"value": value}
    for name, key in row.items():
        if fields.get(name, key) != key:
            raise InvalidArgument(f"a document's field {name} differs from its record's key; give keys=False")
    return row | fields


def column_names(rows: Iterable[Object], keys: bool) -> list[str]:
    """Return the names that occur in any row, in order of appearance. An empty frame still has its keys."""
    names = dict.fromkeys(("hash_key", "sort_key") if keys else ())
    for row in rows:
        names |= dict.fromkeys(row)
    return list(names)
