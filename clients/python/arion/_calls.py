"""Each call is written once, as steps. This module makes a blocking method and an awaited one of it."""

import functools
import inspect
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar, get_args, overload

from ._transport import Steps

P = ParamSpec("P")
T = TypeVar("T")


class Blocking:
    """The base of classes whose calls block."""


class Awaited:
    """The base of classes whose calls are awaited."""


class public(Generic[P, T]):
    """Turns a method that returns steps into one that runs them, in the manner of the class on which it is used."""

    def __init__(self, steps: Callable[Concatenate[Any, P], Steps[T]]) -> None:
        def blocking(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
            return self._cluster.run(steps(self, *args, **kwargs))

        async def awaited(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
            return await self._cluster.run(steps(self, *args, **kwargs))

        self.steps = steps
        self._blocking = _described_as(blocking, steps)
        self._awaited = _described_as(awaited, steps)
        del self._awaited.__wrapped__  # Newer versions of unittest.mock would follow it, and find no coroutine.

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
    """Give a class plain functions for the calls that it inherits. They are faster, and `help` and mocks know them."""
    for name in dir(cls):
        if isinstance(inspect.getattr_static(cls, name), public):
            setattr(cls, name, getattr(cls, name))
    return cls


def _described_as(method: Any, steps: Callable[..., Any]) -> Any:
    """Give a method the name, docstring and parameters of the steps that it runs, and the type of their result."""
    functools.update_wrapper(method, steps)
    signature = inspect.signature(steps)
    result = get_args(signature.return_annotation)[-1]
    method.__signature__ = signature.replace(return_annotation=None if result is type(None) else result)
    return method
