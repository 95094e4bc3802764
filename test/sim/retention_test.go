package sim

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

func TestComputedUpdateIsAppliedOnceThroughAFailover(t *testing.T) {
	onStage(t, cluster.Options{Metas: 1, Replicas: 3}, func(t *testing.T, s *stage) {
		expires := time.Now().Add(time.Hour).Truncate(time.Second)
		put := client.PutUntilMutation(aSortKey, []byte(`{"n":3}`), expires)
		_, err := s.table.Txn(aHashKey).Then(put).Commit(t.Context())
		require.NoError(t, err)
		finish := interrupted(t.Context(), s.Cluster, "t", func(ctx context.Context, t *client.Table) error {
			r, err := t.Update(ctx, aHashKey, aSortKey, client.Update{Set: "n *= n, $expires += 1h", Return: true})
			return holds(string(r.Value) == `{"n":9}`, err)
		})
		s.Kill(s.leader())
		require.NoError(t, finish())
		r, err := s.table.GetRecord(t.Context(), aHashKey, aSortKey)
		require.NoError(t, err)
		require.JSONEq(t, `{"n":9}`, string(r.Value))
		require.WithinDuration(t, expires.Add(time.Hour), r.Expires, 0)
	})
}

func TestInterruptedRenameCanBeRepeatedBesideWriters(t *testing.T) {
	const records = 40
	onStage(t, cluster.Options{Metas: 1, Replicas: 3}, func(t *testing.T, s *stage) {
		ctx := t.Context()
		for i := range records {
			require.NoError(t, s.table.Set(ctx, aHashKey, fmt.Append(nil, i), fmt.Appendf(nil, `{"a":%d}`, i)))
		}
		rounds := 0
		// The writer comes between the read of each batch and the writes of the next.
		write := func(client.BulkResult) error {
			rounds++
			all := client.Query{HashKey: aHashKey, Where: "exists($value)"}
			_, err := s.table.UpdateWhere(ctx, all, client.Update{Set: "n += 1"}, client.BulkOptions{})
			require.NoError(t, err)
			if rounds == 2 {
				return context.Canceled
			}
			return nil
		}
		for _, want := range []error{context.Canceled, nil, nil} {
			_, err := s.table.UpdateWhere(ctx, client.Query{HashKey: aHashKey, Where: "exists($value)"},
				client.Update{Set: "rename a to b"}, client.BulkOptions{Batch: records / 4, Progress: write})
			require.ErrorIs(t, err, want)
		}
		for i := range records {
			value, err := s.table.Get(ctx, aHashKey, fmt.Append(nil, i))
			require.NoError(t, err)
			require.JSONEq(t, fmt.Sprintf(`{"b":%d,"n":%d}`, i, rounds), string(value))
		}
	})
}

// retained describes the records that an index on b finds, in the order of their expiries.
func (x *crossing) retained(at place, where string) (found []string) {
	q := client.Query{Index: "by_b", Where: "b >= 0 and " + where, OrderBy: []string{"$expires"}}
	page, err := at.table().Query(x.briefly(), q)
	x.succeeds(err)
	for _, r := range page.Records {
		found = append(found, fmt.Sprintf("%s %s", r.HashKey, r.Value))
	}
	return found
}

func TestRetentionPassesThroughIndexesFeedsDuplicationsAndRestores(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		at, group := x.from.records, client.ConsumeOptions{Group: "retention"}
		x.here("envs set default_ttl 3600 --table hashes")
		x.here("index create hashes by_b b")
		x.sleep(3 * time.Second) // the archive begins
		x.save()
		copied := x.duplicateTo(at, x.startSite("b", 1, 1))
		x.sleep(reportTime)
		x.succeeds(at.table().CreateGroup(x.briefly(), group.Group, client.StartNow))
		for i, k := range []string{"kept", "longer", "default", "brief", "past"} {
			x.succeeds(at.table().Set(x.ctx, []byte(k), nil, fmt.Appendf(nil, `{"a":%d}`, i)))
		}
		for k, set := range map[string]string{
			"kept": "remove $expires", "longer": "set $expires += 1h", "default": "",
			"brief": "set $expires = min($expires, now() + 2s)", "past": `set $expires = "1999-01-01"`,
		} {
			q := client.Query{HashKey: []byte(k), Where: "exists($expires)"}
			r, err := at.table().UpdateWhere(x.briefly(), q, client.Update{Set: "rename a to b " + set}, client.BulkOptions{})
			x.succeeds(err)
			x.equal("changed records of "+k, 1, int(r.Changed))
		}
		x.sleep(settleTime)
		changes, err := x.consumeAll(at, group)
		x.succeeds(err)
		for _, want := range []string{"expire brief", "delete past"} {
			x.equal(fmt.Sprint(want, " is in ", changes), true, slices.Contains(changes, want))
		}
		for _, p := range []place{at, copied, x.restoreTo(at, time.Now())} {
			x.equal("the permanent records", `[kept {"b":0}]`, fmt.Sprint(x.retained(p, "$expires is null")))
			x.equal("the others", `[default {"b":2} longer {"b":1}]`, fmt.Sprint(x.retained(p, "exists($expires)")))
			q := client.Query{Scan: true, Where: "exists($expires)", Aggregates: []string{"count($expires)"}}
			groups, err := p.table().Aggregate(x.briefly(), q)
			if x.succeeds(err) {
				x.equal("the count of expiries", "2", string(groups.Rows[0].Values[0]))
			}
		}
	})
}

func TestExpiresFollowsADeferredRule(t *testing.T) {
	const fields = 300 // enough for the key's expiry to be changed lazily
	meet(t, realScale, func(x *crossing) {
		at := x.from.records
		x.redis(at, "", hset("large", fields, "v"))
		for _, c := range [][2]string{{"EXPIRE large 1000", "exists($expires)"}, {"PERSIST large", "$expires is null"}} {
			x.redis(at, "", c[0])
			count, err := at.table().QueryCount(x.briefly(), client.Query{HashKey: []byte("large"), Where: c[1]})
			x.succeeds(err)
			x.equal(c[1], fields, int(count))
		}
	})
}
