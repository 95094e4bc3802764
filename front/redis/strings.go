package redis

import (
	"math"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/load"
)

// A planner translates a command's arguments to the steps of request q. args[0] is the command name. It
// returns an error reply if the arguments are invalid, and "" otherwise.
type planner func(q *request, args [][]byte) (err string)

// simple returns the planner for a command that maps to a single operation, which takes the arguments after
// the key unchanged. If reply is nil, replyPlain is used.
func simple(code object.Code, flags object.Flags, reply func(*resp.Writer, *request, result)) planner {
	return func(q *request, args [][]byte) string {
		if q.do(args[1], code, flags, 0, args[2:]...); reply != nil {
			q.reply = reply
		}
		return ""
	}
}

// stringOptions holds the parsed options of SET and GETEX.
type stringOptions struct {
	flags    object.Flags
	unit     timeUnit
	time     []byte
	compared []byte
}

const (
	comparisons   = object.IfEqual | object.IfNotEqual
	setConditions = object.IfAbsent | object.IfPresent | comparisons
	expiryOptions = object.Timed | object.KeepExpiry | object.Persist
)

var (
	setOptions = map[string]object.Flags{
		"nx": object.IfAbsent, "xx": object.IfPresent, "ifeq": object.IfEqual, "ifne": object.IfNotEqual,
		"get": object.Return, "keepttl": object.KeepExpiry,
	}
	getExOptions = map[string]object.Flags{"persist": object.Persist}
)

const errDigest = "ERR conditions on digests are not supported by Arion"

// parse parses the expiry options and the flag options in table. An option may be repeated, but it cannot be
// combined with a different option from the same group.
func (o *stringOptions) parse(args [][]byte, table map[string]object.Flags) (err string) {
	for ; len(args) > 0; args = args[1:] {
		flag, known := option(table, args[0])
		unit, timed := option(timeOptions, args[0])
		switch {
		case is(args[0], "ifdeq") || is(args[0], "ifdne"):
			return errDigest
		case !known && !timed, (timed || flag&comparisons != 0) && len(args) == 1:
			return errSyntax
		case timed && o.time != nil && unit != o.unit:
			return errSyntax
		case timed:
			flag, o.unit, o.time, args = unit.flags, unit, args[1], args[1:]
		case flag&comparisons != 0:
			o.compared, args = args[1], args[1:]
		}
		for _, group := range [...]object.Flags{setConditions, expiryOptions} {
			if flag&group != 0 && o.flags&group&^flag != 0 {
				return errSyntax
			}
		}
		o.flags |= flag
	}
	return ""
}

func (o *stringOptions) lifetime(q *request) (ms int64, err string) {
	if o.flags&object.Timed == 0 {
		return 0, ""
	}
	return o.unit.lifetime(q, o.time)
}

func planSet(q *request, args [][]byte) string {
	var o stringOptions
	if err := o.parse(args[3:], setOptions); err != "" {
		return err
	}
	ms, err := o.lifetime(q)
	if o.flags&(object.Return|comparisons) != 0 {
		q.op = load.CheckAndSet
	}
	if o.flags&object.Return == 0 {
		q.reply = replyOKOrNull
	}
	if o.flags&comparisons != 0 {
		q.do(args[1], object.SetString, o.flags, ms, args[2], o.compared)
	} else {
		q.do(args[1], object.SetString, o.flags, ms, args[2])
	}
	return err
}

func replyOKOrNull(w *resp.Writer, _ *request, r result) {
	if r.Int == 1 {
		w.OK()
	} else {
		w.Null()
	}
}

func planSetEx(unit timeUnit) planner {
	return func(q *request, args [][]byte) string {
		ms, err := unit.lifetime(q, args[2])
		q.do(args[1], object.SetString, unit.flags, ms, args[3])
		q.reply = replyOK
		return err
	}
}

func planGetEx(q *request, args [][]byte) string {
	var o stringOptions
	if err := o.parse(args[2:], getExOptions); err != "" {
		return errSyntax
	}
	switch ms, err := o.lifetime(q); {
	case err != "":
		q.failAfterLookup(args[1], object.GetString, err)
	case o.flags == 0:
		q.op = load.MultiGet
		q.do(args[1], object.GetString, 0, 0)
	default:
		q.do(args[1], object.TakeString, o.flags, ms)
	}
	return ""
}

// planDelEx plans DELEX, which deletes one key, optionally only if a condition on its value holds. Clients
// use it to release locks.
func planDelEx(q *request, args [][]byte) string {
	if len(args) == 2 {
		q.op = load.Remove
		q.do(args[1], object.Delete, 0, 0)
		return ""
	}
	if len(args) != 4 {
		return errArity(q.cmd.name)
	}
	if is(args[2], "ifdeq") || is(args[2], "ifdne") {
		return errDigest
	}
	flag, _ := option(setOptions, args[2])
	if flag&comparisons == 0 {
		return "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	}
	q.do(args[1], object.Delete, flag, 0, args[3])
	return ""
}

func planAppend(q *request, args [][]byte) string {
	q.do(args[1], object.Overwrite, 0, -1, args[2])
	return ""
}

func planSetRange(q *request, args [][]byte) string {
	offset, ok := object.ParseInteger(args[2])
	switch {
	case !ok:
		return errInteger
	case offset < 0:
		return "ERR offset is out of range"
	}
	q.do(args[1], object.Overwrite, 0, offset, args[3])
	return ""
}

func planGetRange(q *request, args [][]byte) string {
	for i := range q.numbers {
		var ok bool
		if q.numbers[i], ok = object.ParseInteger(args[2+i]); !ok {
			return errInteger
		}
	}
	q.do(args[1], object.GetString, 0, 0)
	q.reply = func(w *resp.Writer, q *request, r result) { w.Bytes(substring(r.Text, q.numbers[0], q.numbers[1])) }
	return ""
}

// substring returns the bytes of s between the two offsets, inclusive. Negative offsets count from the end.
func substring(s []byte, first, last int64) []byte {
	if first < 0 && last < 0 && first > last {
		return nil
	}
	size := int64(len(s))
	if first < 0 {
		first = max(first+size, 0)
	}
	if last < 0 {
		last = max(last+size, 0)
	}
	if last = min(last, size-1); first > last {
		return nil
	}
	return s[first : last+1]
}

// planIncr returns the planner for INCR, DECR, INCRBY and DECRBY. The amount is the last argument, or 1 if
// there is none, multiplied by sign.
func planIncr(sign int64) planner {
	return func(q *request, args [][]byte) string {
		n, ok := int64(1), true
		if len(args) > 2 {
			n, ok = object.ParseInteger(args[2])
		}
		switch {
		case !ok:
			return errInteger
		case sign < 0 && n == math.MinInt64:
			return "ERR decrement would overflow"
		}
		q.do(args[1], object.AddInteger, 0, sign*n, nil)
		return ""
	}
}

func planIncrByFloat(q *request, args [][]byte) string {
	q.do(args[1], object.AddFloat, 0, 0, nil, args[2])
	return ""
}

func planMSet(q *request, args [][]byte) string {
	if len(args)%2 == 0 {
		return errArity(q.cmd.name)
	}
	for i := 1; i < len(args); i += 2 {
		q.do(args[i], object.SetString, 0, 0, args[i+1])
	}
	if len(q.steps) > 1 && q.mustBeAtomic() && q.exceededLimit() != nil {
		return faultText(object.TooLarge)
	}
	return ""
}

// planMSetNX plans an MSETNX that has only one distinct key, which may appear more than once.
func planMSetNX(q *request, args [][]byte) string {
	if len(args)%2 == 0 {
		return errArity(q.cmd.name)
	}
	q.do(args[1], object.SetString, object.IfAbsent, 0, args[len(args)-1])
	return ""
}
