package client

import (
	"context"
	"math"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// expiry is the expiry time of a record that is being written.
type expiry struct {
	// at is the expiry time in the protocol's format: seconds since 2016, interpreted as unsigned. Zero means
	// that the record never expires.
	at int32
	// ttl, if not 0, is the TTL in seconds from which at was computed. Arion servers use it to recompute the
	// expiry time from the cluster's clock.
	ttl uint32
	// permanent bypasses the table's default TTL. Pegasus's requests cannot express it.
	permanent bool
}

// checkTTL validates a TTL and converts it to an expiry. The result also contains an absolute time, for servers
// that do not support relative TTLs. That time is computed from the local clock, rounded down to a whole second.
func checkTTL(op, table string, ttl time.Duration) (expiry, error) {
	if ttl == 0 || ttl == NoTTL || ttl == Permanent {
		return expiry{permanent: ttl == Permanent}, nil
	}
	seconds := wholeSeconds(ttl)
	at := max(time.Now().Unix()-key.EpochUnix, 0) + seconds
	if ttl < 0 || at > math.MaxUint32 {
		return expiry{}, invalid(op, table, "invalid time to live %v", ttl)
	}
	return expiry{at: int32(uint32(at)), ttl: uint32(seconds)}, nil
}

// addTo appends the expiry's TTL to the TTLs of a write, unless the record never expires.
func (e expiry) addTo(ttls kv.TTLs) kv.TTLs {
	if e.at == 0 {
		return ttls
	}
	return ttls.Add(e.ttl)
}

// living attaches the original relative TTLs to a write, alongside the absolute expiry times that were computed
// from them.
func (p prepared[T]) living(ttls kv.TTLs) prepared[T] {
	p.op.c.terms.TTLs = ttls
	return p
}

// Now returns the cluster's current time, which determines when records expire. It contacts a meta server
// only if the table's routing is not cached yet. With Apache Pegasus and older Arion servers, it returns the
// local time.
func (t *Table) Now(ctx context.Context) (time.Time, error) {
	if known := t.route.Current(); known != nil && known.Simulated { // a test may have moved the clock
		t.rereadClock(ctx)
	}
	if _, err := t.routing(ctx); err != nil {
		return time.Time{}, err
	}
	if clock := t.route.Clock(); clock != 0 {
		return time.UnixMilli(int64(clock.UnixMS(t.c.wheel.Now()))), nil
	}
	return time.Now(), nil
}

// rereadClock fetches the cluster's time, trying each meta server at most once. If none responds, the cached
// time remains in use.
func (t *Table) rereadClock(ctx context.Context) {
	request := &admin.QueryCfgRequest{AppName: t.name, WantsNumber: new(true)}
	for _, addr := range t.c.metas.Known() {
		reply := admin.NewQueryCfgResponse()
		err := toolClient{t.c}.NodeCall(ctx, addr, frame.RPCQueryConfig, request, reply)
		if err == nil && reply.NowUnixMs != nil {
			t.route.SetClock(*reply.NowUnixMs)
			return
		}
	}
}

// NowAsync is the asynchronous version of Now.
func (t *Table) NowAsync(ctx context.Context) *Deferred[time.Time] {
	return inBackground(ctx, t, t.Now)
}
