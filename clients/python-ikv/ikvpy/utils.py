"""Helper functions that IKV's package exports. In a packed list, each item is preceded by its length as a signed
32-bit little-endian integer. A length of -1 represents None.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator

_LENGTH_BYTES = 4


def is_valid_str_or_raise(input: str) -> str:
    """Return the input if it is a non-blank string, and raise an exception otherwise."""
    if not isinstance(input, str):
        raise TypeError(f"expected a str, not {type(input).__name__}")
    if input.isspace() or input == "":
        raise ValueError("the string must not be blank")
    return input


def is_valid_bytes_or_raise(input: bytes) -> bytes:
    """Return the input if it is a non-empty bytes object, and raise an exception otherwise."""
    if not isinstance(input, bytes):
        raise TypeError(f"expected bytes, not {type(input).__name__}")
    if input == b"":
        raise ValueError("the bytes must not be empty")
    return input


def compare_semver(version1: str, version2: str) -> int:
    """Compare two versions such as 1.10.2. Return -1 if the first is lower, 0 if they are equal, and 1
    otherwise.
    """
    first, second = _numbers(version1), _numbers(version2)
    if first == second:
        return 0
    return -1 if first < second else 1


def _numbers(version: str) -> tuple[int, ...]:
    parts = version.split(".")
    if len(parts) < 3:
        raise ValueError(f"version {version!r} has fewer than three components")
    return tuple(int(part) for part in parts[:3])


def concat_as_utf8_with_size_prefix(bytes_input: Iterable[bytes] = (), str_input: Iterable[str] = ()) -> bytearray:
    """Return a length-prefixed list of the byte strings, followed by the UTF-8 encoded strings."""
    packed = bytearray()
    for item in itertools.chain(bytes_input, (text.encode() for text in str_input)):
        packed += len(item).to_bytes(_LENGTH_BYTES, "little", signed=True) + item
    return packed


def concat_strings_with_size_prefix(input: Iterable[str] = ()) -> bytearray:
    """Return a length-prefixed list of the UTF-8 encoded strings."""
    return concat_as_utf8_with_size_prefix(str_input=input)


def unpack_size_prefixed_bytes_as_bytes(input: bytes) -> Iterator[bytes | None]:
    """Yield the items of a length-prefixed list as bytes."""
    rest = memoryview(input)
    while rest:
        length = int.from_bytes(rest[:_LENGTH_BYTES], "little", signed=True)
        end = _LENGTH_BYTES + max(length, 0)
        if length < -1 or end > len(rest):
            raise ValueError("the packed list is truncated or corrupt")
        yield None if length == -1 else bytes(rest[_LENGTH_BYTES:end])
        rest = rest[end:]


def unpack_size_prefixed_bytes_as_str(input: bytes) -> Iterator[str | None]:
    """Yield the items of a length-prefixed list as strings."""
    return (None if item is None else item.decode() for item in unpack_size_prefixed_bytes_as_bytes(input))
