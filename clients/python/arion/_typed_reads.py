"""Decorators that give reads precise static types. At run time they are just `public` and ordinary properties.

A read normally returns the table's value type. The exception is the BYTES codec, whose writes accept any type
in Buffers while its reads always return bytes. Type checkers would reject `get(...).decode()` on that union,
so those reads are typed as Any.
"""

from collections.abc import Callable, Coroutine
from functools import cached_property
from typing import TYPE_CHECKING, Any, Concatenate, Generic, Self, overload

from ._calls import Awaited, Blocking, P, T, public
from ._transport import Steps
from ._types import Buffers, Key

if not TYPE_CHECKING:
    public_value = public_values = public
    value_property, cached_value_property = property, cached_property
else:
    Pending = Coroutine[Any, Any, T]

    class public_value(Generic[P, T]):
        """Decorates a call that returns one value.

        The Any in the result type covers the `default` argument of `get`. If it were None, type checkers
        would reject code that uses a record known to exist.
        """

        def __init__(self, steps: Callable[Concatenate[Any, P], Steps[T]]) -> None: ...
        @overload
        def __get__(self, instance: None, owner: type) -> Self: ...
        @overload
        def __get__(self: "public_value[P, Buffers]", instance: Blocking, owner: type) -> Callable[P, Any]: ...
        @overload
        def __get__(self: "public_value[P, Buffers]", instance: Awaited, owner: type) -> Callable[P, Pending[Any]]: ...
        @overload
        def __get__(self, instance: Blocking, owner: type) -> Callable[P, T | Any]: ...
        @overload
        def __get__(self, instance: Awaited, owner: type) -> Callable[P, Pending[T | Any]]: ...
        def __get__(self, instance: object, owner: type) -> Any: ...

    class public_values(Generic[P, T]):
        """Decorates a call that returns a dict of values by key."""

        def __init__(self, steps: Callable[Concatenate[Any, P], Steps[dict[Key, T]]]) -> None: ...
        @overload
        def __get__(self, instance: None, owner: type) -> Self: ...
        @overload
        def __get__(
            self: "public_values[P, Buffers]", instance: Blocking, owner: type
        ) -> Callable[P, dict[Key, Any]]: ...
        @overload
        def __get__(
            self: "public_values[P, Buffers]", instance: Awaited, owner: type
        ) -> Callable[P, Pending[dict[Key, Any]]]: ...
        @overload
        def __get__(self, instance: Blocking, owner: type) -> Callable[P, dict[Key, T]]: ...
        @overload
        def __get__(self, instance: Awaited, owner: type) -> Callable[P, Pending[dict[Key, T]]]: ...
        def __get__(self, instance: object, owner: type) -> Any: ...

    class value_property(Generic[T]):
        def __init__(self, getter: Callable[[Any], T]) -> None: ...
        @overload
        def __get__(self, instance: None, owner: type) -> Self: ...
        @overload
        def __get__(self: "value_property[Buffers]", instance: object, owner: type) -> Any: ...
        @overload
        def __get__(self, instance: object, owner: type) -> T: ...
        def __get__(self, instance: object, owner: type) -> Any: ...

    class cached_value_property(value_property[T]):
        def __set__(self, instance: object, value: Any) -> None: ...
