package route

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/host"
)

// A read with a MaxAge is tried once on the nearest replica, and then goes to the leader. Replicas determine
// how stale they are by asking the leader for its applied index:
//
//	question: table id │ slot │ view          answer: index, or nothing
const appliedTopic = "applied"

// Distances is implemented by Peers that measure round-trip times to other servers.
type Distances interface {
	// Nearest returns one of the servers with the lowest latency. It returns leader if none of them is known to
	// be responding.
	Nearest(leader string, followers []string) string
}

// nearest chooses where a read with a MaxAge is tried first. It returns true if the read should run on this
// server, or else the address of the server to try. If it returns false and an empty address, the read goes to
// the leader.
func (c *Call) nearest(t *Description) (here bool, address string) {
	s, rt := &c.state, c.state.router
	if s.request.MaxAge == 0 || s.triedNearest {
		return false, ""
	}
	s.triedNearest = true
	if route := rt.host.Route(t.ID); route != nil && c.Table.selects(route.Table) {
		if r := route.At(s.slot); r != nil && r.Slots().Has(s.slot) {
			return rt.gate.Fresh(r, s.request.MaxAge), ""
		}
	}
	routes, _ := rt.tables.routesOf(t.ID).Peek(followersLife)
	distances, ok := rt.peers.(Distances)
	if !ok || len(routes.Followers) == 0 {
		return false, ""
	}
	at := key.PartitionAt(s.slot, int32(len(routes.Followers)))
	return false, distances.Nearest(routes.Leaders[at], routes.Followers[at])
}

// followersLife is how long the list of a shard's followers is cached. An outdated entry costs a read only
// one extra attempt.
const followersLife = 5 * time.Second

// followerTimeout is how long a read waits for a follower before it goes to the leader instead.
const followerTimeout = time.Second

// maxAge returns the maximum staleness allowed for the call's read.
func (c *Call) maxAge() time.Duration {
	if c.MaxAge <= 0 || c.Op.Write() {
		return 0
	}
	return c.MaxAge
}

// leadersIndex implements gate.IndexSource.
func (rt *Router) leadersIndex(ctx context.Context, r *host.Replica) (index uint64, ok bool) {
	if r.Leading() {
		return confirmedIndex(r)
	}
	table, slot := r.Table().ID, uint16(r.Slots().From)
	leader := rt.ShardAt(table, slot).Leader
	if leader == "" {
		return 0, false
	}
	question := appendView(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(table)), uint64(slot)), r)
	answer, err := rt.Ask(ctx, leader, appliedTopic, question)
	index, n := binary.Uvarint(answer)
	return index, err == nil && n > 0
}

// appendView appends the state on which a follower must agree with its leader. A follower that has missed a
// table swap, or a setting that denies reads, must not serve reads for the table.
func appendView(dst []byte, r *host.Replica) []byte {
	t := r.Table()
	return fmt.Appendf(dst, "%d %d %s %s %t %t", r.Group(), t.RouteID(), t.Name, t.Settings.Redis.Database, t.Dropped, t.Settings.Deny.Reads)
}

func (rt *Router) answerApplied(question []byte) []byte {
	c := cursor.New(question, kv.ErrWire)
	route, slot := rt.host.Route(int32(c.UpTo(math.MaxInt32))), uint16(c.UpTo(math.MaxUint16))
	if !c.OK() || route == nil {
		return nil
	}
	if r := route.At(slot); r != nil && bytes.Equal(c.Unread(), appendView(nil, r)) {
		if index, ok := confirmedIndex(r); ok {
			return binary.AppendUvarint(nil, index)
		}
	}
	return nil
}

// confirmedIndex returns a log index that covers all writes acknowledged before the call. ok is false if r is
// not the leader.
func confirmedIndex(r *host.Replica) (index uint64, ok bool) {
	confirmed := make(chan error, 1)
	r.ReadBarrier(func(err error) { confirmed <- err })
	ok = <-confirmed == nil
	index = r.AppliedIndex()
	r.Announce()
	return index, ok
}
