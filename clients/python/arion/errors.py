"""The errors of the client.

A failed write has changed nothing, except with UnknownOutcome, PartialError, and a DecodeError that is `applied`.
"""

from functools import lru_cache
from typing import Any


class ArionError(Exception):
    """The base of all errors.

    `code` is the server's code, if a server has sent the error. In a transaction, `at` names the condition or
    operation that has failed.
    """

    code = ""
    at = ""


class InvalidArgument(ArionError, ValueError):
    """The request makes no sense."""


class DecodeError(ArionError, ValueError):
    """A stored value does not fit the codec of the table's handle. If `applied` is set, an update has stored it."""

    applied = False


class Denied(ArionError):
    """The login is wrong, the user lacks a right, or the table refuses such requests at present."""


class RecordNotFound(ArionError):
    """An update or a change of the TTL has found no record."""


class TableNotFound(ArionError):
    """There is no such table."""


class TableReplaced(ArionError):
    """The name has passed to another table in the middle of a call, as by a swap."""


class GroupNotFound(ArionError):
    """There is no such consumer group."""


class NoIndex(ArionError):
    """There is no such index, or none that fits a query which may not scan."""


class IndexNotReady(ArionError):
    """The index is being built."""


class AlreadyExists(ArionError):
    """A table or an index exists with another definition, or a unique value has another owner."""


class ConditionFailed(ArionError):
    """A condition of the write does not hold."""


class Conflict(ArionError):
    """Other writers kept changing the records that a transaction had read, or a failed batch is out of date."""


class WrongType(ArionError):
    """The increment or update does not apply to the stored value."""


class TooLarge(ArionError):
    """The request exceeds a limit."""


class ChangesLost(ArionError):
    """The table no longer keeps the changes after the cursor."""


class NotSupported(ArionError):
    """The servers are too old for the request, or their upgrade has not been finalized."""


class DiskFull(ArionError):
    """The servers take no writes for lack of space."""


class Unavailable(ArionError):
    """No server carried out the request within the timeout."""


class UnknownOutcome(ArionError):
    """The write may or may not have been applied. For a transaction, `Table.transaction_done` can tell."""

    transaction_id = ""


class PartialError(ArionError):
    """A batch or a change by filter was carried out only in part.

    For a batch, `result` is its list of results, with an ArionError for each operation that has failed. For a change
    by filter it is the Tally so far.
    """

    def __init__(self, message: str, result: Any = None) -> None:
        super().__init__(message)
        self.result = result


_BY_CODE: dict[str, type[ArionError]] = {
    "invalid": InvalidArgument,
    "wrong_server": InvalidArgument,
    "unauthenticated": Denied,
    "forbidden": Denied,
    "denied_by_table": Denied,
    "no_record": RecordNotFound,
    "no_table": TableNotFound,
    "table_replaced": TableReplaced,
    "no_group": GroupNotFound,
    "no_index": NoIndex,
    "index_not_ready": IndexNotReady,
    "exists": AlreadyExists,
    "precondition_failed": ConditionFailed,
    "not_a_number": WrongType,
    "not_updated": WrongType,
    "too_large": TooLarge,
    "changes_lost": ChangesLost,
    "not_supported": NotSupported,
    "no_space": DiskFull,
    "unavailable": Unavailable,
    "throttled": Unavailable,
    "untimely": Unavailable,
    "outcome_unknown": UnknownOutcome,
}


def _error_of(failure: dict[str, Any]) -> ArionError:
    error = _BY_CODE.get(failure["code"], ArionError)(failure["error"])
    error.code = failure["code"]
    error.at = failure.get("at", "")
    return error


@lru_cache(maxsize=64)
def _decode_error_type(cause: type[Exception]) -> type[DecodeError]:
    """Return a DecodeError that is also of the codec's exception type, because programs catch either of them."""
    if issubclass(cause, ValueError):
        return DecodeError
    members = {
        "__init__": Exception.__init__,
        "__str__": Exception.__str__,
        "__reduce__": lambda self: (_decode_error, (cause, str(self), vars(self))),
    }
    try:
        kind = type("DecodeError", (DecodeError, cause), members)
        kind("")
    except TypeError:  # The type cannot be subclassed, or its __new__ needs other arguments.
        return DecodeError
    return kind


def _decode_error(cause: type, message: str, attributes: dict[str, Any]) -> DecodeError:
    error = _decode_error_type(cause)(message)
    if type(error) is not DecodeError:
        vars(error).update(attributes)
    return error
