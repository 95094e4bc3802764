package meta

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

func TestEmptyServerStartsOnlyIfNoPeerKnowsAnotherInItsPlace(t *testing.T) {
	type members = []*arion.ReplicaMember
	for name, tc := range map[string]struct {
		members members
		hasLog  bool
		refusal string
		takes   time.Duration
	}{
		"the peer has no group yet":    {},
		"it has not recorded the node": {members: members{{ReplicaID: 1}, {ReplicaID: 3, NodeID: 103}}},
		"it has recorded this node":    {members: members{{ReplicaID: 1, NodeID: 101}}},
		"it has recorded another": {members: members{{ReplicaID: 1, NodeID: 0xbad}}, refusal: metaAt(3) +
			" lists it as a member with node id 0000000000000bad"},
		"its group has no such member": {members: members{{ReplicaID: 4}},
			refusal: "not a member of the running group that includes " + metaAt(3), takes: formTimeout},
		"only meta.json was lost": {members: members{{ReplicaID: 4}}, hasLog: true},
	} {
		withMetas(t, 3, func(t *testing.T, c *scene) {
			c.peer(3).report.Members, c.hasLog = tc.members, tc.hasLog
			began := time.Now()
			_, err := c.s.loadMember(t.Context())
			require.Equal(t, tc.takes, time.Since(began), name)
			if tc.refusal == "" {
				require.NoError(t, err, name)
				return
			}
			require.ErrorContains(t, err, tc.refusal, name)
			require.NoFileExists(t, filepath.Join(c.s.cfg.Node.Dir, memberFileName), "or the next start would skip the check")
		})
	}
}

func TestFounderWaitsForAGroupThatIsEnteringItsMembers(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		report := &c.peer(2).report
		report.Members = []*arion.ReplicaMember{{ReplicaID: 2}}
		time.AfterFunc(formTimeout-time.Second, func() {
			c.set(func() { report.Members = []*arion.ReplicaMember{{ReplicaID: 1}, {ReplicaID: 2}} })
		})
		require.NoError(t, c.s.refuseWiped(1))
	})
}

// A starting server holds its port without serving it, so servers that start together hang for
// each other.
func TestPeersThatHangDelayAStartOnlyOnce(t *testing.T) {
	withMetas(t, 5, func(t *testing.T, c *scene) {
		for _, p := range c.peers {
			p.hangs = true
		}
		for _, start := range []string{"first", "second"} {
			began := time.Now()
			_, err := c.s.loadMember(t.Context())
			require.NoError(t, err)
			require.Equal(t, askTimeout, time.Since(began), start)
		}
	})
}
