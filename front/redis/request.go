package redis

import (
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"time"
)

// A request is a command on keys, translated to one step per key. Its slices may alias the command's
// arguments.
type request struct {
	cmd     *command
	op      load.Op // operation type for accounting and rights checks
	stage   gate.Stage
	maxAge  time.Duration // if not 0, each key may be read independently from any replica that is at most this stale
	steps   []step
	ops     []byte // the encoded operations of all steps
	nowMS   func() int64
	session *session

	expiry    expiryUse
	longest   int  // length of the longest value that the request stores as it is
	oversized bool // see hasTooManyKeys

	// err is the error reply if the arguments are invalid.
	err string
	// reply writes the reply to a single-key command. It is not called if the operation failed.
	reply func(w *resp.Writer, q *request, r result)
	// Argument values that are saved for reply.
	numbers [2]int64
	pattern []byte
	flags   object.Flags
}

// step is an operation on one key.
type step struct {
	key      []byte
	from, to int // range of its encoded operation in request.ops
	unit     *unit
}

// result is the result of one operation. If the result is an array, items holds its elements.
type result struct {
	object.Result
	items object.Results
}

// do adds a step that applies the given operation to key.
func (q *request) do(key []byte, code object.Code, flags object.Flags, number int64, args ...[]byte) {
	from := len(q.ops)
	q.ops = object.AppendOp(q.ops, code, flags, number, args...)
	q.steps = append(q.steps, step{key: key, from: from, to: len(q.ops)})
	q.expiry = q.expiryUseOf(code, flags, number)
	switch code {
	case object.SetString:
		q.longest = max(q.longest, len(args[0]))
	case object.SetFields:
		for i := 1; i < len(args); i += 2 {
			q.longest = max(q.longest, len(args[i]))
		}
	}
}

// exceededLimit returns a limitError if a key or a value in the arguments is too long. Only this request, or only one
// of its operations, would fail, so whatever must be atomic with it has to be refused beforehand.
func (q *request) exceededLimit() error {
	if q.err == errLongKey {
		return errKeyLimit
	}
	if t, err := q.session.selectedTable(); err == nil && q.longest > t.Settings.MaxValueSize {
		return errLongValue
	}
	return nil
}

// failAfterLookup handles invalid arguments that Redis reports only after it has looked up the key. It adds a
// read of the key, and replies with err unless that read fails or returns nil.
func (q *request) failAfterLookup(key []byte, code object.Code, err string, args ...[]byte) {
	q.op, q.pattern = load.MultiGet, []byte(err)
	q.do(key, code, object.Lengths, 0, args...)
	q.reply = func(w *resp.Writer, q *request, r result) {
		if r.Kind == object.Nil {
			w.Null()
		} else {
			w.Error(string(q.pattern))
		}
	}
}

// next consumes and returns the step's result. It must be called on the steps of a unit in the order in which
// they were added.
func (s *step) next() result { return nextResult(&s.unit.results) }

// nextResult consumes the result of one operation from results, including any array elements.
func nextResult(results *object.Results) (r result) {
	r.Result = results.Next()
	if r.items = *results; r.Kind == object.Array {
		for range r.Int {
			results.Next()
		}
	}
	return r
}

// answer writes the request's reply. The units of all of its steps must have finished.
func (q *request) answer(w *resp.Writer) {
	switch {
	case q.err != "":
		w.Error(q.err)
	case q.cmd.step > 0 && q.cmd.last < 0:
		reply := q.beginReply(w)
		reply.add(q.steps)
		reply.end()
	case q.steps[0].unit.err != "":
		w.Error(q.steps[0].unit.err)
	default:
		if r := q.steps[0].next(); r.Kind == object.Failure {
			w.Error(q.cmd.faultText(r.Fault))
		} else {
			q.reply(w, q, r)
		}
	}
}

// replyPlain writes a result as the reply, without any conversion.
func replyPlain(w *resp.Writer, _ *request, r result) {
	if writeResult(w, r.Result); r.Kind == object.Array {
		for range r.Int {
			writeResult(w, r.items.Next())
		}
	}
}

func writeResult(w *resp.Writer, r object.Result) {
	switch r.Kind {
	case object.Integer:
		w.Int(r.Int)
	case object.Text:
		w.Bytes(r.Text)
	case object.Array:
		w.Array(int(r.Int))
	default:
		w.Null()
	}
}

func replyOK(w *resp.Writer, _ *request, _ result) { w.OK() }

// replyLength replies with the length that an operation with object.Lengths returned for a single record.
func replyLength(w *resp.Writer, _ *request, r result) { w.Int(r.only().Int) }

// only returns the single element of an array result. If the result is not an array, it returns the result
// itself.
func (r *result) only() object.Result {
	if r.Kind == object.Array {
		return r.items.Next()
	}
	return r.Result
}

func writeBool(w *resp.Writer, yes bool) {
	if yes {
		w.Int(1)
	} else {
		w.Int(0)
	}
}
