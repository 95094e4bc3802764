package query_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/query"
)

func TestPagingBySortKeyVisitsEachTimestampOnce(t *testing.T) {
	var keys []string
	for _, seconds := range []string{"00.000000000", "00.25", "00.500", "00.5", "00", "01.1", "01"} { // in byte order
		keys = append(keys, "2031-03-02T10:00:"+seconds+"Z")
	}
	tb := newTable(t, 1)
	tb.fill(len(keys), func(i int) (string, string, string) { return "h", keys[i], "{}" })
	for _, reverse := range []bool{false, true} {
		q := query.Query{HashKey: []byte("h"), Reverse: reverse, Limit: 1}
		var seen []string
		for page := tb.page(q).keys; len(page) > 0 && len(seen) <= len(keys); page = tb.page(q).keys {
			seen = append(seen, page...)
			q.Where, q.Args = map[bool]string{false: "$sort_key > ?", true: "$sort_key < ?"}[reverse], []any{page[0]}
		}
		if reverse {
			slices.Reverse(seen)
		}
		require.Equal(t, keys, seen)
	}
	q := query.Query{
		HashKey: []byte("h"),
		Where:   `$sort_key > "2031-03-02T10:00:00.3Z" and $sort_key < "2031-03-02T10:00:01Z"`,
	}
	require.Equal(t, keys[2:4], tb.page(q).keys)
}

func TestATimeRangeOfSortKeysReadsOnlyItsRecords(t *testing.T) {
	start := time.Date(2027, 1, 9, 0, 0, 0, 0, time.UTC)
	for _, layout := range []string{"2006-01-02T15:04:05.000000000Z", time.RFC3339, time.DateTime} {
		keyOf := func(i int) string { return start.Add(time.Duration(i) * 5 * time.Minute).Format(layout) }
		tb := newTable(t, 1)
		tb.fill(300, func(i int) (string, string, string) { return "h", keyOf(i), "{}" })
		for _, where := range []string{
			`$sort_key >= "2027-01-09T22:00:00Z" and $sort_key < "2027-01-09T23:00:00Z"`,
			`$sort_key >= "2027-01-09 22:00:00.000" and $sort_key <= "2027-01-09 22:55"`,
		} {
			got := tb.page(query.Query{HashKey: []byte("h"), Where: where})
			require.Len(t, got.keys, 12, "%s: %s", layout, where)
			require.Equal(t, keyOf(22*12), got.keys[0])
			if strings.Contains(where, "09T") == strings.Contains(layout, "T") {
				require.LessOrEqual(t, got.examined, 13)
			}
			first := tb.page(query.Query{Where: where, FirstPerHashKey: true})
			require.Equal(t, got.keys[:1], first.keys)
		}
	}
}

func TestFieldsAndOrdersAreTerms(t *testing.T) {
	tb := newTable(t, 2)
	tb.fill(4, func(i int) (string, string, string) {
		return fmt.Sprint("h", i), "s", fmt.Sprintf(`{"qty":%d,"price":%d,"at":"2031-03-0%[1]d"}`, i+1, 7-2*i)
	})
	q := query.Query{
		Scan: true, Limit: 1, Now: time.Date(2031, 3, 5, 0, 0, 0, 0, time.UTC),
		Fields: []string{"qty", "qty * price as total"}, OrderBy: []string{"qty * price + (now() - time(at)) / 1d desc"},
	}
	var values []string
	for more := true; more; more, q.Now = q.Cursor != "", (time.Time{}) {
		r := tb.run(q)
		records, cursor, err := r.Page(t.Context())
		require.NoError(t, err)
		for i := range records {
			values = append(values, string(r.Selected(&records[i])))
		}
		q.Cursor = cursor
	}
	require.Equal(t, `{"qty":2,"total":10}`, values[0])
	require.ElementsMatch(t, []string{`{"qty":1,"total":7}`, `{"qty":3,"total":9}`}, values[1:3]) // both have the rank 11
	require.Equal(t, []string{`{"qty":4,"total":4}`}, values[3:])
}
