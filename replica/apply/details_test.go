package apply

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

const bothDetails = command.OldValues | command.Expiries

// detailed turns the feed of an entry on, with some details.
func detailed(t testing.TB, encoded []byte, d command.Details) []byte {
	e, err := command.Decode(encoded)
	require.NoError(t, err)
	e.Follow, e.Details, e.Level = true, d, release.Latest
	return append(command.AppendHeader(nil, e.Header), e.Body...)
}

func expireStep(sec, goneFrom uint32, records uint16) []byte {
	return other(command.KindExpire, sec, command.Expire{GoneFrom: goneFrom, Records: records}.AppendTo(nil))
}

// withDetails gives a log the details, which are switched now and then, and mixes in steps and groups.
func withDetails(t *testing.T, logs [][][]byte) (all [][][]byte) {
	for seed, log := range logs {
		h := &history{Rand: rand.New(rand.NewPCG(uint64(seed), 3))}
		var out [][]byte
		for _, e := range log {
			d := bothDetails
			if h.IntN(40) == 0 {
				d = oneOf(h, 0, command.OldValues, command.Expiries)
			}
			out = append(out, detailed(t, e, d))
			if h.IntN(3) == 0 {
				g := command.Group{Name: oneOf(h, "a", "b"), State: oneOf(h, nil, []byte("state"))}
				step := expireStep(now, oneOf[uint32](h, 0, key.SlotCount), 2)
				out = append(out, detailed(t, oneOf(h, step, step, other(command.KindGroup, now, g.AppendTo(nil))), d))
			}
		}
		all = append(all, out)
	}
	return all
}

func detailLogs(t *testing.T) [][][]byte {
	return withDetails(t, randomLogs(t, (*history).ofTransactions))
}

func lazyDetailLogs(t *testing.T) [][][]byte { return withDetails(t, lazyLogs(t)) }

// batchesOf applies an entry, and returns what it has added to the feed.
func (r *replica) batchesOf(e []byte) (batches [][]byte) {
	from := r.State().Version() + 1
	r.run(e)
	lower, upper := ChangesRange(from, r.State().Version()+1)
	eachRow(r.t, r.engine, engine.IterOptions{Lower: lower, Upper: upper, Reverse: true}, func(_, batch []byte) {
		batches = append(batches, bytes.Clone(batch))
	})
	return batches
}

// inDetail applies an entry with both details, and describes its changes.
func (r *replica) inDetail(e []byte) (all []string) {
	for _, batch := range r.batchesOf(detailed(r.t, e, bothDetails)) {
		require.NoError(r.t, feed.Read(batch, func(c *feed.Change) error {
			require.True(r.t, c.Existed || c.Old == nil, "%+v", c)
			all = append(all, map[feed.Kind]string{feed.Put: "put ", feed.Remove: "delete ", feed.Expired: "expire "}[c.Kind]+string(c.Old)+">"+string(c.Value))
			return nil
		}))
	}
	return all
}

func writesAt(sec uint32, writes ...kv.Write) []byte {
	return entry(command.Header{StampMS: stampAt(sec)}, writes...)
}

func TestExpiryIsReportedOnceAndNotAfterARenewal(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "earlier", "0", now+4))
	r.inDetail(writesAt(now, put("h", "ends", "1", now+5), put("h", "renewed", "2", now+5), put("h", "deleted", "3", now+5), put("h", "late", "4", now+5)))
	require.Empty(t, r.inDetail(expireStep(now+1, key.SlotCount, 100)))
	require.Equal(t, []string{"put 2>5", "delete 3>"}, r.inDetail(writesAt(now+4, put("h", "renewed", "5", now+100), remove("h", "deleted"))))
	require.Equal(t, []string{"expire 4>", "put >6"}, r.inDetail(writesAt(now+50, put("h", "late", "6", 0))))
	r.compact()
	r.restart()
	require.Equal(t, []string{"expire 0>", "expire 1>"}, r.inDetail(expireStep(now+50, key.SlotCount, 100)))
	require.Equal(t, []string{"put >7", "expire 7>"}, r.inDetail(writesAt(now+51, put("h", "ends", "7", now))))
	require.Empty(t, r.inDetail(expireStep(now+52, key.SlotCount, 100)))
	r.compact()
	r.requireAbsent("h", "earlier")
	r.do(remove("h", "late"))
	require.NotContains(t, strings.Join(r.dump(), ""), string(timerPrefix), "the timers end with the setting")
}

func TestNoExpiryOfARecordThatATransactionHasRenewed(t *testing.T) {
	for roll, want := range map[kv.KeyAction][]string{
		kv.KeyRollForward: {"put >5", "put 2>6", "expire 3>"},
		kv.KeyRollBack:    {"expire 2>", "expire 3>"},
	} {
		r := newReplica(t)
		r.inDetail(writesAt(now, put("h", "over", "1", now+2), put("h", "renewed", "2", now+5), put("h", "left", "3", now+6), put("free", "a", "4", now+7)))
		r.inDetail(writesAt(now+3, keyStepOf(kv.KeyLock, doing("h", set("over", "5", 0), set("renewed", "6", now+100)))))
		step := expireStep(now+50, key.SlotCount, 100)
		require.Equal(t, []string{"expire 1>", "expire 4>"}, r.inDetail(step), "the lock holds up only what it may renew")
		r.compact()
		r.restart()
		rolled := r.inDetail(writesAt(now+50, keyStepOf(roll, doing("h"))))
		require.Equal(t, want, append(rolled, r.inDetail(step)...))
	}
}

func TestTimersAwaitTheEndOfASplit(t *testing.T) {
	r := newReplica(t)
	r.inDetail(writesAt(now, put("h", "a", "1", now+5)))
	r.inDetail(split(1, 1))
	require.Empty(t, r.inDetail(expireStep(now+50, key.SlotCount, 100)))
	r.compact()
	r.requireStored("h", "a", "1", now+5)
	require.Contains(t, strings.Join(r.dump(), ""), string(timerPrefix), "another attempt needs it")
	require.Empty(t, r.inDetail(expireStep(now+50, 1, 100)))
	require.NotContains(t, strings.Join(r.dump(), ""), string(timerPrefix))
}

func TestOldValuesOfAnEntryAreBounded(t *testing.T) {
	r, large := newReplica(t), strings.Repeat("x", maxOldBytes/2+1)
	r.at(now, put("h", "a", large, 0), put("h", "b", large, 0), put("h", "c", "small", 0))
	got := r.inDetail(writesAt(now, mutate("h", drop("a"), drop("b")), remove("h", "c")))
	require.Len(t, got, 2, "the second write is turned back")
	require.Greater(t, len(got[0]), len(large))
	require.Equal(t, "delete >", got[1])
}

// clocklessCopy is a consumer that knows no time, and checks each change against what it holds.
type clocklessCopy map[string]feed.Change

func (m clocklessCopy) take(t *testing.T, batches [][]byte) {
	for _, batch := range batches {
		require.NoError(t, feed.Read(batch, func(c *feed.Change) error {
			if c.Kind == feed.Wipe {
				rule, err := kv.WipeRuleOf(c)
				maps.DeleteFunc(m, func(_ string, held feed.Change) bool {
					_, _, sortKey, _ := key.DecodeStored(held.Key)
					return rule.Matches(sortKey, held.TimeMS)
				})
				return err
			}
			held, has := m[string(c.Key)]
			require.Equal(t, has, c.Existed, "%+v", c)
			require.Equal(t, held.Value, c.Old, "%+v", c)
			delete(m, string(c.Key))
			if c.Kind == feed.Put {
				m[string(c.Key)] = *c
			}
			return nil
		}))
	}
}

func TestDetailsKeepACopyExactAndChangeNothingElse(t *testing.T) {
	for seed := range uint64(histories) {
		h := &history{Rand: rand.New(rand.NewPCG(seed, 4)), ms: stampAt(now)}
		r, plain, held := newReplica(t), newReplica(t), clocklessCopy{}
		for range 80 {
			e := oneOf(h, h.next(plain, (*history).ofTransactions), h.next(plain, (*history).ofRecords), expireStep(h.sec(), key.SlotCount, 1))
			batches := r.batchesOf(detailed(t, e, bothDetails))
			held.take(t, batches)
			var reduced [][]byte
			for _, batch := range batches {
				batch, err := feed.WithoutDetails(batch)
				require.NoError(t, err)
				if batch != nil {
					reduced = append(reduced, batch)
				}
			}
			require.Equal(t, plain.batchesOf(detailed(t, e, 0)), reduced, "seed %d", seed)
			r.compact()
		}
		for hashKey, lock := range maps.Clone(r.txns.Locks) { // timers wait for them
			roll := keyStepOf(kv.KeyRollBack, doing(hashKey))
			roll.ID = lock.ID
			held.take(t, r.batchesOf(detailed(t, writesAt(h.sec(), roll), bothDetails)))
		}
		held.take(t, r.batchesOf(detailed(t, expireStep(h.sec()+100, key.SlotCount, 100), bothDetails)))
		for _, c := range held {
			require.Zero(t, c.Expire, "seed %d", seed)
		}
	}
}

func TestReplicasAgreeOnDetailsWhateverTheyHaveCompacted(t *testing.T) {
	skip.IfShort(t)
	for tiny, logs := range map[bool][][][]byte{false: detailLogs(t), true: lazyDetailLogs(t)} {
		for n, log := range logs {
			rec := recording{Tiny: tiny}
			plain, compacted := rec.replica(t), rec.replica(t)
			var run [][]byte
			for i, e := range log {
				if decoded, _ := command.Decode(e); decoded.Kind == command.KindClockBack {
					continue // package shard has a part in it
				}
				plain.run(e)
				if run = append(run, e); i%3 == 0 {
					compacted.run(run...)
					compacted.compact()
					run = nil
					require.Equal(t, plain.State().ChangesBytes, compacted.State().ChangesBytes, "entry %d of log %d", i, n)
				}
			}
			compacted.run(run...)
			plain.compact()
			compacted.compact()
			require.Equal(t, plain.dump(), compacted.dump(), "log %d", n)
		}
	}
}

func TestGroupIsStoredOnlyOverTheVersionThatWasRead(t *testing.T) {
	r := newReplica(t)
	store := func(version uint64, state string) kv.Outcome {
		return r.run(detailed(t, other(command.KindGroup, now, command.Group{Version: version, Name: "g", State: []byte(state)}.AppendTo(nil)), 0))[0]
	}
	first := store(0, "a")
	require.Equal(t, kv.Unmet, store(0, "b").Status)
	require.Equal(t, kv.OK, store(first.Version, "").Status)
	r.eachRow(GroupKey(""), GroupKey("z"), func(k []byte, _ record.Header, _ []byte) { t.Errorf("%q is left", k) })
	require.Zero(t, r.State().ChangesBytes, "a commit is no change")
}
