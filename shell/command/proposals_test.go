package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/command/cluster"
	"github.com/arionkv/arion/test/fakekv"
)

const spareNode = "127.0.0.1:9"

func (s *testShell) proposals() <-chan *wire.ConfigurationBalancerRequest {
	s.says("shard.list", twoShards)
	return capture(s, frame.RPCProposeBalancer, wire.NewConfigurationBalancerRequest, &wire.ConfigurationBalancerResponse{Err: codeOK})
}

func TestStepsOfProposals(t *testing.T) {
	type step struct {
		kind admin.StepKind
		node string
	}
	for line, want := range map[string]struct {
		partition int32
		steps     []step
	}{
		"shard lead temp.0 " + node2:                                       {0, []step{{admin.StepUnlead, node0}, {admin.StepLead, node2}}},
		"shard add 1.1 " + node0:                                           {key.PartitionAt(0x8000, 4), []step{{admin.StepAdd, node0}}},
		"shard remove temp.0 " + node0:                                     {0, []step{{admin.StepRemove, node0}}},
		"balance -g temp.2 -p move_pri -f " + node2 + " -t " + node0:       {2, []step{{admin.StepUnlead, node2}, {admin.StepLead, node0}}},
		"balance -g 1.3 -p copy_pri -f " + node0 + " -t " + spareNode:      {3, []step{{admin.StepCopy, spareNode}, {admin.StepUnlead, node0}, {admin.StepLead, spareNode}}},
		"balance -g 1.0 -p copy_sec -f " + node1 + " -t " + spareNode:      {0, []step{{admin.StepCopy, spareNode}, {admin.StepRemove, node1}}},
		"propose -g 1.2 -p CT_ASSIGN_PRIMARY -t " + node0 + " -n " + node1: {2, []step{{admin.StepAssign, node1}}},
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			requests := s.proposals()
			s.ok(line)
			q := <-requests
			var steps []step
			for _, a := range q.ActionList {
				steps = append(steps, step{a.Type, a.Node.String()})
			}
			require.Equal(t, want.steps, steps)
			require.Equal(t, &base.Gpid{AppID: 1, PartitionIndex: want.partition}, q.Gpid)
			require.False(t, q.Force)
		})
	}
}

func TestAddressOfAReplicaNeedsNoListingOfNodes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		requests := s.proposals()
		s.kv.Script(fakekv.Match{RPC: frame.RPCListNodes}, 0, fakekv.Action{Silence: true})
		for _, line := range []string{
			"shard lead temp.0 " + node2,
			"shard remove temp.0 " + node0,
			"balance -g temp.2 -p move_pri -f " + node2 + " -t " + node0,
		} {
			s.ok(line)
			require.NotEmpty(t, (<-requests).ActionList, line)
		}
		require.Contains(t, s.ends(ExitUnreachable, "shard remove temp.0 "+spareNode), "list nodes")
		require.Empty(t, requests)
	})
}

// The fake shard temp.1 lists only its leader, as it would while its other replicas lag.
func TestAddingAnExistingReplicaFailsWhetherOrNotItHasCaughtUp(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		refusal := &wire.ConfigurationBalancerResponse{Err: &base.ErrorCode{Errno: "ERR_INVALID_PARAMETERS"}}
		capture(s, frame.RPCProposeBalancer, wire.NewConfigurationBalancerRequest, refusal)
		require.Contains(t, s.ends(ExitFailed, "shard add temp.0 "+node2), "already has a replica of the shard\n")
		require.Contains(t, s.ends(ExitFailed, "shard add temp.1 "+node2), "of the shard that has not caught up")
		require.Contains(t, s.ends(ExitFailed, "shard add temp.0 "+spareNode), "is not a node of this cluster")
	})
}

func TestProposalsThatCannotWorkAreNotSent(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		requests := s.proposals()
		s.rejects(map[string]string{
			"shard remove temp.1 " + node1:                "only working replica",
			"shard remove temp.0 " + spareNode:            "has no replica",
			"shard lead temp.0 " + node0:                  "already",
			"shard lead temp.1 " + node0:                  "has no replica",
			"shard lead temp.2 " + node0:                  "has no shard 2",
			"shard split temp":                            "is not a valid shard name",
			"balance -g 1.0 -p move_pri -f a":             "--to is missing",
			"balance -g 1.0 -p swap -f a -t b":            "swap",
			"balance -g 1.4 -p move_pri -f a -t b":        "has 4 partitions",
			"balance -g temp.-1 -p move_pri -f a -t b":    "is not a partition",
			"balance -g 9.0 -p move_pri -f a -t b":        "no table with id 9",
			"balance -g 1.0 -p copy_pri -f a -t b":        "the leader is " + node0,
			"balance -g 1.0 -p copy_sec -t b -f " + node0: "is not a follower",
			"balance -g 1.0 -p move_pri -t b -f " + node0: "has no up-to-date replica",
			"propose -g 1.0 -p PROMOTE -t a -n b":         "PROMOTE",
		})
		require.Empty(t, requests)
	})
}

// Runbooks of Pegasus spell a step as its protocol does. Each name must send the step of that name.
func TestEveryStepOfProposeIsSentAsNamed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		sent := s.proposals()
		for name := range cluster.StepKinds {
			s.ok("propose -g 1.0 -p " + name + " -t " + node0 + " -n " + node1)
			step := (<-sent).ActionList[0]
			require.Equal(t, "CT_"+name, step.Type.String())
			require.Equal(t, node0, step.Target.String())
			require.Equal(t, node1, step.Node.String())
		}
	})
}

// --force overrides steps that are under way. It is not --yes, nor does --yes imply it.
func TestForceOfAProposal(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const line = "propose -g 1.0 -p ADD_SECONDARY -t " + node0 + " -n " + spareNode
		sent := s.proposals()
		s.Interactive = true
		s.ends(ExitRefused, line+" --force")
		s.ok(line + " --yes")
		require.False(t, (<-sent).Force)
		s.ok(line + " --yes --force")
		require.True(t, (<-sent).Force)
	})
}
