package duplicate

import (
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

// link is the connection to another cluster.
type link struct {
	// table hides the client's types. Otherwise every package that can reach a Runner would compile their generic
	// methods again.
	table func(name string) remote
	end   context.CancelFunc // closes it
	metas []string           // as the cluster has told last; guarded by Runner.mu
}

// newLink takes over c. It is no method of Runner, for the reason that link.table gives.
func newLink(r *Runner, c *client.Client, pegasus bool) *link {
	ctx, cancel := context.WithCancel(context.Background())
	l := &link{table: func(name string) remote { return c.Table(name) }, end: cancel}
	r.done.Go(func() {
		defer c.Close()
		for ; !pegasus && ctx.Err() == nil; wait.Sleep(ctx, metasEvery) {
			if metas := c.MetaServers(ctx); metas != nil {
				r.mu.Lock()
				l.metas = metas
				r.mu.Unlock()
			}
		}
		<-ctx.Done()
	})
	return l
}

// metasOf returns the present meta servers of a destination, or nil if they are not known.
func (r *Runner) metasOf(d *setting.Duplication) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.clients[cluster(d)]; l != nil {
		return l.metas
	}
	return nil
}

// learnt returns the meta servers in the cursor, unless an operator has named others since.
func (s *sending) learnt() []string {
	if !slices.Equal(s.cursor.Given, s.To.Metas) {
		return nil
	}
	return s.cursor.Metas
}

// keepMetas stores the cursor if the destination has a meta server that the next sender would not know.
func (s *sending) keepMetas(ctx context.Context) error {
	metas := s.runner.metasOf(&s.To)
	if len(without(without(metas, s.To.Metas), s.learnt())) == 0 {
		return nil
	}
	before := s.cursor
	s.cursor.Metas, s.cursor.Given = metas, s.To.Metas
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
