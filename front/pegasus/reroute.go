package pegasus

import (
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

// reroute takes over a refused request that another shard can answer, or whose client is to be sent there.
// If it returns false, the caller must answer. It does not block.
func (c *recordRequest) reroute(refusal error) bool {
	if c.asksUnhashed() && errors.Is(refusal, kv.ErrForeign) { // some of the named keys lie in other shards
		c.gather()
		return true
	}
	return c.placeUnhashed(refusal) || c.tellOfMove(refusal) || c.relayScan(refusal) || c.followLeader(refusal)
}

// readOn is reroute for a read that the shard has answered, though the answer is not to be had from it alone.
// Such rows hold no records.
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
