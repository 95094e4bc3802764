package read

import (
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// lookup answers a kv.Lookup. Reaching a row or byte limit makes the result incomplete only if
// another of the requested records exists.
func (r *Reader) lookup(v View, q *kv.Lookup) (kv.Rows, error) {
	if !v.ownsAll(q) {
		return kv.Rows{}, kv.ErrForeign
	}
	l := lookup{
		Lookup: q, src: v.Engine, pace: &r.pace, now: v.moment(), timer: r.timer(v.Time),
		watch: v.Watch, out: newRows(&q.Want, false, v.Afford),
	}
	s := getScratch()
	defer putScratch(s)
	more, err := l.run(s)
	if l.out.count > 0 && unrepeatable(v.Engine) && metDisk(err) {
		more, err = true, nil
	}
	return l.out.answer(more, err)
}

// ownsAll reports whether the shard has all keys of the lookup.
func (v *View) ownsAll(q *kv.Lookup) bool {
	if len(q.Prefix) >= key.SlotLen {
		return v.Slots.Owns(q.Prefix)
	}
	return !slices.ContainsFunc(q.Keys, func(k []byte) bool { return !v.Slots.Owns(k) })
}

// lookup is a kv.Lookup in progress. Keys are fetched in chunks, with one call into the engine
// each. The chunk size adapts to the values found, aiming at pageBytes per call.
type lookup struct {
	*kv.Lookup
	src   Source
	pace  *pace
	now   moment
	watch DropsWatch
	timer timer
	out   *rows
}

// run takes the live records in order. It stops early when a limit is reached or the
// time is up; more then says that there may be further records.
func (l *lookup) run(s *scratch) (more bool, err error) {
	chunk := l.pace.first()
	for left := l.Keys; len(left) > 0; {
		if len(left) < len(l.Keys) && l.timer.late() {
			return true, nil
		}
		n := min(chunk, len(left))
		encoded := l.encode(s, left[:n])
		err := l.src.MultiGet(encoded, &s.page)
		if errors.Is(err, engine.ErrTooMuch) && n > 1 {
			chunk = l.pace.next(n, engine.MaxLookup)
			continue
		}
		if err != nil {
			return false, fmt.Errorf("get %d keys: %w", n, err)
		}
		s.filled()
		if len(left) == len(l.Keys) && l.watch.stale() {
			return false, errStaleDrops
		}
		chunk = l.pace.next(n, s.page.Bytes())
		if more, err := l.examine(left[:n], encoded, &s.page); more || err != nil {
			return more, err
		}
		left = left[n:]
	}
	return false, nil
}

// encode prepends the prefix to the keys of one chunk. The result is valid until the next call.
// Encoding all keys at once would multiply a long prefix by the number of keys.
func (l *lookup) encode(s *scratch, keys [][]byte) [][]byte {
	if len(l.Prefix) == 0 {
		return keys
	}
	s.keys, s.buf = s.keys[:0], s.buf[:0]
	for _, k := range keys {
		start := len(s.buf)
		s.buf = append(append(s.buf, l.Prefix...), k...)
		s.keys = append(s.keys, s.buf[start:len(s.buf):len(s.buf)])
	}
	return s.keys
}

// examine adds the live records of p, whose rows correspond to keys, to the result. more reports
// that one did not fit.
func (l *lookup) examine(keys, encoded [][]byte, p *engine.Page) (more bool, err error) {
	for i, k := range keys {
		if !p.Found(i) {
			continue
		}
		status, err := decodeLive(encoded[i], p.Value(i), l.now, &l.out.rec)
		if err != nil {
			return false, err
		}
		if status != kv.OK {
			continue
		}
		if l.out.full() {
			return true, nil
		}
		l.out.add(k[l.KeyFrom:])
	}
	return false, nil
}
