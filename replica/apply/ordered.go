package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// changeLife is the TTL of a batch of events in seconds, and thus for how long a client can resume
// its notifications. The rows expire like records, so nothing has to trim them.
const changeLife = 3600

// update carries out the steps of a kv.Update. What it keeps beside the records, such as
// the entries of indexes, is written with them:
//
//	record ─► stamps │ value          index entry, owned ─► nothing, the key says it all
//	session ─► timeout u32 │ identity   change ─► events        once ─► outcomes of steps
type update struct {
	*op
	partition uint16
	version   uint64 // of the next record; sessions draw from it, too
	position  uint64 // of the last change
	events    []kv.Event
	// removed counts the records that range deletions and closing sessions have deleted. It may
	// rise to maxRemoved within the current request.
	removed, maxRemoved int
	// spentByOthers is op.spent when the current request began.
	spentByOthers int
}

// update applies the steps of w in order. Each step has its own status, and one that fails does not
// undo or stop the others. The update ends early, with out.Steps shorter than w.Steps, where
// kv.MaxRemoved or the allowance says so, and at the first kv.ActBoundary behind an invalid step.
func (o *op) update(w *kv.Update, out *kv.Outcome) error {
	u := update{op: o, partition: w.Partition, maxRemoved: kv.MaxRemoved, spentByOthers: o.spent}
	if w.Once != (kv.Once{}) {
		if done, err := u.done(w.Once, out); done || err != nil {
			return err
		}
	}
	if err := u.load(); err != nil {
		return err
	}
	out.Steps = make([]kv.StepOutcome, len(w.Steps))
	invalid := false
	for i := range w.Steps {
		if err := u.step(&w.Steps[i], &out.Steps[i]); err != nil {
			return err
		}
		invalid = invalid || out.Steps[i].Status == kv.Invalid
		if _, more := w.Steps[i].Rest(&out.Steps[i]); more || invalid && w.Steps[i].Act == kv.ActBoundary {
			out.Steps = out.Steps[:i+1] // else the rest of a removal would delete what later steps put
			break
		}
		if w.Steps[i].Act == kv.ActBoundary && i < len(w.Steps)-1 {
			u.writeChange()
		}
	}
	u.writeChange()
	u.put(u.row(key.RowCounters), u.run.keep(func(b []byte) []byte { return kv.AppendCounters(b, u.version, u.position) }), 0)
	if w.Once != (kv.Once{}) {
		outcomes := u.run.keep(func(b []byte) []byte { return kv.AppendStepOutcomes(b, out.Steps) })
		u.put(u.once(w.Once), outcomes, u.nowSec+onceLife)
	}
	return nil
}

// onceLife is how many seconds the outcome of a kv.Once is stored. maxOnce is the longest retry
// window, in milliseconds. It is shorter, so that a retry cannot arrive after the outcome has
// expired and be applied a second time.
const (
	onceLife = 60
	maxOnce  = (onceLife - 1) * 1000
)

// done deduplicates an update that has an id, and returns true if it must not be applied. A
// repetition gets the stored outcome of the first attempt. An unknown id gets kv.Late if its
// deadline has passed, or is so far away that the stored outcome would expire before it.
func (u *update) done(o kv.Once, out *kv.Outcome) (bool, error) {
	rec, known, err := u.lookup(u.once(o))
	switch {
	case err != nil:
		return false, err
	case known:
		if out.Steps, err = kv.CutStepOutcomes(bytes.Clone(rec.value)); err != nil {
			err = corrupt("outcome of update", u.once(o), err)
		}
		return true, err
	case u.stampMS >= o.UntilMS || o.UntilMS-u.stampMS > maxOnce:
		out.Status = kv.Late
		return true, nil
	}
	return false, nil
}

func (u *update) once(o kv.Once) []byte {
	return u.row(key.RowOnce, number(int64(o.ID[0])), number(int64(o.ID[1])))
}

// row builds a stored key that lives until the run ends.
func (u *update) row(r key.Row, rest ...[]byte) []byte {
	size := key.RowPrefixLen
	for _, part := range rest {
		size += len(part)
	}
	return u.run.keepSized(size, func(b []byte) []byte {
		b = key.AppendRow(b, u.partition, r)
		for _, part := range rest {
			b = append(b, part...)
		}
		return b
	})
}

func number(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

// load reads the partition's counters, which are zero before its first update.
func (u *update) load() error {
	rec, _, err := u.lookup(u.row(key.RowCounters))
	u.version, u.position = kv.Counters(rec.value)
	return err
}

// writeChange stores the pending events as one notification batch at the next position, even if
// there are none. Of several events with the same key only the last is kept.
func (u *update) writeChange() {
	u.position++
	change := u.run.keep(func(b []byte) []byte {
		last := make(map[string]int, len(u.events))
		for i := range u.events {
			last[string(u.events[i].Key)] = i
		}
		for i := range u.events {
			if last[string(u.events[i].Key)] == i { // one event for a key
				b = kv.AppendEvent(b, &u.events[i])
			}
		}
		return b
	})
	u.put(u.row(key.RowChange, number(int64(u.position))), change, u.nowSec+changeLife)
	u.events = u.events[:0]
}

// note keeps an event for the change. Its keys must live until the run ends.
func (u *update) note(e kv.Event) { u.events = append(u.events, e) }

// step applies one step. A failed condition is reported in out.Status; an error means that storage
// failed or is corrupt.
func (u *update) step(s *kv.Step, out *kv.StepOutcome) error {
	switch s.Act {
	case kv.ActPut:
		return u.replace(s, s.Key, out)
	case kv.ActAppend:
		return u.extend(s, out)
	case kv.ActRemove:
		return u.remove(s, out)
	case kv.ActRemoveRange:
		return u.removeRange(s, out)
	case kv.ActOpenSession:
		if out.Session = s.Session; out.Session <= 0 {
			out.Session = u.draw()
		}
		value := append(binary.BigEndian.AppendUint32(nil, s.Timeout), s.Identity...)
		u.put(u.row(key.RowSession, number(out.Session)), value, 0)
	case kv.ActCloseSession:
		return u.closeSession(s.Session, out)
	case kv.ActSkipVersions:
		u.version = max(u.version, uint64(s.Version))
	case kv.ActBoundary:
		// Each request has a limit of its own, so that its neighbors cannot make it non-atomic.
		u.maxRemoved, u.spentByOthers = u.removed+kv.MaxRemoved, u.spent
		if u.removed >= kv.MaxRemoved || u.hasEnoughRequests() {
			out.Key = key.AppendOrdered(nil, "") // any key says that the update ends here
		}
	}
	return nil
}

// draw allocates the next value of the partition's counter, which record versions and session ids
// share.
func (u *update) draw() int64 {
	u.version++
	return int64(u.version - 1)
}

// stamped looks a record up. The stamps are valid until the next lookup.
func (u *update) stamped(stored []byte) (st kv.Stamps, exists bool, err error) {
	rec, exists, err := u.lookup(stored)
	if err != nil || !exists {
		return kv.Stamps{}, false, err
	}
	if st, _, err = kv.CutStamps(rec.value); err != nil {
		err = corrupt("record", stored, err)
	}
	return st, true, err
}

// expected reports whether the condition kv.Step.If holds for a record.
func expected(want int64, st *kv.Stamps, exists bool) bool {
	return want == kv.IfWhatever || want == kv.IfNew && !exists || exists && want == st.Version
}

// replace creates or overwrites record k. It changes nothing if the step's session does not exist
// (NoOwner) or its version condition fails (Unmet). An overwrite keeps the creation time, but
// replaces the index entries and the owning session.
func (u *update) replace(s *kv.Step, k []byte, out *kv.StepOutcome) error {
	if s.Session != kv.NoSession {
		if _, open, err := u.lookup(u.row(key.RowSession, number(s.Session))); err != nil || !open {
			out.Status = kv.NoOwner
			return err
		}
	}
	stored := u.row(key.RowRecord, k)
	old, exists, err := u.stamped(stored)
	if err != nil {
		return err
	}
	if !expected(s.If, &old, exists) {
		out.Status = kv.Unmet
		return nil
	}
	st := kv.Stamps{Version: s.Version, CreatedMS: u.stampMS, Session: s.Session, Identity: s.Identity, Indexes: s.Indexes}
	cost := rowBytes(&st, k)
	if exists {
		cost += rowBytes(&old, k)
	}
	if !u.reserve(cost) {
		out.Status = kv.Incomplete
		return nil
	}
	u.makeRoom(cost + len(s.Value))
	if exists {
		st.Modifications, st.CreatedMS = old.Modifications+1, old.CreatedMS
		u.eraseAll(u.appendTies(nil, &old, k))
	}
	if s.Version == kv.Drawn {
		st.Version = u.draw()
	}
	if s.Modifications != kv.Drawn {
		st.Modifications = s.Modifications
	}
	u.put(stored, u.run.keep(func(b []byte) []byte { return append(st.AppendTo(b), s.Value...) }), 0)
	for _, tie := range u.appendTies(nil, &st, k) {
		u.put(tie, nil, 0)
	}
	event := kv.Event{What: kv.Created, Version: st.Version, Key: stored[key.RowPrefixLen:]}
	if st.Modifications != 0 { // the protocol goes by the count, even if that is overridden
		event.What = kv.Modified
	}
	u.note(event)
	st.Identity, st.Indexes = bytes.Clone(st.Identity), nil
	out.Stamps, out.WriteTimeMS = st, u.stampMS
	return nil
}

// appendTies appends the keys of the rows that refer to record k: its secondary index entries and, if it belongs to a
// session, the row by which closeSession finds it.
func (u *update) appendTies(rows [][]byte, st *kv.Stamps, k []byte) [][]byte {
	for _, x := range st.Indexes {
		rows = append(rows, u.indexed(x, k))
	}
	if st.Session != kv.NoSession {
		rows = append(rows, u.row(key.RowOwned, number(st.Session), k))
	}
	return rows
}

// rowFraming is room for what a key or a batch adds to its parts.
const rowFraming = 16

func (u *update) indexed(x kv.IndexKey, k []byte) []byte {
	return u.run.keepSized(rowFraming+len(x.Index)+len(x.Key)+len(k), func(b []byte) []byte {
		return append(key.AppendIndex(b, u.partition, string(x.Index), x.Key), k...)
	})
}

// eraseAll deletes rows. It first makes room for all of them, since growing by steps would copy the batch many times.
func (u *update) eraseAll(rows [][]byte) {
	size := 0
	for _, k := range rows {
		size += rowFraming + len(k)
	}
	u.makeRoom(size)
	u.run.writes = slices.Grow(u.run.writes, len(rows)+rowsOfUpdate)
	for _, k := range rows {
		u.erase(k)
	}
}

// makeRoom reserves memory for rows of so many bytes, in the batch and in the feed. A large reservation includes the
// rows with which the update ends, since one byte too many would have both buffers copied.
func (u *update) makeRoom(size int) {
	if size > largeRunBytes {
		size += closingBytes
		for i := range u.events {
			size += rowFraming + len(u.events[i].Key) + len(u.events[i].End)
		}
	}
	if u.follow {
		u.changes.feed.Grow(size)
	}
	u.batch.Grow(size*u.copies() + len(u.changes.feed.Bytes())) // the feed enters the batch last
}

// closingBytes is room for one more event, an update's outcome and the shard's state, with the longest keys.
const closingBytes = 256 << 10

// rowsOfUpdate is room for the rows with which an update ends, such as its counters and its outcome.
const rowsOfUpdate = 8

// remove deletes one record. A missing record gives Unmet if the step expects a particular version,
// and NotFound otherwise.
func (u *update) remove(s *kv.Step, out *kv.StepOutcome) error {
	stored := u.row(key.RowRecord, s.Key)
	st, exists, err := u.stamped(stored)
	switch {
	case err != nil:
		return err
	case !exists && s.If < 0:
		out.Status = kv.NotFound
	case !expected(s.If, &st, exists):
		out.Status = kv.Unmet
	case !u.reserve(rowBytes(&st, s.Key)):
		out.Status = kv.Incomplete
	default:
		u.eraseAll(u.appendRows(nil, &st, stored))
		u.note(kv.Event{What: kv.Removed, Key: stored[key.RowPrefixLen:]})
	}
	return nil
}

// appendRows appends the keys of a record and of all rows that refer to it.
func (u *update) appendRows(rows [][]byte, st *kv.Stamps, stored []byte) [][]byte {
	return append(u.appendTies(rows, st, stored[key.RowPrefixLen:]), stored)
}

// removeRange deletes the records in [s.Key, s.End). If the request reaches a limit, out.Key
// is the first that remains. It emits one event for the whole range.
func (u *update) removeRange(s *kv.Step, out *kv.StepOutcome) error {
	var rows [][]byte // deleted only after the walk, which would have to sort each delete into the overlay
	defer func() { u.eraseAll(rows) }()
	discard := func(k []byte, rec found) (bool, error) {
		st, _, err := kv.CutStamps(rec.value)
		if err != nil {
			return false, corrupt("record", k, err)
		}
		u.removed++
		if u.removed > u.maxRemoved || !u.reserve(rowBytes(&st, k[key.RowPrefixLen:])) {
			out.Key = bytes.Clone(k[key.RowPrefixLen:])
			return false, nil
		}
		rows = u.appendRows(rows, &st, u.run.clone(k))
		return true, nil
	}
	u.note(kv.Event{What: kv.RemovedRange, Key: s.Key, End: s.End})
	whole := kv.Span{Lower: u.row(key.RowRecord, s.Key), Upper: u.row(key.RowRecord, s.End)}
	for _, part := range u.run.cleared.claim(whole, u.run.writes) {
		if err := u.walk(part.Lower, part.Upper, false, discard); err != nil || out.Key != nil {
			u.run.cleared.reset()
			return err
		}
	}
	return nil
}

// closeSession ends a session and deletes what it owns: the records whose last put named
// it.
//
// If the request reaches a limit, it sets out.Key and leaves the session open, so that the
// step can be repeated for the rest.
func (u *update) closeSession(id int64, out *kv.StepOutcome) error {
	session := u.row(key.RowSession, number(id))
	if _, open, err := u.lookup(session); err != nil || !open {
		out.Status = kv.NotFound
		return err
	}
	var rows [][]byte
	err := u.walk(u.row(key.RowOwned, number(id)), u.row(key.RowOwned, number(id+1)), false, func(owned []byte, _ found) (bool, error) {
		if u.removed++; u.removed > u.maxRemoved {
			out.Key = bytes.Clone(owned[key.RowPrefixLen+8:])
			return false, nil
		}
		stored := u.row(key.RowRecord, owned[key.RowPrefixLen+8:])
		st, exists, err := u.stamped(stored)
		if err != nil || !exists {
			return err == nil, err
		}
		if k := stored[key.RowPrefixLen:]; !u.reserve(rowBytes(&st, k)) {
			out.Key = bytes.Clone(k)
			return false, nil
		}
		rows = u.appendRows(rows, &st, stored)
		u.note(kv.Event{What: kv.Removed, Key: stored[key.RowPrefixLen:]})
		return true, nil
	})
	u.eraseAll(rows)
	if len(out.Key) == 0 {
		u.erase(session)
	}
	return err
}
