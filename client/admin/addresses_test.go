package admin

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeadNodeGivesUpAnAddressThatAnotherHas(t *testing.T) {
	nodes := []NamedNode{
		{Node{"10.0.0.1:1", true}, "moved:1"},
		{Node{"10.0.0.1:1", false}, "displaced:1"},
		{Node{"10.0.0.2:1", false}, "dead:1"},
	}
	dropTakenAddresses(nodes)
	require.Equal(t, []Node{{"10.0.0.1:1", true}, {"displaced:1", false}, {"10.0.0.2:1", false}}, withoutNames(nodes))
	n, _ := findNode(nodes, "10.0.0.1:1")
	require.Equal(t, "moved:1", n.Name)
}
