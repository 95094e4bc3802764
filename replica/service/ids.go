package service

import "github.com/arionkv/arion/internal/rpc"

// idFor returns the ID under which the sender of req knows a table. Arion's own tools use the table's
// original ID, and Pegasus tools use the ID in routing replies.
func (s *Service) idFor(req *rpc.Request, table int32) int32 {
	if req.Reroutes {
		return table
	}
	return s.o.Host.RouteID(table)
}
