package duplicate

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
)

// The other cluster may replace its meta servers. A running client follows that by itself. For the
// next one, after a restart or on another leader, each sender keeps their addresses in its cursor.

// metasEvery is how often the other cluster is asked for its meta servers.
const metasEvery = 3 * time.Second

// metaGroup has the meta servers that a cluster has named. The zero value means that they are not known.
type metaGroup struct {
	cluster int64
	metas   []string
}

// trusted returns the addresses that decide which cluster is meant. Those that were learnt may have passed to
// another cluster, so they count only if an earlier release has stored them without the cluster's id.
func (g metaGroup) trusted(given []string) []string {
	if g.cluster != 0 {
		return given
	}
	return slices.Concat(g.metas, without(given, g.metas))
}

// link is the connection to another cluster.
type link struct {
	// table hides the client's types. Otherwise every package that can reach a Runner would compile their generic
	// methods again.
	table func(name string) remote
	end   context.CancelFunc // closes it
	group metaGroup          // as the cluster has told last; guarded by Runner.mu
}

// newLink takes over c. It is no method of Runner, for the reason that link.table gives.
func newLink(r *Runner, c *client.Client, pegasus bool) *link {
	ctx, cancel := context.WithCancel(context.Background())
	l := &link{table: func(name string) remote { return c.Table(name) }, end: cancel}
	r.done.Go(func() {
		defer c.Close()
		var first int64
		for ; !pegasus && ctx.Err() == nil; wait.Sleep(ctx, metasEvery) {
			metas := c.MetaServers(ctx)
			first = cmp.Or(first, c.ClusterID())
			// A cluster that the client has followed since may be a stranger, which must not outlast a restart.
			if metas != nil && c.ClusterID() == first {
				r.mu.Lock()
				l.group = metaGroup{first, metas}
				r.mu.Unlock()
			}
		}
		<-ctx.Done()
	})
	return l
}

// metasOf returns the present meta servers of a destination.
func (r *Runner) metasOf(d *setting.Duplication) metaGroup {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.clients[cluster(d)]; l != nil {
		return l.group
	}
	return metaGroup{}
}

// learnt returns the meta servers in the cursor, unless an operator has named others since.
func (s *sending) learnt() metaGroup {
	if !slices.Equal(s.cursor.Given, s.To.Metas) {
		return metaGroup{}
	}
	return metaGroup{s.cursor.Cluster, s.cursor.Metas}
}

// keepMetas stores the cursor if the destination has a meta server or an id that the next sender would not know.
func (s *sending) keepMetas(ctx context.Context) error {
	now, stored := s.runner.metasOf(&s.To), s.learnt()
	otherID := now.metas != nil && stored.metas != nil && now.cluster != stored.cluster
	if !otherID && len(without(without(now.metas, s.To.Metas), stored.metas)) == 0 {
		return nil
	}
	before := s.cursor
	s.cursor.Metas, s.cursor.Given = now.metas, s.To.Metas
	s.cursor.Cluster = now.cluster
	err := s.note(ctx)
	if err != nil {
		s.cursor = before
	}
	return err
}

// without returns those of addrs that are not among others, in a new slice.
func without(addrs, others []string) []string {
	return slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool { return slices.Contains(others, addr) })
}
