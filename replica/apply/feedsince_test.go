package apply

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
)

func TestFeedKnowsSinceWhenItIsComplete(t *testing.T) {
	level, r := release.FeedTimes.Level(), newReplica(t)
	header := command.Header{Level: level - 1, Follow: true}
	sinceAfter := func(kind command.Kind, stampMS uint64, body []byte) uint64 {
		header.Kind, header.StampMS = kind, stampMS
		r.run(append(command.AppendHeader(nil, header), body...))
		stored, err := Load(r.engine, key.AllSlots)
		require.NoError(t, err)
		require.Equal(t, r.State().FeedSince, stored.FeedSince)
		return stored.ChangesSinceMS()
	}
	forget := func(stampMS uint64) []byte {
		return command.Forget{Version: r.State().ChangesFrom, StampMS: stampMS}.AppendTo(nil)
	}
	require.Zero(t, sinceAfter(command.KindNoop, 100, nil), "below the level")
	require.Zero(t, sinceAfter(command.KindForget, 200, forget(100)), "below the level")

	header.Level = level
	require.Zero(t, sinceAfter(command.KindLoad, 250, command.Load{Plan: command.LoadPlan{ID: 1}}.AppendTo(nil)))
	require.EqualValues(t, 251, sinceAfter(command.KindNoop, 300, nil))
	row, _, err := r.engine.Get([]byte("\xff\xff\xff\xfffeed since"), nil)
	require.NoError(t, err)
	require.Equal(t, "000000000000000200000000000000fb", hex.EncodeToString(row[record.HeaderLen:]))
	require.EqualValues(t, 251, sinceAfter(command.KindNoop, 400, nil))

	outdated := forget(200)
	require.EqualValues(t, 201, sinceAfter(command.KindForget, 500, outdated))
	require.EqualValues(t, 501, sinceAfter(command.KindForget, 600, forget(0)), "from a leader that gives no time")
	require.EqualValues(t, 501, sinceAfter(command.KindForget, 700, outdated))
	require.EqualValues(t, 501, r.State().Child(key.AllSlots).ChangesSinceMS())
	require.Zero(t, r.State().Restored(7).ChangesSinceMS())

	require.EqualValues(t, 51, sinceAfter(command.KindClockBack, 50, nil))
	require.EqualValues(t, 61, sinceAfter(command.KindForget, 60, forget(250)), "a row from before the clock went back")

	header.Follow = false
	require.Zero(t, sinceAfter(command.KindNoop, 800, nil))
	header.Follow = true
	require.EqualValues(t, 801, sinceAfter(command.KindNoop, 900, nil))
}
