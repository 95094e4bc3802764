package redis

import (
	"math"
	"math/rand/v2"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
)

// planHSet returns the planner for a command that takes pairs of field names and values.
func planHSet(reply func(*resp.Writer, *request, result)) planner {
	plan := simple(object.SetFields, 0, reply)
	return func(q *request, args [][]byte) string {
		if len(args)%2 != 0 {
			return errArity(q.cmd.name)
		}
		return plan(q, args)
	}
}

// replyMet replies with 1 if the condition of object.SetFields was met, and 0 otherwise.
func replyMet(w *resp.Writer, _ *request, r result) { writeBool(w, r.Int >= 0) }

func replyOnly(w *resp.Writer, _ *request, r result) { writeResult(w, r.only()) }

// replyFound replies with the number of result elements that are not nil.
func replyFound(w *resp.Writer, _ *request, r result) {
	found := int64(0)
	for range r.Int {
		if r.items.Next().Kind != object.Nil {
			found++
		}
	}
	w.Int(found)
}

func replyMap(w *resp.Writer, _ *request, r result) {
	w.Map(int(r.Int / 2))
	for range r.Int {
		writeResult(w, r.items.Next())
	}
}

func planHIncrBy(q *request, args [][]byte) string {
	n, ok := object.ParseInteger(args[3])
	if !ok {
		return errInteger
	}
	q.do(args[1], object.AddInteger, object.OfField, n, args[2])
	return ""
}

func planHIncrByFloat(q *request, args [][]byte) string {
	switch n := object.ParseFloat(args[3]); {
	case n == nil:
		return errFloat
	case n.IsInf():
		return "ERR value is NaN or Infinity"
	}
	q.do(args[1], object.AddFloat, object.OfField, 0, args[2], args[3])
	return ""
}

// planHRandField plans HRANDFIELD. It reads the whole hash and picks the random fields in the front, because
// operations on the leader have no source of randomness.
func planHRandField(q *request, args [][]byte) string {
	q.flags, q.reply = object.NoValues, replyRandomField
	if len(args) > 2 {
		count, ok := object.ParseInteger(args[2])
		switch {
		case !ok:
			return errInteger
		case count == math.MinInt64:
			return "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
		case len(args) > 4 || len(args) == 4 && !is(args[3], "withvalues"):
			return errSyntax
		case len(args) == 4 && max(count, -count) > math.MaxInt64/2:
			return "ERR value is out of range"
		case len(args) == 4:
			q.flags = 0
		}
		q.numbers[0], q.reply = count, replyRandomFields
	}
	q.do(args[1], object.AllFields, q.flags, 0)
	return ""
}

// fields reads n elements from an array result and returns them as name-value pairs. If flags includes
// object.NoValues, the array contains only names.
func (r *result) fields(n int64, flags object.Flags) (pairs [][2][]byte) {
	for ; n > 0; n-- {
		pair := [2][]byte{r.items.Next().Text}
		if flags&object.NoValues == 0 {
			pair[1], n = r.items.Next().Text, n-1
		}
		pairs = append(pairs, pair)
	}
	return pairs
}

func replyRandomField(w *resp.Writer, q *request, r result) {
	if all := r.fields(r.Int, q.flags); len(all) > 0 {
		w.Bytes(all[rand.IntN(len(all))][0])
	} else {
		w.Null()
	}
}

// replyRandomFields replies with randomly chosen fields. The fields are distinct if the count is positive,
// and may repeat if it is negative.
func replyRandomFields(w *resp.Writer, q *request, r result) {
	all, count := r.fields(r.Int, q.flags), q.numbers[0]
	repeats := count < 0 && len(all) > 0
	if repeats {
		count = -count
	} else {
		count = min(max(count, 0), int64(len(all)))
		rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	}
	begin, values := len(w.Buf), q.flags&object.NoValues == 0
	if values && !w.V3 {
		w.Array(int(2 * count))
	} else {
		w.Array(int(count))
	}
	for i := range count {
		if repeats {
			i = rand.Int64N(int64(len(all)))
		}
		if values && w.V3 {
			w.Array(2)
		}
		if w.Bytes(all[i][0]); values {
			w.Bytes(all[i][1])
		}
		if repeats && len(w.Buf)-begin > object.MaxResults {
			w.Buf = w.Buf[:begin]
			w.Error("ERR the count is too large for one reply")
			return
		}
	}
}
