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
