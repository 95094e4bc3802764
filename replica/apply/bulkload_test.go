package apply

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// ingest applies the entry of a plan at a second, and reports whether it took effect.
func (r *replica) ingest(sec uint32, p command.LoadPlan) bool {
	raw := other(command.KindLoad, sec, command.Load{Plan: p}.AppendTo(nil))
	e, err := command.Decode(raw)
	require.NoError(r.t, err)
	_, foretold := r.State().Ingests(e)
	require.Equal(r.t, foretold, r.run(raw)[0].Version == p.Version, "files are ingested by what was foretold")
	return foretold
}

// shownTime is what readers see of a record that is stored with a version and the time 1.
func (r *replica) shownTime(stored []byte, version uint64) uint64 {
	st, err := Load(r.engine, key.AllSlots)
	require.NoError(r.t, err)
	b := record.AppendHeader(nil, record.Header{Index: version, WriteTimeMS: 1})
	st.Loads.SetTime(stored, b)
	h, _, err := record.Decode(b)
	require.NoError(r.t, err)
	return h.WriteTimeMS
}

func TestLoadIsAWriteAtItsEntry(t *testing.T) {
	r, k := newReplica(t), enc("h", "")
	p := r.State().PlanLoad(5)
	before := r.at(now+9, put("h", "", "by a clock that is ahead", 0))[0].Version
	require.True(t, r.ingest(now, p))
	after := r.do(put("h", "", "after", 0)).Version
	require.Equal(t, p.Version+1, after)
	require.False(t, r.ingest(now, p), "proposed twice")
	require.False(t, r.ingest(now, r.State().PlanLoad(5)), "staged twice")
	next := r.State().PlanLoad(6)
	require.True(t, r.ingest(now+20, next))
	for version, want := range map[uint64]uint64{
		before: 1, p.Version - 1_000_000: stampAt(now + 9), p.Version: stampAt(now + 9), after: 1, next.Version: stampAt(now + 20), next.Version + 1: 1,
	} {
		require.Equal(t, want, r.shownTime(k, version), version)
	}
	require.EqualValues(t, 1, r.shownTime(stateKey, p.Version), "its header has an index, not a version")
}

func TestOutdatedPlanIsNotIngested(t *testing.T) {
	for name, happen := range map[string]func(*replica){
		"split":         func(r *replica) { r.run(other(command.KindSplit, now, command.Split{At: 9, Attempt: 1}.AppendTo(nil))) },
		"followed":      func(r *replica) { r.run(entry(command.Header{Follow: true}, put("h", "", "", 0))) },
		"versions used": func(r *replica) { r.state.Base = loadVersions },
	} {
		r := newReplica(t)
		p := r.State().PlanLoad(5)
		happen(r)
		require.False(t, r.ingest(now, p), name)
		require.True(t, r.ingest(now, r.State().PlanLoad(5)), name)
	}
}

func TestLoadThatWouldBeginTheFeed(t *testing.T) {
	st := State{Slots: key.AllSlots}
	e := command.Entry{Body: command.Load{Plan: st.PlanLoad(5)}.AppendTo(nil)}
	e.Follow = true
	_, ingests := st.Ingests(e)
	require.False(t, ingests, "followers would miss its records")
}

func TestLoadAtTheEndOfABlockOfVersions(t *testing.T) {
	r := newReplica(t)
	r.state.Base = loadVersions - 1
	require.True(t, r.ingest(now, r.State().PlanLoad(5)))
}

func TestLoadGivenUp(t *testing.T) {
	r := newReplica(t)
	r.ingest(now, command.LoadPlan{ID: 5})
	r.ingest(now, command.LoadPlan{ID: 4}) // by a leader with old settings
	require.False(t, r.ingest(now, r.State().PlanLoad(5)))
	require.True(t, r.ingest(now, r.State().PlanLoad(6)))
}

func TestHalvesOfASplitLoadOnce(t *testing.T) {
	r, upper := newReplica(t), key.Slots{From: 9, To: key.SlotCount}
	r.ingest(now, r.State().PlanLoad(5))
	require.True(t, r.State().Child(upper).LoadEnded(5))
	r.run(other(command.KindSplit, now, command.Split{At: upper.From, Attempt: 1}.AppendTo(nil)))
	require.True(t, r.State().LoadEnded(5))
	require.True(t, r.ingest(now, r.State().PlanLoad(6)))
	require.False(t, r.State().Child(upper).LoadEnded(6), "the child of a second attempt lacks its records")
}

func TestRestoredTableKeepsTheTimesOfLoads(t *testing.T) {
	r := newReplica(t)
	p := r.State().PlanLoad(5)
	r.ingest(now, p)
	var b engine.Batch
	ForgetBulkLoad(&b, &r.state)
	require.NoError(t, r.engine.Apply(&b))
	require.False(t, r.State().LoadEnded(1))
	require.Equal(t, stampAt(now), r.shownTime(enc("h", ""), p.Version))
}

func TestTimesOfLoadsAreBounded(t *testing.T) {
	r := newReplica(t)
	r.state.Loads = &Loads{times: make([]loadTime, maxLoadTimes)}
	r.ingest(now, r.State().PlanLoad(5))
	require.Len(t, r.State().Loads.times, maxLoadTimes)
	require.Equal(t, stampAt(now), r.shownTime(enc("h", ""), r.State().Version()))
}

func TestDamagedLoads(t *testing.T) {
	r := newReplica(t)
	r.ingest(now, r.State().PlanLoad(5))
	sound, _, err := r.engine.Get(loadsKey, nil)
	require.NoError(t, err)
	for _, n := range []int{0, record.HeaderLen + 1, len(sound) - 1} {
		var b engine.Batch
		b.Put(loadsKey, sound[:n])
		require.NoError(t, r.engine.Apply(&b))
		_, err = Load(r.engine, key.AllSlots)
		require.ErrorIs(t, err, engine.ErrCorruption, n)
	}
}

func TestFeedRowsOfALoadGetItsTime(t *testing.T) {
	const version = 2 * loadVersions
	l := &Loads{times: []loadTime{{version, 99}}}
	for v, want := range map[uint64]uint64{version + 1: 1, version: 99, version - loadVersions/2 + 1: 99, version - loadVersions/2: 1} {
		batch := binary.BigEndian.AppendUint64(nil, 1)
		l.SetTime(ChangesKey(v), batch)
		require.Equal(t, want, feed.Stamp(batch), v)
	}
	for _, k := range [][]byte{ChangesKey(version), enc("h", "s")} {
		cut := []byte{1}
		l.SetTime(k, cut)
		require.Equal(t, []byte{1}, cut, "a reader has asked for less than the header")
	}
}

func TestRestoredTableForgetsTheIDsOfLoadsForGood(t *testing.T) {
	r := newReplica(t)
	r.ingest(now, r.State().PlanLoad(5))
	var b engine.Batch
	ForgetBulkLoad(&b, &r.state)
	require.NoError(t, r.engine.Apply(&b))
	r.restart()
	require.True(t, r.ingest(now, r.State().PlanLoad(1)))
}
