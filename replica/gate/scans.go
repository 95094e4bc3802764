package gate

import "github.com/arionkv/arion/replica/read"

// Scans returns the open scans of the node, for a front that continues them at other servers. It
// checks no rights; the leader does so for each page.
func (g *Gate) Scans() *read.ContextTable { return g.host.Scans() }
