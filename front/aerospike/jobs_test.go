package aerospike

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/obs"
)

// emptyJob has no share, and so ends at once.
func emptyJob(id uint64) *job { return &job{id: planID{"t", id}, worker: &session{front: new(Front)}} }

func TestWhatARestartKnowsOfAJob(t *testing.T) {
	a := jobs{dir: filepath.Join(t.TempDir(), "jobs"), log: obs.Discard()}
	for id, tc := range []struct {
		err     error
		aborted bool
		state   string
		lost    bool
	}{
		{nil, false, shareDone, false},
		{nil, true, shareDone, false}, // the abort came too late
		{errStopped, true, shareAborted, false},
		{errStopped, false, errStopped.Error(), true},
	} {
		j := emptyJob(uint64(id))
		require.NoError(t, a.mark(j.id.query))
		j.aborted.Store(tc.aborted)
		a.end(j, tc.err)
		require.Equal(t, tc.state, j.state())
		_, lost := (&jobs{dir: a.dir}).find(j.id.query)
		require.Equal(t, tc.lost, lost, tc)
	}
}

func TestFullHistoryForgetsTheOldestFinishedJob(t *testing.T) {
	a := jobs{dir: t.TempDir(), log: obs.Discard()}
	for id := range uint64(maxKnownJobs) {
		if a.all = append(a.all, emptyJob(id)); id >= 2 {
			a.all[id].done.Store(new(error))
		}
	}
	require.Zero(t, a.begin(emptyJob(maxKnownJobs)))
	require.Equal(t, aerospike.Parameter, a.begin(emptyJob(500)), "the id has been used")
	a.close()
	require.Len(t, a.list(), maxKnownJobs)
	for id, known := range []bool{true, true, false, true} {
		j, _ := a.find(uint64(id))
		require.Equal(t, known, j != nil, id)
	}
	require.Equal(t, aerospike.Overload, a.begin(emptyJob(2)), "after close")
	require.False(t, a.marked(2))
}
