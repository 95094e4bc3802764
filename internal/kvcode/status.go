package kvcode

import (
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
)

// statuses is what the error field of a reply says of each outcome.
var statuses = [...]code.Status{
	kv.OK:         code.StatusOK,
	kv.NotFound:   code.StatusNotFound,
	kv.Invalid:    code.StatusInvalidArgument,
	kv.Unmet:      code.StatusTryAgain,
	kv.Incomplete: code.StatusIncomplete,
	kv.Corrupt:    code.StatusCorruption,
	kv.Unreadable: code.StatusIOError,
	kv.Closing:    code.StatusShutdownInProgress,
	kv.NoOwner:    code.StatusNotSupported, // of ordered tables, which these clients do not reach
	kv.Late:       code.StatusTimedOut,     // the same
}

// StatusOf is the error field of a reply with that outcome.
func StatusOf(s kv.Status) int32 { return int32(statuses[s]) }
