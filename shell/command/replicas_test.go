package command

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/render"
)

func TestReplicaCount(t *testing.T) {
	scenario(t, "is changed for the named table, not the one in use", func(t *testing.T, s *testShell) {
		changed := s.object("table replicas other 1")
		require.Equal(t, []any{3.0, 1.0}, []any{changed["from"], changed["to"]})
		require.Equal(t, "temp,3 other,1", s.cells("table,replicas", "ls"))
		require.Equal(t, "1", s.cells("replicas", "table replicas other"))
	})
	scenario(t, "the plan has a size only where one is reported", func(t *testing.T, s *testShell) {
		s.oneShard()
		require.Equal(t, "4 partitions of 3 replicas, about "+render.HumanBytes(1000), s.object("table replicas temp 5 --dry-run")["radius"])
		require.Equal(t, "2 partitions of 3 replicas", s.object("table replicas other 5 --dry-run")["radius"])
	})
	for name, spoil := range map[string]func(*testShell){
		"while a node hangs":        func(s *testShell) { s.kv.Node(1).Pause() },
		"without the list of nodes": func(s *testShell) { s.refuse(frame.RPCListNodes, "ERR_ACL_DENY") },
	} {
		scenario(t, "is changed "+name, func(t *testing.T, s *testShell) {
			spoil(s)
			s.ok("table replicas temp 5")
			require.Equal(t, "5", s.cells("replicas", "table replicas temp"))
		})
	}
}

// All spellings send the value that they name, and report the one that it replaces.
func TestSettingAtomicIdempotent(t *testing.T) {
	for line, want := range map[string]bool{
		"table idempotent other true":     true,
		"table idempotent other false":    false,
		"enable_atomic_idempotent other":  true,
		"disable_atomic_idempotent other": false,
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.adminReplies(frame.RPCGetAtomicIdempotent, &wire.ConfigurationGetAtomicIdempotentResponse{Err: codeOK, AtomicIdempotent: !want})
			sent := capture(s, frame.RPCSetAtomicIdempotent, wire.NewConfigurationSetAtomicIdempotentRequest,
				&wire.ConfigurationSetAtomicIdempotentResponse{Err: codeOK})
			require.Equal(t, fmt.Sprint(!want), s.cells("atomic_idempotent", "table idempotent other"))
			require.Empty(t, sent)

			require.Equal(t, !want, s.object(line)["from"])
			require.Equal(t, &wire.ConfigurationSetAtomicIdempotentRequest{AppName: "other", AtomicIdempotent: want}, <-sent)
			s.refuse(frame.RPCSetAtomicIdempotent, "ERR_ACL_DENY")
			s.ends(ExitRefused, line)
		})
	}
}
