"""Derives a blocking method and an async method from each call, which is written once as a generator of I/O
steps.
"""

import functools
import inspect
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar, get_args, overload

from ._transport import Steps

P = ParamSpec("P")
T = TypeVar("T")


class Blocking:
    """Base class of the blocking API classes."""


class Awaited:
    """Base class of the asyncio API classes."""


class public(Generic[P, T]):
    """A decorator that turns a generator of I/O steps into a blocking or an async method, depending on the
    class.
    """

    def __init__(self, steps: Callable[Concatenate[Any, P], Steps[T]]) -> None:
        def blocking(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
            return self._cluster.run(steps(self, *args, **kwargs))

        async def awaited(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
            return await self._cluster.run(steps(self, *args, **kwargs))

        self.steps = steps
        self._blocking = _described_as(blocking, steps)
        self._awaited = _described_as(awaited, steps)
        # Newer versions of unittest.mock follow __wrapped__, and would not detect that the method is a
        # coroutine.
        del self._awaited.__wrapped__

    @overload
    def __get__(self, instance: None, owner: type) -> Self: ...

    @overload
    def __get__(self, instance: Blocking, owner: type) -> Callable[P, T]: ...

    @overload
    def __get__(self, instance: Awaited, owner: type) -> Callable[P, Coroutine[Any, Any, T]]: ...

    def __get__(self, instance: object, owner: type) -> Any:
        if issubclass(owner, Blocking):
            return self._blocking.__get__(instance, owner)
        if issubclass(owner, Awaited):
            return self._awaited.__get__(instance, owner)
        return self


def with_methods(cls: type[T]) -> type[T]:
    """Replace the `public` descriptors that a class inherits with plain functions.

    Plain functions are faster to call, and `help` and mocks recognise them as methods.
    """
    for name in dir(cls):
        if isinstance(inspect.getattr_static(cls, name), public):
            setattr(cls, name, getattr(cls, name))
    return cls


def _described_as(method: Any, steps: Callable[..., Any]) -> Any:
    """Copy the name, docstring, parameters and result type of the generator `steps` to the method that runs it."""
    functools.update_wrapper(method, steps)
    signature = inspect.signature(steps)
    result = get_args(signature.return_annotation)[-1]
    method.__signature__ = signature.replace(return_annotation=None if result is type(None) else result)
    return method
