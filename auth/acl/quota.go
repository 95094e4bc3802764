package acl

import (
	"cmp"
	"fmt"
	"strings"
)

// Quota contains the limits of a role. They apply separately to each user on each server. Zero means
// unlimited.
type Quota struct {
	Reads       uint32 `json:"reads,omitempty"`  // requests per second
	Writes      uint32 `json:"writes,omitempty"` // requests per second
	Bytes       uint32 `json:"bytes,omitempty"`  // bytes read and written per second
	Connections uint32 `json:"connections,omitempty"`
}

// join combines two quotas by taking the larger value of each limit. A role without a limit therefore does
// not remove the limit of another role.
func (q Quota) join(o Quota) Quota {
	return Quota{max(q.Reads, o.Reads), max(q.Writes, o.Writes), max(q.Bytes, o.Bytes), max(q.Connections, o.Connections)}
}

func (q Quota) String() string {
	var limits []string
	units := []string{"reads/s", "writes/s", "bytes/s", "connections"}
	for i, n := range []uint32{q.Reads, q.Writes, q.Bytes, q.Connections} {
		if n > 0 {
			limits = append(limits, fmt.Sprintf("%d %s", n, units[i]))
		}
	}
	return strings.Join(limits, ", ")
}

// QuotaChange is a partial update of a Quota. A nil field leaves that limit unchanged.
type QuotaChange struct {
	Reads       *uint32 `json:"reads,omitempty"`
	Writes      *uint32 `json:"writes,omitempty"`
	Bytes       *uint32 `json:"bytes,omitempty"`
	Connections *uint32 `json:"connections,omitempty"`
}

func (c QuotaChange) applyTo(q Quota) Quota {
	return Quota{*cmp.Or(c.Reads, &q.Reads), *cmp.Or(c.Writes, &q.Writes), *cmp.Or(c.Bytes, &q.Bytes), *cmp.Or(c.Connections, &q.Connections)}
}
