package client_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
)

// A new scanner takes over after every record, so every kind of place is resumed from: inside a
// page, at its end, at the end of a partition, and after the partitions have doubled.
func TestCursorAfterEveryRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		var want []string
		for _, h := range []string{"", "a", "ab", "b", "c", "d", "\xff"} {
			for _, sortKey := range []string{"", "1", "10", "2", "21"} {
				s.Put("temp", b(h), b(sortKey), b("v"))
				if strings.Contains(sortKey, "1") {
					want = append(want, h+"/"+sortKey+"=")
				}
			}
		}
		for _, size := range []int{1, 4} {
			o := client.ScanOptions{PageSize: size, NoValue: true, Reuse: true, SortKeys: client.Filter{Type: client.MatchAnywhere, Pattern: b("1")}}
			var got []string
			for _, scanner := range must(s.tab.UnorderedScanners(t.Context(), 3, o)) {
				for row, err := scanner.Next(t.Context()); err != io.EOF; row, err = scanner.Next(t.Context()) {
					got = append(got, fmt.Sprintf("%s/%s=%s", must(row, err).HashKey, row.SortKey, row.Value))
					require.NoError(t, scanner.Close())
					if scanner = must(s.tab.ResumeScan(scanner.Cursor())); len(got) == 9 {
						s.Split("temp")
					}
				}
				require.Empty(t, collect(t, must(s.tab.ResumeScan(scanner.Cursor()))), "the end stays the end")
			}
			require.ElementsMatch(t, want, got, "pages of %d", size)
		}
	})
}

// Applications keep cursors, so the names of the fields are a stored format.
func TestStoredCursorsStayReadable(t *testing.T) {
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString(b(text)) }
	simulate(t, func(t *testing.T, s *sim) {
		for _, sortKey := range []string{"a", "b", "c", "d"} {
			s.Put("temp", b("h"), b(sortKey), nil)
		}
		afterAUpToC := `{"Format":1,"Table":"temp","Ordered":true,"HashKey":"aA==","Bounds":{"Stop":"Yw==","StopInclusive":true},"Place":{"After":"AAFoYQ=="}}`
		require.Equal(t, []string{"b", "c"}, collect(t, must(s.tab.ResumeScan(client.Cursor(encode(afterAUpToC))))))
		onlyC := `{"Format":1,"Table":"temp","Slots":{"from":0,"to":65536},"Options":{"SortKeys":{"Type":2,"Pattern":"Yw=="}}}`
		require.Equal(t, []string{"c"}, collect(t, must(s.tab.ResumeScan(client.Cursor(encode(onlyC))))))

		f := s.Feed("temp", setting.ModelRecords)
		f.Put("h", "s", "1")
		f.Put("h", "s", "2")
		afterFirst := `{"Format":1,"Table":"temp","At":[{"Slots":{"from":0,"to":65536},"At":{"History":1,"Version":1}}]}`
		require.Equal(t, []string{"put h/s=2"}, summary(catchUp(follow(t, s, client.ChangesOptions{Cursor: client.ChangesCursor(encode(afterFirst))}))))
	})
}
