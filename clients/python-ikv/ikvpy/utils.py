"""Helpers that IKV's package exports. A packed list has each item behind its length, a signed
little-endian number of 32 bits; -1 stands for None."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator

_LENGTH_BYTES = 4


def is_valid_str_or_raise(input: str) -> str:
    """Returns a text that is not blank."""
    if not isinstance(input, str):
        raise TypeError(f"expected a str, not {type(input).__name__}")
    if input.isspace() or input == "":
        raise ValueError("the string must not be blank")
    return input


def is_valid_bytes_or_raise(input: bytes) -> bytes:
    """Returns bytes that are not empty."""
    if not isinstance(input, bytes):
        raise TypeError(f"expected bytes, not {type(input).__name__}")
    if input == b"":
        raise ValueError("the bytes must not be empty")
    return input


def compare_semver(version1: str, version2: str) -> int:
    """Returns -1, 0 or 1 as the first of two versions such as 1.10.2 is lower, the same or higher."""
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
    """Packs the bytes, and then the texts as UTF-8."""
    packed = bytearray()
    for item in itertools.chain(bytes_input, (text.encode() for text in str_input)):
        packed += len(item).to_bytes(_LENGTH_BYTES, "little", signed=True) + item
    return packed


def concat_strings_with_size_prefix(input: Iterable[str] = ()) -> bytearray:
    """Packs texts as UTF-8."""
    return concat_as_utf8_with_size_prefix(str_input=input)


def unpack_size_prefixed_bytes_as_bytes(input: bytes) -> Iterator[bytes | None]:
    """Yields the items of a packed list."""
    rest = memoryview(input)
    while rest:
        length = int.from_bytes(rest[:_LENGTH_BYTES], "little", signed=True)
        end = _LENGTH_BYTES + max(length, 0)
        if length < -1 or end > len(rest):
            raise ValueError("the packed list is truncated or corrupt")
        yield None if length == -1 else bytes(rest[_LENGTH_BYTES:end])
        rest = rest[end:]


def unpack_size_prefixed_bytes_as_str(input: bytes) -> Iterator[str | None]:
    """Yields the items of a packed list as texts."""
    return (None if item is None else item.decode() for item in unpack_size_prefixed_bytes_as_bytes(input))
