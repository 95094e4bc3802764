package host

import "github.com/arionkv/arion/replica/read"

// Scans returns the open scans of all shards of the node, also of those that have left it.
func (h *Host) Scans() *read.ContextTable { return h.o.Scans }
