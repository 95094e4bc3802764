package gateway

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// A Code is a kind of failure, spelt as in HTTP responses. errors.Is matches a Failure against its Code.
type Code string

// The failure codes. All except OutcomeUnknown, ResultsLost and Internal guarantee that nothing was written.
const (
	Invalid         Code = "invalid"
	Unauthenticated Code = "unauthenticated"
	Forbidden       Code = "forbidden"
	Denied          Code = "denied_by_table"
	NoTable         Code = "no_table"
	TableReplaced   Code = "table_replaced"
	NoIndex         Code = "no_index"
	IndexNotReady   Code = "index_not_ready"
	NotANumber      Code = "not_a_number"
	IDReused        Code = "key_reused"
	ResultsLost     Code = "results_lost"
	TooLarge        Code = "too_large"
	Throttled       Code = "throttled"
	Internal        Code = "internal"
	NotSupported    Code = "not_supported"
	Unavailable     Code = "unavailable"
	OutcomeUnknown  Code = "outcome_unknown"
	NoSpace         Code = "no_space"
)

func (c Code) Error() string { return string(c) }

// Because returns a Failure with code c and a formatted message.
func (c Code) Because(format string, args ...any) error {
	return Failure{Code: c, Message: fmt.Sprintf(format, args...)}
}

// A Failure is an error in the form that clients receive. Code is for programs, and Message is for people.
type Failure struct {
	Code    Code
	Message string
}

func (f Failure) Error() string { return f.Message }

func (f Failure) Unwrap() error { return f.Code }

// Failures that are returned from several places.
var (
	ErrNoMemory  = Unavailable.Because("the server has no memory available for more requests; try again")
	ErrOutOfTime = Unavailable.Because("the request timed out before this step, so the step was not executed")
	ErrReplaced  = TableReplaced.Because(
		"the table has been swapped, renamed or dropped, and its name now refers to a different table; restart the operation")
)

var codeOfClass = map[error]Code{
	kv.ErrNotLeader: Unavailable, kv.ErrBusy: Unavailable, kv.ErrForeign: Unavailable, kv.ErrOutdated: Unavailable,
	kv.ErrDenied: Denied, kv.ErrForbidden: Forbidden, kv.ErrNoSpace: NoSpace,
	kv.ErrInvalid: Invalid, kv.ErrUnknown: Unavailable,
}

// FromGate converts an error that prevented a call from completing into a Failure.
func FromGate(err error) error {
	switch {
	case errors.Is(err, kv.ErrTimeout):
		return OutcomeUnknown.Because("the write may or may not have been applied: %v", err)
	case errors.Is(err, kv.ErrIDTaken):
		return IDReused.Because("%s", kv.Detail(kv.ErrIDTaken))
	case errors.Is(err, kv.ErrResultsLost):
		return ResultsLost.Because("%s", kv.Detail(kv.ErrResultsLost))
	case route.IsReplaced(err):
		return ErrReplaced
	case errors.Is(err, route.ErrNoTable):
		return NoTable.Because("%v", err)
	case errors.Is(err, auth.ErrQuota):
		return Throttled.Because("%v", err)
	// the error already describes its cause
	case errors.Is(err, kv.ErrTooLarge) && err.Error() != kv.ErrTooLarge.Error():
		return TooLarge.Because("%v", err)
	case errors.Is(err, kv.ErrTooLarge):
		return TooLarge.Because("the write is too large; the table's %s setting limits the size of values (1 MiB by default)",
			setting.MaxValueSize)
	}
	return cmp.Or(codeOfClass[kv.Class(err)], Internal).Because("%v", err)
}

// FromStatus converts a status into a Failure if it is an error for every kind of operation. It returns nil
// for all other statuses.
func FromStatus(s kv.Status) error {
	switch s {
	case kv.OK, kv.NotFound, kv.Unmet, kv.Invalid, kv.Incomplete:
		return nil
	case kv.Closing:
		return Unavailable.Because("the replica is closing; try again")
	default:
		return Internal.Because("the stored data is %s; run arion doctor", s)
	}
}

var codeOfRefusal = map[error]Code{
	query.ErrNoIndex: NoIndex, query.ErrIndexNotReady: IndexNotReady,
	query.ErrHidden: TooLarge, query.ErrTooLarge: TooLarge, query.ErrOldServer: NotSupported,
}

// FromQuery converts a query's refusal into a Failure. It returns other errors unchanged.
func FromQuery(err error) error {
	if errors.Is(err, query.ErrTableChanged) {
		return ErrReplaced
	}
	if refusal, ok := errors.AsType[*query.Refusal](err); ok {
		return cmp.Or(codeOfRefusal[refusal.Reason], Invalid).Because("%v", refusal)
	}
	return err
}
