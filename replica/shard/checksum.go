package shard

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/record"
)

// Checksum is a digest of what a replica holds at one applied index. Two replicas
// of a shard that report the same AppliedIndex must report the same
// everything; if they do not, one of them is damaged.
type Checksum struct {
	AppliedIndex uint64 `json:"applied_index"`
	ClockMS      uint64 `json:"clock_ms"` // shard clock, Unix ms
	Records      uint64 `json:"records"`  // live ones
	Bytes        uint64 `json:"bytes"`    // of their keys and values
	Sum          string `json:"checksum"` // hex
}

// checksumLen is how much of the SHA-256 is shown: enough to tell replicas apart, short enough to be
// compared by eye.
const checksumLen = 12

// Checksum reads everything the replica holds, in one view, beside writes. A
// record counts as live if it has not expired by the shard clock: whether one
// that has is still stored depends on the compactions of each replica.
func (p *Shard) Checksum(ctx context.Context) (sum Checksum, err error) {
	defer func() { p.NoteDamage(err) }()
	h, err := p.Acquire()
	if err != nil {
		return Checksum{}, err
	}
	defer h.Release()
	// Backwards, since the bookkeeping sorts last and the clock is needed first.
	it, err := h.NewIter(engine.IterOptions{Reverse: true, Bulk: true, Label: "checksum"})
	if err != nil {
		return Checksum{}, err
	}
	defer it.Close()
	began := time.Now()
	sum, err = p.machine.digest(p.machine.newSummer(), it, func(bytes int) bool {
		err := jobs.Pace(ctx, bytes, began)
		began = time.Now()
		return err == nil && !isClosed(p.closing)
	})
	if ctx.Err() != nil {
		return Checksum{}, ctx.Err()
	}
	if errors.Is(err, errGivenUp) {
		return Checksum{}, ErrClosed
	}
	return sum, err
}

var outcomeRows = apply.OutcomeRow.Key(nil)

var indexEntries = kv.Span{Lower: engine.IndexPrefix, Upper: engine.IndexesEnd}

var errGivenUp = errors.New("checksum aborted")

// digest computes the checksum from it, which must iterate over the whole engine in reverse unless sum has its state. goOn
// is called with the size of each page and may block to limit the rate; false yields errGivenUp.
func (m *machine) digest(sum *summer, it engine.Iter, goOn func(bytes int) bool) (Checksum, error) {
	var page engine.Page
	for {
		err := it.Next(pageRows, pageBytes, &page)
		if err == nil && page.Len() == 0 {
			return sum.result()
		}
		if err == nil {
			err = sum.add(&page)
		}
		if err != nil {
			return Checksum{}, fmt.Errorf("checksum of shard %v: %w", m.id, err)
		}
		if !goOn(page.Bytes()) {
			return Checksum{}, errGivenUp
		}
	}
}

func (m *machine) newSummer() *summer {
	return &summer{digest: sha256.New(), made: m.dataDir.id.Slots, internal: internalRows{}}
}

// chainSums returns a sum that stands for two.
func chainSums(first, second string) string {
	both := sha256.Sum256([]byte(first + second))
	return hex.EncodeToString(both[:checksumLen])
}

// summer digests rows. Unless its state is loaded, they must come in descending order of keys.
type summer struct {
	digest   hash.Hash
	made     key.Slots // that the shard was made with
	internal internalRows
	state    apply.State
	loaded   bool
	out      Checksum
	buf      []byte
}

// add processes one page. Only records are hashed: rows of the change feed, outcomes and index entries are skipped, and other
// internal rows are collected for load.
func (s *summer) add(page *engine.Page) error {
	for i := range page.Len() {
		k, v := page.Key(i), page.Value(i)
		if _, changes := apply.ChangesVersion(k); changes || apply.IsTimer(k) || bytes.HasPrefix(k, outcomeRows) || indexEntries.Has(k) {
			continue
		}
		if bytes.HasPrefix(k, engine.InternalPrefix) {
			s.internal[string(k)] = bytes.Clone(v)
			continue
		}
		if err := s.load(); err != nil {
			return err
		}
		if err := s.addRecord(k, v); err != nil {
			return err
		}
	}
	return nil
}

// load decodes the shard's state from the internal rows, once. They sort after all records, so a
// descending scan has collected them before it meets its first record.
func (s *summer) load() (err error) {
	if !s.loaded {
		s.state, err = apply.Load(s.internal, s.made)
		s.loaded = err == nil
	}
	return err
}

// addRecord hashes a record including its header, so versions and write times must agree too.
// Expired records and those given away by a split are skipped, because replicas compact them away
// at different times.
func (s *summer) addRecord(k, stored []byte) error {
	h, _, err := record.Decode(stored)
	if err != nil {
		return fmt.Errorf("%w: key %x: %w", engine.ErrCorruption, k, err)
	}
	if h.ExpiredAt(s.state.ClockSec()) || !s.state.Slots.Owns(k) { // what a split leaves behind stays longer on some
		return nil
	}
	s.out.Records++
	s.out.Bytes += uint64(len(k) + len(stored))
	s.buf = binary.AppendUvarint(s.buf[:0], uint64(len(k)))
	s.buf = binary.AppendUvarint(s.buf, uint64(len(stored)))
	s.digest.Write(s.buf)
	s.digest.Write(k)
	s.digest.Write(stored)
	return nil
}

func (s *summer) result() (Checksum, error) {
	if err := s.load(); err != nil {
		return Checksum{}, err
	}
	s.out.AppliedIndex, s.out.ClockMS = s.state.AppliedIndex, s.state.ClockMS
	s.out.Sum = hex.EncodeToString(s.digest.Sum(nil)[:checksumLen])
	return s.out, nil
}

// internalRows serves the internal rows of the view to apply.Load.
type internalRows map[string][]byte

// Get implements apply.Reader.
func (r internalRows) Get(key, dst []byte) ([]byte, bool, error) {
	value, found := r[string(key)]
	return append(dst, value...), found, nil
}
