package redis

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv/object"
)

// watches holds the fingerprints of the keys that a connection is watching with WATCH. The leaders keep no
// state for a watch, so it survives a leader change.
type watches struct {
	database string
	table    int32 // ID of the table from which the first key was read
	swapped  bool  // a later key was read from a different table
	keys     []watch
	names    keySet
	bytes    int    // bytes reserved from the session's memory
	obstacle string // why a WATCH cannot be honoured, which makes EXEC abort
}

type watch struct {
	key         []byte
	fingerprint int64
}

// watchCost returns the approximate memory needed to watch key.
func watchCost(key []byte) int { return 64 + 2*len(key) }

// keySet is a set of keys. The zero value is empty.
type keySet map[string]bool

func (s *keySet) add(key []byte) {
	if *s == nil {
		*s = keySet{}
	}
	(*s)[string(key)] = true
}

const errWatchedDatabase = "a transaction and its watched keys must be in one database"

func (s *session) unwatch() {
	s.memory.release(s.txn.watches.bytes)
	s.txn.watches = watches{}
}

func serveUnwatch(s *session, _ [][]byte) {
	s.unwatch()
	s.out.OK()
}

func serveWatch(s *session, args [][]byte) {
	if s.txn.open {
		s.out.Error("ERR WATCH inside MULTI is not allowed")
		return
	}
	w := &s.txn.watches
	var fresh [][]byte
	for _, key := range sortedKeys(args[1:]) {
		if !w.names[string(key)] {
			fresh = append(fresh, key)
		}
	}
	switch tooMany := checkKeyCount(len(w.keys) + len(fresh)); {
	case len(w.keys) > 0 && w.database != s.database:
		w.obstacle = errWatchedDatabase
	case tooMany != nil:
		w.obstacle = tooMany.Error()
	case len(fresh) > 0:
		if err := s.addWatches(fresh); err != "" {
			w.obstacle = "WATCH has failed: " + err
			s.out.Error(err)
			return
		}
	}
	s.out.OK()
}

// sortedKeys returns a sorted copy of keys without duplicates.
func sortedKeys(keys [][]byte) [][]byte {
	return slices.CompactFunc(slices.SortedFunc(slices.Values(keys), bytes.Compare), bytes.Equal)
}

// addWatches reads the fingerprints of keys and adds them to the session's watches. It returns "" or an error
// reply.
func (s *session) addWatches(keys [][]byte) (err string) {
	w, b := &s.txn.watches, &s.batch
	defer b.clear()
	q := b.plan(&fingerprintCommand, append([][]byte{nil}, keys...))
	if q.err != "" {
		return q.err
	}
	b.add(q)
	b.run()
	for i := range q.steps {
		step := &q.steps[i]
		switch r := step.next(); {
		case step.unit.err != "":
			return step.unit.err
		case r.Kind == object.Failure:
			return q.cmd.faultText(r.Fault)
		case !s.memory.take(watchCost(step.key)):
			return "OOM " + errNoMemory.Error()
		default:
			w.database, w.keys, w.bytes = s.database, append(w.keys, watch{bytes.Clone(step.key), r.Int}), w.bytes+watchCost(step.key)
			w.names.add(step.key)
			w.table = cmp.Or(w.table, step.unit.table)
			w.swapped = w.swapped || w.table != step.unit.table
		}
	}
	return ""
}

// check returns the reason why the watches cannot be honoured for a transaction in the given database, or ""
// if they can.
func (w *watches) check(database string) string {
	if w.obstacle == "" && len(w.keys) > 0 && w.database != database {
		return errWatchedDatabase
	}
	return w.obstacle
}

// endedBy reports whether err means that the table of the watched keys was replaced. That is treated as a
// change to the watched keys.
func (w *watches) endedBy(err error) bool { return len(w.keys) > 0 && errors.Is(err, errReplaced) }

// guard adds steps to the batch that check that the watched keys are unchanged, and returns the request that
// contains them.
func (b *batch) guard(watched []watch) *request {
	q := reuse(&b.spare().requests)
	*q = request{cmd: &fingerprintCommand, op: fingerprintCommand.op}
	for _, w := range watched {
		q.do(w.key, object.Guard, 0, w.fingerprint)
	}
	b.add(q)
	return q
}
