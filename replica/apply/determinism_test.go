package apply

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

// history makes a random log with every kind of entry that a table of some model gets.
type history struct {
	*rand.Rand
	ms    uint64
	index uint64
}

func oneOf[T any](h *history, of ...T) T { return of[h.IntN(len(of))] }

func (h *history) sec() uint32 { return record.SecondsAt(h.ms) }

func (h *history) expiry() uint32 { return oneOf(h, 0, h.sec()+1, h.sec()+2) }

// foreign wraps a change of a cluster whose clock is up to two seconds off.
func (h *history) foreign(sender kv.Sender, c feed.Change) kv.Write {
	c.TimeMS, c.Slots = h.ms-2000+h.Uint64N(4000), key.AllSlots
	d := &kv.Duplicate{Sender: sender, Table: 9, Slots: key.AllSlots, Page: c.AppendTo(nil, h.index)}
	if h.IntN(8) == 0 {
		d.Copied = kv.Copied{From: []byte{0, 0}, To: key.StoredEnd, BeganMS: c.TimeMS, Known: h.Uint64N(h.index)}
	}
	return d
}

func (h *history) ofRecords() kv.Write {
	sortKey := oneOf(h, "a", "ab", "b")
	rule := kv.WipeRule{What: oneOf(h, kv.WipeName, kv.WipePrefix), Name: []byte(sortKey)}
	switch h.IntN(12) {
	case 0:
		return &kv.Wipe{Slots: key.AllSlots, WipeRule: rule}
	case 1:
		return h.foreign(kv.SenderRecords, feed.Change{Kind: feed.Wipe, Key: rule.AppendTo(nil)})
	case 2, 3:
		return h.foreign(kv.SenderRecords, feed.Change{Kind: oneOf(h, feed.Put, feed.Remove), Key: enc("h", sortKey), Value: []byte("7"), Expire: h.expiry()})
	case 4:
		return remove("h", sortKey)
	case 5:
		return incr("h", sortKey, 1, 0)
	case 6:
		return txnOf(kv.Mutation{Kind: oneOf(h, kv.KindGet, kv.KindExpire, kv.KindRemoveRange), SortKey: []byte(sortKey), Expire: h.expiry()})
	}
	return put("h", sortKey, "1", h.expiry())
}

// ofTransactions mixes the steps of a few attempts, in any order, with the other writes of a table of records.
func (h *history) ofTransactions() kv.Write {
	do := oneOf(h, kv.KeyLock, kv.KeyLock, kv.KeyCommit, kv.KeyRollForward, kv.KeyRollForward, kv.KeyAction(1+h.IntN(int(kv.KeyClose))))
	s := &kv.KeyStep{Do: do, ID: 1 + h.Uint64N(2), Deadline: h.sec() + 5, MaxValue: 100, MaxResults: 1000, Alone: do == kv.KeyCommit && h.IntN(2) == 0}
	s.Monitors, s.Verdict, s.Metered = kv.MonitorName(0, s.ID), new(kv.Verdict).AppendTo(nil), h.IntN(2) == 0
	if do == kv.KeySettle || h.IntN(4) == 0 {
		s.Receipt = fmt.Appendf(nil, "%020d", h.IntN(8))
	}
	for i, hashKey := range []string{"h", "i"} {
		sortKey, p := []byte(oneOf(h, "a", "ab", "b")), kv.Part{HashKey: []byte(hashKey)}
		for range 2 {
			kind := oneOf(h, kv.KindPut, kv.KindAdd, kv.KindGet, kv.KindExpire, kv.KindRemove, kv.KindRemoveRange)
			p.Do = append(p.Do, kv.Mutation{Kind: kind, SortKey: sortKey, Expire: h.expiry(), Delta: 1})
		}
		if h.IntN(3) == 0 {
			p.Do, p.Ops = nil, oneOf(h, object.AppendOp(nil, object.SetString, 0, 0, sortKey), object.AppendOp(nil, object.Expire, object.Timed, 1500))
			p.Ops = object.AppendOp(object.AppendOp(p.Ops, object.SetFields, 0, 0, sortKey, sortKey), object.AllFields, 0, 0)
		}
		if do <= kv.KeyCommit || do.Rolls() {
			s.Parts, s.Places = append(s.Parts, p), append(s.Places, uint16(i))
		}
	}
	return oneOf[kv.Write](h, s, s, h.ofRecords())
}

var indexOfN = bins.Index{Bin: "n", Type: bins.ParticleInteger}

func (h *history) ofBins() kv.Write {
	name := h.IntN(4)
	w := &kv.Operate{Key: fmt.Appendf(nil, "%022d", name), Set: fmt.Append(nil, name%2), Ops: []byte(addOne + readBin), TTL: oneOf[uint32](h, 1, 2, kv.TTLKeep, kv.TTLNever)}
	if h.IntN(6) == 0 {
		w.Mode, w.Ops = kv.RemoveRecord, nil
	}
	switch h.IntN(14) {
	case 0:
		return &kv.Drop{Slots: key.AllSlots, Set: oneOf(h, w.Set, nil)}
	case 1:
		return h.foreign(kv.SenderBins, feed.Change{Kind: feed.Drop, Key: w.Set})
	case 2:
		r := row.Row{Generation: 1, Set: w.Set}
		r.Bins, _, _ = bins.Apply(nil, []bins.Op{{Code: bins.OpWrite, Name: "n", Particle: bins.ParticleInteger, Value: number(100)}}, bins.Env{})
		return h.foreign(kv.SenderBins, feed.Change{Kind: oneOf(h, feed.Put, feed.Remove), Key: w.Key, Value: r.AppendTo(nil), Expire: h.expiry()})
	case 3:
		return &kv.Index{Slots: key.AllSlots, Def: indexOfN, Do: oneOf(h, kv.IndexAdd, kv.IndexAdd, kv.IndexBuild, kv.IndexBuild, kv.IndexDrop)}
	case 4, 5, 6, 7:
		do := oneOf(h, kv.TxnWrite, kv.TxnRollForward, kv.TxnRollForward, kv.TxnAction(1+h.IntN(int(kv.TxnClose))))
		return &kv.TxnStep{Do: do, Key: w.Key, ID: oneOf[uint64](h, 1, 1, 1, 2), Seconds: h.sec() + 5, Write: *w}
	}
	return w
}

func (h *history) ofOrdered() kv.Write {
	u := &kv.Update{Steps: []kv.Step{randomStep(h.Rand), {Act: kv.ActBoundary}, randomStep(h.Rand)}}
	if h.IntN(3) == 0 {
		u.Once = kv.Once{ID: [2]uint64{h.Uint64N(4)}, UntilMS: h.ms + h.Uint64N(1000)}
	}
	return u
}

// next is the entry that a leader with the state of r might propose.
func (h *history) next(r *replica, write func(*history) kv.Write) []byte {
	h.index++
	h.ms += oneOf[uint64](h, 0, 1, 999, 1000)
	if h.IntN(50) == 0 {
		h.ms += KeepDeletesMS
	}
	header := command.Header{StampMS: h.ms, Follow: h.IntN(40) > 0, DefaultTTL: oneOf[uint32](h, 0, 0, 2)}
	switch h.IntN(15) {
	case 0:
		header.Kind = command.KindForget
		return command.Forget{Version: h.Uint64N(h.index), Bytes: 10}.AppendTo(command.AppendHeader(nil, header))
	case 1:
		header.Kind = command.KindSweep
		return r.sweepOfDrops().AppendTo(command.AppendHeader(nil, header))
	case 2:
		header.Kind = command.KindForgetRules
		return command.ForgetRules{Delivered: h.Uint64N(2 * h.index)}.AppendTo(command.AppendHeader(nil, header))
	}
	writes := make([]kv.Write, 1+h.IntN(4))
	for i := range writes {
		writes[i] = write(h)
	}
	return entry(header, writes...)
}

// eachRow visits what is stored in a range, expired or not.
func (r *replica) eachRow(lower, upper []byte, visit func(k []byte, h record.Header, value []byte)) {
	it, err := r.engine.NewIter(engine.IterOptions{Lower: lower, Upper: upper})
	require.NoError(r.t, err)
	defer it.Close()
	var p engine.Page
	require.NoError(r.t, it.Next(1<<20, 1<<30, &p))
	for i := range p.Len() {
		h, value, err := record.Decode(p.Value(i))
		require.NoError(r.t, err)
		visit(p.Key(i), h, value)
	}
}

// sweepOfDrops deletes what the drops hide, and forgets them.
func (r *replica) sweepOfDrops() command.Sweep {
	s := command.Sweep{Swept: r.State().Drops.Newest()}
	r.eachRow(nil, engine.InternalPrefix, func(k []byte, h record.Header, value []byte) {
		if row.Dropped(r.State().Drops, k, value, h.Index, h.WriteTimeMS) {
			s.Changes = append(s.Changes, command.Change{Key: k, Index: h.Index, WriteTimeMS: h.WriteTimeMS})
		}
	})
	return s
}

func (r *replica) compact() {
	r.engine.SetClock(r.State().PurgeSec())
	require.NoError(r.t, r.engine.Compact(r.t.Context(), engine.CompactOptions{To: engine.LogPrefix}))
}

func (r *replica) restart() {
	st, err := Load(r.engine, key.AllSlots)
	require.NoError(r.t, err)
	known := r.facts.shared
	r.Applier = New(r.Identity, st)
	r.Remember(known)
}

// One replica applies entry by entry, caches nothing and keeps all that has expired. The other has a
// cache, applies in runs, and is compacted and restarted in between.
func TestReplicasAgreeWhateverTheyHaveCached(t *testing.T) {
	skip.IfShort(t)
	for model, write := range map[string]func(*history) kv.Write{
		"records": (*history).ofRecords, "transactions": (*history).ofTransactions, "bins": (*history).ofBins, "ordered": (*history).ofOrdered,
		"expressions": (*history).ofExpressions, "unhashed": (*history).ofUnhashed,
	} {
		t.Run(model, func(t *testing.T) {
			for seed := range uint64(histories) {
				h, plain, cached := &history{Rand: rand.New(rand.NewPCG(seed, 0)), ms: stampAt(now)}, newReplica(t), newReplica(t)
				cached.Remember(NewKnown(oneOf[int64](h, bucketBytes, 1<<12)))
				for range 10 {
					var run [][]byte
					var want []kv.Outcome
					for i := range 1 + h.IntN(8) {
						run = append(run, h.next(plain, write))
						if seed%2 == 1 {
							run[i] = atLatestLevel(t, run[i])
						}
						want = append(want, plain.run(run[i])...)
					}
					require.Equal(t, texts(want), texts(cached.run(run...)), "seed %d", seed)
					oneOf(h, cached.compact, cached.compact, cached.restart)()
				}
				plain.compact()
				cached.compact()
				require.Equal(t, plain.dump(), cached.dump(), "seed %d", seed)
			}
		})
	}
}

const histories = 30

// texts makes no difference between nil and empty, as clients see none.
func texts(outcomes []kv.Outcome) (all []string) {
	for _, o := range outcomes {
		operated := o.Operated
		o.Operated = nil
		all = append(all, fmt.Sprint(o, operated))
	}
	return all
}

// However records are written, rolled, dropped or duplicated, a finished index has one live entry for
// each live record.
func TestIndexMatchesItsRecords(t *testing.T) {
	compared := 0
	for seed := range uint64(histories) {
		h, r := &history{Rand: rand.New(rand.NewPCG(seed, 1)), ms: stampAt(now)}, newReplica(t)
		for range 60 {
			r.run(h.next(r, (*history).ofBins))
			if x := r.State().Indexes.Find(indexOfN.ID()); x == nil || !x.Ready {
				continue
			}
			want, got := map[string]uint32{}, map[string]uint32{}
			r.eachRow(nil, engine.InternalPrefix, func(k []byte, h record.Header, value []byte) {
				if !h.ExpiredAt(r.State().ClockSec()) {
					n := bins.IndexValue(bins.ParticleInteger, value[len(value)-8:])
					want[string(AppendIndexEntry(nil, indexOfN.ID(), n[:], k))] = h.Expire
				}
			})
			entries := AppendIndexEntry(nil, indexOfN.ID(), nil, nil)
			r.eachRow(entries, key.Successor(entries), func(k []byte, h record.Header, _ []byte) {
				if !h.ExpiredAt(r.State().ClockSec()) {
					got[string(k)] = h.Expire
				}
			})
			require.Equal(t, want, got, "seed %d, entry %d", seed, h.index)
			compared += len(want)
		}
	}
	require.Greater(t, compared, 100)
}
