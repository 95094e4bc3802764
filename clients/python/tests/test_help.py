import inspect
from unittest import mock

import pytest

import arion
from arion._feed import FeedOptions
from arion._query import Selection


@pytest.mark.parametrize("table", [arion.Table, arion.aio.Table])
def test_help_names_results_and_options(table: type[arion.Table]) -> None:
    assert inspect.signature(table.incr).return_annotation is int
    for method, options in (table.query, Selection), (table.changes, FeedOptions):
        assert [name for name in options.__annotations__ if name not in str(method.__doc__)] == []


def test_mocks_know_which_calls_are_awaited() -> None:
    assert isinstance(mock.Mock(spec=arion.aio.Table).get, mock.AsyncMock)
    with pytest.raises(TypeError, match="sort_key"):
        mock.create_autospec(arion.Table, instance=True).get("h")
