package httpapi

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/replica/table"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func withParams(request string, pairs ...string) string {
	values := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		values.Set(pairs[i], pairs[i+1])
	}
	return request + "?" + values.Encode()
}

func TestQueriesAndUpdates(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 2, Envs: map[string]string{
		setting.RecordIndexesName: `[{"name":"by_status","paths":["status","total"]}]`, setting.KeepChanges: "3600",
	}})
	for i := range 6 {
		s.ok(fmt.Sprintf("PUT records/c%d/order", i), fmt.Sprintf(`{"status":"open","total":%d}`, i))
	}
	pay := withParams("POST records/c4/order/update", "set", "status = ?", "args", `["paid"]`, "if", "status = ?", "if_args", `["open"]`)
	s.ok(pay, "")
	s.fails(errPrecondition, pay, "")
	s.fails(errNoRecord, withParams("POST records/c9/order/update", "set", "a = 1"), "")
	s.fails(errNotUpdated, withParams("POST records/c4/order/update", "set", "status += 1"), "")
	s.fails(errInvalid, "POST records/c4/order/update", "")
	raise := `{"conditions":[{"hash_key":"c4","sort_key":"order","where":"total = ?","args":[%d]}],
		"operations":[{"op":"update","hash_key":"c0","sort_key":"order","set":"%s += ?","args":[3.5]}]}`
	s.fails(errPrecondition, "POST transaction", fmt.Sprintf(raise, 5, "total"))
	s.fails(errNotUpdated, "POST transaction", fmt.Sprintf(raise, 4, "status"))
	s.ok("POST transaction", fmt.Sprintf(raise, 4, "total"))

	s.Await("the index is built", func() bool { return decoded[countJSON](t, s.do("GET query/count?index=by_status", "")).Count == 6 })
	found := ""
	for cursor, more := "", true; more; more = cursor != "" {
		p := decoded[page](t, s.ok(withParams("GET query", "where", "status = ? and total > ?", "args", `["open",2]`,
			"reverse", "true", "limit", "2", "fields", "total", "cursor", cursor), ""))
		for _, r := range p.Records {
			found += *r.HashKey + *r.Value
		}
		cursor = p.Cursor
	}
	require.Equal(t, `c5{"total":5}c0{"total":3.5}c3{"total":3}`, found)
	require.Equal(t, 2, decoded[countJSON](t, s.ok(withParams("GET query/count", "where", "total < 3", "scan", "true"), "")).Count)
	s.fails(errNoIndex, withParams("GET query", "where", "total < 3"), "")
	for _, bad := range []string{"where=", "args=[1]", "where=a=?&args=1", "where=a=?", "fields=", "cursor=x", "limit=0"} {
		s.fails(errInvalid, "GET query?scan&"+bad, "")
	}
	changes := decoded[struct{ Changes []changeJSON }](t, s.ok(withParams("POST changes", "start", "oldest", "where", `status = "paid"`), ""))
	require.Len(t, changes.Changes, 1)
}

// successor lists another table under the name of the node's.
type successor struct{ *gatetest.Links }

func (successor) Tables() ([]*route.Description, error) {
	t, err := table.New(&arion.TableConfig{TableID: gatetest.Table + 1, Name: gatetest.TableName, PartitionCount: 1})
	return []*route.Description{t}, err
}

func TestQueryStaysWithItsTableDuringASwap(t *testing.T) {
	s := newSite(t, gatetest.Options{Peers: successor{gatetest.NewLinks(t)}, Patience: 100 * time.Millisecond})
	r := &request{Handler: s.handler, http: new(http.Request), who: gatetest.User(""), table: gatetest.TableName}
	var tables []int32
	all := &selection{gateway.Selection{Query: query.Query{Scan: true}}}
	err := r.read(t.Context(), all, func(run *query.Run, shards *gateway.ShardReader) error {
		tables = append(tables, shards.TableID)
		if len(tables) > 1 {
			return nil
		}
		s.Change(func(c *arion.TableConfig) { c.Name = "former" })
		_, err := run.Count(t.Context())
		require.ErrorIs(t, err, gateway.TableReplaced)
		return err
	})
	require.NoError(t, err)
	require.Equal(t, []int32{gatetest.Table, gatetest.Table + 1}, tables, "it starts over")
}

// numbered returns a site with an index on n, and the records 0 to count-1.
func numbered(t *testing.T, count int, padding string) *site {
	indexes := map[string]string{setting.RecordIndexesName: `[{"name":"by_n","paths":["n"]}]`}
	s := newSite(t, gatetest.Options{Shards: 8, Envs: indexes})
	for n := range count {
		s.ok(fmt.Sprintf("PUT records/h%d/s", n), fmt.Sprintf(`{"n":%d,"a,b":%d,"text":"%s"}`, n, n%2, padding))
	}
	s.Await("the index is built", func() bool { return s.do("GET query/count?index=by_n", "").status == http.StatusOK })
	return s
}

func TestOrderAggregatesAndExplanation(t *testing.T) {
	s := numbered(t, 6, "")
	p := decoded[page](t, s.ok("POST query?documents", `{"where": "n > ?", "args": [3], "order_by": ["n desc"],
		"fields": ["n", "$value['a,b']"]}`))
	require.JSONEq(t, `{"n":5,"a,b":1}`, string(p.Records[0].Document))
	require.Equal(t, workJSON{Index: "by_n", Examined: new(int64(2))}, p.workJSON)
	require.JSONEq(t, `{"examined": 6, "groups": [{"keys": [1], "values": [9, null], "skipped": [0, 3]}]}`,
		s.ok("POST query/aggregate", `{"scan": true, "group_by": ["$value['a,b']"], "aggregates": ["sum(n)", "sum(text)"],
			"order_by": ["sum(n) desc"], "limit": 1}`).body)
	require.JSONEq(t, `{"examined": 6, "groups": [{"keys": [10], "values": [25], "skipped": [0]}]}`,
		s.ok("POST query/aggregate", `{"scan": true, "group_by": ["n * 2"], "aggregates": ["sum(n * n)"],
			"having": "max(n) > ?", "having_args": [4]}`).body)
	s.fails(errInvalid, "POST query/aggregate", `{"scan": true, "aggregates": ["sum(n)"], "having": ""}`)
	s.fails(errInvalid, "POST query/aggregate", `{"scan": true}`)
	e := decoded[explanationJSON](t, s.ok("POST query/explain", `{"where": "n = 1"}`))
	require.Equal(t, "by_n", e.Index)
	require.Equal(t, 8, e.Shards)
}

func TestChangesByFilter(t *testing.T) {
	s := numbered(t, 6, "")
	for range 2 {
		a := s.ok("POST query/update", `{"where": "n >= 4", "set": "n += ?", "set_args": [10]}`, idempotencyHeader, "k")
		require.Equal(t, tallyJSON{Matched: 2, Changed: 2, Index: "by_n"}, decoded[tallyJSON](t, a))
	}
	require.Contains(t, s.ok("GET records/h5/s", "").body, `"n":15`)
	a := s.do("POST query/update", `{"where": "n = 0", "set": "text += 1"}`)
	require.Equal(t, http.StatusMultiStatus, a.status)
	require.Contains(t, decoded[tallyJSON](t, a).Error, `"h0"`)
	for _, body := range []string{"", `{"scan": true}`, `{"where": "n > 0", "hash_key_prefix": ""}`, `{"where": null}`} {
		s.fails(errInvalid, "POST query/delete", body)
	}
	s.fails(errInvalid, "POST query/update", `{"where": "n > 0"}`)
	s.fails(errInvalid, "POST query/delete", `{"where": "n > 0", "limit": 1}`, idempotencyHeader, "k")
	dry := decoded[tallyJSON](t, s.ok("POST query/delete", `{"where": "n < 3", "dry_run": true}`))
	require.Equal(t, tallyJSON{Matched: 3, Index: "by_n"}, dry)
	s.ok("POST query/delete", `{"where": "n < 3", "hash_key_suffix": "1"}`)
	require.Equal(t, []string{"h0/s", "h2/s"}, s.keys("query?where=n<3"))
}

func TestResumeChangesOnlyTheFailedRecords(t *testing.T) {
	s := numbered(t, 6, "")
	s.ok("PUT records/h2/s", `{"n":2,"m":"text"}`)
	first := decoded[tallyJSON](t, s.do("POST query/update", `{"where": "n >= 0", "set": "m += 1"}`))
	require.Equal(t, []int64{5, 1}, []int64{first.Changed, first.Failed})
	require.Empty(t, first.Cursor, "a client that follows cursors must come to an end")
	a := s.ok("POST query/update", `{"where": "n >= 0", "set": "m = 1", "cursor": "`+first.Resume+`"}`)
	require.Equal(t, tallyJSON{Matched: 1, Changed: 1}, decoded[tallyJSON](t, a))
	require.Len(t, s.keys("query?scan=true&where=m=1"), 6)
	s.fails(errInvalid, "POST query/delete", `{"where": "n >= 0", "cursor": "`+first.Resume+`"}`)
}

func TestTooManyFieldsNameALimit(t *testing.T) {
	s := numbered(t, 1, "")
	for n, want := range map[int]string{100: "100 paths exceed", 2000: "2000 paths exceed", 50_000: "longer than"} {
		body := `{"scan": true, "fields": ["a"` + strings.Repeat(`,"a"`, n-1) + `]}`
		require.Contains(t, s.do("POST query", body).body, want)
	}
}

func TestPagesGetShorterWhenMemoryIsShort(t *testing.T) {
	skip.IfShort(t)
	s := numbered(t, 10, strings.Repeat("x", 900<<10))
	const free = 8 << 20
	require.NoError(t, s.handler.memory.Acquire(t.Context(), s.handler.maxBytes-free))
	var callers sync.WaitGroup
	for _, limit := range []string{"1", "1000", "1000", "1000"} {
		callers.Go(func() { require.Len(t, s.keys("query?index=by_n&limit="+limit), 10) })
	}
	callers.Wait()
	s.Await("all memory is given back", func() bool { return s.handler.memory.TryAcquire(free) })
}

func TestAFirstPageIsNewWorkAndCountsOnce(t *testing.T) {
	s := numbered(t, 8, "")
	s.Set("replica.read_throttling", "1*reject*0")
	require.Len(t, s.keys("query?index=by_n"), 8)
	require.Zero(t, s.Throttled())
	s.Await("a query is rejected", func() bool { return s.do("GET query?index=by_n", "").status == errUnavailable.Status })
}
