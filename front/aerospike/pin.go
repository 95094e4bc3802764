package aerospike

import (
	"context"
	"strconv"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/replica/route"
)

// Requests name their table, and a swap can give that name to another table in the middle of a job. Arion's own client
// therefore pins its connection. Reads, writes and truncations then fail rather than reach another table.

// pinTimeout bounds the wait for the meta servers, if this server does not know the table.
const pinTimeout = 3 * time.Second

func (s *session) pinTable(_ *view, q *question) string {
	number, err := strconv.ParseInt(q.keys["number"], 10, 64)
	if err != nil {
		return infoError(aerospike.Parameter, "'number' must be a valid table number")
	}
	ctx, cancel := context.WithDeadline(context.Background(), s.infoBegan.Add(pinTimeout))
	defer cancel()
	t, err := s.front.o.Router.FindNumbered(ctx, s.who, route.Named(q.namespace()), number)
	if err != nil {
		return infoError(codeOf(err), err)
	}
	s.pinned = t.ID
	return "ok"
}

// localTable is Front.table, but hides all tables other than the pinned one. Their requests fail in hop.
func (s *session) localTable(namespace []byte) int32 {
	id := s.front.table(namespace)
	if s.pinned != 0 && id != s.pinned {
		return 0
	}
	return id
}
