package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnknownValueOfAcceptAcceptsNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set h 1 {"n":1}`)
		const line = "update temp set n = 2 where n = 1 --accept 'is treated as'"
		require.Contains(t, s.ok(line), `note: --accept "is treated as" accepts nothing`)
		s.ends(ExitRefused, line+" --strict --limit 1 --limit 2")
		require.NotContains(t, s.ok("update temp set n = 3 where n = 2 --accept flag-repeated"), "note")
		s.ends(ExitUsage, line+" --accept ''")
	})
}
