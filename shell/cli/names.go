package cli

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// names are what completion and the prompt know of the cluster. They are fetched
// in the background: nothing waits for them longer than a person would notice.
type names struct {
	mu       sync.Mutex
	known    Known
	fetched  time.Time
	fetching chan struct{} // closed when the fetch under way is done
}

// Known is what was last heard of the cluster.
type Known struct {
	Cluster string
	Tables  []string
	Nodes   []string
	Indexes map[string][]string // by table
	Stale   bool                // the meta servers did not answer lately
}

const (
	// completionWait is what completion may take before a person notices.
	completionWait = 50 * time.Millisecond
	// namesLife is how long names are taken as they are.
	namesLife = 3 * time.Second
	// namesTimeout bounds a fetch.
	namesTimeout = 2 * time.Second
)

// forget drops what is known, for another cluster.
func (n *names) forget() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.known, n.fetched, n.fetching = Known{}, time.Time{}, nil
}

// expire makes the next call of Known fetch the names anew, after a command that may have changed them.
func (n *names) expire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fetched, n.fetching = time.Time{}, nil
}

// Known gives names of the cluster, after at most 50 ms. Old ones are given while
// new ones are on their way.
func (s *Session) Known() Known {
	n := &s.names
	n.mu.Lock()
	if time.Since(n.fetched) > namesLife && n.fetching == nil {
		n.fetching = make(chan struct{})
		// The settings are taken here: the session may change while the fetch runs.
		go n.fetch(n.fetching, s.Metas, s.options(s.Proof))
	}
	wait := n.fetching
	n.mu.Unlock()
	if wait != nil {
		select {
		case <-wait:
		case <-time.After(completionWait):
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.known
}

// fetch refreshes the names in the background. It opens a client of its own, since a command may
// close the session's client at any time. On failure the old names are kept and marked stale.
func (n *names) fetch(done chan struct{}, metas []string, options []client.Option) {
	ctx, cancel := context.WithTimeout(context.Background(), namesTimeout)
	defer cancel()
	known, err := askNames(ctx, metas, options)
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		known = n.known
	}
	known.Stale = err != nil
	close(done)
	if n.fetching == done { // else the names have expired, or are those of another cluster
		n.known, n.fetched, n.fetching = known, time.Now(), nil
	}
}

func askNames(ctx context.Context, metas []string, options []client.Option) (Known, error) {
	var known Known
	a, err := admin.Open(ctx, metas, options...)
	if err != nil {
		return known, err
	}
	defer a.Close()
	facts, err := a.ClusterInfo(ctx)
	if err != nil {
		return known, err
	}
	known.Cluster = facts.Get("cluster_name")
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	if err != nil {
		return known, err
	}
	for _, t := range tables {
		known.Tables = append(known.Tables, t.Name)
	}
	known.Indexes = indexNames(tables)
	nodes, err := a.ListNodes(ctx)
	for _, n := range nodes {
		known.Nodes = append(known.Nodes, n.Addr)
	}
	return known, err
}
