package gate

import (
	"bytes"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/object"
)

// effect is what a request does for its client. Denials, throttles and quotas go by it, and not by the request's route:
// a get within a transaction travels through the log as a write does, and is a read all the same.
type effect struct {
	// reads and writes are the numbers of requests that it counts as. Each hash key of a transaction is one.
	reads, writes int
	// guards are the hash keys that a writing transaction only tests or locks. They count as writes for a throttle,
	// since they take the same log entries, and as reads for a quota.
	guards int
	// changes says that the request, or its transaction, may change records.
	changes bool
	// gets says that it asks for stored values, other than the one that its condition tests.
	gets bool
	// mayReturn marks a write that is no read, although its answer can have a stored value.
	mayReturn bool
}

var (
	plainRead  = effect{reads: 1}
	plainWrite = effect{writes: 1, changes: true}
)

// effectOf returns the effect of a request with its write, which may be nil.
func (p *Pass) effectOf(w kv.Write) effect {
	if !p.Op.Write() {
		return plainRead
	}
	if s, ok := w.(*kv.KeyStep); ok {
		return effectOfStep(s)
	}
	if p.needs()&acl.Read == 0 { // its answer reveals nothing
		return plainWrite
	}
	e := plainWrite
	switch w := w.(type) {
	case *kv.Txn:
		e = effectOfTxn(w)
	case *kv.Mutate:
		if w.If.Show {
			e.reads = 1
		}
	case *kv.Edit:
		traits, _ := object.Check(w.Ops)
		e = effectOn(traits.Writes || p.Stage == Free, traits.Values) // a free edit asks for the outcome of a write
	case *kv.Operate:
		e = effectOfOperate(w)
	case *kv.TxnStep:
		e = effectOfOperate(&w.Write)
	}
	return e
}

// effectOn returns the effect of a request on one hash key or record.
func effectOn(changes, gets bool) effect {
	e := plainRead
	if changes {
		e = plainWrite
	}
	if gets {
		e.reads, e.gets = 1, true
	}
	return e
}

func hasGet(list []kv.Mutation) bool { return kv.CountKind(list, kv.KindGet) > 0 }

func effectOfTxn(t *kv.Txn) effect {
	// The Go client's conditional update gets its own record after a failure, to tell which condition has failed.
	explains := len(t.Then) == 1 && t.Then[0].Kind == kv.KindPatch &&
		len(t.Else) == 1 && bytes.Equal(t.Else[0].SortKey, t.Then[0].SortKey)
	e := effectOn(t.Changes(), hasGet(t.Then) || (hasGet(t.Else) && !explains))
	e.mayReturn = explains
	return e
}

func effectOfOperate(w *kv.Operate) effect {
	e := plainWrite
	if w.Job != nil { // nobody gets its results
		return e
	}
	for op, rest, ok := kv.CutOp(w.Ops); ok; op, rest, ok = kv.CutOp(rest) {
		switch op.Code {
		case bins.OpRead, bins.OpCDTRead, bins.OpExpRead, bins.OpBitsRead, bins.OpHLLRead, bins.OpTextRead, bins.OpToText:
			return effectOn(true, true)
		case bins.OpCDTModify: // such as a pop
			e.mayReturn = true
		}
	}
	return e
}

func effectOfStep(s *kv.KeyStep) effect {
	if s.Do.Ends() {
		return effect{}
	}
	e := effect{changes: s.Writes()}
	for i := range s.Parts {
		part := &s.Parts[i]
		traits, _ := object.Check(part.Ops)
		own := effectOn(part.Writes(), traits.Values || hasGet(part.Do))
		bare := len(part.If)+len(part.Do)+len(part.Ops) == 0 // a script locks its keys before it knows its writes
		if own == plainRead && (e.changes || bare) {
			own = effect{guards: 1}
		}
		e.reads += own.reads
		e.writes += own.writes
		e.guards += own.guards
		e.gets = e.gets || own.gets
	}
	return e
}

// returns reports whether the answer can have stored values.
func (e effect) returns() bool { return e.reads > 0 || e.mayReturn }

// returnedBytes returns the size of the values in an outcome.
func returnedBytes(out *kv.Outcome) int {
	n := len(out.Shown.Value) + len(out.Results)
	for i := range out.Got {
		n += len(out.Got[i].Value)
	}
	if out.Operated != nil {
		for i := range out.Operated.Results {
			n += len(out.Operated.Results[i].Value)
		}
	}
	return n
}
