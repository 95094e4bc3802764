package apply

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

// sender is how far one table has sent its changes to another, as package duplicate does it.
type sender struct {
	from, to *replica
	at       uint64 // version, 0 = nothing was sent
	untilMS  uint64
	sent     []kv.Duplicate // for repeats
}

// clusters are tables that are duplicated to each other, with clocks that differ.
type clusters struct {
	t       *testing.T
	random  *rand.Rand
	tables  []*replica
	twins   map[*replica]*replica // the same log, compacted at other times
	nowMS   uint64
	senders []*sender
	model   kv.Sender
	cut     *sender // sends nothing at present
	level   int32
}

func newClusters(t *testing.T, seed uint64, count int) *clusters {
	c := &clusters{t: t, random: rand.New(rand.NewPCG(seed, 0)), nowMS: stampAt(now), twins: map[*replica]*replica{}}
	for i := range count {
		r := newReplica(t)
		r.Number = uint64(i + 1)
		c.tables = append(c.tables, r)
		c.twins[r] = newReplica(t)
		c.twins[r].Number = r.Number
		r.Remember(NewKnown(4 << 10))
	}
	for _, from := range c.tables {
		for _, to := range c.tables {
			if from != to {
				c.senders = append(c.senders, &sender{from: from, to: to})
			}
		}
	}
	return c
}

func (c *clusters) run(r *replica, k command.Kind, body []byte, writes ...kv.Write) kv.Outcome {
	skew := uint64(r.Number) * 100
	h := command.Header{Kind: k, StampMS: c.nowMS + skew, Follow: true, Level: c.level}
	raw := append(command.AppendHeader(nil, h), body...)
	if k == command.KindWrites {
		raw = entry(h, writes...)
	}
	c.twins[r].run(raw)
	return r.run(raw)[0]
}

func (c *clusters) write(r *replica) {
	name := func() string { return string(rune('a' + c.random.IntN(3))) }
	expire := uint32(0)
	if c.random.IntN(3) == 0 {
		expire = record.SecondsAt(c.nowMS) + uint32(c.random.IntN(4))
	}
	if c.model == kv.SenderBins {
		c.writeBins(r)
		return
	}
	var w kv.Write
	switch c.random.IntN(12) {
	case 0, 1, 2:
		w = remove(name(), name())
	case 3:
		w = incr(name(), name(), 1, 0)
	case 4:
		w = mutate(name(), set("a", fmt.Sprint(c.random.Uint32()), expire), drop("b"), set("a", fmt.Sprint(c.random.Uint32()), 0))
	case 5:
		w = &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeName, Name: []byte(name())}}
	default:
		w = put(name(), name(), fmt.Sprint(c.random.Uint32()), expire)
	}
	writes := []kv.Write{w}
	if c.random.IntN(3) == 0 {
		writes = append(writes, put(name(), name(), fmt.Sprint(c.random.Uint32()), 0), remove(name(), name()))
	}
	c.run(r, command.KindWrites, nil, writes...)
}

// step sends a part of what is new, or copies if that is too old to be told by changes.
func (c *clusters) step(s *sender) {
	clock := s.from.State().ClockMS
	if s.at == 0 || clock > s.untilMS+KeepDeletesMS/2 {
		c.copy(s)
		return
	}
	end := min(s.from.State().Version(), s.at+uint64(c.random.IntN(5)))
	d := kv.Duplicate{Table: s.from.Number, Slots: key.AllSlots}
	for v := s.at + 1; v <= end; v++ {
		row, found, err := s.from.engine.Get(ChangesKey(v), nil)
		require.NoError(c.t, err)
		if found {
			require.NoError(c.t, feed.ReadLast(row, func(change *feed.Change) error {
				d.Page = change.AppendTo(d.Page, v)
				return nil
			}))
			s.untilMS = feed.Stamp(row)
		}
	}
	if s.at = end; end == s.from.State().Version() {
		s.untilMS = clock
	}
	c.deliver(s, d)
}

func (c *clusters) deliver(s *sender, d kv.Duplicate) {
	if len(d.Page) > 0 || len(d.Copied.To) > 0 {
		d.Sender = c.model
		require.True(c.t, d.Valid())
		require.Nil(c.t, c.run(s.to, command.KindWrites, nil, &d).Next)
	}
	if len(d.Copied.To) == 0 {
		s.sent = append(s.sent, d)
	}
}

// back is the sender of the other direction.
func (c *clusters) back(s *sender) *sender {
	for _, b := range c.senders {
		if b.from == s.to && b.to == s.from {
			return b
		}
	}
	return nil
}

func (c *clusters) copy(s *sender) {
	c.run(s.from, command.KindSent, command.Sent{Duplication: s.to.Number, Cursor: []byte("copies")}.AppendTo(nil))
	st := s.from.State()
	s.at, s.untilMS = st.Version(), st.ClockMS
	known := c.back(s).at
	rules := AppendRules(AppendRules(nil, st.Swept, key.AllSlots, st.Version()), st.Drops, key.AllSlots, st.Version())
	c.deliver(s, kv.Duplicate{Table: s.from.Number, Slots: key.AllSlots, Page: rules})
	it, err := s.from.engine.NewIter(engine.IterOptions{Upper: engine.InternalPrefix})
	require.NoError(c.t, err)
	defer it.Close()
	var page engine.Page
	for lower := []byte{0, 0}; ; {
		require.NoError(c.t, it.Next(2, 1<<20, &page))
		upper := engine.InternalPrefix
		d := kv.Duplicate{Table: s.from.Number, Slots: key.AllSlots}
		for i := range page.Len() {
			h, value, err := record.Decode(page.Value(i))
			require.NoError(c.t, err)
			if st.Remembers(h) && !row.Dropped(st.Drops, page.Key(i), value, h.Index, h.WriteTimeMS) {
				d.Page = AppendCopied(d.Page, page.Key(i), value, h)
			}
			upper = append(append([]byte{}, page.Key(i)...), 0)
		}
		d.Copied = kv.Copied{From: lower, To: upper, BeganMS: st.ClockMS, Known: known}
		c.deliver(s, d)
		if lower = upper; page.Len() == 0 {
			return
		}
	}
}

// sweepAndForget does what a leader does with wipes and truncations in the background.
func (c *clusters) sweepAndForget(r *replica) {
	c.run(r, command.KindSweep, r.sweepOfDrops().AppendTo(nil))
	delivered := r.State().Version()
	for _, s := range c.senders {
		if s.from == r {
			delivered = min(delivered, s.at)
		}
	}
	c.run(r, command.KindForgetRules, command.ForgetRules{Delivered: delivered}.AppendTo(nil))
}

func (c *clusters) compact(r *replica) {
	r.engine.SetClock(r.State().PurgeSec())
	require.NoError(c.t, r.engine.Compact(context.Background(), engine.CompactOptions{}))
}

// records are those that reads would show.
func (r *replica) records(sec uint32, exactly bool) map[string]string {
	all := map[string]string{}
	it, err := r.engine.NewIter(engine.IterOptions{Upper: engine.InternalPrefix})
	require.NoError(r.t, err)
	defer it.Close()
	var p engine.Page
	for {
		require.NoError(r.t, it.Next(1000, 1<<20, &p))
		if p.Len() == 0 {
			return all
		}
		for i := range p.Len() {
			h, value, err := record.Decode(p.Value(i))
			require.NoError(r.t, err)
			if !h.ExpiredAt(sec) && !row.Dropped(r.State().Drops, p.Key(i), value, h.Index, h.WriteTimeMS) {
				all[fmt.Sprintf("%q", p.Key(i))] = fmt.Sprintf("%s until %d", value, h.Expire)
				if exactly {
					all[fmt.Sprintf("%q", p.Key(i))] = fmt.Sprintf("%s %+v", value, h)
				}
			}
		}
	}
}

// Clients of Pegasus compute the expiry by their own clocks, so a put may have expired when it arrives.
func TestExpiredPutCountsAsDelete(t *testing.T) {
	c := newClusters(t, 0, 2)
	for _, s := range c.senders {
		c.copy(s)
	}
	c.run(c.tables[0], command.KindWrites, nil, put("h", "s", "older", 0))
	c.nowMS += 1000
	c.run(c.tables[1], command.KindWrites, nil, put("h", "s", "expired", now-60))
	for _, s := range c.senders {
		for s.at < s.from.State().Version() {
			c.step(s)
		}
	}
	for _, r := range c.tables {
		require.Empty(t, r.records(now+1, false))
	}
}

// TestDuplicatesEndEqual: whatever is written where, sent late, again, or not for longer than deletes
// are kept, all tables have the same records once everything is sent.
func TestDuplicatesEndEqual(t *testing.T) {
	skip.IfShort(t)
	t.Run("records", func(t *testing.T) { endEqual(t, kv.SenderRecords, 600, 0) })
	t.Run("bins", func(t *testing.T) { endEqual(t, kv.SenderBins, 300, 0) })
	t.Run("records, forgetting rules", func(t *testing.T) { endEqual(t, kv.SenderRecords, 300, release.Latest) })
	t.Run("bins, forgetting rules", func(t *testing.T) { endEqual(t, kv.SenderBins, 150, release.Latest) })
}

func endEqual(t *testing.T, model kv.Sender, histories int, level int32) {
	left := 0
	for seed := range uint64(histories) {
		c := newClusters(t, seed, 2+int(seed%2))
		c.model, c.level = model, level
		for range []int{20, 40, 80, 20, 300}[seed%5] { // in a long history later writes repair what went wrong
			c.nowMS += uint64(c.random.IntN(3)) * uint64(c.random.IntN(800))
			switch s := c.senders[c.random.IntN(len(c.senders))]; c.random.IntN(10) {
			case 0, 1, 2, 3:
				c.write(s.from)
			case 4:
				if release.ForgottenRules.In(level) {
					c.sweepAndForget(s.from)
				}
				c.compact(s.from)
			case 9:
				c.compact(c.twins[s.from])
			case 5:
				if n := len(s.sent); n > 0 { // an old request that was thought lost
					c.deliver(s, s.sent[c.random.IntN(n)])
				}
			case 6:
				if c.random.IntN(6) == 0 {
					c.cut = s
				}
				c.nowMS += uint64(time.Duration(c.random.IntN(9)) * time.Hour / time.Millisecond)
				for _, s := range c.senders { // no request is on its way for so long
					s.sent = nil
				}
			default:
				if s != c.cut {
					c.step(s)
				}
			}
		}
		for !c.settled() {
			for _, s := range c.senders {
				for end := s.from.State().Version(); s.at < end; {
					c.step(s)
				}
			}
		}
		sec := record.SecondsAt(c.nowMS) + 10
		left += len(c.tables[0].records(sec, false))
		for r, twin := range c.twins {
			require.Equal(t, r.records(sec, true), twin.records(sec, true), "seed %d, table %d and its twin", seed, r.Number)
		}
		for _, r := range c.tables[1:] {
			require.Equal(t, c.tables[0].records(sec, false), r.records(sec, false), "seed %d, table %d", seed, r.Number)
		}
	}
	require.Greater(t, left, histories, "there was something to compare")
}

// settled: what is left to send are entries that changed nothing.
func (c *clusters) settled() bool {
	for _, s := range c.senders {
		if s.at == 0 {
			return false
		}
		for v := s.at + 1; v <= s.from.State().Version(); v++ {
			if _, found, err := s.from.engine.Get(ChangesKey(v), nil); err != nil || found {
				return false
			}
		}
	}
	return true
}

// TestCopyDeletes: what the sender deleted long ago, while nobody was told, goes with a copy; what
// it has never had stays.
func TestCopyDeletes(t *testing.T) {
	c := newClusters(t, 1, 2)
	a, b := c.tables[0], c.tables[1]
	there, back := c.senders[0], c.senders[1]
	c.run(a, command.KindWrites, nil, put("a", "of a", "1", 0), put("a", "stays", "1", 0))
	c.run(b, command.KindWrites, nil, put("b", "of b", "1", 0))
	for range 3 {
		c.step(there)
		c.step(back)
	}
	for !c.settled() {
		c.step(there)
		c.step(back)
	}
	require.Len(t, b.records(0, false), 3)
	c.run(a, command.KindWrites, nil, remove("a", "of a"), remove("b", "of b"))
	for range 10 { // only one direction works
		c.nowMS += uint64((5 * time.Hour).Milliseconds())
		c.run(a, command.KindNoop, nil)
		c.run(b, command.KindNoop, nil)
		for back.at < b.State().Version() {
			c.step(back)
		}
	}
	c.compact(a)
	a.requireAbsent("a", "of a")
	c.run(b, command.KindWrites, nil, put("b", "new", "1", 0))
	require.Len(t, b.records(0, false), 4)
	c.step(there)
	sec := record.SecondsAt(c.nowMS) + 1
	b.requireStored("b", "new", "1", 0)
	require.Len(t, b.records(sec, false), 2)
	c.step(back)
	for !c.settled() {
		c.step(there)
		c.step(back)
	}
	require.Equal(t, a.records(sec, false), b.records(sec, false))
}

// countIn adds one to a record of named values.
func countIn(slot byte, set string) *kv.Operate {
	return &kv.Operate{Key: fmt.Appendf([]byte{slot, 0}, "%-20s", set), Set: []byte(set), Ops: []byte(addOne)}
}

func (c *clusters) writeBins(r *replica) {
	w := countIn(byte(c.random.IntN(3)), pick(c.random, "a", "b"))
	switch c.random.IntN(10) {
	case 0:
		c.run(r, command.KindWrites, nil, w, &kv.Drop{Slots: key.AllSlots, Set: []byte(pick(c.random, "", "a", "b"))}, countIn(0, "a"))
		return
	case 1, 2:
		w.Mode, w.Ops = kv.RemoveRecord, nil
	case 3:
		w.TTL = 2
	}
	c.run(r, command.KindWrites, nil, w)
}

// fromBins is a change of another cluster, made at a second.
func fromBins(sec uint32, c feed.Change) kv.Write {
	c.TimeMS = stampAt(sec)
	return &kv.Duplicate{Sender: kv.SenderBins, Table: 9, Slots: key.AllSlots, Page: c.AppendTo(nil, uint64(sec))}
}

// counterAt is the change by which the record of a slot has a count.
func counterAt(t *testing.T, slot byte, n int) feed.Change {
	r, w := newReplica(t), countIn(slot, "few")
	for range n {
		r.do(w)
	}
	stored, _, err := r.engine.Get(w.Key, nil)
	require.NoError(t, err)
	return feed.Change{Kind: feed.Put, Key: w.Key, Value: stored[record.HeaderLen:]}
}

func TestDuplicatesAreIndexed(t *testing.T) {
	r := newReplica(t)
	r.do(&kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Def: bins.Index{Set: "few", Bin: "n", Type: bins.ParticleInteger}})
	r.do(fromBins(now+1, counterAt(t, 0, 1)))
	r.do(fromBins(now+3, counterAt(t, 0, 3)))
	r.do(fromBins(now+2, counterAt(t, 0, 2)))
	require.Equal(t, []string{fmt.Sprintf("3 %-20s", "few")}, entriesOf(t, r.engine))
	r.do(fromBins(now+4, feed.Change{Kind: feed.Remove, Key: countIn(0, "few").Key}))
	require.Empty(t, entriesOf(t, r.engine))
}

func TestForeignDrop(t *testing.T) {
	r := newReplica(t)
	r.at(now, countIn(0, "few"), countIn(1, "few"), countIn(0, "other"))
	r.do(fromBins(now+2, feed.Change{Kind: feed.Drop, Key: []byte("few"), Slots: key.Slots{To: 256}}))
	require.Len(t, r.records(now+9, false), 2, "other slots and sets stay")
	reloaded, err := Load(r.engine, key.AllSlots)
	require.NoError(t, err)
	require.Equal(t, r.State().Drops.Digest(), reloaded.Drops.Digest())

	r.do(fromBins(now+1, counterAt(t, 0, 1)))
	require.Len(t, r.records(now+9, false), 2, "a write from before the drop comes too late")

	dropped := command.Change{Key: countIn(0, "few").Key, Index: 1, WriteTimeMS: stampAt(now)}
	r.run(sweepEntry(now+5, command.Sweep{Next: command.Pass{Done: true}, Changes: []command.Change{dropped}}))
	r.do(fromBins(now+3, counterAt(t, 0, 1)))
	require.Len(t, r.records(now+9, false), 3, "giving the space back is no new delete")
}

// Deletes of the second in which a duplication began did not count, and older writes brought the records back.
func TestDeleteInTheFirstSecond(t *testing.T) {
	c := newClusters(t, 1, 2)
	a, b := c.tables[0], c.tables[1] // the clock of b is ahead
	c.step(c.senders[0])
	c.step(c.senders[1])
	c.run(a, command.KindWrites, nil, put("h", "s", "older", 0))
	c.nowMS += 10
	c.run(b, command.KindWrites, nil, put("h", "s", "newer", 0), remove("h", "s"))
	for _, s := range c.senders {
		for s.at < s.from.State().Version() {
			c.step(s)
		}
	}
	require.Empty(t, a.records(now, false))
	require.Empty(t, b.records(now, false))
}

// The sender must learn that a wipe was not taken over, or the two sides stay different.
func TestForeignWipeBeyondTheLimit(t *testing.T) {
	c := newClusters(t, 1, 1)
	wipe := func(from, to int) kv.Status {
		d := &kv.Duplicate{Table: 9, Slots: key.AllSlots}
		for i := from; i < to; i++ {
			rule := kv.WipeRule{What: kv.WipeName, Name: fmt.Appendf(nil, "%04d", i)}
			change := feed.Change{Kind: feed.Wipe, Key: rule.AppendTo(nil), TimeMS: c.nowMS, Slots: key.AllSlots}
			d.Page = change.AppendTo(d.Page, uint64(i+1))
		}
		return c.run(c.tables[0], command.KindWrites, nil, d).Status
	}
	const limit = 1000
	require.Equal(t, kv.OK, wipe(0, limit))
	require.Equal(t, kv.Invalid, wipe(limit, limit+1))
	require.Equal(t, kv.OK, wipe(0, 1), "a repeat needs no room")
}
