package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

func (r *replica) versionOfPutAt(level int32) uint64 {
	return r.run(entry(command.Header{StampMS: stampAt(now), Level: level}, put("h", "s", "v", 0)))[0].Version
}

func TestNewTableStartsAtItsOwnBase(t *testing.T) {
	level, seen := release.VersionBases.Level(), map[uint64]bool{}
	for number := range uint64(50) {
		r, twin := newReplica(t), newReplica(t)
		r.Number, twin.Number = number, number
		first := r.versionOfPutAt(level)
		require.False(t, seen[first])
		seen[first] = true
		require.Equal(t, first, twin.versionOfPutAt(level), "a replica that replays the log from its start")
		require.Equal(t, first+1, r.versionOfPutAt(level))
		stored, err := Load(r.engine, key.AllSlots)
		require.NoError(t, err)
		require.Equal(t, first+1, stored.Version())
	}
}

func TestBaseIsPermanentAndExactAsAFloat(t *testing.T) {
	require.Equal(t, uint64(0x1_9f1f_fc79_3b8a), firstBase(1))
	require.Less(t, uint64(2<<baseBits+100*(1<<restoreBits+lostVersions)), uint64(1<<53))
}

func TestExistingVersionsContinueAtTheLevelOfBases(t *testing.T) {
	level, r := release.VersionBases.Level(), newReplica(t)
	require.EqualValues(t, 1, r.versionOfPutAt(level-1))
	require.EqualValues(t, 2, r.versionOfPutAt(level))
	for _, st := range []State{r.State().Child(key.AllSlots), r.State().Reformed(7), r.State().Restored(7)} {
		next := newReplica(t)
		next.state = st
		require.Equal(t, st.Base+1, next.versionOfPutAt(level))
	}
}

func TestLoadThatSetsTheBaseIsStagedAgain(t *testing.T) {
	level, r := release.VersionBases.Level(), newReplica(t)
	ingests := func() bool {
		plan := r.State().PlanLoad(5)
		header := command.Header{Kind: command.KindLoad, StampMS: stampAt(now), Level: level}
		raw := command.Load{Plan: plan}.AppendTo(command.AppendHeader(nil, header))
		e, err := command.Decode(raw)
		require.NoError(t, err)
		_, foretold := r.State().Ingests(e)
		require.Equal(t, foretold, r.run(raw)[0].Version == plan.Version)
		require.Equal(t, foretold, r.State().LoadEnded(5))
		return foretold
	}
	require.False(t, ingests())
	require.True(t, ingests())
	require.Greater(t, r.State().Version(), firstBase(r.Number))
}
