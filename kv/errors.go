package kv

import "errors"

// The classes of errors, one for each way in which a caller can react. More specific errors wrap
// one of them, and each front maps the classes to the codes of its protocol.
var (
	// ErrNotLeader: another replica is to be asked, or will be soon.
	ErrNotLeader = errors.New("this replica does not lead the shard")
	// ErrBusy: the same may succeed here after a pause.
	ErrBusy = errors.New("busy")
	// ErrTimeout: there was no outcome in time. A write may have been carried out, or
	// still be.
	ErrTimeout = errors.New("no outcome in time")
	// ErrForeign: the records belong to another shard since a split.
	ErrForeign = errors.New("the records belong to another shard since a split")
	// ErrDenied: the table takes no such requests at present.
	ErrDenied = errors.New("denied by the table")
	// ErrForbidden: the caller lacks the right to it.
	ErrForbidden = errors.New("not allowed")
	// ErrNoSpace: the disk is nearly full, and writes are refused.
	ErrNoSpace = errors.New("no disk space")
	// ErrTooLarge: it will never be taken at this size.
	ErrTooLarge = errors.New("too large")
	// ErrInvalid: it makes no sense.
	ErrInvalid = errors.New("invalid request")
	// ErrUnknown: what it is about does not exist.
	ErrUnknown = errors.New("unknown")
	// ErrOutdated: the request is based on state that has changed since. The caller should read
	// that state again and build a new request.
	ErrOutdated = errors.New("outdated")
)

// Classes lists the error classes in the order in which Class tests them.
var Classes = []error{ErrNotLeader, ErrBusy, ErrTimeout, ErrForeign, ErrDenied, ErrForbidden, ErrNoSpace, ErrTooLarge, ErrInvalid, ErrUnknown, ErrOutdated}

// Class returns which of the errors above err is, or nil for none of them.
func Class(err error) error {
	for _, c := range Classes {
		if errors.Is(err, c) {
			return c
		}
	}
	return nil
}
