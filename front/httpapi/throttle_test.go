package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestAThrottleOnlySlowsAListing(t *testing.T) {
	skip.IfShort(t)
	s := newSite(t, gatetest.Options{Shards: 4})
	for i := range 8 {
		s.ok("PUT "+inQuery(fmt.Sprint(i), "s"), "v")
	}
	s.Set("replica.read_throttling", "1*reject*0")
	require.Len(t, s.keys("records?limit=100"), 8)
	require.Zero(t, s.Throttled(), "a page counts once")
	s.Set("replica.read_throttling", "6*reject*0")
	require.Len(t, s.keys("records?limit=1"), 8)
}

func TestScansUnderAQuotaOnBytesAreAdmittedWhereTheyRead(t *testing.T) {
	const users = `{
		"roles": {"metered": {"quota": {"bytes": 1000000000}}},
		"users": {"fay": {"grants": [{"role": "reader", "tables": "t"}, {"role": "metered", "tables": "t"}]}}}`
	envs := map[string]string{"replica.read_throttling": "1M*reject*0"}
	s := newSite(t, gatetest.Options{Shards: 4, Rules: users, Envs: envs})
	s.as("root").ok("PUT records/a/b", "v")
	admittedAt := func(user string) (slot uint32) {
		r := &request{Handler: s.handler, who: gatetest.User(user), table: gatetest.TableName}
		r.http = httptest.NewRequest(http.MethodGet, "/", nil)
		require.NoError(t, r.onOneTable(t.Context(), func(d *route.Description) error {
			table := r.shared().NewShardReader(d, &gateway.Selection{}).QueryTable()
			ask := table.Ask
			table.ServerOf = nil // as if each shard had a server of its own
			table.Ask = func(ctx context.Context, q *kv.Select) (query.Answer, error) {
				if q.Turn == kv.TurnFirst {
					slot = q.Slots.From
				}
				return ask(ctx, q)
			}
			run, err := query.New(table, query.Query{Scan: true, Limit: 10})
			require.NoError(t, err)
			_, _, err = run.Page(t.Context())
			return err
		}))
		return slot
	}
	s.Await("the throttle", func() bool { return admittedAt("root") != 0 })
	var ofRoot uint32
	for range 4 {
		require.Zero(t, admittedAt("fay"))
		ofRoot = max(ofRoot, admittedAt("root"))
	}
	require.NotZero(t, ofRoot, "the scans of other users still take turns")
}
