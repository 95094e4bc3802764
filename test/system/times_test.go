package system

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

// timeScene has the table readings, in which the filter afterTen selects other records as text than as instants.
type timeScene struct {
	scene
	table *client.Table
}

const (
	afterTen             = `at >= "2031-03-02T10:00:00Z"`
	asInstants           = "bcde"
	readingsOfTheHashKey = "abcde"
)

var (
	readingsKey  = []byte("sensor")
	readingTimes = []string{
		"2031-03-02T11:00:00+02:00", "2031-03-02 10:00:00", "2031-03-02T10:30:00Z", "2031-03-02T06:30:00-05:00",
		"2031-03-03T00:00:00Z",
	}
)

func (s timeScene) storeReadings() {
	for i, at := range readingTimes {
		value := fmt.Appendf(nil, `{"at":%q}`, at)
		require.NoError(s.t, s.table.Set(s.t.Context(), readingsKey, []byte(readingsOfTheHashKey[i:i+1]), value))
	}
}

// web sends a request about the table, and returns the status and the body.
func (s timeScene) web(route string, members map[string]any) (int, string) {
	web := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return s.Dial(ctx, addr) },
	}}
	body, err := json.Marshal(members)
	require.NoError(s.t, err)
	url := "http://" + s.Addr(s.front()) + "/api/v1/tables/readings/" + route
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, url, strings.NewReader(string(body)))
	require.NoError(s.t, err)
	reply, err := web.Do(request)
	require.NoError(s.t, err)
	defer reply.Body.Close()
	body, err = io.ReadAll(reply.Body)
	require.NoError(s.t, err)
	return reply.StatusCode, string(body)
}

// keysWhere returns the sort keys for which holds returns true.
func keysWhere(holds func(sortKey string) bool) (keys string) {
	for sortKey := range strings.SplitSeq(readingsOfTheHashKey, "") {
		if holds(sortKey) {
			keys += sortKey
		}
	}
	return keys
}

func (s timeScene) scanner(o client.ScanOptions) *client.Scanner {
	scanner, err := s.table.Scan(readingsKey, client.Range{}, o).Where(afterTen)
	require.NoError(s.t, err)
	return scanner
}

func (s timeScene) scanned(scanner *client.Scanner, err error) (keys string) {
	require.NoError(s.t, err)
	for row, err := range scanner.Rows(s.t.Context()) {
		require.NoError(s.t, err)
		keys += string(row.SortKey)
	}
	return keys
}

func (s timeScene) queried(q client.Query) (keys string) {
	for match, err := range s.table.QueryAll(s.t.Context(), q) {
		require.NoError(s.t, err)
		keys += string(match.SortKey)
	}
	return keys
}

func (s timeScene) requireReadsSelect(want string) {
	ten := time.Date(2031, 3, 2, 10, 0, 0, 0, time.UTC)
	got := s.queried(client.Query{Where: "at >= ?", Args: []any{ten}, Index: "by_at"})
	assert.ElementsMatch(s.t, []byte(want), []byte(got))
	assert.Equal(s.t, want, s.scanned(s.scanner(client.ScanOptions{}), nil))
	_, listed := s.web("query", map[string]any{"where": afterTen})
	printed, errs, status := s.Shell(s.t.Context(), "query", "readings", "--where", afterTen, "-o", "json")
	require.Zero(s.t, status, errs)
	assert.NotContains(s.t, printed+errs, "time-format")
	for _, text := range []string{listed, printed} {
		text = strings.ReplaceAll(strings.Join(strings.Fields(text), ""), `{"utf8":`, "")
		assert.Equal(s.t, want, keysWhere(func(k string) bool { return strings.Contains(text, `"sort_key":"`+k) }), text)
	}
}

func (s timeScene) requireWritesSelect(want string) {
	ctx := s.t.Context()
	overHTTP := func(route string, members map[string]any) bool {
		status, _ := s.web(route, members)
		return status < http.StatusMultipleChoices
	}
	for name, holds := range map[string]func(string) bool{
		"Update": func(k string) bool {
			_, err := s.table.Update(ctx, readingsKey, []byte(k), client.Update{Set: "n = 1", If: afterTen})
			return err == nil
		},
		"Transaction": func(k string) bool {
			_, err := s.table.Transaction().If(readingsKey, client.Matches([]byte(k), afterTen)).
				Then(readingsKey, client.UpdateMutation([]byte(k), "n = 2")).Commit(ctx)
			return err == nil
		},
		"HTTP update": func(k string) bool {
			members := map[string]any{"hash_key": "sensor", "sort_key": k, "set": "n = 3", "if": afterTen}
			return overHTTP("record/update", members)
		},
		"HTTP transaction": func(k string) bool {
			return overHTTP("transaction", map[string]any{
				"conditions": []any{map[string]any{"hash_key": "sensor", "sort_key": k, "where": afterTen}},
				"operations": []any{map[string]any{"op": "update", "hash_key": "sensor", "sort_key": k, "set": "n = 4"}},
			})
		},
	} {
		assert.Equal(s.t, want, keysWhere(holds), name)
	}
	_, err := s.table.UpdateWhere(ctx, client.Query{Where: afterTen}, client.Update{Set: "n = 5"}, client.BulkOptions{})
	require.NoError(s.t, err)
	assert.Equal(s.t, want, s.queried(client.Query{HashKey: readingsKey, Where: "n = 5"}))
	assert.True(s.t, overHTTP("query/update", map[string]any{"where": afterTen, "set": "n = 6"}))
	assert.Equal(s.t, want, s.queried(client.Query{HashKey: readingsKey, Where: "n = 6"}))
}

func (s timeScene) requireFeedSelects(want string) {
	changes, err := s.table.Changes(s.t.Context(), client.ChangesOptions{Filter: afterTen})
	require.NoError(s.t, err)
	s.storeReadings()
	var got string
	for !strings.HasSuffix(got, "e") {
		change, err := changes.Next()
		require.NoError(s.t, err)
		got += string(change.SortKey)
	}
	assert.Equal(s.t, want, got)
	require.NoError(s.t, changes.Close())
}

func TestEveryInterfaceComparesInstants(t *testing.T) {
	run(t, func(t *testing.T, base scene) {
		ctx := t.Context()
		base.shell("table create readings --shards 2")
		base.shell("envs set changes.keep 3600 --table readings")
		base.shell("index create readings by_at at")
		s := timeScene{base, base.Connect().Table("readings")}
		s.requireFeedSelects(asInstants)
		s.requireReadsSelect(asInstants)
		s.requireWritesSelect(asInstants)
		assert.Equal(t, "e", s.queried(client.Query{FirstPerHashKey: true, Reverse: true}))
		assert.Equal(t, "edcb", s.queried(client.Query{Where: afterTen, OrderBy: []string{"at desc"}}))

		s.shell("index create readings by_time time(at)")
		assert.Equal(t, "abcde", s.queried(client.Query{Index: "by_time"}))
		assert.Contains(t, s.shell("query readings --first_per_hash_key --reverse"), readingTimes[4])
		_, newest := s.web("query/count", map[string]any{"first_per_hash_key": true})
		assert.Contains(t, newest, `"count":1`)
		assert.Contains(t, s.shell("select time(at,'hour'), count(*) from readings group by 1 -o csv"),
			"2031-03-02T10:00:00.000000000Z,2")
		_, err := s.table.DeleteWhere(ctx, client.Query{Where: afterTen, FirstPerHashKey: true}, client.BulkOptions{})
		require.ErrorIs(t, err, client.ErrInvalidArgument)
	})
}

func TestReplicasNarrowTimeBoundsWhileTheIndexIsInUTC(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		ctx := t.Context()
		s.shell("table create readings --shards 2")
		s.shell("index create readings by_at at")
		readings := s.Connect().Table("readings")
		for hour := range 20 {
			value := fmt.Appendf(nil, `{"at":"2031-03-02T%02d:00:00Z"}`, hour)
			require.NoError(t, readings.Set(ctx, fmt.Append(nil, hour), nil, value))
		}
		q := client.Query{Where: `at >= "2031-03-02T18:00:00Z"`}
		s.Eventually("the replicas have scanned the index", func() error {
			page, err := readings.Query(ctx, q)
			require.NoError(t, err)
			require.Len(t, page.Records, 2)
			if page.Examined > 2 {
				return fmt.Errorf("%d entries were examined", page.Examined)
			}
			return nil
		})
		require.NoError(t, readings.Set(ctx, []byte("west"), nil, []byte(`{"at":"2031-03-02T14:00:00-05:00"}`)))
		count, err := readings.QueryCount(ctx, q)
		require.NoError(t, err)
		require.EqualValues(t, 3, count)
	})
}
