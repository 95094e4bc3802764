"""Prints the public names of a Python package and their parameters, one to a line."""

import importlib
import inspect
import pkgutil
import sys
from collections.abc import Callable, Iterator
from pathlib import Path


def parameters(name: str, function: Callable[..., object]) -> Iterator[str]:
    """Yields how a function can be called: by which keywords, and with how many positional arguments."""
    declared = [p for p in inspect.signature(function).parameters.values() if p.name != "self"]
    positional = [p for p in declared if p.kind in (p.POSITIONAL_ONLY, p.POSITIONAL_OR_KEYWORD)]
    required = sum(p.default is p.empty for p in positional)
    yield from (f"{name} takes {count} arguments" for count in range(required, len(positional) + 1))
    yield from (f"{name} takes {p.name}=" for p in declared if p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY))


def members(name: str, owner: object, package: str) -> Iterator[str]:
    """Yields the entries of the functions and classes of a module, or of the methods of a class."""
    for member_name, member in inspect.getmembers(owner):
        private = member_name.startswith("_") and not member_name.endswith("__")
        exported = getattr(owner, "__all__", [member_name])
        if member_name not in exported:
            continue
        if private or member_name == "__class__" or not str(getattr(member, "__module__", "")).startswith(package):
            continue
        if inspect.isclass(member):
            yield f"{name}.{member_name}"
            yield from members(f"{name}.{member_name}", member, package)
        elif inspect.isroutine(member) and callable(member):  # a cached property counts as a routine
            yield from parameters(f"{name}.{member_name}", member)


def main(directory: Path) -> None:
    sys.dont_write_bytecode = True
    sys.path.insert(0, str(directory.parent))
    modules = [found.name for found in pkgutil.iter_modules([str(directory)]) if not found.name.startswith("_")]
    for name in [directory.name, *(f"{directory.name}.{module}" for module in modules)]:
        for entry in members(name, importlib.import_module(name), directory.name):
            print("Python", entry)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
