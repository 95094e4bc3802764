package service

import "github.com/arionkv/arion/internal/rpc"

// idFor returns the id by which the sender of a request knows a table. Arion's own tools go by its first
// id, and those of Pegasus by the one in routing replies.
func (s *Service) idFor(req *rpc.Request, table int32) int32 {
	if req.Reroutes {
		return table
	}
	return s.o.Host.RouteID(table)
}
