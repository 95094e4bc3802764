"""What `help` shows of the public methods."""

import functools
import inspect
from collections.abc import Callable
from typing import Any, get_args


def describe_as(method: Any, steps: Callable[..., Any]) -> None:
    """Give a method the name, docstring and parameters of the steps that it runs, and the type of their result."""
    functools.update_wrapper(method, steps)
    signature = inspect.signature(steps)
    result = get_args(signature.return_annotation)[-1]
    method.__name__ = steps.__name__.removeprefix("_")
    method.__signature__ = signature.replace(return_annotation=None if result is type(None) else result)
