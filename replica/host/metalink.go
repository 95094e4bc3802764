package host

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/discovery"
)

// syncTimeout bounds one SYNC with one meta server. A stalled meta server must
// not keep the node from asking the next one.
const syncTimeout = 2 * time.Second

// leastLeftOut is the fewest replica reports that a partial SYNC must save. It costs a second call
// whenever the metas have news for the node.
const leastLeftOut = 4

// caller is the part of rpc.Pool that the link needs.
type caller interface {
	Call(ctx context.Context, addr, name string, arg, result frame.Message) error
}

// metaLink finds the leading meta server and exchanges SYNC with it. Used by one
// goroutine, but for metas, failing and hearsay.
type metaLink struct {
	pool   caller
	metas  *discovery.List
	leader string // last one that answered as leader, "" = unknown
	clock  *clock.Clock
	links  func() []*arion.PeerLink // may be nil
	// failing is when the calls began to fail that no meta server has answered since; nil while one
	// does. Other goroutines read it.
	failing atomic.Pointer[time.Time]
	hearsay hearsay // from other replica servers

	reportID int64                        // of the last SYNC, if it was taken; else 0
	reported map[ref]*arion.ReplicaReport // all replicas at that time; reports are never changed
}

func newMetaLink(o Options) metaLink {
	return metaLink{pool: o.Pool, metas: discovery.Open(o.Dir, o.Metas), clock: o.Clock, links: o.Links}
}

// sync asks the known leader first, then every other known server, following one
// referral from each. It returns the first answer that is ERR_OK.
func (l *metaLink) sync(ctx context.Context, req *arion.SyncRequest) (*arion.SyncResponse, error) {
	var failures []error
	for _, addr := range l.order() {
		resp, err := l.ask(ctx, addr, req)
		if err == nil {
			return resp, nil
		}
		failures = append(failures, err)
		if ctx.Err() != nil {
			break
		}
	}
	l.leader = ""
	return nil, fmt.Errorf("no meta server accepted the report: %w", errors.Join(failures...))
}

func (l *metaLink) order() []string {
	if l.leader == "" {
		return l.metas.Addresses()
	}
	others := slices.DeleteFunc(l.metas.Addresses(), func(s string) bool { return s == l.leader })
	return append([]string{l.leader}, others...)
}

// unansweredFor returns for how long no meta server has answered at all, not even with a refusal.
func (l *metaLink) unansweredFor() time.Duration {
	if since := l.failing.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// ask sends the report to addr and follows at most one redirect to the leader. It returns a
// *refusal if the metas find the node's state inconsistent with their catalog.
func (l *metaLink) ask(ctx context.Context, addr string, req *arion.SyncRequest) (*arion.SyncResponse, error) {
	resp, err := l.call(ctx, addr, req)
	if err != nil {
		return nil, err
	}
	if resp.Err.Errno == code.ForwardToOthers.String() && resp.LeaderAddress != "" && resp.LeaderAddress != addr {
		addr = resp.LeaderAddress
		if resp, err = l.call(ctx, addr, req); err != nil {
			return nil, err
		}
	}
	switch {
	case resp.Err.Errno == code.InconsistentState.String():
		return nil, &refusal{fmt.Sprintf("meta server %s: %s", addr, resp.Hint), resp.Expelled}
	case resp.Err.Errno != code.OK.String():
		return nil, fmt.Errorf("meta server %s: %s %s", addr, resp.Err.Errno, resp.Hint)
	}
	l.leader = addr
	return resp, nil
}

// call reports to one meta server. It tries a partial report first, and sends the full one if the
// server answers that this is not enough.
func (l *metaLink) call(ctx context.Context, addr string, req *arion.SyncRequest) (*arion.SyncResponse, error) {
	req.ReportID = rand.Int64()
	resp, err := l.send(ctx, addr, l.changes(req))
	if err == nil && resp.Err.Code() == code.IncompleteData {
		resp, err = l.send(ctx, addr, req)
	}
	// Without a positive answer it is unknown which report the metas have, so the next one is
	// complete.
	l.reportID = 0
	if err == nil && resp.Err.Code() == code.OK {
		l.reportID, l.reported = req.ReportID, make(map[ref]*arion.ReplicaReport, len(req.Replicas))
		for _, r := range req.Replicas {
			l.reported[ref{r.Group, r.ReplicaID}] = r
		}
	}
	return resp, err
}

// changes returns a partial report: req without the serving replicas that are unchanged since the
// last accepted SYNC. Replicas in other states are always included, as they wait for something in
// the answer. It returns req itself if there is no earlier report to refer to, if too little would
// be saved, or if a replica has disappeared, which a partial report cannot express.
func (l *metaLink) changes(req *arion.SyncRequest) *arion.SyncRequest {
	partial, known := *req, 0
	partial.SinceReport, partial.Replicas = l.reportID, nil
	for _, r := range req.Replicas {
		old := l.reported[ref{r.Group, r.ReplicaID}]
		if old != nil {
			known++
		}
		if r.State != arion.ReplicaState_SERVING || !reflect.DeepEqual(old, r) {
			partial.Replicas = append(partial.Replicas, r)
		}
	}
	if l.reportID == 0 || known < len(l.reported) || len(req.Replicas)-len(partial.Replicas) < leastLeftOut {
		return req
	}
	return &partial
}

// send makes one SYNC call, which also serves to compare the node's clock with the cluster's.
func (l *metaLink) send(ctx context.Context, addr string, req *arion.SyncRequest) (*arion.SyncResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	resp := arion.NewSyncResponse()
	req.Clock = l.clock.Reading()
	if l.links != nil {
		req.Links = l.links() // anew for each attempt, since they tell ages
	}
	sent := time.Now()
	if err := l.pool.Call(ctx, addr, frame.RPCArionSync, req, resp); err != nil {
		l.failing.CompareAndSwap(nil, &sent)
		return nil, fmt.Errorf("meta server %s: %w", addr, err)
	}
	l.failing.Store(nil)
	l.clock.Learn(sent, resp.Clock)
	if resp.Err == nil {
		return nil, fmt.Errorf("meta server %s: the reply has no status code", addr)
	}
	return resp, nil
}
