"""The codec for pydantic models and dataclasses."""

import dataclasses
import inspect
import json
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from functools import lru_cache, partial
from types import NoneType, UnionType
from typing import Any, Literal, TypeVar, Union, get_args, get_origin, get_type_hints
from uuid import UUID

from ._json import is_pydantic, map_leaves, pydantic_adapter, to_json
from ._values import Codec, V

# A Reader converts a parsed JSON value to a field's declared type.
Reader = Callable[[Any], Any]


@dataclasses.dataclass(frozen=True)
class ModelCodec(Codec[V]):
    """The codec that `model_codec` returns. With it, fractional results of aggregates are returned as Decimal."""

    field_names: tuple[str, ...]


def model_codec(model: type[V]) -> Codec[V]:
    """Return a codec that stores instances of a pydantic model or a dataclass as JSON documents.

    Times and decimals are encoded in the same way as by `arion.JSON`, so filters, indexes and updates work on
    them.
    """
    if not isinstance(model, type) or not (is_pydantic(model) or dataclasses.is_dataclass(model)):
        raise TypeError(f"model_codec requires a dataclass or a pydantic 2 model class, got {model!r}")
    _reader(model, {})  # Fail now, before anything is stored, if a field's type cannot be decoded.
    return ModelCodec(partial(_encode, model), partial(_decode, model), _stored_names(model))


def _stored_names(model: Any) -> tuple[str, ...]:
    """Return the names under which a model's fields are stored."""
    if not is_pydantic(model):
        return tuple(field.name for field in dataclasses.fields(model))
    if getattr(model, "__pydantic_root_model__", False):
        return ()
    config = getattr(model, "model_config", None) or getattr(model, "__pydantic_config__", {})
    return tuple(
        (config.get("serialize_by_alias") and field.serialization_alias) or name
        for name, field in model.__pydantic_fields__.items()
        if not field.exclude
    )


def _encode(model: type, value: object) -> bytes:
    if not isinstance(value, model):
        raise TypeError(f"this table handle stores {model.__name__}, not {type(value).__name__}")
    return to_json(value)


def _decode(model: type, raw: bytes) -> Any:
    return _model_reader(model)(json.loads(raw.decode(), parse_float=_exact_number))


def _exact_number(text: str) -> float | Decimal:
    """Parse a number as a float if that loses no digits, and as a Decimal otherwise.

    This lets floats round-trip in fields that have no declared type.
    """
    number = float(text)
    return number if repr(number) == text else Decimal(text)


@lru_cache(maxsize=256)
def _model_reader(model: type) -> Reader:
    return _reader(model, {})


def _read_plain(value: Any) -> Any:
    return map_leaves(value, lambda leaf: float(leaf) if isinstance(leaf, Decimal) else leaf)


_SCALAR_READERS: dict[object, Reader] = {
    **dict.fromkeys((str, int, float, bool, NoneType, object, Any), _read_plain),
    Decimal: lambda number: Decimal(str(number)),
    datetime: datetime.fromisoformat,
    date: date.fromisoformat,
    UUID: UUID,
}


def _reader(hint: Any, known: dict[type, Reader]) -> Reader:
    """Return the reader for a type hint. `known` caches the readers of dataclasses, which may be recursive."""
    hint = getattr(hint, "__supertype__", getattr(hint, "__value__", hint))  # Unwrap a NewType or a type alias.
    kind, args = get_origin(hint) or hint, get_args(hint)
    if kind is Literal or isinstance(kind, TypeVar):
        return _read_plain
    if kind in _SCALAR_READERS:
        return _SCALAR_READERS[kind]
    if kind in (Union, UnionType):
        read, *others = {_reader(arg, known) for arg in args if arg is not NoneType}
        if not others:
            return read if read is _read_plain else lambda value: None if value is None else read(value)
    elif kind in (list, tuple, Sequence):
        return _sequence_reader(kind, args, known)
    elif kind in (dict, Mapping):
        return _dict_reader(args, known)
    elif is_pydantic(kind):
        return _pydantic_reader(kind)
    elif isinstance(kind, type) and issubclass(kind, Enum):
        return lambda value: kind(_read_plain(value))
    elif isinstance(kind, type) and dataclasses.is_dataclass(kind):
        return known.get(kind) or _dataclass_reader(kind, known)
    raise TypeError(f"model_codec cannot decode {hint} in a dataclass; use another type or a pydantic model")


def _expect(kind: type, value: Any) -> Any:
    if not isinstance(value, kind):
        raise ValueError(f"expected a {kind.__name__}, found {value!r:.60}")
    return value


def _sequence_reader(kind: type, args: tuple[Any, ...], known: dict[type, Reader]) -> Reader:
    if kind is tuple and args and args[-1] is not ...:
        readers = [_reader(arg, known) for arg in args]
        return lambda items: tuple(read(item) for read, item in zip(readers, _expect(list, items), strict=True))
    read_item = _reader(args[0] if args else Any, known)
    if kind is tuple:
        return lambda items: tuple(map(read_item, _expect(list, items)))
    return _read_plain if read_item is _read_plain else lambda items: list(map(read_item, _expect(list, items)))


def _dict_reader(args: tuple[Any, ...], known: dict[type, Reader]) -> Reader:
    key_hint, item_hint = args or (str, Any)
    key_hint = getattr(key_hint, "__supertype__", key_hint)
    read_key, read_item = _reader(key_hint, known), _reader(item_hint, known)
    # JSON object keys are always strings, so numeric keys must be parsed.
    samples = [member.value for member in key_hint] if isinstance(key_hint, type(Enum)) else get_args(key_hint)
    numeric = key_hint in (int, float, bool) or (samples and all(isinstance(key, int | float) for key in samples))
    if not numeric and read_key is read_item is _read_plain:
        return _read_plain
    parse_key: Reader = json.loads if numeric else str
    return lambda members: {read_key(parse_key(key)): read_item(item) for key, item in _expect(dict, members).items()}


def _pydantic_reader(model: type) -> Reader:
    validate = pydantic_adapter(model).validate_python
    if "by_name" not in inspect.signature(validate).parameters:
        raise TypeError("model_codec requires pydantic 2.11 or later")
    # Without these options, a strict model would reject times stored as strings, and a model with aliases
    # would reject the stored field names.
    return partial(validate, strict=False, by_name=True)


def _dataclass_reader(model: type, known: dict[type, Reader]) -> Reader:
    fields = dataclasses.fields(model)
    readers: dict[str, Reader] = {}

    def read(document: Any) -> Any:
        values = {}
        for name, member in _expect(dict, document).items():
            if name in readers:
                try:
                    values[name] = None if member is None else readers[name](member)
                except (ValueError, TypeError, ArithmeticError, AttributeError) as error:
                    raise ValueError(f"{model.__name__}.{name} cannot be {member!r:.60}: {error}") from error
        derived = {field.name: values.pop(field.name) for field in fields if not field.init and field.name in values}
        instance = model(**values)
        for name, value in derived.items():
            object.__setattr__(instance, name, value)  # The class may be frozen.
        return instance

    known[model] = read
    hints = get_type_hints(model, localns={model.__name__: model})
    readers.update((field.name, _reader(hints[field.name], known)) for field in fields)
    return read
