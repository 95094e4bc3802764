package fakekv

import (
	"time"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
)

// Elapse lets time pass in the cluster, without waiting. Records expire, later TTLs count from the new time, and
// client.Table.Now returns it. Expiry times that a write names, as in SetRows, stay as they are.
func (c *Cluster) Elapse(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset += d
	c.elapsed += d
}

// Advance moves only the clock by which records expire. Later TTLs still count from the client's clock, and so end
// earlier by d. Most tests want [Cluster.Elapse].
func (c *Cluster) Advance(d time.Duration) {
	c.mu.Lock()
	c.offset += d
	c.mu.Unlock()
}

func (c *Cluster) nowLocked() uint32 {
	return uint32(time.Now().Add(c.offset).Unix() - epoch)
}

// ttlClockLocked returns the time from which TTLs count.
func (c *Cluster) ttlClockLocked() time.Time { return time.Now().Add(c.elapsed) }

// cutTTLs divides the arguments of a call from the TTLs that Arion's client sends behind them.
func cutTTLs(body []byte) (args []byte, _ kv.TTLs) {
	tagged := frame.Header{NameTag: 1} // only such requests have trailers, but the fake gives out no tags
	args, trailer := tagged.CutTrailer(body)
	terms, _ := kv.DecodeTerms(trailer) // without terms, the expiries stay as the client has computed them
	return args, terms.TTLs
}

// beginTTLs counts the TTLs of a write from the cluster's time, if Elapse has moved that away from the client's.
func (r *request) beginTTLs(w kv.Write) {
	if c := r.n.c; c.elapsed != 0 {
		begin := c.ttlClockLocked().Add(-time.Second) // servers round the end of a TTL up, and the fake rounds it down
		r.ttls.Begin(w, uint64(begin.UnixMilli()))
	}
}

// expiryOf returns the expiry that a plain put stores.
func (r *request) expiryOf(sent int32) uint32 {
	put := kv.Put{Expire: uint32(sent)}
	r.beginTTLs(&put)
	return r.moment().OrDefault(put.Expire)
}
