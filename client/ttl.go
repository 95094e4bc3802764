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

// expiry is when a written record ends.
type expiry struct {
	// at is the protocol's moment: seconds since 2016, which are read as unsigned, and 0 for never.
	at int32
	// ttl, unless 0, is the seconds that at stands for. Arion's servers count them anew by the cluster's clock.
	ttl uint32
}

// checkTTL returns the expiry for a time to live. Servers that know no TTLs go by at, which counts from this machine's
// last whole second.
func checkTTL(op, table string, ttl time.Duration) (expiry, error) {
	if ttl == 0 || ttl == NoTTL {
		return expiry{}, nil
	}
	seconds := wholeSeconds(ttl)
	at := max(time.Now().Unix()-key.EpochUnix, 0) + seconds
	if ttl < 0 || at > math.MaxUint32 {
		return expiry{}, invalid(op, table, "invalid time to live %v", ttl)
	}
	return expiry{int32(uint32(at)), uint32(seconds)}, nil
}

// addTo adds the expiry to the TTLs of a write.
func (e expiry) addTo(ttls kv.TTLs) kv.TTLs {
	if e.at == 0 {
		return ttls
	}
	return ttls.Add(e.ttl)
}

// living sets the TTLs that the expiries of a write stand for.
func (p prepared[T]) living(ttls kv.TTLs) prepared[T] {
	p.op.c.terms.TTLs = ttls
	return p
}

// Now returns the cluster's time, by which records expire. It asks a meta server only if the table's routing is not
// known yet. With Apache Pegasus and older servers it is this machine's time.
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

// rereadClock asks each meta server at most once. If none answers, the known time stays.
func (t *Table) rereadClock(ctx context.Context) {
	request := &admin.QueryCfgRequest{AppName: t.name, WantsNumber: new(true)}
	for _, addr := range t.c.KnownMetaServers() {
		reply := admin.NewQueryCfgResponse()
		err := t.c.NodeCall(ctx, addr, frame.RPCQueryConfig, request, reply)
		if err == nil && reply.NowUnixMs != nil {
			t.route.SetClock(*reply.NowUnixMs)
			return
		}
	}
}

// NowAsync is Now without waiting.
func (t *Table) NowAsync(ctx context.Context) *Deferred[time.Time] {
	return inBackground(ctx, t, t.Now)
}
