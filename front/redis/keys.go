package redis

import (
	"fmt"
	"math"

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

var typeNames = [...]string{object.Absent: "none", object.String: "string", object.Fields: "hash"}

func replyType(w *resp.Writer, _ *request, r result) {
	w.Status(typeNames[uint64(r.Int)%uint64(len(typeNames))])
}

func replyNonZero(w *resp.Writer, _ *request, r result) { writeBool(w, r.Int != 0) }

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
		q.reply = replyNonZero // see typeOp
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
