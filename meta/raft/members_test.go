package raft

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestChangeOfMembersCountsOnlyOnTheMembershipThatItWasPlannedOn(t *testing.T) {
	virtual(t, func(t *testing.T) {
		all := startMembers(t, 1)
		m, _ := commit(t, all, &catalog.NameCluster{Name: "one"})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		// reach repeats a change until it shows, as the meta leader does.
		reach := func(nonVoting int, change func(index uint64) error) (now Membership) {
			onLeader(t, all, func(*member) (err error) {
				if now, err = m.Membership(ctx); err == nil && len(now.NonVoting) != nonVoting {
					err = errors.Join(errors.New("not yet"), change(now.Index))
				}
				return err
			})
			return now
		}
		first := reach(0, nil)
		added := reach(1, func(index uint64) error { return m.AddNonVoting(ctx, 2, "127.0.0.1:1", index) })
		require.Equal(t, map[uint64]bool{1: true}, added.Voting)
		require.Error(t, m.Remove(ctx, 2, first.Index))
		removed := reach(0, func(index uint64) error { return m.Remove(ctx, 2, index) })
		require.Error(t, m.AddNonVoting(ctx, 2, "127.0.0.1:1", removed.Index), "an id never comes back")
	})
}
