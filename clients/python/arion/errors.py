"""The exceptions that the client raises.

A write that raises an exception has changed nothing, unless the exception is UnknownOutcome, PartialError, or
a DecodeError whose `applied` attribute is true.
"""

from functools import lru_cache
from typing import Any


class ArionError(Exception):
    """Base class of all the client's errors.

    `code` is the error code if the error came from a server. In a transaction, `at` identifies the condition
    or operation that failed. After a filtered update or delete, `resume` is the argument with which the same call
    changes the remaining records, or None if there is no such argument.
    """

    code = ""
    at = ""
    resume: str | None = None


class InvalidArgument(ArionError, ValueError):
    """The request or one of its arguments is invalid."""


class DecodeError(ArionError, ValueError):
    """The table handle's codec cannot decode a stored value.

    If `applied` is true, the value is the result of an update that succeeded.
    """

    applied = False


class Denied(ArionError):
    """Authentication failed, the user lacks a permission, or the table currently rejects this kind of request."""


class RecordNotFound(ArionError):
    """The record targeted by an update or a TTL change does not exist."""


class TableNotFound(ArionError):
    """The table does not exist."""


class TableReplaced(ArionError):
    """The table's name was reassigned to another table during the call, for example by a swap."""


class GroupNotFound(ArionError):
    """The consumer group does not exist."""


class NoIndex(ArionError):
    """The named index does not exist, or no index suits the query and scanning is not allowed."""


class IndexNotReady(ArionError):
    """The index is still being built."""


class AlreadyExists(ArionError):
    """A table or an index already exists with a different definition, or a unique value has a different owner."""


class ConditionFailed(ArionError):
    """A condition of the write was not met."""


class Conflict(ArionError):
    """A transaction kept conflicting with other writers, or a failed batch conflicts with later writes."""


class WrongType(ArionError):
    """The stored value has the wrong type for the increment or update."""


class TooLarge(ArionError):
    """The request exceeds a limit."""


class ChangesLost(ArionError):
    """The changes after the cursor are no longer retained."""


class NotSupported(ArionError):
    """The servers are too old for the request, or their upgrade has not been finalized."""


class DiskFull(ArionError):
    """The servers reject writes because they are low on disk space."""


class Unavailable(ArionError):
    """No server completed the request within the timeout."""


class OtherCluster(ArionError):
    """The servers belong to another cluster than the one that the client first reached. Connect again to use it."""


class UnknownOutcome(ArionError):
    """The write may or may not have been applied. For a transaction, call `Table.transaction_done` to find out."""

    transaction_id = ""


class PartialError(ArionError):
    """A batch, or a filtered update or delete, was only partly applied.

    For a batch, `result` is the list of results, with an ArionError for each failed operation. For a filtered
    update or delete, it is the Tally up to the failure.
    """

    def __init__(self, message: str, result: Any = None) -> None:
        super().__init__(message)
        self.result = result


_BY_CODE: dict[str, type[ArionError]] = {
    "invalid": InvalidArgument,
    "wrong_server": InvalidArgument,
    "other_cluster": OtherCluster,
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
    """Return a DecodeError class that also inherits from the codec's exception type, so callers can catch
    either.
    """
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
