"""Converts records to pandas and Polars data frames."""

import re
from collections.abc import Iterable, Sequence
from datetime import date
from decimal import Decimal
from enum import Enum
from typing import Any

from ._json import map_leaves, simplify
from ._values import Object, Record
from .errors import InvalidArgument

# A float represents every integer up to this magnitude exactly.
_MAX_EXACT_INTEGER = 2**53


def _cell(value: Any) -> Any:
    """Convert models to dicts, but keep the types that data frames support natively, such as times and decimals."""
    if value is None or (isinstance(value, str | bytes | int | float | Decimal | date) and not isinstance(value, Enum)):
        return value
    try:
        simpler = simplify(value)
    except TypeError:  # An unknown type, produced by a user-defined codec.
        return value
    return map_leaves(simpler, _cell)


def row_of(record: Record, keys: bool) -> Object:
    """Return a row with a record's keys and document fields. A non-document value goes in the column `value`."""
    row: Object = {"hash_key": record.hash_key, "sort_key": record.sort_key} if keys else {}
    if record.raw is None:
        return row
    value = map_leaves(record.value, _cell)
    fields = value if isinstance(value, dict) else {"value": value}
    for name, key in row.items():
        if fields.get(name, key) != key:
            raise InvalidArgument(f"the document's field {name} differs from the record's key; pass keys=False")
    return row | fields


def column_names(rows: Iterable[Object], keys: bool) -> list[str]:
    """Return all column names in order of first appearance. With `keys`, even an empty frame has the key
    columns.
    """
    names = dict.fromkeys(("hash_key", "sort_key") if keys else ())
    for row in rows:
        names |= dict.fromkeys(row)
    return list(names)


def selected_names(names: Iterable[str], paths: Sequence[str] | None) -> list[str]:
    """Return the names that are the first component of one of `paths`, or all names if there are no paths."""
    return [name for name in names if not paths or any(re.match(rf"\W*{re.escape(name)}\b", path) for path in paths)]


def pandas_frame(pandas: Any, rows: list[Object], names: list[str]) -> Any:
    """Return a DataFrame that preserves large integers.

    By default, pandas converts integers to floats if their column also contains a null or a fraction.
    """
    frame = pandas.DataFrame(rows, columns=names)
    for name in frame.select_dtypes("float").columns:
        cells = [row.get(name) for row in rows]
        if any(isinstance(cell, int) and abs(cell) > _MAX_EXACT_INTEGER for cell in cells):
            frame[name] = pandas.Series(cells, dtype=object)
    return frame


def polars_frame(polars: Any, rows: list[Object], names: list[str]) -> Any:
    """Return a DataFrame whose column types are inferred from all rows, not just Polars's default of the first 100."""
    try:
        return polars.DataFrame(rows, schema=names, infer_schema_length=None)
    # Polars rejects [1, 2.5]. strict=False would accept it, but also turns other values into nulls.
    except TypeError:
        return polars.DataFrame(_widen_integers(rows), schema=names, infer_schema_length=None)


def _widen_integers(rows: list[Object]) -> Any:
    """Convert integers to float or Decimal in every field, at any depth, that also contains values of that type."""
    fractions: dict[tuple[object, ...], type] = {}

    def widen(value: Any, path: tuple[object, ...]) -> Any:
        if isinstance(value, dict):
            return {name: widen(item, (*path, name)) for name, item in value.items()}
        if isinstance(value, list):
            return [widen(item, path) for item in value]
        if isinstance(value, float | Decimal):
            fractions[path] = type(value)
        return fractions.get(path, int)(value) if type(value) is int else value

    widen(rows, ())  # The first pass only fills `fractions`.
    return widen(rows, ())
