package duplicate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
)

const (
	// metasEvery is the interval at which the destination cluster's list of meta servers is refreshed.
	metasEvery = 3 * time.Second
	// linkIdle is how long an unused link stays open.
	linkIdle = 10 * time.Minute
)

// An endpoint holds the state shared by all duplications with the same addresses and certificate. The
// addresses can point to different clusters over time, so an endpoint has one link per cluster.
type endpoint struct {
	ctx      context.Context // cancelled when no duplication uses these addresses any more
	end      context.CancelFunc
	options  []client.Option
	surveyor *surveyor // nil for Apache Pegasus, whose clusters have no ID

	mu    sync.Mutex
	links []*link
}

// A link is a client connection to another cluster.
type link struct {
	// These function fields hide the client's types. Otherwise every package that can reach a Runner would
	// compile the client's generic methods again.
	table   func(name string, number uint64) remote
	cluster func() int64
	end     context.CancelFunc

	// The following fields are guarded by endpoint.mu.
	group  metaGroup // as last reported by the cluster
	usedAt time.Time
}

// endpointKey returns the key under which duplications share an endpoint. It includes the certificate, which
// determines the client's permissions. Duplications to Apache Pegasus never share an endpoint, because only a
// new connection is certain to reach the cluster that the addresses currently point to.
func endpointKey(d *setting.Duplication) string {
	name := strings.Join(d.Metas, ",") + " " + d.Certs
	if d.ToPegasus() {
		return fmt.Sprint(d.ID, " ", name)
	}
	return name
}

// table returns the destination table of a duplication, and the identity of the table's cluster. It connects to
// that cluster on first use. The last argument identifies the duplication's cluster, if it has one yet.
//
// The method returns an error if the configured addresses now lead to another cluster; see survey.check.
func (r *Runner) table(ctx context.Context, d *setting.Duplication, known metaGroup) (remote, metaGroup, error) {
	e, err := r.endpointOf(ctx, d)
	if err != nil {
		return nil, known, err
	}
	var found survey
	if e.surveyor != nil {
		// A new duplication needs a fresh survey, unless the destination's servers never report a cluster ID.
		fresh := known.cluster == 0 && e.find(0) == nil
		if found, err = e.surveyor.result(ctx, fresh); err != nil {
			return nil, known, err
		}
	}
	wanted, err := found.choose(known)
	if err != nil {
		return nil, known, err
	}
	if err := found.check(wanted.cluster, d.Metas); err != nil {
		return nil, known, err
	}
	l := e.find(wanted.cluster)
	if l == nil {
		c, err := client.Open(ctx, wanted.trusted(d.Metas),
			append(slices.Clone(e.options), client.WithKnownCluster(wanted.cluster, wanted.metas))...)
		if err != nil {
			return nil, known, err
		}
		l = addLink(e, c, &r.done)
	}
	now := e.groupOf(l, wanted)
	if wanted.cluster != 0 && now.cluster != wanted.cluster {
		return nil, known, errOtherCluster(d.Metas, now.cluster, wanted.cluster)
	}
	return l.table(d.Table, d.Into), now, nil
}

// endpointOf returns the duplication's endpoint, creating it on first use.
func (r *Runner) endpointOf(ctx context.Context, d *setting.Duplication) (*endpoint, error) {
	name := endpointKey(d)
	r.mu.Lock()
	e := r.endpoints[name]
	r.mu.Unlock()
	if e != nil {
		return e, nil
	}
	options := []client.Option{client.WithTimeouts(client.Timeouts{Write: sendTimeout}), client.WithDialer(r.dial)}
	if d.Certs != "" {
		dir, err := certificate(r.certs, d.Certs)
		if err != nil {
			return nil, err
		}
		options = append(options, client.WithCertificate(dir))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// the sender was cancelled, or another shard created the endpoint first
	if ctx.Err() != nil || r.endpoints[name] != nil {
		return r.endpoints[name], context.Cause(ctx)
	}
	e = &endpoint{options: options}
	e.ctx, e.end = context.WithCancel(context.Background())
	if !d.ToPegasus() {
		e.surveyor = newSurveyor()
		addresses := strings.Split(strings.Join(d.Metas, ","), ",") // an element may itself be a comma-separated list
		for i := range addresses {
			addresses[i] = strings.TrimSpace(addresses[i])
		}
		r.done.Go(func() {
			e.surveyor.run(e.ctx, func(ctx context.Context) survey { return takeSurvey(ctx, addresses, options) })
		})
	}
	r.endpoints[name] = e
	return e, nil
}

// find returns the link to the given cluster, or nil if there is none.
func (e *endpoint) find(cluster int64) *link {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.findLocked(cluster)
}

func (e *endpoint) findLocked(cluster int64) *link {
	for _, l := range e.links {
		if l.cluster() == cluster {
			l.usedAt = time.Now()
			return l
		}
	}
	return nil
}

// addLink takes ownership of the client c, and returns the endpoint's link to the client's cluster. It is a
// function rather than a method so that the client's types stay hidden from other packages; see the comment on
// the fields of link.
func addLink(e *endpoint, c *client.Client, running *sync.WaitGroup) *link {
	e.mu.Lock()
	defer e.mu.Unlock()
	if l := e.findLocked(c.ClusterID()); l != nil { // another shard connected first
		_ = c.Close()
		return l
	}
	ctx, cancel := context.WithCancel(e.ctx)
	table := func(name string, number uint64) remote { return remoteTableOf(c.Table(name), number) }
	l := &link{table: table, cluster: c.ClusterID, end: cancel}
	l.usedAt = time.Now()
	e.links = append(e.links, l)
	running.Go(func() {
		defer c.Close()
		for ; e.surveyor != nil && ctx.Err() == nil; wait.Sleep(ctx, metasEvery) {
			id := c.ClusterID()
			metas := c.MetaServers(ctx)
			if metas != nil && c.ClusterID() == id {
				e.mu.Lock()
				l.group = metaGroup{cluster: id, metas: metas}
				e.mu.Unlock()
			}
		}
		<-ctx.Done()
	})
	return l
}

// groupOf returns the current identity and meta servers of l's cluster. The wanted parameter is the cluster for
// which l was found or opened. Its ID is 0 if the cluster had reported none.
func (e *endpoint) groupOf(l *link, wanted metaGroup) metaGroup {
	now := wanted
	if id := l.cluster(); id != wanted.cluster {
		now = metaGroup{cluster: id}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if l.group.cluster == now.cluster && l.group.metas != nil {
		now.metas = l.group.metas
	}
	return now
}

// closeIdle closes the links that no sender has used for linkIdle.
func (e *endpoint) closeIdle() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.links = slices.DeleteFunc(e.links, func(l *link) bool {
		idle := time.Since(l.usedAt) > linkIdle
		if idle {
			l.end()
		}
		return idle
	})
}
