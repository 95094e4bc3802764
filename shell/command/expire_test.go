package command

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestChangeOfExpiry(t *testing.T) {
	scenario(t, "persist keeps the value beyond its former end", func(t *testing.T, s *testShell) {
		s.ok("set k s v 10")
		s.ok("persist k s")
		s.kv.Advance(time.Hour)
		require.Equal(t, `"v"`, s.ok("get k s"))
	})
	scenario(t, "a TTL of zero does not make a record permanent", func(t *testing.T, s *testShell) {
		s.ok("set k s v 10")
		s.rejects(map[string]string{"expire k s 0": "persist", "expire k s 0s": "ttl_in_seconds", "expire k s -1": "ttl_in_seconds"})
		require.Equal(t, "10", s.ok("ttl k s"))
	})
	scenario(t, "an expired record does not come back", func(t *testing.T, s *testShell) {
		s.ok("set k s v 10")
		s.kv.Advance(10 * time.Second)
		s.ends(ExitNotFound, "expire k s 1h")
		s.ends(ExitNotFound, "get k s")
	})
}
