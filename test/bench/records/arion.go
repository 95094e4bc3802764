//go:build linux

package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/rig"
)

const tableName = "bench"

// newArion declares a server of the build under test.
func (c *contest) newArion(name, dataSet string, replicas, shards int) *server {
	s := c.newServer(name, dataSet, c.arion(c.Arion, replicas, shards))
	s.underTest = true
	return s
}

// arion launches a cluster with the table to measure, and any others.
func (c *contest) arion(binary string, replicas, shards int, others ...rig.Table) launcher {
	return func(ctx context.Context, s *server) (err error) {
		o := rig.Options{Arion: binary, Replicas: replicas, Memory: fmt.Sprint(c.memoryMB, "MB")}
		if s.fresh {
			// In strict order, each write of a Redis pipeline waits for the sync of the previous write.
			envs := map[string]string{setting.RedisDatabase: "0", setting.RedisPipelines: "key_by_key"}
			o.Tables = []rig.Table{{Name: tableName, Shards: shards, Envs: envs}}
			o.Tables = append(o.Tables, others...)
		}
		if s.Cluster, err = s.lab.Start(ctx, o); err != nil {
			return err
		}
		if _, _, err := s.Shell(ctx, "cluster", "settings", "shard_writes", 0, "--yes"); err != nil { // the load must not split the shards
			return err
		}
		s.table, err = s.openTable(ctx)
		return err
	}
}

// openTable opens the table with a new Go client, which has connections of its own.
func (s *server) openTable(ctx context.Context) (*client.Table, error) {
	c, err := client.Open(ctx, []string{s.Meta})
	if err != nil {
		return nil, err
	}
	s.onClose(c.Close)
	table := c.Table(tableName)
	return table, eventually(ctx, func() error {
		_, err := table.Exist(ctx, feedPrefix, nil)
		return err
	})
}

// setRows loads a batch. A load at full speed may find the server busy.
func setRows(ctx context.Context, table *client.Table, rows []client.Row) error {
	return eventually(ctx, func() error {
		_, err := table.SetRows(ctx, rows)
		return err
	})
}

// arionFeeds calls through the Go client.
type arionFeeds struct{ table *client.Table }

func connectArionFeeds(ctx context.Context, s *server) (feedClient, error) {
	table, err := s.openTable(ctx)
	return arionFeeds{table}, err
}

func connectSharedFeeds(_ context.Context, s *server) (feedClient, error) {
	return arionFeeds{s.table}, nil
}

var arionRanges = [...]client.RangeOptions{
	opFirst:  {MultiGetOptions: client.MultiGetOptions{MaxCount: pageRecords}},
	opNewest: {MultiGetOptions: client.MultiGetOptions{MaxCount: pageRecords}, Reverse: true},
	opWhole:  {},
}

func (a arionFeeds) read(ctx context.Context, r *reading) error {
	if r.op == opGet {
		value, err := a.table.Get(ctx, r.hashKey, r.sortKey)
		r.add(r.sortKey, value)
		return err
	}
	found, err := a.table.MultiGetRange(ctx, r.hashKey, arionRanges[r.op])
	for _, record := range found.Records {
		r.add(record.SortKey, record.Value)
	}
	return err
}

func (a arionFeeds) count(ctx context.Context, hashKey []byte) (int64, error) {
	return a.table.SortKeyCount(ctx, hashKey)
}

func (a arionFeeds) put(ctx context.Context, hashKey, sortKey, value []byte) error {
	return a.table.Set(ctx, hashKey, sortKey, value)
}

func (a arionFeeds) load(ctx context.Context, rows []client.Row) error {
	return setRows(ctx, a.table, rows)
}

// arionOrders adds the calls on documents.
type arionOrders struct {
	arionFeeds
	admin *admin.Admin
}

func connectArionOrders(ctx context.Context, s *server) (ordersClient, error) {
	table, err := s.openTable(ctx)
	return arionOrders{arionFeeds{table}, s.Admin}, err
}

func connectSharedOrders(_ context.Context, s *server) (ordersClient, error) {
	return arionOrders{arionFeeds{s.table}, s.Admin}, nil
}

var byStatus = admin.Index{Name: "by_status", Paths: []string{"status", "placed_at"}}

func (a arionOrders) get(ctx context.Context, hashKey, sortKey []byte, visit visitor) error {
	value, err := a.table.Get(ctx, hashKey, sortKey)
	visit(sortKey, value)
	return err
}

func (a arionOrders) update(ctx context.Context, hashKey, sortKey []byte, field, text string) error {
	_, err := a.table.Update(ctx, hashKey, sortKey, client.Update{Set: field + " = ?", Args: []any{text}})
	return err
}

func (a arionOrders) newestOpen(ctx context.Context, until int, visit visitor) error {
	page, err := a.table.Query(ctx, client.Query{Index: byStatus.Name, Where: `status = "open" and placed_at <= ?`, Args: []any{until}, Reverse: true, Limit: queryOrders})
	for _, match := range page.Records {
		visit(match.SortKey, match.Value)
	}
	return err
}

func (a arionOrders) countOpen(ctx context.Context, from, before int) (int64, error) {
	const where = `status = "open" and placed_at >= ? and placed_at < ?`
	return a.table.QueryCount(ctx, client.Query{Index: byStatus.Name, Where: where, Args: []any{from, before}})
}

func (a arionOrders) oldestQueued(ctx context.Context, visit visitor) error {
	page, err := a.table.Query(ctx, client.Query{Index: byStatus.Name, Where: `status = "queued"`, Limit: 1})
	for _, match := range page.Records {
		visit(match.SortKey, match.Value)
	}
	return err
}

func (a arionOrders) withTotal(ctx context.Context, total int, visit visitor) error {
	for match, err := range a.table.QueryAll(ctx, client.Query{Where: "total = ?", Args: []any{total}, Scan: true}) {
		if err != nil {
			return err
		}
		visit(match.SortKey, match.Value)
	}
	return nil
}

func (a arionOrders) placedAt(ctx context.Context, when int, visit visitor) error {
	page, err := a.table.Query(ctx, client.Query{Where: "placed_at = ?", Args: []any{when}, Scan: true})
	for _, match := range page.Records {
		visit(match.SortKey, match.Value)
	}
	return err
}

func (a arionOrders) countWithTotal(ctx context.Context, total int) (int64, error) {
	return a.table.QueryCount(ctx, client.Query{Where: "total = ?", Args: []any{total}, Scan: true})
}

func (a arionOrders) sumOfTotals(ctx context.Context) (int64, error) {
	result, err := a.table.Aggregate(ctx, client.Query{Aggregates: []string{"sum(total)"}, Scan: true})
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(result.Rows[0].Values[0]), 10, 64)
}

func (a arionOrders) setIndex(ctx context.Context, wanted bool) error {
	if wanted {
		return a.admin.CreateIndex(ctx, tableName, byStatus)
	}
	switch err := a.admin.DropIndex(ctx, tableName, byStatus.Name); {
	case errors.Is(err, client.ErrNoIndex):
		return nil
	case err != nil:
		return err
	}
	return rig.Sleep(ctx, 2*time.Second) // the servers fetch their settings once a second
}
