package meta

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

// A server that guessed would start with an empty log, or under the id of another.
func TestUnreadablePlaceIsNeverGuessed(t *testing.T) {
	dir := t.TempDir()
	for text, why := range map[string]string{
		``:                             "damaged",
		`{"format":1,"replica_id":-1}`: "damaged",
		`{"format":2,"replica_id":1}`:  "newer release",
		`{"replica_id":1}`:             "has invalid contents",
		`{"format":1}`:                 "has invalid contents",
		`{"format":1,"replica_id":1,"raft":"../other/raft"}`: "has invalid contents",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, memberFileName), []byte(text), 0o600))
		_, err := RaftDir(dir)
		require.ErrorContains(t, err, why, text)
	}
}

func TestOrderOfTheSettingsCountsAtTheFirstStartOnly(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.peer(1).hangs = true // it must not ask itself
		began := time.Now()
		for _, join := range []bool{false, false, true} {
			slices.Reverse(c.s.cfg.Meta.Servers)
			c.s.cfg.Meta.Join = join
			p, err := c.s.loadMember(t.Context())
			require.NoError(t, err)
			require.Equal(t, []any{uint64(3), false}, []any{p.ReplicaID, p.Joined})
		}
		require.Zero(t, time.Since(began))
	})
}

func TestJoiningServerTakesOnlyThePlaceThatWaitsForIt(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.s.cfg.Meta.Join = true
		c.stop(2)
		p := c.peer(3)
		p.metas = []*arion.MetaMember{
			{ReplicaID: 1, RPCAddress: metaAt(1), Removed: true},
			{ReplicaID: 4, RPCAddress: metaAt(1)}, // has voted, with a directory that is lost
			{ReplicaID: 5, RPCAddress: metaAt(5), Joining: true},
		}
		_, err := c.s.loadMember(t.Context())
		require.ErrorContains(t, err, "arion cluster add_meta "+metaAt(1))

		time.AfterFunc(5*joinPause, func() {
			c.set(func() {
				p.metas = append(p.metas, &arion.MetaMember{ReplicaID: 6, RPCAddress: metaAt(1), Joining: true})
			})
		})
		for range 2 { // the second time from the disk, even without meta.join
			got, err := c.s.loadMember(t.Context())
			require.NoError(t, err)
			require.Equal(t, []any{uint64(6), true}, []any{got.ReplicaID, got.Joined})
			c.s.cfg.Meta.Join = false
		}
	})
}

func TestSearchForAGroupCanBeInterrupted(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		ctx, cancel := context.WithTimeout(t.Context(), joinPause/2)
		defer cancel()
		_, err := c.s.awaitAddition(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestWhatKeepsAServerFromResuming(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		check := func(started bool) error {
			clear(c.s.rollback.told) // a new process
			return c.s.checkMember(t.Context(), memberFile{ReplicaID: 1, Started: started})
		}
		require.NoError(t, check(false), "a crash during the first start has lost no log")
		require.ErrorContains(t, check(true), "lost its raft log")
		c.hasLog = true
		require.NoError(t, check(true))

		c.peer(2).life.Refusal = "its directory is an older copy"
		require.ErrorContains(t, check(true), "older copy", "one objection outweighs a consent")
		c.peer(3).metas = []*arion.MetaMember{{ReplicaID: 1, Removed: true}}
		require.ErrorContains(t, check(true), "removed from the group, according to "+metaAt(3),
			"then no directory would help")
	})
}

func TestDamagedPlaceIsNotOverwrittenAsAtAFirstStart(t *testing.T) {
	withMetas(t, 1, func(t *testing.T, c *scene) {
		require.NoError(t, os.WriteFile(filepath.Join(c.s.cfg.Node.Dir, memberFileName), []byte("{"), 0o600))
		for range 2 {
			_, err := c.s.loadMember(t.Context())
			require.ErrorContains(t, err, "damaged")
		}
	})
}
