package client_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
)

// putMinutes stores six records under the hash key "h", whose times are 0 to 5 minutes old.
func (s *sim) putMinutes() {
	for i := range 6 {
		at := time.Now().Add(-time.Duration(i) * time.Minute).Format(time.RFC3339Nano)
		s.Put("temp", b("h"), b(fmt.Sprint(i)), fmt.Appendf(nil, `{"at":%q,"n":0}`, at))
	}
}

const lastMinutes = "at > now() - 3m30s"

func TestNowIsFixedForAllPagesOfAQuery(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putMinutes()
		q := client.Query{HashKey: b("h"), Where: lastMinutes, Limit: 2}
		q.Cursor = must(s.tab.Query(t.Context(), q)).Cursor
		time.Sleep(time.Hour)
		q.Limit = 0
		require.Len(t, must(s.tab.Query(t.Context(), q)).Records, 2)
		require.Empty(t, must(s.tab.Query(t.Context(), client.Query{HashKey: b("h"), Where: lastMinutes})).Records)
	})
}

func TestAPageTokenCannotMoveNow(t *testing.T) {
	number, now := int64(7)<<32, time.Now().UnixNano()
	origin := query.OriginOf(number, now)
	require.True(t, origin.Admits(number))
	require.False(t, query.Origin{Table: origin.Table, Now: now - 1}.Admits(number))
	require.False(t, query.Origin{Now: now}.Admits(number))
}

func TestNowIsFixedForAScan(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putMinutes()
		scan := func() *client.Scanner {
			return must(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{SameWhere: true}).Where(lastMinutes))
		}
		first := scan()
		must(first.Next(t.Context()))
		cursor, token := first.Cursor(), first.PageToken()
		time.Sleep(time.Hour)
		for _, rest := range []*client.Scanner{
			first, must(s.tab.ResumeScan(cursor)), must(scan().Resume(cursor)), must(scan().ContinueAt(token)),
			must(must(s.tab.ResumeScan(cursor)).Where(lastMinutes)),
		} {
			require.Equal(t, []string{"1", "2", "3"}, sortKeysOf(t, rest))
		}
		require.Empty(t, sortKeysOf(t, scan()))
	})
}

func TestNowIsFixedForAResumedChange(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putMinutes()
		q, u := client.Query{HashKey: b("h"), Where: lastMinutes}, client.Update{Set: "n += 1"}
		stop := func(client.BulkResult) error { return errors.New("stopped") }
		r, err := s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{Batch: 1, Progress: stop})
		require.ErrorContains(t, err, "stopped")
		time.Sleep(time.Hour)
		q.Cursor = r.Resume
		must(s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{}))
		require.EqualValues(t, 4, must(s.tab.QueryCount(t.Context(), client.Query{HashKey: b("h"), Where: "n = 1"})))
	})
}

func TestNowInAConditionIsTheTimeOfTheWrite(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		lease := client.Update{Set: "until = now() + 30s", If: "not until > now()", Create: true}
		must(s.tab.Update(t.Context(), b("h"), b("lease"), lease))
		_, err := s.tab.Update(t.Context(), b("h"), b("lease"), lease)
		require.ErrorIs(t, err, client.ErrConditionFailed)
		time.Sleep(time.Minute)
		must(s.tab.Update(t.Context(), b("h"), b("lease"), lease))
	})
}

func TestAStoredFilterKeepsItsResults(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for sortKey, at := range map[string]string{"a": "", "b": "2019-01-15", "c": "2031-03-25"} {
			s.Put("temp", b("h"), b(sortKey), fmt.Appendf(nil, `{"at":%q}`, at))
		}
		for _, o := range []client.ScanOptions{{}, {Reverse: true, NoValue: true}} {
			cursor := must(s.tab.Scan(b("h"), client.Range{}, o).Where(`at < "2025-01-01"`)).Cursor()
			require.Equal(t, []string{"b"}, sortKeysOf(t, must(s.tab.ResumeScan(cursor))))

			// Release 1.4.0 wrote the same cursor without this member.
			content := strings.Replace(string(must(base64.RawURLEncoding.DecodeString(string(cursor)))), `,"Terms":true`, "", 1)
			old := must(s.tab.ResumeScan(client.Cursor(base64.RawURLEncoding.EncodeToString(b(content)))))
			require.ElementsMatch(t, []string{"a", "b"}, sortKeysOf(t, must(s.tab.ResumeScan(old.Cursor()))))
		}
	})
}

func TestAFailedUpdateNamesItsField(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		const doc, actions = `{"price":7,"qty":3,"total":10}`, "gross = price * qty + fee remove price, qty"
		s.Put("temp", b("h"), b("s"), b(doc))
		_, alone := s.tab.Update(t.Context(), b("h"), b("s"), client.Update{Set: actions})
		_, inTransaction := s.tab.Transaction().Then(b("h"), client.UpdateMutation(b("s"), actions)).Commit(t.Context())
		r, byFilter := s.tab.UpdateWhere(t.Context(), client.Query{HashKey: b("h"), Where: "qty > 0"},
			client.Update{Set: actions}, client.BulkOptions{})
		require.EqualValues(t, 1, r.Failed)
		for _, err := range []error{alone, inTransaction, byFilter} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
			require.ErrorContains(t, err, "the field fee is missing or null; to use a default, write if_not_exists(fee")
		}
		require.Equal(t, doc, string(must(s.tab.Get(t.Context(), b("h"), b("s")))))
	})
}

func TestATermInAWriteNeedsTheFinalizedUpgrade(t *testing.T) {
	defer func(former int32) { version.Level = former }(version.Level)
	version.Level = release.Minimum
	simulate(t, func(t *testing.T, s *sim) {
		s.Put("temp", b("h"), b("s"), b(`{"n":1.5,"at":"2031-03-02"}`))
		_, err := s.tab.Update(t.Context(), b("h"), b("s"), client.Update{Set: "n = round(n)"})
		require.ErrorIs(t, err, client.ErrNotSupported)
		require.ErrorContains(t, err, "cluster finalize")
		must(s.tab.Update(t.Context(), b("h"), b("s"), client.Update{Set: "n = n * 2", If: `at > "2031-01-01"`}))
	})
}
