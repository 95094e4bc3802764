package command

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/test/skip"
)

func TestLongResultsKeepTheirOrderLimitAndCursor(t *testing.T) {
	skip.IfShort(t)
	const records, limit = query.MaxSorted + 2000, query.MaxSorted + 1000
	simulate(t, func(t *testing.T, s *testShell) {
		var numbers []string
		for i := range records {
			s.kv.Put("temp", fmt.Append(nil, i), nil, fmt.Appendf(nil, `{"n":%d,"text":"%0100d"}`, i, 0))
			numbers = append(numbers, fmt.Sprint(i))
		}
		const sorted = "query --scan --order_by n --columns value.n"
		require.Equal(t, "value.n "+strings.Join(numbers, " "), s.csv(sorted))
		require.EqualValues(t, records, s.object(sorted)["examined"])

		first := s.object(fmt.Sprint(sorted, " --limit ", limit))
		require.EqualValues(t, limit, first["row_count"])
		require.Equal(t, "value.n "+strings.Join(numbers[limit:], " "), s.csv(sorted+" --cursor "+first["cursor"].(string)))
		require.Equal(t, "value.n 777 1777", s.csv(sorted+" --like 777, --limit 2"))

		first = s.object(fmt.Sprint("select n limit ", limit))
		require.EqualValues(t, limit, first["row_count"])
		require.EqualValues(t, records-limit, s.object("select n --cursor " + first["cursor"].(string))["row_count"])
	})
}

func TestLongSortWorksWithoutATemporaryDirectory(t *testing.T) {
	skip.IfShort(t)
	const records = 80 // exceed the memory of a backlog
	simulate(t, func(t *testing.T, s *testShell) {
		missing := filepath.Join(t.TempDir(), "missing")
		t.Setenv("TMPDIR", missing)
		t.Setenv("TMP", missing)
		var numbers []string
		for i := range records {
			s.kv.Put("temp", fmt.Append(nil, i), nil, fmt.Appendf(nil, `{"n":%d,"text":"%0500000d"}`, i, 0))
			numbers = append(numbers, fmt.Sprint(i))
		}
		s.ok("query --scan --order_by n --columns value.n -o csv")
		require.Equal(t, "value.n\n"+strings.Join(numbers, "\n")+"\n", s.out.String())
		require.Contains(t, s.errs.String(), "TMPDIR selects another directory")
	})
}

func TestCursorOfALongSortReadsCurrentRecords(t *testing.T) {
	const limit = query.MaxSorted + 1
	simulate(t, func(t *testing.T, s *testShell) {
		for i := range limit + 2 {
			s.kv.Put("temp", fmt.Append(nil, i), nil, fmt.Appendf(nil, `{"n":%d}`, i))
		}
		const sorted = "query --scan --order_by n --columns value.n"
		cursor := s.object(fmt.Sprint(sorted, " --limit ", limit))["cursor"].(string)
		s.ok(fmt.Sprint("del ", limit, " ''"))
		require.Equal(t, fmt.Sprint("value.n ", limit+1), s.csv(sorted+" --cursor "+cursor))
	})
}
