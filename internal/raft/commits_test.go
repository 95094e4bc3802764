package raft

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNewsOfACommitWaitsForTheNextEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent []uint64
		c := commits{conn: new(sync.Mutex), send: func(b raftpb.MessageBatch) error {
			assert.EqualValues(t, 7, b.DeploymentId, "the peer would drop it")
			assert.NotEmpty(t, b.Requests)
			for _, m := range b.Requests {
				sent = append(sent, m.Commit)
			}
			return nil
		}}
		c.conn.Lock()
		defer c.conn.Unlock()
		hold := func(kind raftpb.MessageType, group, commit uint64, entries int) bool {
			return c.hold(&raftpb.MessageBatch{DeploymentId: 7}, &raftpb.Message{Type: kind, ShardID: group, Commit: commit, Entries: make([]raftpb.Entry, entries)})
		}
		sentWithin := func(d time.Duration) []uint64 {
			sent = nil
			c.conn.Unlock()
			time.Sleep(d)
			synctest.Wait()
			c.conn.Lock()
			return sent
		}

		require.False(t, hold(raftpb.Heartbeat, 1, 10, 0))
		require.True(t, hold(raftpb.Replicate, 1, 10, 0) && hold(raftpb.Replicate, 2, 20, 0))
		require.Empty(t, sentWithin(commitDelay-1))
		require.True(t, hold(raftpb.Replicate, 1, 11, 0))
		require.ElementsMatch(t, []uint64{11, 20}, sentWithin(1), "the latest of each group, as soon as the first is due")

		require.True(t, hold(raftpb.Replicate, 1, 12, 0))
		require.False(t, hold(raftpb.Replicate, 1, 12, 1))
		require.Empty(t, sentWithin(time.Second), "the entry has told it")
		require.True(t, hold(raftpb.Replicate, 1, 13, 0))
		require.Equal(t, []uint64{13}, sentWithin(commitDelay))
	})
}
