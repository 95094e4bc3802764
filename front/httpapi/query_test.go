package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/replica/table"
	"github.com/arionkv/arion/test/gatetest"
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
	for _, bad := range []string{"where=", "args=[1]", "where=a=?&args=1", "where=a=?", "hash_key=", "cursor=x", "limit=0"} {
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
	r := &request{Handler: s.handler, http: new(http.Request), who: gatetest.User(""), table: gatetest.TableName, params: params{"scan": "true"}}
	run, err := r.prepareQuery(t.Context(), query.Query{})
	require.NoError(t, err)
	s.Change(func(c *arion.TableConfig) { c.Name = "former" })
	_, err = run.Count(t.Context())
	f, _ := errors.AsType[failure](err)
	require.Equal(t, errTableReplaced.Code, f.Code)
	require.Contains(t, f.Message, "another table has taken its place")
}
