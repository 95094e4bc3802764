package httpapi

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

func TestRequestForAnotherClusterIsNotServed(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	var id atomic.Int64
	s.handler.clusterID = id.Load
	require.Empty(t, s.ok("PUT records/a/b", "1").header.Values(clusterHeader))
	s.fails(errUnavailable, "PUT records/a/b", "2", clusterHeader, "111")

	id.Store(111)
	require.Contains(t, s.fails(errOtherCluster, "PUT records/a/b", "3", clusterHeader, "222"), "reopen the client")
	for _, malformed := range []string{"", "0", "-1", "prod"} {
		s.fails(errInvalid, "PUT records/a/b", "4", clusterHeader, malformed)
	}
	require.Equal(t, "1", s.ok("GET records/a/b", "", clusterHeader, "111").body)
	require.Equal(t, "111", s.ok("GET records/a/b", "").header.Get(clusterHeader))
	require.Equal(t, "111", s.do("GET records/a/absent", "").header.Get(clusterHeader))
}
