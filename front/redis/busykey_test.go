package redis

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

// queuedTxns returns the length of the longest queue of transactions.
func (s *server) queuedTxns() (n int) {
	s.front.merger.mu.Lock()
	defer s.front.merger.mu.Unlock()
	for _, q := range s.front.merger.byName {
		n = max(n, len(q.members))
	}
	return n
}

func TestLargeReadsOfABusyKeyShareItsLock(t *testing.T) {
	t.Parallel()
	const clients = 40
	page := strings.Repeat("v", 8<<10)
	leader, s, links := startPair(t, gatetest.Options{})
	leader.dial().script("HSET k page " + page + " -> :1")
	queued := make(chan struct{})
	release := sync.OnceFunc(func() { close(queued) })
	defer release()
	links.Intercept.Store(new(func(send func() error) error {
		<-queued
		return send()
	}))

	var conns []*conn
	for i := range clients {
		c := s.dial()
		c.script("MULTI -> +OK\nHINCRBY k hits 1 -> +QUEUED\nHGET k page -> +QUEUED")
		c.send(encode("EXEC"))
		s.Await("the transaction has joined the queue", func() bool { return s.queuedTxns() == i+1 })
		conns = append(conns, c)
	}
	release()
	var want, got []string
	for i, c := range conns {
		want = append(want, fmt.Sprintf("*[:%d $page]", i+1))
		got = append(got, strings.Replace(c.read().String(), page, "page", 1))
	}
	require.ElementsMatch(t, want, got)
}
