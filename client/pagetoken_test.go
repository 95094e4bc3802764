package client_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

func TestPageTokenAfterEveryRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, h := range []string{"", "a", "h", "z"} {
			for _, sortKey := range []string{"", "1", "2", "3"} {
				s.Put("temp", b(h), b(sortKey), b("v"))
			}
		}
		scans := append(must(s.tab.UnorderedScanners(t.Context(), 2, client.ScanOptions{PageSize: 3})),
			s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{}),
			s.tab.Scan(b("h"), client.Range{Start: b("1"), Stop: b("3")}, client.ScanOptions{}),
			s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{Reverse: true}),
			s.tab.Scan(b("a"), client.Range{}, client.ScanOptions{}))
		for i, scan := range scans {
			token := scan.PageToken()
			for want, err := range scan.Rows(t.Context()) {
				page := must(scan.ContinueAt(token))
				require.Equal(t, must(want, err), must(page.Next(t.Context())))
				token = page.PageToken()
				require.Less(t, len(token), 30)
				require.NoError(t, page.Close())
			}
			require.Empty(t, collect(t, must(scan.ContinueAt(token))))
			for _, other := range scans[:i] {
				_, err := other.ContinueAt(token)
				require.ErrorIs(t, err, client.ErrInvalidArgument)
			}
		}
	})
}

// putDigits stores the digits 0 to 5 under the hash key h, each as sort key and value.
func (s *sim) putDigits() {
	for _, digit := range "012345" {
		s.Put("temp", b("h"), b(string(digit)), b(string(digit)))
	}
}

func TestSameWhereTiesAPageTokenToItsFilter(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putDigits()
		scan := func(below int) *client.Scanner {
			o := client.ScanOptions{SameWhere: true}
			return must(s.tab.Scan(b("h"), client.Range{}, o).Where(`$value < ?`, below))
		}
		first := scan(3)
		must(first.Next(t.Context()))
		token := must(s.tab.ResumeScan(first.Cursor())).PageToken()
		require.Equal(t, []string{"1", "2"}, sortKeysOf(t, must(scan(3).ContinueAt(token))))
		plain := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{})
		for _, other := range []*client.Scanner{scan(4), plain} {
			require.ErrorIs(t, errOf(other.ContinueAt(token)), client.ErrInvalidArgument)
		}
		require.NoError(t, errOf(first.ContinueAt(plain.PageToken())), "that scan has skipped nothing")
	})
}

func TestPageTokenContinuesUnderAnotherFilter(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putDigits()
		plain := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{})
		must(plain.Next(t.Context()))
		token, got := plain.PageToken(), ""
		for _, filter := range []string{
			`$value < 3`,
			`$value = 3 or $value = 4`,
			`$sort_key != "4"`,
		} {
			page := must(must(plain.Where(filter)).ContinueAt(token))
			got += string(must(page.Next(t.Context())).Value)
			token = page.PageToken()
		}
		require.Equal(t, "135", got)
		require.Empty(t, sortKeysOf(t, must(plain.ContinueAt(token))))
	})
}

func TestCursorGoesOnWithinMovedBounds(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putDigits()
		scan := func(from, below string) *client.Scanner {
			return s.tab.Scan(b("h"), client.Range{Start: b(from), Stop: b(below)}, client.ScanOptions{})
		}
		first := scan("1", "3")
		must(first.Next(t.Context()))
		require.Equal(t, []string{"2", "3", "4"}, sortKeysOf(t, must(scan("0", "5").Resume(first.Cursor()))))
		require.Equal(t, []string{"2"}, sortKeysOf(t, must(scan("", "").Resume(first.Cursor()))))
		require.ErrorIs(t, errOf(scan("2", "").Resume(first.Cursor())), client.ErrInvalidArgument)
	})
}

// Release 1.4.0 returned these tokens after the record with the sort key "a". Package shell/command tests more kinds.
func TestReleasedTokensContinue(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, sortKey := range []string{"a", "b", "c"} {
			s.Put("temp", b("h"), b(sortKey), b(sortKey))
		}
		rest := func(scanner *client.Scanner, token string) string {
			return strings.Join(sortKeysOf(t, must(scanner.ContinueAt(token))), "")
		}
		forward := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{})
		require.Equal(t, "bc", rest(forward, "EMKEndMKAAICYUrBPQg"))
		require.Equal(t, "c", rest(must(forward.Where(`$value != "b"`)), "EMKEndMKAAICYUrBPQg"))
		table := must(s.tab.UnorderedScanners(t.Context(), 1, client.ScanOptions{}))[0]
		require.Equal(t, "bc", rest(table, "EMKEndMKAAUCAAFoYSuT-gI"))

		page := must(s.tab.Query(t.Context(), client.Query{Scan: true, Cursor: "EMKEndMKAAcM0QABaGEAeiaBiQ"}))
		require.Len(t, page.Records, 2)
		require.Equal(t, "b", string(page.Records[0].SortKey))
	})
}

// The tokens are from release 0.11.0.
func TestOutdatedTokensAreRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, err := range []error{
			errOf(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{}).ContinueAt("AlGhgxasJkAAMZDdfOg")),
			errOf(s.tab.Query(t.Context(), client.Query{Scan: true, Cursor: "DheqhgAM0QABaDEA"})),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
			require.ErrorContains(t, err, "before the upgrade to 1.4.0 was finalized; start again")
		}
	})
}
