package cli

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// names caches the cluster's table, node and index names for completion and the prompt. They are fetched in
// the background, so that the user never notices a delay.
type names struct {
	mu       sync.Mutex
	known    Known
	fetched  time.Time
	fetching chan struct{} // closed when the current fetch has finished
}

// Known holds the most recently fetched names of the cluster and its tables, nodes and indexes.
type Known struct {
	Cluster string
	Tables  []string
	Nodes   []string
	Indexes map[string][]string // by table
	Stale   bool                // the last fetch from the meta servers failed
}

const (
	// completionWait is the longest time that completion waits for a fetch. It is too short for a user to
	// notice.
	completionWait = 50 * time.Millisecond
	// namesLife is how long fetched names are used before they are refreshed.
	namesLife = 3 * time.Second
	// namesTimeout is the timeout for fetching the names.
	namesTimeout = 2 * time.Second
)

// forget clears the cache when the session switches to another cluster.
func (n *names) forget() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.known, n.fetched, n.fetching = Known{}, time.Time{}, nil
}

// expire makes the next call to Known fetch the names again. Call it after a command that may have changed
// them.
func (n *names) expire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fetched, n.fetching = time.Time{}, nil
}

// Known returns the cached names, and starts a background refresh if they are out of date. It waits at most
// 50 ms for the refresh, and then returns the old names.
func (s *Session) Known() Known {
	n := &s.names
	n.mu.Lock()
	if time.Since(n.fetched) > namesLife && n.fetching == nil {
		n.fetching = make(chan struct{})
		// Copy the settings now, because the session may change while the fetch is running.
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

// fetch refreshes the names in the background. It opens its own client, because a command may close the
// session's client at any time. On failure the old names are kept and marked as stale.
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
	if n.fetching == done { // otherwise the cache was invalidated during the fetch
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
