package command

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReleasedCursorsKeepTheirMeaningOrAreRefused(t *testing.T) {
	cases, err := os.ReadFile("testdata/released-cursors.txt")
	require.NoError(t, err)
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set h a '{"at":"2031-03-02T11:00:00+02:00"}' b '{"at":"2031-03-02 10:00:00"}' ` +
			`c '{"at":"2031-03-02T10:30:00Z"}' d '{"at":"2031-03-02T06:30:00-05:00"}' e '{"at":"2031-03-03T00:00:00Z"}'`)
		for line := range strings.Lines(string(cases)) {
			command, want, isCase := strings.Cut(strings.TrimSpace(line), " => ")
			if !isCase {
				continue
			}
			s.ok("multi_del t a b c")
			if strings.HasPrefix(command, "scan t ") {
				s.ok("multi_set t a 2031-03-02T10:00:00Z b 2031-03-02T10:00:00.0Z c 2031-03-02T10:00:00Z")
			}
			if want == "refused" {
				assert.Contains(t, s.ends(ExitUsage, command), "before the upgrade to 1.4.0 was finalized; start again")
			} else {
				assert.Equal(t, want, s.cells("sort_key", command), command)
			}
		}
	})
}
