package admission

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

// Gossip and sockets may write the same IPv4 address in different forms.
func TestNodeIsKnownInBothFormsOfItsAddress(t *testing.T) {
	forms := []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("::ffff:10.0.0.1")}
	for i, added := range forms {
		var n Nodes
		require.False(t, n.Know(added))
		n.Add(added)
		require.True(t, n.Know(forms[1-i]), added)
	}
}

// Without keys anybody can announce members. That neither grows the set for ever nor displaces a node.
func TestFloodOfAddressesKeepsTheEarlierNodes(t *testing.T) {
	var n Nodes
	first := netip.MustParseAddr("10.0.0.1")
	last := first.Prev()
	for range maxNodes + 1 {
		last = last.Next()
		n.Add(last)
	}
	require.True(t, n.Know(first))
	require.True(t, n.Know(last.Prev()))
	require.False(t, n.Know(last))
}
