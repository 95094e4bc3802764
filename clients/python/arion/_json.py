"""Encodes Python values as JSON. Documents and query parameters use the same encoding so that they compare
equal.
"""

import dataclasses
import json
import sys
from collections.abc import Callable
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum
from functools import lru_cache
from typing import Any
from uuid import UUID

from .errors import InvalidArgument

_HINTS: dict[type, str] = {bytes: "; to store bytes, use db.table(name, arion.BYTES)", set: "; use a list"}


class Envelope:
    """Base class of Record and Change. The encoder rejects them, because the caller meant to store their value."""


def _time_text(time: datetime) -> str:
    """Format a time like Go's typed.TimeKey, so that the strings sort chronologically."""
    if time != time:
        raise InvalidArgument(f"cannot encode {time} as JSON; use None for a missing time")  # pandas.NaT
    if time.utcoffset() is None:
        raise InvalidArgument(f"the datetime {time} has no time zone")
    nanoseconds = getattr(time, "nanosecond", 0)  # pandas.Timestamp
    return time.astimezone(UTC).replace(tzinfo=None).isoformat(timespec="microseconds") + f"{nanoseconds:03d}Z"


def is_pydantic(cls: object) -> bool:
    """Return whether a class is a pydantic 2 model or dataclass."""
    return hasattr(cls, "__pydantic_validator__") and "pydantic" in sys.modules


@lru_cache(maxsize=256)
def pydantic_adapter(cls: type) -> Any:
    return sys.modules["pydantic"].TypeAdapter(cls)


def map_leaves(value: Any, convert: Callable[[Any], Any]) -> Any:
    """Copy nested dicts, lists and tuples, applying `convert` to every other value in them."""
    if isinstance(value, dict):
        return {name: map_leaves(item, convert) for name, item in value.items()}
    if isinstance(value, list | tuple):
        return [map_leaves(item, convert) for item in value]
    return convert(value)


def _dump_pydantic(model: Any) -> Any:
    """Return a model's fields. Times and decimals are left as objects, because pydantic would format them
    differently.
    """
    config = getattr(model, "model_config", {})

    def convert(value: Any) -> Any:
        if value is None or isinstance(value, str | int | float | Decimal | date):
            return value
        if isinstance(value, set | frozenset):
            return map_leaves(list(value), convert)
        if hasattr(value, "get_secret_value"):
            raise TypeError(f"a {type(value).__name__} would be stored as asterisks; add a serializer to its field")
        return sys.modules["pydantic_core"].to_jsonable_python(value, bytes_mode=config.get("ser_json_bytes", "utf8"))

    cls: type = type(model)
    return map_leaves(pydantic_adapter(cls).dump_python(model, round_trip=True), convert)


def simplify(value: Any) -> Any:
    """Convert a value that the json module rejects to a simpler type, or raise TypeError.

    The result may need further conversion.
    """
    if isinstance(value, datetime):
        return _time_text(value)
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, Envelope):
        raise TypeError(f"cannot encode {type(value).__name__} as JSON; pass its value instead")
    if is_pydantic(type(value)):
        return _dump_pydantic(value)
    if dataclasses.is_dataclass(type(value)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    numpy = sys.modules.get("numpy")
    if numpy and type(value) is numpy.ndarray:
        return list(value) if value.ndim else value[()]
    if numpy and isinstance(value, numpy.generic):
        if value.dtype.kind in "biu":
            return value.item()
        if value.dtype.kind == "f":
            return Decimal(str(value))  # item() would widen a float32 of 0.1 to 0.10000000149011612.
    raise TypeError(f"cannot encode {type(value).__name__} as JSON{_HINTS.get(type(value), '')}")


class _HasDecimal(Exception):
    """Raised to switch to the slow encoder, because the json module cannot write a Decimal without rounding it."""


def _default(value: object) -> Any:
    if isinstance(value, Decimal):
        raise _HasDecimal
    return simplify(value)


_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_default).encode


def _member_name(key: object) -> str:
    """Encode a dict key as a JSON string."""
    text = _json_text(key)
    if text[0] in "[{":
        raise TypeError(f"a {type(key).__name__} cannot be the key of a JSON object")
    return text if text[0] == '"' else f'"{text}"'


def _json_text(value: Any) -> str:
    try:
        return _encode(value)
    except (_HasDecimal, TypeError):
        pass  # The value contains a Decimal, a key that needs converting, or an unsupported type.
    if isinstance(value, dict):
        return "{" + ",".join(f"{_member_name(key)}:{_json_text(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(_json_text, value)) + "]"
    if not isinstance(value, Decimal):
        return _json_text(simplify(value))
    if not value.is_finite():
        raise InvalidArgument(f"cannot encode {value} as JSON")
    return str(value)


def to_json(value: Any) -> bytes:
    return _json_text(value).encode()
