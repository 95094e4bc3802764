package cli

import (
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// codesOfKinds maps the Kind of a client.Error or an admin.Error to the error code that scripts see. A released code
// never changes, even if the error is reworded.
var codesOfKinds = map[error]string{
	client.ErrBusy:            "SERVER_BUSY",
	client.ErrCanceled:        "CANCELED",
	client.ErrCannotTell:      "OUTCOME_UNKNOWN",
	client.ErrChangesLost:     "CHANGES_ARE_LOST",
	client.ErrClosed:          "CLIENT_CLOSED",
	client.ErrConditionFailed: "CONDITION_FAILED",
	client.ErrConflict:        "CONFLICT_WITH_A_TRANSACTION",
	client.ErrDenied:          "ACCESS_DENIED",
	client.ErrDisabled:        "OPERATION_DISABLED",
	client.ErrDiskFull:        "DISK_FULL",
	client.ErrGroupNotFound:   "NO_SUCH_CONSUMER_GROUP",
	client.ErrIncomplete:      "INCOMPLETE",
	client.ErrIndexNotReady:   "INDEX_NOT_READY",
	client.ErrInvalidArgument: "INVALID_ARGUMENT",
	client.ErrNoIndex:         "NO_INDEX",
	client.ErrNotFound:        "NOT_FOUND",
	client.ErrNotSupported:    "NOT_SUPPORTED",
	client.ErrOverloaded:      "TOO_MANY_CALLS_IN_FLIGHT",
	client.ErrProtocol:        "PROTOCOL_ERROR",
	client.ErrServer:          "SERVER_ERROR",
	client.ErrSessionEnded:    "THE_SESSION_HAS_ENDED",
	client.ErrStorage:         "STORAGE_ERROR",
	client.ErrTableNotFound:   "TABLE_NOT_FOUND",
	client.ErrTimeout:         "TIMED_OUT",
	client.ErrTooLarge:        "WRITE_TOO_LARGE",
	client.ErrTxnExpired:      "TRANSACTION_EXPIRED",
	client.ErrUnavailable:     "PARTITION_UNAVAILABLE",
	client.ErrVersion:         "ANOTHER_VERSION",
	admin.ErrBusy:             "TABLE_IS_BUSY",
	admin.ErrFrozen:           "CLUSTER_IS_FROZEN",
	admin.ErrIndexExists:      "INDEX_EXISTS",
	admin.ErrNotReady:         "META_SERVERS_NOT_READY",
	admin.ErrState:            "WRONG_STATE",
	admin.ErrTableExists:      "TABLE_EXISTS",
}
