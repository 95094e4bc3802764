package apply

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

func idAt(sec uint32, sender, sequence uint64, retry bool) kv.WriteID {
	return kv.WriteID{Sender: sender, Sequence: sequence, SentMS: stampAt(sec), LifeSec: 30, Retry: retry}
}

// attempts returns an entry that has a write once for each id.
func attempts(sec uint32, w kv.Write, ids ...kv.WriteID) []byte {
	b := entry(command.Header{StampMS: stampAt(sec), Level: release.Latest})
	for _, id := range ids {
		b = command.AppendWrite(b, w, &kv.Terms{ID: id})
	}
	return b
}

func (r *replica) outcomeRows() (rows, bytes int) {
	r.eachRow(OutcomeRow.Key(nil), key.Successor(OutcomeRow.Key(nil)), func(k []byte, _ record.Header, value []byte) {
		require.False(r.t, engine.FilterForeign(k, key.Slots{From: 77, To: 78}), "a split would lose it")
		rows, bytes = rows+1, bytes+len(k)+record.HeaderLen+len(value)
	})
	return rows, bytes
}

func TestAttemptsShareOneOutcome(t *testing.T) {
	first, retry := idAt(now, 1, 7, false), idAt(now, 1, 7, true)
	large := &kv.Txn{HashKey: []byte("h"), Then: []kv.Mutation{
		{Kind: kv.KindAdd, SortKey: []byte("n"), Delta: 1}, set("large", strings.Repeat("v", 300), 0), {Kind: kv.KindGet, SortKey: []byte("large")},
	}}
	for _, w := range []kv.Write{incr("h", "n", 1, 0), large, mutateIf("h", when(kv.IfAbsent, "n", "", false), set("n", "1", 0))} {
		for _, ids := range [][2]kv.WriteID{{first, retry}, {retry, first}, {kv.NamedID("a", 2), kv.NamedID("a", 2)}} {
			for name, run := range map[string]func(*replica) []kv.Outcome{
				"one entry": func(r *replica) []kv.Outcome { return r.run(attempts(now, w, ids[:]...)) },
				"one run":   func(r *replica) []kv.Outcome { return r.run(attempts(now, w, ids[0]), attempts(now+9, w, ids[1])) },
				"a restart": func(r *replica) []kv.Outcome {
					out := r.run(attempts(now, w, ids[0]))
					st, err := Load(r.engine, key.AllSlots)
					require.NoError(t, err)
					r.Applier = New(r.Identity, st)
					return append(out, r.run(attempts(now+9, w, ids[1]))...)
				},
			} {
				r := newReplica(t)
				out := run(r)
				require.True(t, out[1].Repeated, name)
				require.Equal(t, appendOutcome(nil, &out[0]), appendOutcome(nil, &out[1]), name)
				r.requireStored("h", "n", "1", 0)
			}
		}
	}
}

func TestOtherIDsHaveOtherOutcomes(t *testing.T) {
	r, id := newReplica(t), idAt(now, 1, 7, true)
	r.run(attempts(now, incr("h", "n", 1, 0), id, idAt(now, 2, 7, true), idAt(now, 1, 8, true), idAt(now, 1, 7+1<<placeBits, true),
		kv.NamedID("a", 2).OwnedBy("ada"), kv.NamedID("a", 2).OwnedBy("bob")))
	r.requireStored("h", "n", "6", 0)
}

// While a cluster is being secured, only some of its servers know the user.
func TestOutcomesBelongToTheirUser(t *testing.T) {
	for _, w := range []kv.Write{incr("h", "n", 1, 0), put("h", "s", "v", 0)} {
		first, second := idAt(now, 1, 7, true), idAt(now, 1, 8, true)
		out := newReplica(t).run(attempts(now, w, first.OwnedBy("ada"), second, first.OwnedBy("bob"), first.OwnedBy("ada"), first, second.OwnedBy("ada")))
		require.Equal(t, kv.Outcome{Refusal: kv.ErrIDTaken}, out[2])
		require.True(t, out[3].Repeated && out[4].Repeated && out[5].Repeated)
	}
}

func TestNamedIDsKeepNoLargeResults(t *testing.T) {
	w := &kv.Txn{HashKey: []byte("h"), Then: []kv.Mutation{set("", strings.Repeat("v", kv.MaxReceiptResults), 0), {Kind: kv.KindGet}}}
	require.Equal(t, kv.Outcome{Refusal: kv.ErrResultsLost}, newReplica(t).run(attempts(now, w, kv.NamedID("a", 2), kv.NamedID("a", 2)))[1])
}

func TestUntimelyIDsNeverRun(t *testing.T) {
	r, w := newReplica(t), incr("h", "n", 1, 0)
	for _, out := range r.run(attempts(now, w, idAt(now-30, 1, 1, true), idAt(now-16, 1, 2, false), idAt(now+3, 1, 3, false))) {
		require.Equal(t, &kv.UntimelyError{NowMS: stampAt(now)}, out.Refusal)
	}
	r.run(other(command.KindNoop, now+3600, nil), atLatestLevel(t, other(command.KindClockBack, now+1, nil)))
	require.ErrorIs(t, r.run(attempts(now+2, w, idAt(now, 1, 4, true)))[0].Refusal, kv.ErrUntimely, "its outcome may have expired by the wrong clock")
	r.requireAbsent("h", "n")
	require.EqualValues(t, 1, r.run(attempts(now+2, w, idAt(now+2, 1, 5, false)))[0].Sum)
}

func TestOutcomesTakeLittleRoomAndNoMemory(t *testing.T) {
	skip.IfShort(t)
	r, w := newReplica(t), put("h", "s", "v", 0)
	ids := make([]kv.WriteID, 1000)
	for i := range ids {
		ids[i] = idAt(now, 0, uint64(i), false)
	}
	r.run(attempts(now, w, ids...))
	rows, bytes := r.outcomeRows()
	require.Equal(t, 1, rows)
	require.Less(t, bytes, 4*len(ids))

	for round := range 100 { // clients that write once
		for i := range ids {
			ids[i].Sender = uint64(1 + round*len(ids) + i)
		}
		r.run(attempts(now, w, ids...))
	}
	require.Zero(t, r.outcomes)
	_, bytes = r.outcomeRows()
	require.Less(t, bytes, 60*100_000)

	r.state.DeletesFrom, r.state.DuplicatedMS = stampAt(now), stampAt(now) // a duplication holds compactions back
	r.run(attempts(now+30+1<<periodBits, w, kv.WriteID{}))
	rows, _ = r.outcomeRows()
	require.Zero(t, rows)
}

// withIDs gives most writes of an entry ids, of which some have been used or are untimely.
func (h *history) withIDs(t *testing.T, encoded []byte) []byte {
	e, err := command.Decode(encoded)
	require.NoError(t, err)
	if e.Kind != command.KindWrites {
		return encoded
	}
	b := command.AppendHeader(nil, e.Header)
	for c := e.Writes(); c.Next(); {
		w, err := new(kv.Decoder).Decode(c.Write)
		require.NoError(t, err)
		id := kv.WriteID{Sender: h.Uint64N(2), Sequence: 1000 + h.Uint64N(200), SentMS: e.StampMS, LifeSec: 16, Owner: h.Uint32N(3), Retry: h.IntN(3) == 0}
		switch _, duplicates := w.(*kv.Duplicate); {
		case duplicates || h.IntN(4) == 0:
			id = kv.WriteID{}
		case h.IntN(10) == 0:
			id = kv.NamedID(oneOf(h, "a", "b"), h.Uint64N(4))
		case h.IntN(9) == 0:
			id.SentMS = oneOf(h, e.StampMS+kv.MaxIDAheadMS, e.StampMS-kv.MaxIDBehindMS-1, e.StampMS-16_000) + h.Uint64N(2)
		}
		var combined kv.CombinedRequests
		if h.IntN(8) == 0 {
			combined = combined.Add(kv.WriteID{Sequence: 1000 + h.Uint64N(200), SentMS: e.StampMS, LifeSec: 16}, []byte("reply"))
		}
		b = command.AppendWrite(b, w, &kv.Terms{ID: id, Combined: combined})
	}
	return b
}
