package query

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// The writes of a Change are concurrent, so a position alone cannot describe a run that has stopped: some records
// before the position are unchanged, and others may or may not have changed. A remainder lists both kinds, and a cursor
// carries it to the run that finishes the change. That run sends each write whose outcome is unknown again with its
// original ID, so that the shard applies it at most once.

const (
	// WriteIDLife is the timeout for which the ID of a Change's write must be created.
	WriteIDLife = kv.KeepReceiptSec * time.Second
	// ResolveWithin is how long after a write its unknown outcome can be resolved. It leaves time for retries.
	ResolveWithin = WriteIDLife - time.Minute
	// maxFailedBytes limits the total size of the rejected records' keys in a cursor.
	maxFailedBytes = 1 << 20
	// restCursorMark is the prefix of a cursor that holds a remainder, as the Bound of a Token.
	restCursorMark = "r."
)

// ErrForgotten is the Tally.FirstFailure for a write of an earlier run whose outcome can no longer be resolved.
var ErrForgotten = errors.New("the servers can no longer determine whether the earlier attempt changed the record")

// A remainder is the work that a Change has left. All keys are stored keys of records before the position.
type remainder struct {
	position  string // the cursor from which to read more records
	exhausted bool   // there are no more records to read
	taken     int    // the number of records before the position; they count towards the limit

	doubts  []doubt
	pending [][]byte // not written yet
	// failed were rejected, and are written again only after the run has ended; a pause does not end it.
	failed      [][]byte
	failedBytes int
	unlisted    int64 // the number of rejected records that did not fit into failed
}

// A doubt is a write whose outcome is unknown.
type doubt struct {
	id      kv.WriteID // zero if the servers do not support IDs
	sent    time.Time
	batched bool
	keys    [][]byte
}

func (m *remainder) addFailed(stored []byte) {
	if m.failedBytes += len(stored); m.failedBytes > maxFailedBytes {
		m.unlisted++
		return
	}
	m.failed = append(m.failed, stored)
}

// restore sets r.rest from the query's cursor.
func (r *changeRun) restore(ctx context.Context) error {
	text, marked := strings.CutPrefix(r.query.Cursor, restCursorMark)
	r.query.Cursor = ""
	if !marked {
		r.rest.position = text
		return nil
	}
	run, err := NewWith(r.table, r.query, r.Options)
	if err != nil {
		return err
	}
	if run.token, err = DecodeToken(text, r.restSelection(run)); err == nil {
		r.rest, err = decodeRemainder(run.token.Bound)
	}
	if err != nil {
		return &Refusal{ErrInvalid, err}
	}
	r.reader = run
	return run.describeAfresh(ctx) // the listed keys must not be written to another table
}

// restSelection identifies the change to which a remainder belongs. It omits the update's actions, so that they can be
// corrected for the records that have failed.
func (r *changeRun) restSelection(run *Run) []byte {
	return appendFlag(slices.Concat(run.selection, []byte(restCursorMark)), r.Update != nil)
}

// cursorOf returns the cursor for a remainder. That is a plain position if nothing else is needed.
func (r *changeRun) cursorOf(m *remainder) string {
	listed := len(m.doubts) + len(m.pending) + len(m.failed)
	if listed == 0 && m.unlisted == 0 && !m.exhausted && (m.taken == 0 || r.query.Limit == 0) {
		return m.position
	}
	t := Token{Origin: r.reader.origin(), Bound: m.encode(), Note: r.table.Note}
	return restCursorMark + t.Encode(r.restSelection(r.reader))
}

// pauseCursor returns the cursor with which a paused run continues.
func (r *changeRun) pauseCursor() string {
	if r.Update == nil { // repeating a delete finds the records that have failed
		return r.rest.position
	}
	return r.cursorOf(&r.rest)
}

// finishCursor returns the cursor for a run that finishes the change, if the current run ends now.
func (r *changeRun) finishCursor() string {
	m := remainder{position: r.start}
	switch {
	case r.Update != nil:
		m = r.rest
		m.pending, m.failed = slices.Concat(m.failed, m.pending), nil
	case r.query.Limit > 0: // deleted records no longer match, so only their number matters
		m.doubts = r.rest.doubts
		m.taken = r.rest.taken - len(r.rest.pending) - len(r.rest.failed) - int(r.rest.unlisted)
	}
	return r.cursorOf(&m)
}

// resolveDoubts repeats the writes whose outcomes an earlier run did not learn, and counts their records.
func (r *changeRun) resolveDoubts(ctx context.Context) error {
	for ; len(r.rest.doubts) > 0; r.rest.doubts = r.rest.doubts[1:] {
		d := r.rest.doubts[0]
		results, err := r.repeat(ctx, d)
		if err != nil { // a failure of this attempt says nothing about the earlier one
			r.tally.Matched += int64(len(d.keys))
			r.tally.Unknown += int64(len(d.keys))
			err = errorOf(decodeKeys(d.keys[:1])[0], err)
			if !errors.Is(err, ErrForgotten) {
				return err
			}
			r.tally.FirstFailure = cmp.Or(r.tally.FirstFailure, err)
			continue
		}
		w := &writeQueue{tally: &r.tally, rest: &r.rest}
		w.recordAll(d.keys, results)
		r.rest.pending = slices.Concat(r.rest.pending, w.unwritten, d.keys[len(results):])
	}
	return nil
}

// repeat sends a write again. It returns the results for the keys that the shard has processed.
func (r *changeRun) repeat(ctx context.Context, d doubt) ([]Result, error) {
	if d.id.IsZero() || time.Since(d.sent) > ResolveWithin {
		return nil, ErrForgotten
	}
	d.id.Retry = true
	if d.batched && r.WriteBatch != nil {
		results, _, err := r.writeBatch(ctx, d.keys, &d.id)
		return results, err
	}
	outcome, err := r.write(ctx, decodeKeys(d.keys)[0], &d.id)
	if outcome == Failed || outcome == Unknown {
		return nil, err
	}
	return []Result{{outcome, err}}, nil
}

// writePending writes the records that the remainder lists, until it is time to pause.
func (r *changeRun) writePending(ctx context.Context) error {
	for m := &r.rest; len(m.pending) > 0 && !r.paused; {
		n := min(len(m.pending), r.step(r.batchSize()))
		unwritten, err := r.writeAll(ctx, decodeKeys(m.pending[:n]))
		m.pending = slices.Insert(m.pending[n:], 0, unwritten...)
		if err := r.report(err); err != nil {
			return err
		}
		r.paused = len(m.pending) > 0 && r.Update != nil && r.shouldPause()
	}
	return nil
}

// encode returns the format that docs/formats/queries.md describes.
func (m *remainder) encode() []byte {
	b := appendFlag(appendField(nil, []byte(m.position)), m.exhausted)
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.taken)), uint64(m.unlisted))
	b = appendKeys(appendKeys(b, m.pending), m.failed)
	for _, d := range m.doubts {
		var id []byte
		if !d.id.IsZero() {
			id = d.id.AppendTo(nil)
		}
		b = binary.AppendVarint(appendField(b, id), d.sent.Unix())
		b = appendKeys(appendFlag(b, d.batched), d.keys)
	}
	return b
}

func decodeRemainder(b []byte) (remainder, error) {
	c := cursor.New(b, ErrToken)
	m := remainder{position: string(c.Field()), exhausted: readFlag(&c)}
	m.taken, m.unlisted = int(c.UpTo(math.MaxInt)), int64(c.UpTo(math.MaxInt))
	m.pending = readKeys(&c)
	for _, stored := range readKeys(&c) {
		m.addFailed(stored)
	}
	for c.Len() > 0 && c.OK() {
		encoded := c.Field()
		id, _, ok := kv.CutWriteID(encoded)
		d := doubt{id: id, sent: time.Unix(c.Int(), 0), batched: readFlag(&c), keys: readKeys(&c)}
		if (!ok && len(encoded) > 0) || len(d.keys) == 0 || len(d.keys) > groupKeys || len(m.doubts) == maxWrites {
			c.Fail("write")
		}
		m.doubts = append(m.doubts, d)
	}
	return m, c.Finish()
}

func appendKeys(dst []byte, keys [][]byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(keys)))
	for _, stored := range keys {
		dst = appendField(dst, stored)
	}
	return dst
}

func readKeys(c *cursor.Cursor) (keys [][]byte) {
	for n := c.Count(1); n > 0 && c.OK(); n-- {
		stored := c.Field()
		if _, _, _, err := key.DecodeStored(stored); err != nil {
			c.Fail("key")
		}
		keys = append(keys, stored)
	}
	return keys
}

func errorOf(k Key, err error) error {
	return fmt.Errorf("record %.64q %.64q: %w", k.HashKey, k.SortKey, err)
}
