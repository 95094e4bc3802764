package catalog

import (
	"fmt"
)

// A refused command takes its place in the log and changes nothing else. Earlier states stay as
// they were.
func ExampleState_Apply() {
	empty := New()
	named, _ := empty.Apply(1, &NameCluster{Name: "east"})
	last, result := named.Apply(2, &NameCluster{Name: "west"})

	fmt.Println(result.Err())
	for _, s := range []*State{empty, named, last} {
		fmt.Printf("index %d, version %d, name %q\n", s.Index, s.Version, s.Settings.ClusterName)
	}
	// Output:
	// the cluster is called "east"
	// index 0, version 0, name ""
	// index 1, version 1, name "east"
	// index 2, version 1, name "east"
}
