package aerospike

import (
	"context"
	"strconv"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/replica/route"
)

// Requests refer to a table by name, and a table swap can reassign that name in the middle of a multi-request
// task. Arion's own client therefore pins its connection to one table. After a swap, reads, writes and
// truncations on that connection fail instead of reaching a different table.

// pinTimeout is the timeout for asking the meta servers about a table that is unknown to this server.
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

// localTable is like Front.table, but if the connection is pinned to a table, it returns 0 for every other
// table. Requests for those tables are then rejected in the hop method.
func (s *session) localTable(namespace []byte) int32 {
	id := s.front.table(namespace)
	if s.pinned != 0 && id != s.pinned {
		return 0
	}
	return id
}
