package redis

import (
	"slices"

	"github.com/arionkv/arion/kv/object"
)

// No key expires during a script, but the leader repeats the script's writes a little later. An absolute expiry that
// has passed by then would delete its record at once, and the later operations would miss that record. The leader is
// therefore sent such a deadline as a relative expiry, and sets the absolute time last, if it is still in force.

// deadlineMS is how far ahead an absolute expiry counts as a deadline. It far exceeds the duration of a commit.
const deadlineMS = 10 * 60 * 1000

// setsDeadline reports whether op sets an absolute expiry that may pass before the view is committed.
func (v *view) setsDeadline(op *object.Op) bool {
	nowMS := int64(v.env.NowMS)
	return op.Flags&unixMillis.flags == unixMillis.flags && op.Number > nowMS && op.Number <= nowMS+deadlineMS
}

// appendChanges appends the recorded operations to dst, in a form whose effect does not depend on their delay.
func (v *view) appendChanges(dst []byte) []byte {
	var deadlines, followed bool
	object.EachOp(v.ops, func(op *object.Op, _ []byte) {
		deadlines, followed = deadlines || v.setsDeadline(op), deadlines
	})
	if !followed {
		return append(dst, v.ops...)
	}
	var last []byte
	var restored keySet // the empty name stands for the key
	object.EachOp(v.ops, func(op *object.Op, encoded []byte) {
		if !v.setsDeadline(op) {
			dst = append(dst, encoded...)
			return
		}
		args := slices.Collect(op.Args.All())
		dst = object.AppendOp(dst, op.Code, op.Flags&^object.Absolute, op.Number-int64(v.env.NowMS), args...)
		fields := fieldsNamed(op.Code, args)
		if fields == nil && !restored[""] && v.integer(object.ExpiryOf, object.Absolute) == op.Number {
			restored.add(nil)
			last = object.AppendOp(last, object.Expire, unixMillis.flags, op.Number)
		}
		fields = slices.DeleteFunc(fields, func(name []byte) bool {
			r, _, _ := v.records.Get(name) // the operation has read the field already
			if int64(r.OwnMS) != op.Number || len(name) == 0 || restored[string(name)] {
				return true
			}
			restored.add(name)
			return false
		})
		if len(fields) > 0 {
			last = object.AppendOp(last, object.ExpireFields, unixMillis.flags, op.Number, fields...)
		}
	})
	return append(dst, last...)
}

// fieldsNamed returns the fields whose expiry an operation sets, or nil if it sets the key's expiry.
func fieldsNamed(code object.Code, args [][]byte) (names [][]byte) {
	switch code {
	case object.SetFields:
		for pair := range slices.Chunk(args, 2) {
			names = append(names, pair[0])
		}
	case object.TakeFields, object.ExpireFields:
		names = args
	}
	return names
}
