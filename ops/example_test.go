package ops_test

import (
	"fmt"

	"github.com/arionkv/arion/ops"
)

// One snapshot is enough for the checks that need no rates.
func ExampleFindings() {
	now := &ops.Cluster{Nodes: []*ops.Node{
		{Server: ops.Server{Addr: "a:34801"}, Alive: true, Capacity: 100 << 30, Free: 10 << 30},
		{Server: ops.Server{Addr: "b:34801"}, Alive: true},
		{Server: ops.Server{Addr: "c:34801"}},
	}}
	found := ops.Findings(now, now)
	for _, f := range found {
		fmt.Printf("%s: %s: %s\n", f.Severity, f.Subject, f.What)
	}
	fmt.Println(ops.Summary(now, found))
	// Output:
	// critical: node c:34801: it is not alive
	// warning: node a:34801: the disk is filling up
	// Act now: node c:34801 is not alive. All data can still be read and written.
}
