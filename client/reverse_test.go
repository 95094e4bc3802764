package client_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/fakekv"
)

// describeRows describes all the rows of a scanner. With resume, it continues from a cursor after each row.
func describeRows(t *testing.T, tab *client.Table, s *client.Scanner, resume bool) (all []string) {
	for {
		row, err := s.Next(t.Context())
		if err != nil {
			require.ErrorIs(t, err, io.EOF)
			require.ErrorIs(t, errOf(must(tab.ResumeScan(s.Cursor())).Next(t.Context())), io.EOF)
			return all
		}
		all = append(all, fmt.Sprintf("%s/%q=%s %d", row.HashKey, row.SortKey, row.Value, row.Expires.Unix()))
		if resume {
			require.NoError(t, s.Close())
			s = must(tab.ResumeScan(s.Cursor()))
		}
	}
}

func TestReverseScanIsTheForwardScanBackwards(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		keys := []string{"", "\x00", "a", "a\x00", "aa", "ab", "b", "ba", "bab", "c", "\xff"}
		for i, k := range keys {
			for _, hashKey := range []string{"g", "h", "i"} {
				require.NoError(t, s.tab.SetTTL(t.Context(), b(hashKey), b(k), b("v"+k), time.Duration(i)*time.Hour))
			}
		}
		rnd := rand.New(rand.NewPCG(1, 2))
		key, flag := func() []byte { return b(keys[rnd.IntN(len(keys))]) }, func() bool { return rnd.IntN(2) == 0 }
		for i := range 600 {
			if i == 300 { // as Apache Pegasus does
				s.refuse("RPC_ARION_SELECT", 0, code.HandlerNotFound)
			}
			r := client.Range{StartExclusive: flag(), StopInclusive: flag()}
			if flag() {
				r.Start = key()
			}
			if flag() {
				r.Stop = key()
			}
			o := client.ScanOptions{PageSize: rnd.IntN(4), NoValue: flag(), Expiry: flag(), NoPrefetch: flag(), Reuse: flag()}
			if filter := (client.Filter{Type: client.FilterType(1 + rnd.IntN(3)), Pattern: key()}); flag() {
				r.Filter = filter
			} else if flag() {
				o.SortKeys = filter
			}
			want := describeRows(t, s.tab, s.tab.Scan(b("h"), r, o), false)
			slices.Reverse(want)
			o.Reverse = true
			require.Equal(t, want, describeRows(t, s.tab, s.tab.Scan(b("h"), r, o), flag()), "%+v %+v", r, o)
		}
	})
}

// fillLong stores 10,000 records, of which only those with the given numbers have no TTL.
func fillLong(t *testing.T, s *sim, lasting ...int) {
	var records []client.Record
	for i := range 10_000 {
		records = append(records, client.Record{SortKey: fmt.Appendf(nil, "%05d", i)})
	}
	require.NoError(t, s.tab.MultiSetTTL(t.Context(), b("h"), records, time.Minute))
	for _, i := range lasting {
		require.NoError(t, s.tab.Set(t.Context(), b("h"), records[i].SortKey, nil))
	}
}

func sortKeysOf(t *testing.T, s *client.Scanner) (keys []string) {
	for row, err := range s.Rows(t.Context()) {
		require.NoError(t, err)
		keys = append(keys, string(row.SortKey))
	}
	return keys
}

func TestReverseScanPassesTheServersLimitOfExaminedRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.refuse("RPC_ARION_SELECT", 0, code.HandlerNotFound)
		fillLong(t, s, 1, 2, 3, 5000, 9999)
		rare := client.ScanOptions{Reverse: true, SortKeys: client.Filter{Type: client.MatchPostfix, Pattern: b("0042")}}
		require.Equal(t, []string{"00042"}, sortKeysOf(t, s.tab.Scan(b("h"), client.Range{}, rare)))

		s.Advance(time.Hour)
		for _, expiry := range []bool{false, true} {
			scanner := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{Reverse: true, PageSize: 2, Expiry: expiry})
			require.Equal(t, []string{"09999", "05000", "00003", "00002", "00001"}, sortKeysOf(t, scanner))
		}
	})
}

func TestNewestRecordsCostOneRequest(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		fillLong(t, s)
		rows := must(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{Reverse: true, PageSize: 10, NoPrefetch: true}).NextPage(t.Context()))
		require.Len(t, rows, 10)
		require.Equal(t, b("09999"), rows[0].SortKey)
		require.Equal(t, []int{1, 0}, []int{s.Count("MULTI_GET"), s.Count("GET_SCANNER")})
	})
}

func TestReverseScanGoesOnAfterFailures(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, k := range []string{"a", "b", "c"} {
			s.Put("temp", b("h"), b(k), nil)
		}
		scanner := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{Reverse: true, PageSize: 1, NoPrefetch: true})
		require.Equal(t, b("c"), must(scanner.Next(t.Context())).SortKey)
		s.refuse("MULTI_GET", 1, code.ACLDeny)
		require.ErrorIs(t, errOf(scanner.Next(t.Context())), client.ErrDenied)
		s.Split("temp")
		s.Script(fakekv.Match{RPC: "MULTI_GET"}, 1, fakekv.Action{Disconnect: true})
		require.Equal(t, []string{"b", "a"}, sortKeysOf(t, scanner))
	})
}

func TestReverseScanNeedsAHashKey(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o := client.ScanOptions{Reverse: true}
		require.ErrorIs(t, errOf(s.tab.Scan(nil, client.Range{}, o).Next(t.Context())), client.ErrInvalidArgument)
		err := errOf(must(s.tab.UnorderedScanners(t.Context(), 1, o))[0].Next(t.Context()))
		require.ErrorIs(t, err, client.ErrInvalidArgument)
		require.ErrorContains(t, err, "one hash key")
	})
}
