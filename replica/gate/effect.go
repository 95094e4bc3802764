package gate

import (
	"bytes"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/object"
)

// An effect describes what a request does from the client's point of view. Deny settings, throttles and
// quotas are based on the effect rather than on the request's path. For example, a get inside a transaction
// goes through the raft log like a write, but still counts as a read.
type effect struct {
	// reads and writes are the numbers of read and write requests that this request counts as. Each hash key of
	// a transaction counts as one request.
	reads, writes int
	// guards is the number of hash keys that a writing transaction only tests or locks. They count as writes
	// for a throttle, because they need the same log entries, and as reads for a quota.
	guards int
	// changes is set if the request, or its transaction, may change records.
	changes bool
	// gets is set if the request asks for stored values, other than the value that its condition tests.
	gets bool
	// mayReturn is set for a write that does not count as a read, although its response may contain a stored
	// value.
	mayReturn bool
}

var (
	plainRead  = effect{reads: 1}
	plainWrite = effect{writes: 1, changes: true}
)

// effectOf returns the effect of the request. w is its decoded write, and may be nil.
func (p *Pass) effectOf(w kv.Write) effect {
	if !p.Op.Write() {
		return plainRead
	}
	if s, ok := w.(*kv.KeyStep); ok {
		return effectOfStep(s)
	}
	if b, ok := w.(*kv.Batch); ok {
		return effect{writes: len(b.Keys), changes: true}
	}
	if p.needs()&acl.Read == 0 { // the response reveals no stored data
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
		// an edit at stage Free only asks for the outcome of an earlier write
		e = effectOn(traits.Writes || p.Stage == Free, traits.Values)
	case *kv.Operate:
		e = effectOfOperate(w)
	case *kv.TxnStep:
		e = effectOfOperate(&w.Write)
	}
	return e
}

// effectOn returns the effect of a request on a single hash key or record.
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
	// When a conditional update fails, the Go client reads the record back to report which condition failed.
	// That get does not count as a read.
	explains := len(t.Then) == 1 && t.Then[0].Kind == kv.KindPatch &&
		len(t.Else) == 1 && bytes.Equal(t.Else[0].SortKey, t.Then[0].SortKey)
	e := effectOn(t.Changes(), hasGet(t.Then) || (hasGet(t.Else) && !explains))
	e.mayReturn = explains
	return e
}

func effectOfOperate(w *kv.Operate) effect {
	e := plainWrite
	if w.Job != nil { // the results of a background job are discarded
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
		bare := len(part.If)+len(part.Do)+len(part.Ops) == 0 // a script locks its keys before it has determined its writes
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

// returns reports whether the response may contain stored values.
func (e effect) returns() bool { return e.reads > 0 || e.mayReturn }

// returnedBytes returns the total size of the values in out.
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
