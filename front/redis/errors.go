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

// Clients match the texts of errors, so those that Redis has too are worded as there.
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

var errLongKey = fmt.Sprintf("ERR a key may be at most %d bytes long", key.MaxHashKeyLen)

func errArity(name string) string { return "ERR wrong number of arguments for '" + name + "' command" }

func errExpireTime(c *command) string { return "ERR invalid expire time in '" + c.name + "' command" }

// quoted cuts what an error repeats of a command.
func quoted(arg []byte) []byte { return arg[:min(len(arg), 128)] }

// faultText is the error for an operation of c that has failed.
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
		return "ERR a hash with an empty key or field name is not supported by Arion"
	}
	return "ERR the leader's reply is malformed"
}

// callError is the reply for a call that has no result.
func (s *session) callError(c *route.Call) string {
	switch {
	case c.Err != nil:
		return s.errorText(c.Err)
	case c.Status == kv.Incomplete:
		return errReplyMemory
	}
	return "ERR the records cannot be read: " + c.Status.String()
}

// noTableText explains why a database cannot be used.
func (s *session) noTableText(database string) string {
	if s.guard.On() { // the gate does not reveal tables on which the user has no right
		return fmt.Sprintf("no table that this user may use has the setting %s=%s", setting.RedisDatabase, database)
	}
	return fmt.Sprintf("no table has the setting %s=%s", setting.RedisDatabase, database)
}

// errorText is the reply for an error of the gate. Only UNKNOWN leaves open what has happened.
//
// The codes TRYAGAIN, LOADING and READONLY are not used. Clients answer them by sending a whole
// pipeline again, including the increments in it that have succeeded.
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
		if err.Error() == kv.ErrTooLarge.Error() { // the gate's refusal names no cause
			return errLargeRequest
		}
	case kv.ErrNotLeader:
		return "ERR the key's shard has no reachable leader; nothing was applied"
	}
	return "ERR " + err.Error()
}
