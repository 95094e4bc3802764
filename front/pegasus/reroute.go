package pegasus

import (
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

// reroute handles a rejected request that another shard can serve, or whose client should be redirected. It
// returns true if it has taken over the request. Otherwise the caller must reply. reroute does not block.
func (c *recordRequest) reroute(refusal error) bool {
	if c.asksUnhashed() && errors.Is(refusal, kv.ErrForeign) { // some of the requested keys are in other shards
		c.gather()
		return true
	}
	return c.placeUnhashed(refusal) || c.triggerRouteRefresh(refusal) || c.relayScan(refusal) || c.followLeader(refusal)
}

// readOn is like reroute, but handles a read that the shard executed and that needs data from other shards or
// servers. The rows argument is the shard's result, which contains no records in such cases.
func (c *recordRequest) readOn(rows *kv.Rows) bool {
	switch {
	case rows.Status == kv.NotFound && c.kind.op == load.Scan:
		return c.relayScan(nil)
	case rows.Status != kv.OK:
		return false
	case c.kind.op == load.SortKeyCount && len(c.key.Data) == 0, c.asksUnhashed() && !c.multi.NamesKeys():
		c.gather()
		return true
	}
	return false
}
