package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
)

func TestRowsKeepTheirExpiryTimes(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		soon, late := time.Now().Add(time.Hour).Truncate(time.Second), time.Date(2150, 1, 1, 0, 0, 0, 0, time.UTC)
		rows := []client.Row{
			{HashKey: b("h"), SortKey: b("a"), Value: b("1"), Expires: soon},
			{HashKey: b("h"), SortKey: b("b"), Value: b("2"), Expires: soon},
			{HashKey: b("h"), SortKey: b("c"), Value: b("3"), Expires: late},
			{HashKey: b("h"), SortKey: b("d"), Value: b("4")},
			{HashKey: b("h"), SortKey: b("e"), Value: b("5"), Expires: time.Unix(1, 0)},
			{HashKey: b("h"), SortKey: b("f"), Value: b("6"), Expires: late.AddDate(10, 0, 0)},
		}
		time.Sleep(1700 * time.Millisecond)
		errs, err := s.tab.SetRows(t.Context(), rows)
		require.ErrorIs(t, err, client.ErrInvalidArgument)
		require.Equal(t, make([]error, 5), errs[:5])
		require.ErrorContains(t, errs[5], "the latest is 2152")

		for sortKey, written := range map[string]bool{"d": false, "g": true} {
			row := client.Row{HashKey: b("h"), SortKey: b(sortKey), Value: b("7"), Expires: soon}
			require.Equal(t, written, must(s.tab.SetRowIfAbsentAsync(t.Context(), row).Wait(t.Context())).Passed)
		}
		for _, value := range []string{"first", "second"} {
			unhashed := client.Row{SortKey: b("absent"), Value: b(value)}
			require.Equal(t, value == "first", must(s.tab.SetRowIfAbsent(t.Context(), unhashed)).Passed)
			require.Equal(t, b("first"), must(s.tab.Get(t.Context(), nil, unhashed.SortKey)))
		}

		got := map[string]int64{}
		for _, row := range must(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{Expiry: true}).NextPage(t.Context())) {
			got[string(row.SortKey)] = row.Expires.Unix()
		}
		require.Equal(t, map[string]int64{"a": soon.Unix(), "b": soon.Unix(), "c": late.Unix(), "d": time.Time{}.Unix(), "g": soon.Unix()}, got)
	})
}

func TestRestoreCorrectsForTheServersClock(t *testing.T) {
	for _, skew := range []time.Duration{-time.Minute, 0, time.Second} {
		withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
			want := time.Now().Add(time.Hour).Truncate(time.Second)
			var stored []int64
			s.answer = func(m message) []message {
				at := time.Now().Add(skew).Unix() + int64(rowsOf(m)[0].TTL)
				stored = append(stored, at)
				return []message{{TTL: uint32(at - aerospike.ExpiryEpochUnix)}, lastAnswer}
			}
			require.Empty(t, must(table.Restore(t.Context(), []*client.BinRecord{{Digest: ada.Digest, Expires: want, Bins: addOne}})))
			require.Equal(t, want.Unix(), stored[len(stored)-1])
			require.Equal(t, skew == 0, len(stored) == 1, "only a wrong time is written again")
		})
	}
}
