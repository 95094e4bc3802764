package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

// loadEntry is a step that gives sort keys of the hash key h the value "loaded".
func loadEntry(step command.Load, sortKeys ...string) []byte {
	for _, k := range sortKeys {
		step.Records = command.AppendLoaded(step.Records, enc("h", k), []byte("loaded"), 0)
	}
	return step.AppendTo(command.AppendHeader(nil, command.Header{Kind: command.KindLoad, StampMS: stampAt(now), Follow: true}))
}

func TestFirstEntryOrdersLoad(t *testing.T) {
	h := command.Header{StampMS: stampAt(now), Follow: true}
	log := [][]byte{
		entry(h, put("h", "before", "client", 0)),
		loadEntry(command.Load{ID: 1}),
		entry(h, put("h", "after", "client", 0), remove("h", "removed")),
		entry(h, &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeName, Name: []byte("wiped")}}),
		sweepEntry(now, command.Sweep{Next: command.Pass{Done: true}, Swept: 100}),
		loadEntry(command.Load{ID: 1}, "after", "before", "new", "removed", "wiped"),
	}
	for cut := range log { // the run ends, and the replica restarts, anywhere
		r := newReplica(t)
		r.run(log[:cut]...)
		st, err := Load(r.engine, key.AllSlots)
		require.NoError(t, err)
		r.Applier = New(r.Identity, st)
		r.run(log[cut:]...)
		r.requireStored("h", "before", "loaded", 0)
		r.requireStored("h", "after", "client", 0)
		r.requireAbsent("h", "removed")
		r.requireAbsent("h", "wiped")
		require.Equal(t, []string{"1 h/before=loaded was |", "1 h/new=loaded |"}, r.changesOf(r.State().Version()))
	}
}

func TestOvertakenLoadStepsDoNothing(t *testing.T) {
	r := newReplica(t)
	r.run(loadEntry(command.Load{ID: 2, Position: 5}))
	r.run(loadEntry(command.Load{ID: 2, Position: 4}, "a"), loadEntry(command.Load{ID: 1, Position: command.LoadEnd}))
	require.EqualValues(t, 5, r.State().BulkLoad.Position)
	r.run(loadEntry(command.Load{ID: 2, Position: command.LoadEnd}), loadEntry(command.Load{ID: 2, Position: 6}, "a"))
	r.requireAbsent("h", "a")
}

func TestMarksEndWithTheirLoad(t *testing.T) {
	r := newReplica(t)
	marks := func() int {
		it, err := r.engine.NewIter(engine.IterOptions{Lower: markPrefix, Upper: key.Successor(markPrefix)})
		require.NoError(t, err)
		defer it.Close()
		var page engine.Page
		require.NoError(t, it.Next(markRows, markBytes, &page))
		return page.Len()
	}
	r.run(loadEntry(command.Load{ID: 1}))
	r.do(put("h", "a", "client", 0))
	require.Equal(t, 1, marks())
	r.run(loadEntry(command.Load{ID: 2}, "a"), loadEntry(command.Load{ID: 2, Position: command.LoadEnd}))
	r.requireStored("h", "a", "loaded", 0)
	r.do(put("h", "b", "client", 0))
	require.Zero(t, marks())
}

func TestLoadBehind(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "a", "client", 0))
	r.run(loadEntry(command.Load{ID: 1, Behind: true}, "a", "b"))
	r.requireStored("h", "a", "client", 0)
	r.requireStored("h", "b", "loaded", 0)
}

func TestLoadLeavesOutWhatWasSplitOff(t *testing.T) {
	r := newReplica(t)
	r.run(split(1, 1), loadEntry(command.Load{ID: 1}, "a"))
	r.requireAbsent("h", "a")
}
