package host

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/replica/table"
)

// peer answers RPC_ARION_METAS from another host.
type peer struct{ *Host }

func (p peer) Call(_ context.Context, _, _ string, arg, result frame.Message) error {
	*result.(*arion.MetasResponse) = *p.DiscoveryReply(arg.(*arion.MetasRequest).Tables)
	return nil
}

// told returns a host that the metas have told, some time ago, of a meta server and of table 1.
func told(t *testing.T, ago time.Duration, meta string, c arion.TableConfig) *Host {
	c.TableID = 1
	known, err := table.New(&c)
	require.NoError(t, err)
	o := Options{Dir: t.TempDir(), Metas: []string{"configured:1"}}
	h := &Host{o: o, ctx: t.Context(), log: obs.Discard(), link: newMetaLink(o), tables: map[int32]*table.Table{1: known}, lastSync: time.Now().Add(-ago)}
	h.obeyed.ClusterID = 5
	h.cluster.Store(5)
	h.serving.Store(&serving{})
	h.learnMetas(&arion.SyncResponse{Metas: []string{meta}, Nodes: []*arion.NodeEndpoint{{RPCAddress: "peer:1"}}})
	return h
}

func TestANodeWithoutMetasLearnsFromOthers(t *testing.T) {
	const long, never = time.Hour, -time.Hour // never out of touch, however slow the test is
	for name, tc := range map[string]struct {
		ago, peerAgo time.Duration
		peerHas      arion.TableConfig
		cluster      int64
		name         string
		findsMeta    bool
	}{
		"a rename":               {long, never, arion.TableConfig{Name: "broken", Version: 8}, 5, "broken", true},
		"an older name":          {long, never, arion.TableConfig{Name: "first", Version: 6}, 5, "users", true},
		"another table":          {long, never, arion.TableConfig{Name: "other", Version: 8, Number: 2}, 5, "users", true},
		"from a peer as lost":    {long, long, arion.TableConfig{Name: "broken", Version: 8}, 5, "broken", true},
		"from another cluster":   {long, never, arion.TableConfig{Name: "broken", Version: 8}, 6, "users", false},
		"while the metas answer": {never, never, arion.TableConfig{Name: "broken", Version: 8}, 5, "users", false},
	} {
		t.Run(name, func(t *testing.T) {
			h, other := told(t, tc.ago, "old:1", arion.TableConfig{Name: "users", Version: 7}), told(t, tc.peerAgo, "new:1", tc.peerHas)
			other.cluster.Store(tc.cluster)
			h.o.Pool = peer{other}
			h.askPeers()
			require.Equal(t, tc.name, h.Tables()[1].Name)
			require.Equal(t, frame.TagOf(tc.name), h.Tables()[1].NameTag)
			require.Equal(t, tc.findsMeta, len(h.Metas()) == 3, h.Metas())
		})
	}
}

func TestOnlyADesertedNodeFollowsAnInvitation(t *testing.T) {
	h := told(t, time.Hour, "old:1", arion.TableConfig{})
	h.Invited(5, []string{"copy:1"}) // its own still answer, if only that they have no leader
	h.link.failing.Store(new(time.Now().Add(-2 * invitationDelay)))
	h.Invited(6, []string{"foreign:1"})
	h.Invited(5, []string{"rebuilt:1"})
	require.Equal(t, []string{"old:1", "rebuilt:1", "configured:1"}, h.Metas())
}
