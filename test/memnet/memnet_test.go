package memnet

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Under the race detector this used to crash the process; see conn.go.
func TestManyDialAtOnce(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		var all sync.WaitGroup
		for range 8 {
			l, err := n.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			all.Go(func() {
				for c, err := l.Accept(); err == nil; c, err = l.Accept() {
					assert.NoError(t, c.Close())
				}
			})
			all.Go(func() {
				defer l.Close()
				for range 200 {
					if c, err := n.Dial(t.Context(), "tcp", l.Addr().String()); assert.NoError(t, err) {
						assert.NoError(t, c.Close())
					}
				}
			})
		}
		all.Wait()
	})
}
