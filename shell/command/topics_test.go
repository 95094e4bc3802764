package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

func TestEachCommandIsInOneTopic(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		first := s.ok("help")
		require.Less(t, strings.Count(first, "\n"), 23)
		var listed []string
		for _, topic := range cli.Topics() {
			verb, _ := cli.Find([]string{topic.Name})
			require.Nil(t, verb, "a command hides the topic %s", topic.Name)
			require.Empty(t, cli.Under(topic.Name), topic.Name)
			require.Contains(t, first, "\n  "+topic.Name+" ")
			require.Contains(t, s.Complete([]string{"help"}, topic.Name[:3]), topic.Name)
			listed = append(listed, strings.Fields(s.cells("command", "help "+topic.Name))...)
		}
		require.ElementsMatch(t, strings.Fields(s.cells("command", "help")), listed)
	})
}

// A command that takes a filter in the spelling of the Pegasus shell takes it by name too, and its
// help shows only that.
func TestOneSetOfFilters(t *testing.T) {
	named := map[string][]string{
		"hash_key_filter_type": {"hash_prefix", "hash_suffix", "hash_contains"},
		"sort_key_filter_type": {"prefix", "suffix", "contains"},
		"value_filter_type":    {"value_prefix", "value_suffix", "value_contains", "value_equals"},
	}
	simulate(t, func(t *testing.T, s *testShell) {
		for _, g := range cli.Groups() {
			for _, v := range g.Verbs {
				flags := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
				v.AddFlags(flags)
				help := s.ok("help " + v.Name())
				assert.NotContains(t, help, "_filter_", v.Name())
				for old, names := range named {
					lacks := slices.ContainsFunc(names, func(name string) bool { return !strings.Contains(help, "--"+name+" ") })
					assert.False(t, flags.Lookup(old) != nil && lacks, "%s lacks one of %v", v.Name(), names)
				}
			}
		}
		s.ok("multi_set log a1 x a2 y b1 x")
		require.Equal(t, "a1 a2", s.cells("sort_key", "multi_get_range log '' '' --prefix a"))
		require.Equal(t, "a1", s.cells("sort_key", "hash_scan log '' '' --prefix a --value_equals x"))
		s.ok("multi_del_range log '' '' --suffix 1")
		require.Equal(t, "a2", s.cells("sort_key", "scan log"))
	})
}

func TestRangeIsDeletedWithoutCounting(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set log a x b x c x")
		require.Equal(t, "OK", s.ok("multi_del_range log a c --no_count"))
		require.Equal(t, "c", s.cells("sort_key", "scan log"))
	})
}
