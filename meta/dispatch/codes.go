package dispatch

import (
	"errors"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/peer"
)

// wireCodes maps the API's fault codes to the status codes that are sent in replies.
var wireCodes = map[fault.Code]code.Code{
	fault.OK: code.OK, fault.Timeout: code.Timeout, fault.Invalid: code.InvalidParameters, fault.NotFound: code.ObjectNotFound,
	fault.NoTable: code.AppNotExist, fault.TableExists: code.AppExist, fault.TableCreating: code.BusyCreating,
	fault.TableDropped: code.AppDropped, fault.WrongState: code.InvalidState, fault.NotRunning: code.InactiveState,
	fault.Splitting: code.Splitting, fault.SplitDecided: code.ChildRegistered, fault.TooFewNodes: code.InvalidParameters,
	fault.NoMajority: code.NotEnoughMember, fault.LimitExceeded: code.CapacityExceeded, fault.Inconsistent: code.InconsistentState,
	fault.Corrupt: code.Corruption, fault.StoreFailed: code.FileOperationFailed, fault.Denied: code.ACLDeny,
	fault.Disabled: code.OperationDisabled, fault.Frozen: code.StateFreezed, fault.CatalogChanged: code.InvalidVersion,
	fault.SettingChanged: code.VersionOutdated, fault.Busy: code.Busy, fault.TryAgain: code.TryAgain, fault.Unavailable: code.ServiceNotActive,
}

// WireError translates err into the status and hint of a reply. A status that a handler or a replica server
// has already chosen is preserved. It returns nil for an error without a code, which means that the outcome
// is unknown.
func WireError(err error) *code.Error {
	if e, ok := errors.AsType[*code.Error](err); ok && fault.Of(err) == fault.Unknown {
		return e
	}
	if e, ok := errors.AsType[*peer.Refusal](err); ok {
		return &code.Error{Code: e.Code, Hint: e.Hint}
	}
	if errors.Is(err, ErrUnreachable) {
		return &code.Error{Code: code.ForwardToOthers, Hint: err.Error()}
	}
	if e, ok := errors.AsType[*fault.Error](err); ok && e.Code != fault.Unknown {
		return &code.Error{Code: wireCodes[e.Code], Hint: e.Hint}
	}
	return nil
}
