"""The tokens with which a filtered update or delete is finished after an error."""

import json
import secrets
import time
from dataclasses import dataclass, field
from typing import Any, Self

from .errors import InvalidArgument

# For how many seconds the servers certainly remember which records were changed with an idempotency key.
KEY_LIFETIME = 9 * 60
# The cursor of an update that has no records left, or whose servers cannot list them.
ENDED = "-"


@dataclass
class Position:
    """How far an update without a limit has got.

    A request without a complete answer may have changed records beyond `cursor`. Only the same `key` protects
    those records from a second change, and only until the Unix time `deadline`. That is 0 if no request is in doubt.
    """

    cursor: str = ""
    key: str = field(default_factory=lambda: secrets.token_hex(16))
    deadline: int = 0
    tally: Any = None
    _sending_deadline: int = 0

    @classmethod
    def of(cls, token: str) -> Self:
        if token == ENDED:
            raise InvalidArgument("the update has reached its end, so there is nothing to resume")
        if token.count("~") != 2:
            return cls(token)
        key, deadline, cursor = token.split("~")
        if not deadline.isdecimal() or time.time() > int(deadline):
            raise InvalidArgument(
                "the update cannot be resumed, because the servers no longer know which records its last request "
                "changed; use a filter that excludes the changed records"
            )
        return cls(cursor, key, int(deadline))

    def sending(self) -> None:
        self._sending_deadline = int(time.time()) + KEY_LIFETIME

    def answered(self, answer: dict[str, Any], in_doubt: bool) -> None:
        """Move past a request. The answer is empty if the request has failed."""
        stopped = answer.get("stopped", False)
        if time.time() > self.deadline:  # the run has long passed the request in doubt
            self.deadline = 0
        if in_doubt or (stopped and "resume" not in answer):
            self.deadline = self.deadline or self._sending_deadline
        self._sending_deadline = 0
        if stopped or not answer:
            self.cursor = answer.get("resume", self.cursor)
        elif "cursor" in answer:
            self.cursor = answer["cursor"]
        else:
            self.cursor, self.deadline = answer.get("resume", ENDED), 0

    def attach_to(self, error: BaseException | None) -> None:
        """Give the exception that ends the update the counts and the token."""
        if error is None:
            return
        deadline = self.deadline or self._sending_deadline
        token = f"{self.key}~{deadline}~{self.cursor}" if deadline else self.cursor
        vars(error)["resume"] = token
        if token not in ("", ENDED):
            shown = repr(token) if len(token) <= 300 else "error.resume"
            error.add_note(f"The update has counted {self.tally}. To finish it, repeat the call with resume={shown}.")


def token_of(table_id: int, keys: list[tuple[str, str]]) -> str:
    """Return the token of a change with a limit, for which the client selects the keys."""
    return json.dumps([table_id, keys])


def keys_of(token: str) -> tuple[int, list[tuple[str, str]]]:
    try:
        table_id, keys = json.loads(token)
        return int(table_id), [(hash_key, sort_key) for hash_key, sort_key in keys]
    except (TypeError, ValueError):
        raise InvalidArgument("resume is damaged, or belongs to a change without a limit") from None
