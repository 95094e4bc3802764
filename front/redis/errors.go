package redis

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// Error replies. Clients match on the text, so errors that also exist in Redis use Redis's exact wording.
const (
	errSyntax       = "ERR syntax error"
	errInteger      = "ERR value is not an integer or out of range"
	errFloat        = "ERR value is not a valid float"
	errWrongType    = "WRONGTYPE Operation against a key holding the wrong kind of value"
	errCursor       = "ERR invalid cursor"
	errStarting     = "ERR the server is starting and has not loaded the access rules yet; try again"
	errReplyMemory  = "OOM the server currently has no memory for the reply"
	errLargeRequest = "ERR the command is larger than the table's " + setting.MaxValueSize + " allows"
	errUnknown      = "UNKNOWN the write may or may not have been applied"
)

var (
	errKeyLimit = limitError(fmt.Sprintf("a key may be at most %d bytes long", key.MaxHashKeyLen))
	errLongKey  = "ERR " + errKeyLimit.Error()
)

func errArity(name string) string { return "ERR wrong number of arguments for '" + name + "' command" }

func errExpireTime(c *command) string { return "ERR invalid expire time in '" + c.name + "' command" }

// quoted truncates a command argument for inclusion in an error message.
func quoted(arg []byte) []byte { return arg[:min(len(arg), 128)] }

// faultText returns the error reply for an operation of c that failed with fault f.
func (c *command) faultText(f object.Fault) string {
	if text, ok := c.faults[f]; ok {
		return text
	}
	return faultText(f)
}

func faultText(f object.Fault) string {
	switch f {
	case object.WrongType:
		return errWrongType
	case object.NotInteger:
		return errInteger
	case object.NotFloat:
		return errFloat
	case object.Overflow:
		return "ERR increment or decrement would overflow"
	case object.TooLarge:
		return "ERR string exceeds maximum allowed size (" + setting.MaxValueSize + ")"
	case object.TooMuch:
		return "ERR the key is too large for one command and was not changed; process it in parts with HSCAN and HDEL"
	case object.Unnamed:
		return "ERR " + errUnnamed.Error()
	}
	return "ERR the leader's reply is malformed"
}

// callError returns the error reply for a router call that produced no result.
func (s *session) callError(c *route.Call) string {
	switch {
	case c.Err != nil:
		return s.errorText(c.Err)
	case c.Status == kv.Incomplete:
		return errReplyMemory
	}
	return "ERR the records cannot be read: " + c.Status.String()
}

// noTableText returns the message for a Redis database number that maps to no accessible table.
func (s *session) noTableText(database string) string {
	if s.guard.On() { // the gate hides tables on which the user has no rights
		return fmt.Sprintf("no table that this user may use has the setting %s=%s", setting.RedisDatabase, database)
	}
	return fmt.Sprintf("no table has the setting %s=%s", setting.RedisDatabase, database)
}

// errorText converts an error from the gate to a Redis error reply. Only the code UNKNOWN means that a write
// may or may not have been applied.
//
// The codes TRYAGAIN, LOADING and READONLY are deliberately not used. Clients react to them by resending the
// whole pipeline, including increments that have already succeeded.
func (s *session) errorText(err error) string {
	if errors.Is(err, route.ErrNoTable) {
		return "ERR " + s.noTableText(s.database)
	}
	if route.IsReplaced(err) {
		return string(errReplaced)
	}
	//nolint:errorlint // Class returns the sentinel
	switch kv.Class(err) {
	case kv.ErrTimeout:
		return errUnknown + ": " + err.Error()
	case kv.ErrForbidden:
		return "NOPERM " + err.Error()
	case kv.ErrNoSpace:
		return "OOM " + err.Error()
	case kv.ErrTooLarge:
		if err.Error() == kv.ErrTooLarge.Error() { // the gate's error has no details
			return errLargeRequest
		}
	case kv.ErrNotLeader:
		return "ERR the key's shard has no reachable leader; nothing was applied"
	}
	return "ERR " + err.Error()
}
