package acl

import (
	"cmp"
	"fmt"
	"strings"
)

// Quota limits each user of a role on each server. 0 is no limit.
type Quota struct {
	Reads       uint32 `json:"reads,omitempty"`  // requests a second
	Writes      uint32 `json:"writes,omitempty"` // requests a second
	Bytes       uint32 `json:"bytes,omitempty"`  // read and written, a second
	Connections uint32 `json:"connections,omitempty"`
}

// join takes the larger of two limits. A role that sets none does not lift that of another role.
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

// QuotaChange sets the limits of a Quota that are not nil.
type QuotaChange struct {
	Reads       *uint32 `json:"reads,omitempty"`
	Writes      *uint32 `json:"writes,omitempty"`
	Bytes       *uint32 `json:"bytes,omitempty"`
	Connections *uint32 `json:"connections,omitempty"`
}

func (c QuotaChange) applyTo(q Quota) Quota {
	return Quota{*cmp.Or(c.Reads, &q.Reads), *cmp.Or(c.Writes, &q.Writes), *cmp.Or(c.Bytes, &q.Bytes), *cmp.Or(c.Connections, &q.Connections)}
}
