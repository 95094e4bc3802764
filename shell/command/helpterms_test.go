package command

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

// This fails for a command that does not exist, and for a term that a command, a topic or another term hides.
func TestHelpFindsCommandsByEveryTerm(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, subject := range cli.Subjects {
			for _, term := range subject.Terms {
				text := s.ok("help " + term)
				assert.Contains(t, text, subject.Page, term)
				assert.Equal(t, len(subject.Commands), strings.Count(text, "\n  "), term)
				rows := s.cells("command", "help "+term)
				assert.Len(t, rows, len(strings.Join(subject.Commands, " ")), term)
				for _, command := range subject.Commands {
					assert.Contains(t, text, "\n  "+command+" ", term)
					assert.Contains(t, rows, command, term)
				}
			}
		}
		require.Zero(t, s.kv.Count(""))
	})
}

func TestHelpLeadsToPagesThatUseTheTerm(t *testing.T) {
	for _, subject := range cli.Subjects {
		page, err := os.ReadFile("../../" + subject.Page)
		require.NoError(t, err)
		assert.Contains(t, strings.ToLower(string(page)), strings.ToLower(subject.Terms[0]), subject.Page)
	}
}

func TestHelpTakesOtherSpellingsOfATerm(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for spelling, term := range map[string]string{
			"Compare And Swap": "cas", "compare_and_swap": "cas", "'rolling restart'": "restart",
			"hotspots": "hot spot", "secondary indexes": "secondary index",
		} {
			assert.Equal(t, s.ok("help "+term), s.ok("help "+spelling), spelling)
		}
		for _, line := range []string{"help ca", "help cast", "help rolling", "help quorum nonsense", "decommission"} {
			s.ends(ExitUsage, line)
		}
	})
}

func TestHelpPrefersCommandsAndTopicsToTerms(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		all := s.ok("help all")
		assert.Contains(t, s.ok("help hot keys"), "In the manual")
		assert.Equal(t, all, s.ok("help all"))
		assert.Equal(t, "hot_keys", s.cells("command", "help hot-keys"))
		for _, name := range append(cli.Names(), cli.TopicNames()...) {
			assert.NotContains(t, s.ok("help "+name), "In the manual", name)
			noun, _, _ := strings.Cut(name, " ")
			assert.NotContains(t, s.ok("help "+noun), "In the manual", noun)
		}
	})
}
