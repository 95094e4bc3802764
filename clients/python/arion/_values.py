"""Keys, values and TTLs, and how they are encoded in requests."""

import json
import math
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterable
from dataclasses import InitVar, dataclass
from datetime import timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Generic, Literal, cast

from ._json import Envelope
from ._json import to_json as to_json  # Re-exported because stored pickles of codecs refer to it here.
from ._transport import raise_if_from_signal
from ._typed_reads import cached_value_property
from ._types import Buffers
from ._types import Key as Key
from .errors import InvalidArgument, _decode_error

# V is the type of a table's values. Python 3.11 does not support TypeVar defaults, but only type checkers
# need one.
if TYPE_CHECKING:
    from typing_extensions import TypeVar

    V = TypeVar("V", default=Any)
else:
    from typing import TypeVar

    V = TypeVar("V")

Duration = timedelta | float
# "never" also overrides the table's default TTL.
TTL = Duration | Literal["never"]
Object = dict[str, Any]


@dataclass(frozen=True)
class Codec(Generic[V]):
    """Converts between a program's values and the stored bytes."""

    encode: Callable[[V], bytes]
    decode: Callable[[bytes], V]


def _from_json(raw: bytes) -> Any:
    return json.loads(raw.decode())


def _from_decimal_json(raw: bytes) -> Any:
    return json.loads(raw.decode(), parse_float=Decimal)


def _from_all_decimal_json(raw: bytes) -> Any:
    return json.loads(raw.decode(), parse_float=Decimal, parse_int=Decimal)


def _to_bytes(value: Any) -> bytes:
    return value if type(value) is bytes else memoryview(value).tobytes()


# These use named functions, because lambdas would make tables and records unpicklable.
JSON: Codec[Any] = Codec(to_json, _from_json)
DECIMAL_JSON: Codec[Any] = Codec(to_json, _from_decimal_json)
ALL_DECIMAL_JSON: Codec[Any] = Codec(to_json, _from_all_decimal_json)
TEXT: Codec[str] = Codec(str.encode, bytes.decode)
BYTES: Codec[Buffers] = Codec(_to_bytes, bytes)


def decode(codec: Codec[V], raw: bytes) -> V:
    try:
        return codec.decode(raw)
    except Exception as error:
        raise_if_from_signal(error)
        message = f"the codec cannot decode the value ({error}); db.table(name, arion.BYTES) reads any value"
        raise _decode_error(type(error), message, vars(error)) from error


def key_bytes(key: Key) -> bytes:
    if isinstance(key, str):
        return key.encode("utf-8", "surrogateescape")
    if isinstance(key, bytes):
        return key
    raise TypeError(f"a key must be str or bytes, not {type(key).__name__}")


def key_text(key: Key) -> str:
    return key_bytes(key).decode("utf-8", "surrogateescape")


def put_member(into: Object, name: str, data: Key) -> None:
    """Add a key or a value to a request body, as text if it is valid UTF-8 and as base64 otherwise."""
    raw = data if type(data) is bytes else key_bytes(data)
    try:
        into[name] = raw.decode()
    except UnicodeDecodeError:
        into[name + "_base64"] = b64encode(raw).decode()


def with_keys(body: Object, hash_key: Key, sort_key: Key) -> Object:
    if type(hash_key) is str and type(sort_key) is str and hash_key.isascii() and sort_key.isascii():
        body["hash_key"] = hash_key
        body["sort_key"] = sort_key
    else:
        put_member(body, "hash_key", hash_key)
        put_member(body, "sort_key", sort_key)
    return body


def bytes_member(answer: Object, name: str) -> bytes | None:
    text: str | None = answer.get(name)
    if text is not None:
        return text.encode()
    text = answer.get(name + "_base64")
    return None if text is None else b64decode(text)


def key_member(answer: Object, name: str) -> str:
    return answer.get(name) or key_text(bytes_member(answer, name) or b"")


def seconds(duration: Duration) -> float:
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def ttl_seconds(ttl: TTL) -> int | str:
    """Convert a TTL to whole seconds, rounding up so that a record never expires early. "never" is kept."""
    if isinstance(ttl, str):
        if ttl != "never":
            raise InvalidArgument(f'a TTL must be seconds, a timedelta or "never", got {ttl!r}')
        return ttl
    if seconds(ttl) <= 0:
        raise InvalidArgument(f"a TTL must be positive, got {ttl}")
    return math.ceil(seconds(ttl))


def ttl_members(ttl: TTL | None, create_ttl: TTL | None = None) -> Object:
    given: dict[str, TTL | None] = {"ttl": ttl, "create_ttl": create_ttl}
    return {name: ttl_seconds(value) for name, value in given.items() if value is not None}


@dataclass
class Record(Envelope, Generic[V]):
    """A record returned by a read. `record["total"]` is short for `record.value["total"]`.

    `raw` holds the stored bytes, or None if only keys were requested. `ttl` is the remaining lifetime in
    whole seconds at the time of the read, or None if the record does not expire.
    """

    hash_key: str
    sort_key: str
    raw: bytes | None
    version: int
    ttl: int | None
    # An InitVar, so that libraries that serialise dataclasses skip it. The default lets dataclasses.replace
    # copy it.
    _codec: InitVar[Codec[Any]] = JSON

    def __post_init__(self, _codec: Codec[Any]) -> None:
        vars(self)["_codec"] = _codec

    @cached_value_property
    def value(self) -> V:
        """The decoded value. Decoding is lazy, so a loop can skip records that the codec cannot decode."""
        return cast(V, None if self.raw is None else decode(vars(self)["_codec"], self.raw))

    def keys(self) -> Iterable[str]:
        """Return the names of the document's fields, so that `dict(record)` copies the document."""
        return list(cast(Object, self.value).keys())

    def __getitem__(self, name: str) -> Any:
        return cast(Object, self.value)[name]

    def __contains__(self, name: str) -> bool:
        return name in cast(Object, self.value)
