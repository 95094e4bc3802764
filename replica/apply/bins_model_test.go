package apply

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// counterShard is a model of a shard of model bins whose records are counters, written from
// docs/design/0049-transactions-on-records.md. It deletes at once what the implementation only hides.
type counterShard struct {
	records map[string]counter
	locks   map[string]counterLock
	sec     uint32
}

// The zero counter is an absent record. Every write adds one, so n is also the generation.
type counter struct {
	set    string
	n      uint16
	expire uint32
}

type counterLock struct {
	id          uint64
	provisional counter
}

func (m *counterShard) live(c counter) counter {
	if c.expire != 0 && c.expire <= m.sec {
		return counter{}
	}
	return c
}

func (m *counterShard) operate(c counter, w *kv.Operate) (counter, uint8) {
	switch c = m.live(c); {
	case c.n == 0 && w.Mode&(kv.MustExist|kv.RemoveRecord) != 0:
		return c, bins.NotFound
	case c.n > 0 && w.Mode&kv.MustNotExist != 0:
		return c, row.RecordExists
	case w.Mode&kv.RemoveRecord != 0:
		return counter{}, bins.OK
	case w.TTL == kv.TTLNever:
		c.expire = 0
	case w.TTL != kv.TTLKeep:
		c.expire = m.sec + w.TTL
	}
	return counter{string(w.Set), c.n + 1, c.expire}, bins.OK
}

func (m *counterShard) plain(w *kv.Operate) (code uint8) {
	if _, locked := m.locks[string(w.Key)]; locked {
		return txn.Blocked
	}
	m.records[string(w.Key)], code = m.operate(m.records[string(w.Key)], w)
	return code
}

func (m *counterShard) lockedWrite(s *kv.TxnStep) (code uint8) {
	l, locked := m.locks[string(s.Key)]
	switch {
	case s.Seconds < m.sec:
		return txn.Expired
	case !locked:
		l = counterLock{s.ID, m.records[string(s.Key)]}
	case l.id != s.ID:
		return txn.Blocked
	case s.Do == kv.TxnFirstWrite:
		return txn.AlreadyLocked
	}
	if l.provisional, code = m.operate(l.provisional, &s.Write); code == bins.OK {
		m.locks[string(s.Key)] = l
	}
	return code
}

func (m *counterShard) roll(s *kv.TxnStep) {
	if l := m.locks[string(s.Key)]; l.id == s.ID {
		if delete(m.locks, string(s.Key)); s.Do == kv.TxnRollForward {
			m.records[string(s.Key)] = l.provisional
		}
	}
}

func (m *counterShard) truncate(set string) {
	maps.DeleteFunc(m.records, func(_ string, c counter) bool { return set == "" || c.set == set })
	for k, l := range m.locks {
		if set == "" || l.provisional.set == set {
			m.locks[k] = counterLock{id: l.id}
		}
	}
}

// step draws a write, and applies it to the model.
func (m *counterShard) step(h *history) (kv.Write, uint8) {
	w := countIn(byte(h.IntN(2)), oneOf(h, "a", "b"))
	w.TTL, w.Mode = oneOf[uint32](h, 1, 3, kv.TTLKeep, kv.TTLNever), oneOf(h, 0, 0, 0, kv.MustExist, kv.MustNotExist, kv.RemoveRecord)
	if w.Mode == kv.RemoveRecord {
		w.Ops = nil
	}
	s := &kv.TxnStep{Key: w.Key, ID: 1 + h.Uint64N(2), Seconds: m.sec - 1 + h.Uint32N(8), Write: *w}
	switch n := h.IntN(20); {
	case n == 0:
		set := oneOf(h, "", "a", "b")
		m.truncate(set)
		return &kv.Drop{Slots: key.AllSlots, Set: []byte(set)}, bins.OK
	case n < 7:
		s.Do = oneOf(h, kv.TxnWrite, kv.TxnWrite, kv.TxnFirstWrite)
		return s, m.lockedWrite(s)
	case n < 14:
		s.Do = oneOf(h, kv.TxnRollForward, kv.TxnRollForward, kv.TxnRollBack)
		m.roll(s)
		return s, bins.OK
	}
	return w, m.plain(w)
}

// counters are the records that a read would find.
func (r *replica) counters() map[string]counter {
	all, st := map[string]counter{}, r.State()
	r.eachRow(nil, engine.InternalPrefix, func(k []byte, h record.Header, value []byte) {
		if h.ExpiredAt(st.ClockSec()) || row.Dropped(st.Drops, k, value, h.Index, h.WriteTimeMS) {
			return
		}
		stored, err := row.Decode(value)
		require.NoError(r.t, err)
		require.Equal(r.t, stored.Generation, binary.BigEndian.Uint16(value[len(value)-2:]))
		all[string(k)] = counter{string(stored.Set), stored.Generation, h.Expire}
	})
	return all
}

func TestLocksExpiryAndTruncationAgainstAModel(t *testing.T) {
	h, r, seen := &history{Rand: rand.New(rand.NewPCG(2, 4))}, newReplica(t), map[uint8]bool{}
	m := &counterShard{records: map[string]counter{}, locks: map[string]counterLock{}, sec: now}
	sweep := func() { r.run(sweepEntry(m.sec, r.sweepOfDrops())) }
	for round := range 600 {
		m.sec += h.Uint32N(2)
		writes, want := make([]kv.Write, 4), make([]uint8, 4)
		for i := range writes {
			writes[i], want[i] = m.step(h)
			seen[want[i]] = true
		}
		for i, out := range r.at(m.sec, writes...) {
			require.Equal(t, want[i], cmp.Or(out.Operated, &kv.Operated{}).Code, "round %d: %+v", round, writes[i])
		}
		oneOf(h, r.restart, r.compact, r.compact, sweep)()
		maps.DeleteFunc(m.records, func(_ string, c counter) bool { return m.live(c).n == 0 })
		require.Equal(t, m.records, r.counters(), "round %d", round)
	}
	require.Len(t, seen, 6, "every code was met")
}
