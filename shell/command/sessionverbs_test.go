package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHashNamesWhereAWriteGoes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for i := range 8 {
			for _, keys := range []string{fmt.Sprintf("k%d s", i), fmt.Sprintf("'' s%d", i), fmt.Sprintf("hex:ff0%d ''", i)} {
				partition, leader, _ := strings.Cut(s.cells("partition,leader", "hash "+keys), ",")
				assert.Contains(t, s.ok("set "+keys+" v --trace"), "temp/"+partition+" on "+leader, keys)
			}
		}
	})
}

func TestSessionVerbsNeedNoCluster(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Table = ""
		s.rejects(map[string]string{"use": "no table is in use"})
		for _, line := range []string{"hash k", "use created_later", "enable", "disable", "timeout 7", "escape_all false", "version", "exit"} {
			s.ok(line)
		}
		require.Zero(t, s.kv.Count(""))
	})
}

func TestRefusedValueLeavesTheSessionAsItWas(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("timeout 1500")
		s.ok("escape_all true")
		s.rejects(map[string]string{"timeout 0": "not a duration", "timeout ''": "not a duration", "escape_all never": "never"})
		require.Equal(t, "1500", s.ok("timeout"))
		require.Equal(t, "true", s.ok("escape_all"))
	})
}

func TestUseWarnsOnlyOfATableKnownToBeMissing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Interactive, s.Printer.Quiet = true, false
		require.NotContains(t, s.ok("use other"), "no table")
		require.Contains(t, s.ok("use tmep"), `no table "tmep"`)
		require.Equal(t, "tmep", s.Table)
		s.refuse("", "ERR_ACL_DENY")
		time.Sleep(2 * namesLife)
		require.NotContains(t, s.ok("use newer"), "no table")
	})
}
