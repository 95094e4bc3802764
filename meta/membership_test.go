package meta

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/meta/catalog"
	metaraft "github.com/arionkv/arion/meta/raft"
)

func leave(id uint64) catalog.Command {
	return &catalog.SetMeta{ReplicaID: id, State: catalog.MetaLeaving}
}

func gone(id uint64) catalog.Command {
	return &catalog.SetMeta{ReplicaID: id, State: catalog.MetaRemoved}
}

// keep runs keepMembers for a while, from a fresh start as on a new leader, and returns its steps.
func (c *scene) keep(d time.Duration) []string {
	ctx, cancel := context.WithTimeout(c.t.Context(), d)
	defer cancel()
	c.steps = nil
	c.s.keepMembers(ctx)
	return c.steps
}

// Raft changes first and the catalog afterwards, and no step is made twice, whichever one fails and
// whether or not it took effect.
func TestChangeOfMembersSurvivesAFailureAtEveryStep(t *testing.T) {
	for order, want := range map[catalog.Command][]string{
		&catalog.AddMeta{Address: metaAt(4)}: {"add 4", "promote 4", "voting 4"},
		leave(3):                             {"remove 3", "removed 3"},
	} {
		for fault := range 2 * (len(want) + 1) {
			withMetas(t, 3, func(t *testing.T, c *scene) {
				c.failIn, c.takeEffect = fault/2, fault%2 == 1
				c.start(4)
				c.must(order)
				require.Equal(t, want, c.keep(10*time.Second), "fault %d", fault)
				require.False(t, c.state.MetaChanging())
			})
		}
	}
}

func TestNewMetaVotesOnlyOnceItHasNearlyCaughtUp(t *testing.T) {
	withMetas(t, 1, func(t *testing.T, c *scene) {
		c.state.Index = 99
		c.must(&catalog.AddMeta{Address: metaAt(2)})
		require.Equal(t, []string{"add 2"}, c.keep(time.Minute), "with a vote, a server that is down would stop a group of one")

		report := &c.start(2).report
		report.ReplicaID = 7
		require.Empty(t, c.keep(time.Minute), "a member of another group has the address")
		report.ReplicaID, report.TableID = 2, 5
		require.Empty(t, c.keep(time.Minute), "a replica server has it")
		report.TableID, report.AppliedIndex = 0, 100-closeEnough-1
		require.Empty(t, c.keep(time.Minute))
		report.AppliedIndex++
		require.Equal(t, []string{"promote 2", "voting 2"}, c.keep(time.Minute))
	})
}

func TestAdditionCanBeCancelledAtEveryStep(t *testing.T) {
	for steps, want := range [][]string{{"removed 4"}, {"remove 4", "removed 4"}, {"remove 4", "removed 4"}} {
		withMetas(t, 3, func(t *testing.T, c *scene) {
			c.start(4)
			c.must(&catalog.AddMeta{Address: metaAt(4)})
			for range steps {
				c.s.changeMembers(t.Context(), c.state)
			}
			c.must(leave(4))
			require.Equal(t, want, c.keep(time.Minute))
			require.Len(t, c.members.Voting, 3)
			require.Empty(t, c.members.NonVoting)
		})
	}
}

func TestVoterLeavesOnlyIfTheRestHasAMajority(t *testing.T) {
	for size, mayBeDown := range map[uint64]uint64{2: 0, 3: 0, 4: 1, 5: 1, 6: 2} {
		for down := range size - 1 {
			withMetas(t, size, func(t *testing.T, c *scene) {
				for i := range down {
					c.stop(2 + i)
				}
				c.must(leave(size))
				require.Equal(t, down <= mayBeDown, len(c.keep(5*time.Second)) > 0, "%d of %d are down", down, size)
			})
		}
	}
}

func TestLeaderThatLeavesHandsOverToOneThatAnswers(t *testing.T) {
	withMetas(t, 4, func(t *testing.T, c *scene) {
		c.stop(4)
		c.must(leave(1))
		require.Len(t, c.keep(time.Minute), 1)
		require.Contains(t, []uint64{2, 3}, c.leader)

		c.s.replicaID = c.leader
		require.Equal(t, []string{"remove 1", "removed 1"}, c.keep(time.Minute), "the successor finds the rest in the catalog")
	})
}

func TestOnlyALeaderWithAQuorumChangesMembers(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.must(leave(3))
		c.leader = 2
		require.Empty(t, c.keep(time.Minute))
		c.leader, c.members, c.noQuorum = 1, metaraft.Membership{}, context.DeadlineExceeded
		require.Empty(t, c.keep(time.Minute), "an unknown membership is not an empty one")
	})
}

func TestFollowerLearnsAddressesAsSoonAsTheCatalogHasThem(t *testing.T) {
	withMetas(t, 2, func(t *testing.T, c *scene) {
		c.leader = 2
		go c.s.keepMembers(t.Context())
		synctest.Wait()
		c.must(&catalog.BeginEra{Number: 1, ClusterID: 77}, &catalog.RecordMeta{ReplicaID: 3, NodeID: 3, Address: "no port"}, &catalog.AddMeta{Address: metaAt(4)})
		synctest.Wait()
		require.Equal(t, map[uint64]string{1: "meta1:24601", 2: "meta2:24601", 4: "meta4:24601"}, c.known)
		require.EqualValues(t, 77, c.cluster)
	})
}

func TestServerWithoutALeaderAsksWhetherItWasRemoved(t *testing.T) {
	withMetas(t, 2, func(t *testing.T, c *scene) {
		c.must(&catalog.AddMeta{Address: metaAt(3)}) // it is not in the settings
		c.leader, c.peer(2).hangs = 0, true
		c.start(3).metas = []*arion.MetaMember{{ReplicaID: 1}, {ReplicaID: 2, Removed: true}}
		c.keep(time.Minute)
		require.False(t, c.removed)

		c.peer(3).metas[0].Removed = true
		c.keep(askRemovedEvery)
		require.False(t, c.removed, "an election is no reason to ask")
		c.keep(2 * askRemovedEvery)
		require.ErrorContains(t, c.s.Ready(), "removed from the group")
	})
}

func TestCatalogKnowsAnAddressBetterThanTheSettings(t *testing.T) {
	withMetas(t, 1, func(t *testing.T, c *scene) {
		c.s.cfg.Meta.Servers = []string{"first:1", "second:1"}
		for id, want := range []string{"", metaAt(1), "second:1", ""} {
			require.Equal(t, want, c.s.metaAddress(uint64(id)))
		}
	})
}

func (c *scene) gossipOf(ids ...uint64) (all []gossip.Member) {
	for _, id := range ids {
		all = append(all, gossip.Member{Alive: true, Endpoint: &c.start(id).node})
	}
	return all
}

func TestFoundersAreRecognizedByTheirPositionInTheSettings(t *testing.T) {
	withMetas(t, 5, func(t *testing.T, c *scene) {
		c.state = catalog.New()
		heard := c.gossipOf(2, 3, 4, 9)
		heard[1].Alive, heard[2].Endpoint.Role = false, arion.NodeRole_REPLICA
		require.Equal(t, map[uint64]catalog.Meta{2: {NodeID: 102, Address: metaAt(2)}}, c.s.metasHeard(heard))
	})
}

func TestServerAtTheAddressOfARemovedOneHasItsOwnID(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		for _, step := range []catalog.Command{leave(2), gone(2)} {
			c.must(step)
			require.Empty(t, c.s.metasHeard(c.gossipOf(2)))
		}
		c.must(&catalog.AddMeta{Address: metaAt(2)})
		require.Equal(t, []uint64{4}, slices.Collect(maps.Keys(c.s.metasHeard(c.gossipOf(2)))))
	})
}

func TestSuccessorIsAnotherLivingVoter(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.must(&catalog.AddMeta{Address: metaAt(4)})
		require.Zero(t, c.s.successor(c.gossipOf(1, 4)))
		require.EqualValues(t, 3, c.s.successor(c.gossipOf(1, 3, 4)))
	})
}

func TestServerThatHangsDoesNotHoldUpARemoval(t *testing.T) {
	withMetas(t, 5, func(t *testing.T, c *scene) {
		c.peer(4).hangs, c.peer(5).hangs = true, true
		c.must(leave(5))
		require.Equal(t, []string{"remove 5", "removed 5"}, c.keep(time.Minute))
	})
}

// Without server 3, the group would consist of the leader and one that never votes again.
func TestServerThatHasSteppedOutIsNoPartOfAMajority(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.must(leave(3))
		c.peer(2).report.State = arion.ReplicaState_CLOSING
		require.Empty(t, c.keep(time.Minute))
	})
}

func TestSettingsMakeNoFoundersInARebuiltGroup(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.state, c.members.Voting = catalog.New(), map[uint64]bool{unheardOf: true}
		c.must(&catalog.RecordMeta{ReplicaID: unheardOf, NodeID: 101, Address: metaAt(1)}, &catalog.AddMeta{Address: metaAt(2)}, leave(unheardOf+1))
		require.Empty(t, c.s.metasHeard(c.gossipOf(2, 3)))
	})
}
