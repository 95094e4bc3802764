package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEveryCheckMeansItsName(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k empty '' 10 10 9 9 100 100 010 010")
		for check, want := range map[string]string{ // the records that pass against the operand 10
			"not_exist": "none", "not_exist_or_empty": "none empty", "exist": "empty 010 10 100 9", "not_empty": "010 10 100 9",
			"match_anywhere": "010 10 100", "match_prefix": "10 100", "match_postfix": "010 10",
			"bytes_less": "empty 010", "bytes_less_or_equal": "empty 010 10", "bytes_equal": "10",
			"bytes_greater_or_equal": "10 100 9", "bytes_greater": "100 9",
			"int_less": "9", "int_less_or_equal": "10 9", "int_equal": "10", "int_greater_or_equal": "10 100", "int_greater": "100",
		} {
			records := []string{"none", "empty", "010", "10", "100", "9"}
			if strings.HasPrefix(check, "int_") {
				records = records[3:]
			}
			passed := slices.DeleteFunc(records, func(record string) bool {
				return s.run("check_and_set k -s out -v x -o 10 -c "+record+" -t "+check) != ExitOK
			})
			assert.Equal(t, want, strings.Join(passed, " "), check)
		}
	})
}

func TestMutations(t *testing.T) {
	const line = "check_and_mutate k -c lock -t not_exist "
	scenario(t, "keys may look like verbs and numbers", func(t *testing.T, s *testShell) {
		s.ok(line + "set del 5 set 7 set 60 set gone x del gone")
		require.Equal(t, "7,set del,5", s.cells("sort_key,value", "multi_get k"))
		require.Equal(t, "60", s.ok("ttl k 7"))
		require.Equal(t, "Infinite", s.ok("ttl k del"))
	})
	for name, tc := range map[string]struct {
		typed         []string
		exit, written int
	}{
		"ok":           {[]string{"set a 1; set b 2", "", "# note", "ok"}, ExitOK, 2},
		"abort":        {[]string{"set a 1", "abort"}, ExitOK, 0},
		"end of input": {[]string{"set a 1"}, ExitUsage, 0},
		"no value":     {[]string{"set a 1", "set b", "ok"}, ExitUsage, 0},
		"bad bytes":    {[]string{"set a 1", "set b hex:z", "ok"}, ExitUsage, 0},
		"bad escape":   {[]string{"set a 1", `set b \q`, "ok"}, ExitUsage, 0},
		"endless ttl":  {[]string{"set a 1 99999999999", "ok"}, ExitUsage, 0},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.types(tc.typed...)
			s.ends(tc.exit, line)
			require.Equal(t, tc.written, s.kv.Len("temp"))
		})
	}
}

func TestTTLOfAMutationMayBeAVariable(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.runExpanded("check_and_mutate k -c s -t not_exist set s v ${v} del t", "60")
		require.Equal(t, "60", s.ok("ttl k s"))
	})
}
