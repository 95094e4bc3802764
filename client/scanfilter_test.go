package client_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// filteredScans makes each kind of scanner with some options.
var filteredScans = map[string]func(*testing.T, *client.Table, client.ScanOptions) *client.Scanner{
	"table": func(t *testing.T, tab *client.Table, o client.ScanOptions) *client.Scanner {
		o.HashKeys = client.Filter{Type: client.MatchPostfix, Pattern: b("1")}
		return must(tab.UnorderedScanners(t.Context(), 1, o))[0]
	},
	"partition": func(t *testing.T, tab *client.Table, o client.ScanOptions) *client.Scanner {
		o.SortKeys = client.Filter{Type: client.MatchPrefix, Pattern: b("1")}
		return must(tab.PartitionScanner(t.Context(), 1, o))
	},
	"range": func(_ *testing.T, tab *client.Table, o client.ScanOptions) *client.Scanner {
		return tab.Scan(b("h1"), client.Range{Start: b("03"), StartExclusive: true, Stop: b("18"), StopInclusive: true}, o)
	},
	"reverse": func(_ *testing.T, tab *client.Table, o client.ScanOptions) *client.Scanner {
		o.Reverse = true
		return tab.Scan(b("h1"), client.Range{Start: b("03"), Stop: b("18")}, o)
	},
}

func TestFilteredScansFindWhatPlainOnesDo(t *testing.T) {
	for _, serversFilter := range []bool{true, false} {
		simulate(t, func(t *testing.T, s *sim) {
			for i := range 600 {
				s.Put("temp", fmt.Append(nil, "h", i/20), fmt.Appendf(nil, "%02d", i%20), fmt.Appendf(nil, `{"n":%d}`, i%20%3))
			}
			if !serversFilter {
				s.refuse(frame.RPCArionSelect, 0, code.HandlerNotFound)
			}
			for name, scan := range filteredScans {
				var want, got []string
				for row, err := range scan(t, s.tab, client.ScanOptions{}).Rows(t.Context()) {
					require.NoError(t, err)
					if bytes.Contains(row.Value, b("0")) {
						want = append(want, fmt.Sprintf("%s %s", row.HashKey, row.SortKey))
					}
				}
				filtered := must(scan(t, s.tab, client.ScanOptions{PageSize: 2, NoValue: true}).Where("n = ?", 0))
				for {
					row, err := filtered.Next(t.Context())
					if errors.Is(err, io.EOF) {
						break
					}
					require.NoError(t, err)
					got = append(got, fmt.Sprintf("%s %s%s", row.HashKey, row.SortKey, row.Value))
					switch old := filtered; len(got) % 6 {
					case 1:
						filtered = must(old.ContinueAt(old.PageToken()))
					case 2:
						filtered = must(must(s.tab.ResumeScan(old.Cursor())).Where("n = 0"))
					case 3:
						filtered = must(old.Resume(old.Cursor()))
					case 4:
						filtered = must(s.tab.ResumeScan(old.Cursor()))
					}
				}
				require.NotEmpty(t, want, name)
				require.ElementsMatch(t, want, got, name)
				if name == "range" || name == "reverse" {
					require.Equal(t, want, got, name)
				}
			}
		})
	}
}

func TestFilteredScanPassesOverPagesWithoutAMatch(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for i := range 7000 {
			value := fmt.Append(nil, i)
			if i != 5 && i != 6990 { // a page ends by the bytes that it has examined
				value = make([]byte, 2048)
			}
			s.Put("temp", b("h"), fmt.Appendf(nil, "%04d", i), value)
		}
		for reverse, want := range map[bool]string{false: "5 6990 ", true: "6990 5 "} {
			got := ""
			for row, err := range must(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{Reverse: reverse}).Where("$value in (5, 6990)")).Rows(t.Context()) {
				require.NoError(t, err)
				got += string(row.Value) + " "
			}
			require.Equal(t, want, got)
		}
		require.Greater(t, s.Count(frame.RPCArionSelect), 4)
		require.Zero(t, s.Count(frame.RPCGetScanner)+s.Count(frame.RPCMultiGet))
		require.ErrorIs(t, errOf(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{}).Where("")), client.ErrInvalidArgument)
	})
}

func TestCursorKeepsItsFilter(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for i := range 6 {
			s.Put("temp", b("h"), fmt.Append(nil, i), fmt.Append(nil, i))
		}
		values := func(scanner *client.Scanner) (all string) {
			for row, err := range scanner.Rows(t.Context()) {
				require.NoError(t, err)
				all += string(row.Value)
			}
			return all
		}
		plain := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{})
		cursor := must(plain.Where("$value > 3")).Cursor()
		require.Equal(t, "45", values(must(s.tab.ResumeScan(cursor))))
		require.Equal(t, "45", values(must(plain.Resume(cursor))))

		other := must(plain.Where("$value < 2"))
		require.ErrorIs(t, errOf(other.Resume(cursor)), client.ErrInvalidArgument)
		require.Equal(t, "01", values(must(other.Resume(plain.Cursor()))), "an older client's cursor has no filter")

		require.Equal(t, cursor, must(must(s.tab.ResumeScan(cursor)).Where("$value > 3")).Cursor(), "a repeated filter does not pile up")
		replaced := must(must(s.tab.ResumeScan(cursor)).Where("$value < 3"))
		require.Equal(t, "12", values(must(replaced.Where("$value > 0"))))
	})
}

func TestScanHeedsAllFiltersAndReadsOnlyItsPrefix(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		fillLong(t, s)
		prefix := client.Filter{Type: client.MatchPrefix, Pattern: b("0999")}
		suffix := client.Filter{Type: client.MatchPostfix, Pattern: b("7")}
		requests := func() int {
			return s.Count(frame.RPCGetScanner) + s.Count(frame.RPCScan) + s.Count(frame.RPCMultiGet) +
				s.Count(frame.RPCArionSelect)
		}
		for _, reverse := range []bool{false, true} {
			for _, f := range [][2]client.Filter{{prefix, suffix}, {suffix, prefix}} {
				before := requests()
				scanner := s.tab.Scan(b("h"), client.Range{Filter: f[0]}, client.ScanOptions{SortKeys: f[1], Reverse: reverse})
				require.Equal(t, []string{"09997"}, sortKeysOf(t, must(s.tab.ResumeScan(scanner.Cursor()))))
				require.Equal(t, before+1, requests())
			}
			otherHashKeys := client.ScanOptions{HashKeys: suffix, Reverse: reverse}
			require.Empty(t, sortKeysOf(t, s.tab.Scan(b("h"), client.Range{Filter: prefix}, otherHashKeys)))
		}
	})
}
