package redis

import (
	"fmt"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/load"
)

// This file implements the hash commands that take their fields after the keyword FIELDS and a count, such as
// HEXPIRE.

// maxFieldExpiryMS is the latest expiry time that Redis allows for a hash field, in Unix milliseconds.
const maxFieldExpiryMS = 1<<46 - 1

const errFieldsTwice = "ERR FIELDS keyword specified multiple times"

func errArgument(arg []byte) string { return fmt.Sprintf("ERR unknown argument: %s", quoted(arg)) }

// onFields adds the step for a command on hash fields. If the arguments are invalid (err is not empty), it
// adds a type check instead, so that a wrong key type is reported before err.
func (q *request) onFields(key []byte, err string, code object.Code, flags object.Flags, ms int64, names [][]byte) string {
	if err != "" {
		q.failAfterLookup(key, object.GetFields, err, nil)
	} else {
		q.do(key, code, flags, ms, names...)
	}
	return ""
}

// onlyFields parses the FIELDS clause of a command that has no other options.
func onlyFields(args [][]byte) (names [][]byte, err string) {
	switch n, _ := object.ParseInteger(args[3]); {
	case !is(args[2], "fields"):
		return nil, "ERR Mandatory argument FIELDS is missing or not at the right position"
	case n <= 0:
		return nil, "ERR Number of fields must be a positive integer"
	case n != int64(len(args)-4):
		return nil, "ERR The `numfields` parameter must match the number of arguments"
	}
	return args[4:], ""
}

// cutFields parses a field count from the start of args, followed by that many fields. The size parameter is the
// number of arguments per field. It returns the fields' arguments and the remaining arguments. If the count is
// not positive, it returns errCount as the error reply.
func cutFields(args [][]byte, size int, errCount string) (fields, rest [][]byte, err string) {
	var n int64
	if len(args) > 0 {
		n, _ = object.ParseInteger(args[0])
	}
	switch {
	case n <= 0:
		return nil, nil, errCount
	case n > int64((len(args)-1)/size):
		return nil, nil, "ERR wrong number of arguments"
	}
	end := 1 + int(n)*size
	return args[1:end], args[end:], ""
}

// fieldExpiry parses the expiry argument for a hash field. Unlike for SET, 0 is allowed.
func (u timeUnit) fieldExpiry(q *request, arg []byte) (ms int64, err string) {
	n, ok := object.ParseInteger(arg)
	switch {
	case !ok:
		return 0, errInteger
	case n < 0:
		return 0, "ERR invalid expire time, must be >= 0"
	}
	if ms, ok = u.toMS(q, n, maxFieldExpiryMS); !ok {
		return 0, errExpireTime(q.cmd)
	}
	return ms, ""
}

// planHTTL returns the planner for HTTL and similar commands, which read the expiry times of fields. The
// times are rounded up to the given unit.
func planHTTL(unit timeUnit) planner {
	reply := func(w *resp.Writer, _ *request, r result) {
		w.Array(int(r.Int))
		for range r.Int {
			w.Int(unit.fromMS(r.items.Next().Int, unit.ms-1))
		}
	}
	return func(q *request, args [][]byte) string {
		names, err := onlyFields(args)
		q.reply = reply
		return q.onFields(args[1], err, object.FieldExpiries, unit.flags&object.Absolute, 0, names)
	}
}

func planHPersist(q *request, args [][]byte) string {
	names, err := onlyFields(args)
	return q.onFields(args[1], err, object.ExpireFields, object.Persist, 0, names)
}

func planHGetDel(q *request, args [][]byte) string {
	names, err := onlyFields(args)
	return q.onFields(args[1], err, object.TakeFields, object.Remove, 0, names)
}

func planHExpire(unit timeUnit) planner {
	return func(q *request, args [][]byte) string {
		var names [][]byte
		var condition object.Flags
		ms, err := unit.fieldExpiry(q, args[2])
		for rest := args[3:]; err == "" && len(rest) > 0; {
			flag, isCondition := option(conditions, rest[0])
			switch {
			case isCondition && condition&^flag != 0:
				err = "ERR Multiple condition flags specified"
			case isCondition:
				condition, rest = flag, rest[1:]
			case !is(rest[0], "fields"):
				err = errArgument(rest[0])
			case names != nil:
				err = errFieldsTwice
			case len(rest) < 3:
				err = "ERR FIELDS requires at least numfields and one field argument"
			default:
				names, rest, err = cutFields(rest[1:], 1, "ERR Parameter `numFields` should be greater than 0")
			}
		}
		if err == "" && names == nil {
			err = errNoFields
		}
		return q.onFields(args[1], err, object.ExpireFields, unit.flags|condition, ms, names)
	}
}

const errNoFields = "ERR missing FIELDS argument"

// fieldOptions holds the parsed arguments of HGETEX and HSETEX.
type fieldOptions struct {
	flags  object.Flags
	ms     int64
	fields [][]byte
}

var (
	hGetExOptions = map[string]object.Flags{"persist": object.Persist}
	hSetExOptions = map[string]object.Flags{"keepttl": object.KeepExpiry, "fnx": object.IfAbsent, "fxx": object.IfPresent}
)

// parse parses the FIELDS clause, the expiry options, and the flag options that are listed in the given map. The
// size parameter is the number of arguments per field. The last parameter is the name of the flag that cannot be
// combined with an expiry, for use in an error message.
func (o *fieldOptions) parse(q *request, args [][]byte, size int, table map[string]object.Flags, untimed string) (err string) {
	for err == "" && len(args) > 0 {
		flag, known := option(table, args[0])
		unit, timed := option(timeOptions, args[0])
		switch {
		case is(args[0], "fields") && o.fields != nil:
			err = errFieldsTwice
		case is(args[0], "fields") && len(args) == 1:
			err = errArity(q.cmd.name)
		case is(args[0], "fields"):
			o.fields, args, err = cutFields(args[1:], size, "ERR invalid number of fields")
		case (timed || flag&expiryOptions != 0) && o.flags&expiryOptions != 0:
			err = "ERR Only one of EX, PX, EXAT, PXAT or " + untimed + " arguments can be specified"
		case flag&setConditions != 0 && o.flags&setConditions != 0:
			err = "ERR Only one of FXX or FNX arguments can be specified"
		case known:
			o.flags, args = o.flags|flag, args[1:]
		case !timed:
			err = errArgument(args[0])
		case len(args) == 1:
			err = "ERR missing expire time"
		default:
			o.ms, err = unit.fieldExpiry(q, args[1])
			o.flags, args = o.flags|unit.flags, args[2:]
		}
	}
	if err == "" && o.fields == nil {
		return errNoFields
	}
	return err
}

func planHGetEx(q *request, args [][]byte) string {
	var o fieldOptions
	err := o.parse(q, args[2:], 1, hGetExOptions, "PERSIST")
	code := object.TakeFields
	if o.flags == 0 {
		q.op, code = load.MultiGet, object.GetFields
	}
	return q.onFields(args[1], err, code, o.flags, o.ms, o.fields)
}

func planHSetEx(q *request, args [][]byte) string {
	var o fieldOptions
	err := o.parse(q, args[2:], 2, hSetExOptions, "KEEPTTL")
	q.do(args[1], object.SetFields, o.flags, o.ms, o.fields...)
	q.reply = replyMet
	return err
}
