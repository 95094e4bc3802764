package read

import (
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// GetMany performs several gets with batched calls into the engine. For each key it calls either
// answer or large, once and in no particular order.
//
// answer gets what Get would have returned, with rec valid only during the call. large is called
// for the keys left when the records turn out to be large; the caller must read those individually.
func (r *Reader) GetMany(v View, keys [][]byte, rec *kv.Record, answer func(i int, s kv.Status, err error), large func(i int)) {
	s := getScratch()
	defer putScratch(s)
	s.picks = s.picks[:0]
	for i, k := range keys {
		if status, err := r.check(&v, k); status != kv.OK {
			*rec = kv.Record{}
			answer(i, status, err)
			continue
		}
		s.picks = append(s.picks, i)
	}
	left, chunk := s.picks, r.pace.first()
	for len(left) > 0 && !r.pace.large() {
		n := min(chunk, len(left))
		if !r.getChunk(v, s, keys, left[:n], rec, answer) {
			r.pace.next(n, engine.MaxLookup)
			break
		}
		left = left[n:]
		chunk = r.pace.next(n, s.page.Bytes())
	}
	for _, i := range left {
		large(i)
	}
}

// getChunk answers the picked keys with one MultiGet. If the values are too large for that, it
// answers none and returns false. After any other error it reads the keys one by one, so that a
// damaged record fails only its own get.
func (r *Reader) getChunk(v View, s *scratch, keys [][]byte, picked []int, rec *kv.Record, answer func(i int, s kv.Status, err error)) bool {
	s.keys = s.keys[:0]
	for _, i := range picked {
		s.keys = append(s.keys, keys[i])
	}
	err := v.Engine.MultiGet(s.keys, &s.page)
	if errors.Is(err, engine.ErrTooMuch) {
		return false
	}
	s.filled()
	for row, i := range picked {
		*rec = kv.Record{}
		switch {
		case err != nil:
			var status kv.Status
			var failure error
			s.buf, status, failure = r.get(v, keys[i], s.buf[:0], rec)
			answer(i, status, failure)
		case !s.page.Found(row):
			answer(i, kv.NotFound, nil)
		default:
			status, damage := decodeLive(keys[i], s.page.Value(row), v.moment(), rec)
			answer(i, status, damage)
		}
	}
	return true
}
