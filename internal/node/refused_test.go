package node

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestRefusedServersAreRememberedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &refusedServers{last: map[string]time.Time{}}
		series := func() int {
			out := make(chan prometheus.Metric, 2*maxRefused)
			s.Collect(out)
			return len(out)
		}
		s.observe(auth.Event{Remote: "10.0.0.1:5", Call: "login", Err: acl.ErrRefused})
		require.Zero(t, series(), "a client is not a server")
		for i := range maxRefused + 5 {
			s.observe(auth.Event{Remote: fmt.Sprintf("10.0.0.%d:5", i), Call: frame.RPCArionSync, Err: acl.ErrRefused})
		}
		require.Equal(t, maxRefused, series())
		time.Sleep(refusalRetention + time.Second)
		require.Zero(t, series())
	})
}
