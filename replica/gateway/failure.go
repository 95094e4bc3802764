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

// Code is a kind of failure, spelt as in HTTP's answers. errors.Is matches a Failure with its Code.
type Code string

// Nothing was written after any of these, except OutcomeUnknown, ResultsLost and Internal.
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

// Because returns a Failure with the code.
func (c Code) Because(format string, args ...any) error {
	return Failure{Code: c, Message: fmt.Sprintf(format, args...)}
}

// Failure is an error as a client gets it. Programs go by Code, and people by Message.
type Failure struct {
	Code    Code
	Message string
}

func (f Failure) Error() string { return f.Message }

func (f Failure) Unwrap() error { return f.Code }

// Failures that have several sources.
var (
	ErrNoMemory  = Unavailable.Because("the server's memory for requests is in use; try again")
	ErrOutOfTime = Unavailable.Because("the request ran out of time before this step, which was not carried out")
	ErrReplaced  = TableReplaced.Because(
		"the table has been swapped, renamed or dropped, and another table has taken its place; begin anew")
)

var codeOfClass = map[error]Code{
	kv.ErrNotLeader: Unavailable, kv.ErrBusy: Unavailable, kv.ErrForeign: Unavailable, kv.ErrOutdated: Unavailable,
	kv.ErrDenied: Denied, kv.ErrForbidden: Forbidden, kv.ErrNoSpace: NoSpace,
	kv.ErrInvalid: Invalid, kv.ErrUnknown: Unavailable,
}

// FromGate translates what kept a call from being carried out.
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
	case errors.Is(err, kv.ErrTooLarge) && err.Error() != kv.ErrTooLarge.Error(): // it names its own cause
		return TooLarge.Because("%v", err)
	case errors.Is(err, kv.ErrTooLarge):
		return TooLarge.Because("the write is too large; the table's %s setting limits the size of values (1 MiB by default)",
			setting.MaxValueSize)
	}
	return cmp.Or(codeOfClass[kv.Class(err)], Internal).Because("%v", err)
}

// FromStatus returns an error for the statuses that mean the same for every operation.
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
	query.ErrNoIndex: NoIndex, query.ErrIndexNotReady: IndexNotReady, query.ErrNeedsUpgrade: NotSupported,
	query.ErrHidden: TooLarge, query.ErrTooLarge: TooLarge,
}

// FromQuery translates the refusal of a query, and returns any other error as it is.
func FromQuery(err error) error {
	if errors.Is(err, query.ErrTableChanged) {
		return ErrReplaced
	}
	if refusal, ok := errors.AsType[*query.Refusal](err); ok {
		return cmp.Or(codeOfRefusal[refusal.Reason], Invalid).Because("%v", refusal)
	}
	return err
}
