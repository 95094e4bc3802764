package redis

import (
	"fmt"
	"math"
	"strings"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
)

// planEach returns the planner for a command that applies the same operation to each of its keys.
func planEach(code object.Code) planner {
	return func(q *request, args [][]byte) string {
		for _, key := range args[1:] {
			q.do(key, code, 0, 0)
		}
		return ""
	}
}

// answerMany writes the reply to a command that takes any number of keys. If a write failed for only some of
// the keys, the error reports how many were applied.
func (q *request) answerMany(w *resp.Writer) {
	begin := len(w.Buf)
	if q.cmd.name == "mget" {
		w.Array(len(q.steps))
	}
	var found, done, unknown int64
	failure := ""
	for i := range q.steps {
		s := &q.steps[i]
		if s.unit.err != "" {
			if s.unit.unknown {
				unknown++
			}
			if failure == "" || s.unit.unknown {
				failure = s.unit.err
			}
			continue
		}
		switch r := s.next(); {
		case r.Kind == object.Failure && r.Fault != object.WrongType: // MGET returns nil for a hash
			if failure == "" {
				failure = q.cmd.faultText(r.Fault)
			}
		case q.cmd.name == "mget":
			writeResult(w, r.Result)
		default:
			done, found = done+1, found+min(r.Int, 1)
		}
	}
	switch {
	case failure != "":
		w.Buf = w.Buf[:begin]
		w.Error(q.partly(failure, done, unknown))
	case q.cmd.name == "mset":
		w.OK()
	case q.cmd.name != "mget":
		w.Int(found)
	}
}

// partly returns the error reply for a failed multi-key command. If the command is a write that was applied to
// some keys, the given error is wrapped in a PARTIAL error.
func (q *request) partly(failure string, done, unknown int64) string {
	if !q.op.Write() || done == 0 {
		return failure
	}
	_, cause, _ := strings.Cut(failure, " ")
	return fmt.Sprintf("PARTIAL the command was applied to %d of %d keys, and possibly to %d more; cause: %s",
		done, len(q.steps), unknown, cause)
}

var typeNames = [...]string{object.Absent: "none", object.String: "string", object.Fields: "hash"}

func replyType(w *resp.Writer, _ *request, r result) {
	w.Status(typeNames[uint64(r.Int)%uint64(len(typeNames))])
}

func planExpire(unit timeUnit) planner {
	return func(q *request, args [][]byte) string {
		var flags object.Flags
		for _, arg := range args[3:] {
			flag, ok := option(conditions, arg)
			if !ok {
				return fmt.Sprintf("ERR Unsupported option %s", quoted(arg))
			}
			flags |= flag
		}
		n, isInteger := object.ParseInteger(args[2])
		ms, fits := unit.toMS(q, n, math.MaxInt64)
		switch {
		case flags&object.IfAbsent != 0 && flags != object.IfAbsent:
			return "ERR NX and XX, GT or LT options at the same time are not compatible"
		case flags&object.IfLater != 0 && flags&object.IfEarlier != 0:
			return "ERR GT and LT options at the same time are not compatible"
		case !isInteger:
			return errInteger
		case !fits:
			return errExpireTime(q.cmd)
		}
		q.do(args[1], object.Expire, flags|unit.flags, ms)
		return ""
	}
}

// planTTL returns the planner for TTL and similar commands, which read the expiry of a key. The result is
// rounded to the nearest unit.
func planTTL(unit timeUnit) planner {
	return simple(object.ExpiryOf, unit.flags&object.Absolute, func(w *resp.Writer, _ *request, r result) {
		w.Int(unit.fromMS(r.Int, unit.ms/2))
	})
}

// fromMS converts an expiry from milliseconds to the unit u. The second argument is added before the division,
// to control rounding. Negative values, which mean no expiry or no key, are returned unchanged.
func (u timeUnit) fromMS(ms, rounding int64) int64 {
	if ms < 0 {
		return ms
	}
	return int64((uint64(ms) + uint64(rounding)) / uint64(u.ms))
}
