package command

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
)

// Filters on different parts of a record must all hold, for each verb that takes them.
func TestCombinedFiltersAgainstAModel(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		random, words := rand.New(rand.NewPCG(3, 4)), []string{"a", "ab", "ba", "bab"}
		kinds := [][2]string{{"prefix", "^%s"}, {"postfix", "%s$"}, {"anywhere", "%s"}}
		for range 12 {
			var records [][]string
			for i := range 16 {
				r := []string{words[i/4], words[i%4], words[random.IntN(4)]}
				records = append(records, r)
				s.kv.Put("temp", []byte(r[0]), []byte(r[1]), []byte(r[2]))
			}
			flags := ""
			for part, form := range []string{" -h %s -x %s", " -s %s -y %s", " -v %s -z %s"} {
				kind, pattern := kinds[random.IntN(3)], words[random.IntN(2)]
				flags += fmt.Sprintf(form, kind[0], pattern)
				model := regexp.MustCompile(fmt.Sprintf(kind[1], pattern))
				records = slices.DeleteFunc(records, func(r []string) bool { return !model.MatchString(r[part]) })
			}
			var want []string
			for _, r := range records {
				want = append(want, strings.Join(r, ",")+",,")
			}
			exported := func(flags string) []string { return strings.Fields(s.ok("export - -F csv" + flags))[1:] }
			all := exported("")
			require.ElementsMatch(t, want, exported(flags), flags)
			s.ok("copy_data -a other" + flags)
			require.ElementsMatch(t, want, exported(" --table other"), flags)
			s.ok("clear_data -f" + flags)
			require.ElementsMatch(t, all, append(want, exported("")...), flags)
			s.ok("clear_data -f --table other")
		}
	})
}

// A second read of standard input would yield an empty pattern, which matches everything.
func TestPatternFromStandardInputIsReadOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a a b b")
		for _, line := range []string{
			"scan --prefix -", "scan k --value_prefix -", "hash_scan k '' '' -s prefix -y -", "multi_get_range k '' '' -s prefix -y -", "full_scan -v prefix -z -",
		} {
			s.Stdin = strings.NewReader("b")
			require.Equal(t, "b", s.cells("sort_key", line), line)
		}
	})
}

func TestEmptyPatternIsRefusedOnlyForDeletion(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a '' b v")
		for _, filter := range []string{" -s prefix", " -s prefix -y ''", " -s ''"} {
			s.rejects(map[string]string{"multi_del_range k '' ''" + filter: "is empty", "clear_data -f" + filter: "is empty"})
			require.Equal(t, "a b", s.cells("sort_key", "hash_scan k '' ''"+filter))
		}
		require.Equal(t, "a", s.cells("sort_key", "scan --value_equals ''"))
	})
}

func TestValuesAreFetchedOnlyIfNeeded(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, `{"a":1}`) // a --where without matches would also read a sample
		selects := capture(s, frame.RPCArionSelect, func() *base.Blob { return new(base.Blob) }, nil)
		for line, fetched := range map[string]bool{
			"scan --value_prefix v": true, "scan -i --value_prefix v": false, "scan -i --value_suffix v": false,
			"count_data --where a=1": false, "clear_data -f -v exact -z v": false,
		} {
			s.ok(line + " -p 0")
			require.Len(t, selects, 1, line)
			q, err := kv.DecodeSelect((<-selects).Data)
			require.NoError(t, err)
			require.Equal(t, fetched, !q.NoValues, line)
		}

		s.refuse(frame.RPCArionSelect, "ERR_HANDLER_NOT_FOUND")
		requests := capture(s, "GET_SCANNER", rrdb.NewGetScannerRequest, nil)
		for line, fetched := range map[string]bool{
			"scan": true, "scan -i": false, "scan --count": false, "scan -i --value_prefix v": true,
			"count_data": false, "count_data -a": true, "clear_data -f": false, "clear_data -f -v exact -z v": true,
		} {
			s.ok(line + " -p 0")
			require.Equal(t, fetched, !(<-requests).NoValue, line)
		}
	})
}
