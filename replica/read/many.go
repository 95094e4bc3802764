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
	for len(left) > 0 && !r.pace.large() && !r.Cold() && !v.Watch.Changing() {
		n := min(chunk, len(left))
		if err := r.getChunk(v, s, keys, left[:n], rec, answer); err != nil {
			if errors.Is(err, engine.ErrTooMuch) {
				r.pace.next(n, engine.MaxLookup)
			}
			break
		}
		left = left[n:]
		chunk = r.pace.next(n, s.page.Bytes())
	}
	if len(left) > 0 {
		r.getEach(v, s, keys, left, rec, answer, large)
	}
}

// getEach reads the picked keys one by one, so that a record that is damaged or not in memory fails only
// its own get. While the shard is Cold, GetMany comes here without trying a MultiGet.
func (r *Reader) getEach(v View, s *scratch, keys [][]byte, picked []int, rec *kv.Record, answer func(i int, s kv.Status, err error), large func(i int)) {
	for _, i := range picked {
		if r.pace.large() {
			large(i)
			continue
		}
		var status kv.Status
		var err error
		s.buf, status, err = r.Get(v, keys[i], s.buf[:0], rec)
		answer(i, status, err)
	}
}

// getChunk answers the picked keys with one MultiGet. If that fails it answers none.
func (r *Reader) getChunk(v View, s *scratch, keys [][]byte, picked []int, rec *kv.Record, answer func(i int, s kv.Status, err error)) error {
	s.keys = s.keys[:0]
	for _, i := range picked {
		s.keys = append(s.keys, keys[i])
	}
	if err := v.Engine.MultiGet(s.keys, &s.page); err != nil {
		return err
	}
	s.filled()
	for row, i := range picked {
		*rec = kv.Record{}
		if !s.page.Found(row) {
			answer(i, kv.NotFound, nil)
			continue
		}
		status, damage := decodeLive(keys[i], s.page.Value(row), v.moment(), rec)
		answer(i, status, damage)
	}
	return nil
}
