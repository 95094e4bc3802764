package client_test

import (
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

func TestPageTokenChecksItsFilter(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putDigits()
		const filter = `$value <> ? and $value < ? and $sort_key != "< ?"`
		plain := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{})
		first := must(plain.Where(filter, 2, 4))
		must(first.Next(t.Context()))
		token := must(s.tab.ResumeScan(first.Cursor())).PageToken()
		require.Equal(t, []string{"1", "3"}, sortKeysOf(t, must(first.ContinueAt(token))))
		require.Equal(t, []string{"1", "3"}, sortKeysOf(t, must(must(plain.ContinueAt(token)).Where(filter, 2, 4))))
		moved := must(plain.Where(filter, 2, 5))
		require.Equal(t, []string{"1", "3", "4"}, sortKeysOf(t, must(moved.ContinueAt(token))))

		require.ErrorIs(t, errOf(must(plain.Where(filter, 3, 4)).ContinueAt(token)), client.ErrInvalidArgument)
		require.ErrorIs(t, errOf(must(plain.ContinueAt(token)).Next(t.Context())), client.ErrInvalidArgument)

		const formerTokenAfter1 = "AgAAAAAAAAAAMUb5IB0"
		require.Equal(t, []string{"3"}, sortKeysOf(t, must(first.ContinueAt(formerTokenAfter1))))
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
