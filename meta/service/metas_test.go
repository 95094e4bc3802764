package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

// founders is a group that raft has formed of three servers.
type founders struct{ *leader }

func (founders) Members() []uint64 { return []uint64{3, 1, 2} }

// The catalog records a founder only when gossip has seen it.
func TestNewMetaDoesNotGetTheIDOfAFounder(t *testing.T) {
	l := newLeader(t, 0)
	l.o.Group = founders{l}
	l.must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: l.o.Address(1)})
	l.refuses("meta.add new:1", l.o.Address(3)+" has not been seen")
	l.must(&catalog.RecordMeta{ReplicaID: 3, NodeID: 300, Address: l.o.Address(3)})
	require.Contains(t, l.says("meta.add new:1"), "replica 4")
}
