package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

// sortKeyModel holds the records of the hash key k.
type sortKeyModel map[string]int

// randomWrite changes the model, and returns the equivalent command with its exit status.
func (m sortKeyModel) randomWrite(r *rand.Rand) (line string, exit int) {
	keys := r.Perm(4)
	a, b, x, y := fmt.Sprint("s", keys[0]), fmt.Sprint("s", keys[1]), r.IntN(3)-1, r.IntN(3)-1
	value, exists := m[a]
	when := func(condition bool, apply func()) int {
		if !condition {
			return ExitNotFound
		}
		apply()
		return ExitOK
	}
	oneOf := func(formats ...string) string { return formats[r.IntN(len(formats))] }
	switch r.IntN(8) {
	case 0:
		m[a] += x
		return fmt.Sprintf("incr k %s %d", a, x), ExitOK
	case 1:
		delete(m, a)
		delete(m, b)
		return fmt.Sprintf(oneOf("multi_del k %s %s", "batch_del k %s k %s"), a, b), ExitOK
	case 2:
		maps.DeleteFunc(m, func(k string, _ int) bool { return a <= k && k < b })
		return fmt.Sprintf("multi_del_range k %s %s", a, b), ExitOK
	case 3:
		return fmt.Sprintf("compare_exchange k %s %d %d", a, x, y), when(exists && value == x, func() { m[a] = y })
	case 4:
		return fmt.Sprintf("check_and_set k -c %s -t int_less -o %d -s %s -v %d", a, x, b, y), when(exists && value < x, func() { m[b] = y })
	case 5:
		return fmt.Sprintf("check_and_mutate k -c %s -t exist set %s %d del %s", a, b, x, a), when(exists, func() { m[b] = x; delete(m, a) })
	}
	m[a], m[b] = x, y
	return fmt.Sprintf(oneOf("multi_set k %s %d %s %d", "batch_set k %s %d k %s %d"), a, x, b, y), ExitOK
}

func TestRecordVerbsAgainstAModel(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		reads := []string{"multi_get k", "multi_get k s0 s1 s2 s3", "batch_get k s0 k s1 k s2 k s3", "multi_get_range k '' ''", "scan k"}
		r, model := rand.New(rand.NewPCG(1, 2)), sortKeyModel{}
		for i := range 200 {
			line, exit := model.randomWrite(r)
			s.ends(exit, line)
			var want []string
			for _, k := range slices.Sorted(maps.Keys(model)) {
				want = append(want, fmt.Sprintf("%s,%d", k, model[k]))
			}
			read := reads[i%len(reads)]
			require.Equal(t, strings.Join(want, " "), s.cells("sort_key,value", read), "step %d: %s; %s", i, line, read)
			require.Equal(t, strconv.Itoa(len(model)), s.ok("count k"))
		}
	})
}

func TestWritesThatAreNotIdempotentAreSentOnce(t *testing.T) {
	for _, line := range []string{
		"incr k s", "compare_exchange k s 1 2", "check_and_set k -c s -t int_equal -o 1 -s s -v 2", "check_and_mutate k -c s -t int_equal -o 1 set s 2",
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.ok("set k s 1")
			s.kv.Script(fakekv.Match{Table: "temp"}, 1, fakekv.Action{Apply: true, Disconnect: true})
			require.Contains(t, s.ends(ExitInDoubt, line), "read the record back")
			require.Equal(t, "2", s.ok("get k s -o raw"))
		})
	}
}

func TestEmptyPatternDeletesNoRange(t *testing.T) {
	s := newShell(t)
	s.ok("set k a v")
	s.ends(ExitUsage, "multi_del_range k '' '' --sort_key_filter_type prefix --sort_key_filter_pattern hex:")
	s.ok("get k a")
	s.ok("multi_del_range k '' '' --sort_key_filter_type prefix --sort_key_filter_pattern a")
	s.ends(ExitNotFound, "get k a")
}

func TestFailedRangeDeletionSaysWhatIsGone(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const records = 150 // more than one page
		for i := range records {
			s.kv.Put("temp", []byte("k"), fmt.Append(nil, "s", i), nil)
		}
		s.failCallAfter("MULTI_REMOVE", 1)
		text := s.ends(ExitBusy, "multi_del_range k '' '' --prefix s") // without a filter, the range goes in one step
		require.Contains(t, text, fmt.Sprint(records-s.kv.Len("temp"), " records done"))
	})
}

// A multi-get that a limit cuts off still has status 0, so its summary has to tell.
func TestLimitedRangeSaysWhetherItIsComplete(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1 b 2 c 3")
		for _, tc := range []struct {
			flags, sortKeys string
			complete        bool
		}{
			{"-n 4", "a b c", true},
			{"-n 2", "a b", false},
			{"-n 2 --reverse", "b c", false}, // taken from the end, but listed in ascending order
		} {
			line := "multi_get_range k '' '' " + tc.flags
			require.Equal(t, tc.sortKeys, s.cells("sort_key", line), line)
			require.Equal(t, tc.complete, s.object(line)["completed"], line)
			require.Equal(t, !tc.complete, strings.Contains(s.ok(line), "not completed"), line)
		}
	})
}
