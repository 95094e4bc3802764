package raft

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Routes are remembered, and must not outlive what they were made from.
func TestPulsesFollowTheAddressBook(t *testing.T) {
	book, err := OpenAddressBook(t.TempDir())
	require.NoError(t, err)
	tr := &transport{registry: newRegistry(book), sleepers: newSleepers(1, 5), healthy: func() bool { return true }}
	leader := &sleeper{shardID: 7, replicaID: 1}
	leader.idle.Store(&idleState{term: 2, leader: 1, commit: 9, peers: []uint64{2}})
	tr.sleepers.add(leader)
	tr.registry.Add(7, 2, string(NodeTarget(2)))
	p := &pulser{t: tr, lines: map[string]*pulseLine{}}

	p.tick(context.Background(), nil)
	require.Empty(t, p.lines, "the address is not known")

	reaches := func(addr string) {
		t.Helper()
		line := &pulseLine{pulses: make(chan []byte, 1)} // without a goroutine that would dial
		p.lines[addr] = line
		p.tick(context.Background(), nil)
		p.tick(context.Background(), nil) // a peer that is slow holds nobody up
		require.Len(t, line.pulses, 1)
		require.Equal(t, beat{7, 1, 2, 2, 9}.appendTo(nil), <-line.pulses)
	}
	for _, addr := range []string{"old:1", "new:1"} {
		require.NoError(t, book.Set(map[Target]string{NodeTarget(2): addr}))
		reaches(addr)
	}
	p.flush(time.Now().Add(2 * pulseLinger))
	require.Empty(t, p.lines)
	reaches("new:1")
}
