package ops

import (
	"fmt"
	"strings"
)

// TroubleCode classifies why a shard is unhealthy, for the cases that programs treat specially.
type TroubleCode string

// The trouble codes. Later releases may add others.
const (
	// TroubleOther is any trouble without a code of its own.
	TroubleOther TroubleCode = "other"
	// TroubleNoNode means that a repair has no node on which to put a replica.
	TroubleNoNode TroubleCode = "no_node"
	// TroubleMayServe means that the meta servers cannot reach a shard that may still have a quorum.
	TroubleMayServe TroubleCode = "may_serve"
	// TroubleElecting means that a shard has a quorum, but no leader yet.
	TroubleElecting TroubleCode = "electing"
	// TroubleReopens means that a shard lacks a quorum because replicas have failed on running nodes.
	TroubleReopens TroubleCode = "reopens"
)

// CodeOf returns why a shard has no leader.
func (c *Cluster) CodeOf(s Stuck) TroubleCode { return c.troubleCode(s.Table, s.Shard, s.Reason) }

// troubleCode returns the TroubleCode that the meta servers have sent for a shard. If they have sent no code, it
// is derived from the given description of the problem. The meta servers omit the codes of some shards if the
// list is long.
func (c *Cluster) troubleCode(table, shard int32, text string) TroubleCode {
	switch code := c.TroubleCodes[fmt.Sprintf("%d.%d", table, shard)]; {
	case code != "":
		return code
	case strings.HasSuffix(text, MayServe):
		return TroubleMayServe
	case strings.HasSuffix(text, Electing):
		return TroubleElecting
	case strings.HasSuffix(text, Reopens):
		return TroubleReopens
	case strings.Contains(text, NoNode), strings.Contains(text, NoSpareNode):
		return TroubleNoNode
	}
	return TroubleOther
}
