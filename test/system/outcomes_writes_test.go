package system

// This file has the table of writes for outcomes_test.go, and the data that they change.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/documents"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// notInterrupted has the other methods that take a context.
const notInterrupted = `Aggregate All BatchGet Bins Changes Count Dial Drain Exist Explain
	Find FindAll Get GetRecord GetSortKeys GetWith Groups HTTPGet Identify Info Last Leader MetaServers
	MultiGet MultiGetRange Nearest Next NextPage Now Owner PartitionScanner Partitions Ping Query QueryAll
	QueryCount Rows Scan ScanPartitions Sessions SortKeyCount TTL TransactionOutcome
	ParallelScan ParallelScanPrefix UnorderedScanners Wait ` +
	// These store nothing without a commit.
	`BinTxn.Operate BinTxn.Abort typed.Tx.Update typed.Unique.Claim typed.Unique.Release ` +
	// This runs a handler until it is ended.
	`Consume ConsumeBatches`

// harmlessToRepeat may be retryable half-way: their results name what is done, and doing it again changes nothing.
var harmlessToRepeat = []string{
	"Table.BatchSet", "Table.BatchDel", "Table.SetRows", "Table.BatchDelIf", "Table.DeleteWhere",
	"typed.Table.BatchSet", "typed.Table.DeleteWhere", "admin.CreateIndex",
}

type clientWrite struct {
	name  string // of the type and the method
	args  []any
	store writtenStore
}

type tallied struct {
	N int `json:"n"`
}

func clientWrites() (all []clientWrite) {
	var store writtenStore
	add := func(name string, args ...any) { all = append(all, clientWrite{name, args, store}) }
	h, other := hashKey, []byte("other")
	n, doc := []byte("n"), []byte("doc1")
	seven := []byte("7")
	present := client.Check{SortKey: n, Type: client.ValueExist}
	keys := []client.Key{{HashKey: h, SortKey: n}, {HashKey: other, SortKey: n}}
	records := []client.Record{{SortKey: n, Value: seven}}
	matching, oneByOne := client.Query{HashKey: h, Where: "n >= 0"}, client.BulkOptions{Batch: 1}
	raise := client.Update{Set: "n += 1"}
	filtered := client.Range{Filter: client.Filter{Type: client.MatchPrefix, Pattern: []byte("doc")}}

	store = writtenStore{(*handles).resetRecords, (*handles).dumpRecords}
	add("Table.Set", h, n, seven)
	add("Table.SetTTL", h, n, seven, time.Hour)
	add("Table.Del", h, n)
	add("Table.Incr", h, n, int64(1))
	add("Table.IncrTTL", h, n, int64(1), time.Hour)
	add("Table.Expire", h, n, time.Hour)
	add("Table.Update", h, doc, raise)
	add("Table.MultiSet", h, records)
	add("Table.MultiSetTTL", h, records, time.Hour)
	add("Table.MultiDel", h, [][]byte{n})
	add("Table.CheckAndSet", h, present, client.Put{SortKey: n, Value: seven})
	add("Table.CheckAndMutate", h, present, []client.Mutation{client.DeleteMutation(n)})
	add("Table.CompareExchange", h, n, []byte("1"), seven, time.Hour)
	add("Table.SetRowIfAbsent", client.Row{HashKey: h, SortKey: []byte("new")})
	add("Table.SetRows", []client.Row{{HashKey: h, SortKey: n}, {HashKey: other, SortKey: n}})
	add("Table.BatchSet", []client.Entry{{HashKey: h, SortKey: n}, {HashKey: other, SortKey: n}})
	add("Table.BatchDel", keys)
	add("Table.BatchDelIf", keys, client.HasValue(nil, []byte("1")))
	add("Table.DelRange", h, client.Range{})
	add("Table.ClearRange", h, filtered)
	add("Table.Wipe", client.Wipe{SortKey: n})
	add("Table.DeleteWhere", matching, oneByOne)
	add("Table.UpdateWhere", matching, raise, oneByOne)
	add("Txn.Commit")
	add("Transaction.Commit")
	add("Table.Transact", func(tx *client.Tx) error {
		tx.Incr(h, n, 1)
		tx.Incr(other, n, 1)
		return nil
	})
	add("typed.Table.Set", "h", "doc1", tallied{7})
	add("typed.Table.SetTTL", "h", "doc1", tallied{7}, time.Hour)
	add("typed.Table.MultiSet", "h", map[string]tallied{"doc1": {7}, "doc2": {7}})
	add("typed.Table.MultiSetTTL", "h", map[string]tallied{"doc1": {7}, "doc2": {7}}, time.Hour)
	add("typed.Table.BatchSet", []typed.Entry[tallied]{{HashKey: "h", SortKey: "n"}, {HashKey: "other", SortKey: "n"}})
	add("typed.Table.Del", "h", "doc1")
	add("typed.Table.Incr", "h", "count", int64(1))
	add("typed.Table.IncrTTL", "h", "count", int64(1), time.Hour)
	add("typed.Table.Update", "h", "doc1", func(old tallied, _ bool) (tallied, error) { return tallied{old.N + 1}, nil })
	add("typed.Table.UpdateFields", "h", "doc1", raise)
	add("typed.Table.DeleteWhere", typed.Query{HashKey: new("h"), Where: "n >= 0"}, oneByOne)
	add("typed.Table.UpdateWhere", typed.Query{HashKey: new("h"), Where: "n >= 0"}, raise, oneByOne)
	add("typed.Table.Transact", func(tx typed.Tx[tallied]) error {
		tx.UpdateFields("h", "doc1", "n += 1")
		return nil
	})
	add("documents.Table.Upsert", documents.Document{"new": h})
	add("documents.Table.DeleteFields", documents.Document{"new": h}, "n")
	add("documents.Table.Delete", documents.Document{"new": h})
	add("documents.Table.DropFields", "n", "doc1")
	add("documents.Table.DropPrefixes", "n", "doc")
	add("documents.Table.DropLikeIKV", []string{"n"}, []string{"doc"})
	add("documents.Table.DropAll")

	store = writtenStore{(*handles).resetGroups, (*handles).dumpGroups}
	add("Table.CreateGroup", "new", client.StartNow)
	add("Table.CreateGroupFor", "new", "ada", client.StartNow)
	add("Table.SetGroupOwner", "old", "ada")
	add("Table.ResetGroup", "old", client.StartWithCopy)
	add("Table.DeleteGroup", "old")

	store = writtenStore{(*handles).resetOrdered, (*handles).dumpOrdered}
	add("Ordered.Put", "a", seven)
	add("Ordered.Append", "queue", seven, []uint64{1})
	add("Ordered.Delete", "a")
	add("Ordered.DeleteRange", "a", "z")
	add("Ordered.EndSession")
	add("Session.Lock", "lock", seven)
	add("Session.Close")
	add("Lock.Unlock")
	add("Election.Campaign")

	store = writtenStore{(*handles).resetBins, (*handles).dumpBins}
	copied := client.BinName("set", "ada")
	copied.Bins, copied.Generation = []bins.Op{client.BinAdd("n", 7)}, 1
	add("Bins.Operate", binAda, binRaise, client.BinWrite{})
	add("Bins.Restore", []*client.BinRecord{copied})
	add("Bins.Truncate", "set", time.Time{})
	add("Bins.Transact", raiseBin)
	add("BinTxn.Commit")

	store = writtenStore{(*handles).resetCatalog, (*handles).dumpCatalog}
	add("admin.CreateTable", "new", smallTable("default_ttl", "1d"))
	add("admin.DropTable", "old", admin.DropOptions{Reserve: time.Second})
	add("admin.RenameTable", "old", "new")
	add("admin.SetEnvs", "old", map[string]string{"default_ttl": "2d"})
	add("admin.ReplaceEnv", "old", "default_ttl", "1d", "2d")
	add("admin.DelEnvs", "old", "default_ttl")
	add("admin.CreateIndex", "old", admin.Index{Name: "by_n", Paths: []string{"n"}})
	return all
}

var (
	binAda   = client.BinName("set", "ada")
	binRaise = []bins.Op{client.BinAdd("n", 1)}
)

func raiseBin(tx *client.BinTxn) error {
	_, err := tx.Operate(context.Background(), binAda, binRaise, client.BinWrite{})
	return err
}

func smallTable(envs ...string) admin.CreateOptions {
	o := admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: map[string]string{setting.Shards: "2"}}
	for i := 0; i < len(envs); i += 2 {
		o.Envs[envs[i]] = envs[i+1]
	}
	return o
}

func createTablesForWrites(t *testing.T, c *cluster.Cluster) {
	a := admin.New(c.Connect())
	for name, o := range map[string]admin.CreateOptions{
		"records": smallTable(setting.PrimaryKey, "new", setting.KeepChanges, "3600"),
		"ordered": smallTable(setting.ModelName, "ordered"),
		"bins":    smallTable(setting.ModelName, "bins"),
	} {
		granted(a.CreateTable(t.Context(), name, o))
		require.NoError(t, a.WaitServing(t.Context(), name))
	}
}

// granted is a result that the set-up takes for granted.
func granted[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// writtenStore is the part of a cluster that a write changes.
type writtenStore struct {
	reset func(*handles)
	dump  func(*handles) string
}

// handles belong to one client.
type handles struct {
	t          *testing.T
	ctx        context.Context
	client     *client.Client
	records    *client.Table
	ordered    *client.Ordered
	initial    string // the dump after the last reset
	closers    []func()
	hasSession bool
	running    sync.WaitGroup // functions of client.Async, which may outlast their Wait
}

func openHandles(t *testing.T, c *client.Client) *handles {
	return &handles{
		t: t, ctx: t.Context(), client: c, records: c.Table("records"), ordered: c.Table("ordered").Ordered(),
		initial: "not reset yet",
	}
}

func (h *handles) close() {
	h.running.Wait() // a Bins is for one goroutine at a time
	for _, f := range h.closers {
		f()
	}
	h.client.Close()
}

// receiver returns the value that has the named method, and the arguments that only exist at run time.
func (h *handles) receiver(name string) (receiver any, args []any) {
	raise := client.IncrMutation([]byte("n"), 1)
	switch name {
	case "Txn.Commit":
		return h.records.Txn(hashKey).Then(raise), nil
	case "Transaction.Commit":
		return h.records.Transaction().Then(hashKey, raise).Then([]byte("other"), raise), nil
	case "Lock.Unlock":
		return granted(h.session().Lock(h.ctx, "lock", nil)), nil
	case "Election.Campaign":
		return h.ordered.Election("lock"), []any{h.session(), hashKey}
	case "Ordered.EndSession":
		h.session()
		for info, err := range h.ordered.Sessions(h.ctx) {
			args = []any{granted(info, err)}
		}
		return h.ordered, args
	case "BinTxn.Commit":
		b := h.bins()
		tx := b.Begin(time.Second)
		for errors.Is(raiseBin(tx), client.ErrConflict) { // until the servers have aborted the last one
			require.NoError(h.t, tx.Abort(h.ctx))
			time.Sleep(time.Second)
			tx = b.Begin(time.Second)
		}
		return tx, nil
	}
	kind, _, _ := strings.Cut(name, ".")
	return map[string]func() any{
		"Table":     func() any { return h.records },
		"Ordered":   func() any { return h.ordered },
		"Session":   func() any { return h.session() },
		"Bins":      func() any { return h.bins() },
		"typed":     func() any { return typed.New(h.records, typed.JSON[tallied]()) },
		"documents": func() any { return granted(documents.Open(h.ctx, h.client, "records")) },
		"admin":     func() any { return admin.New(h.client) },
	}[kind](), nil
}

// orderedKeys lie in both partitions.
var orderedKeys = []string{"a", "b", "c", "d"}

func (h *handles) session() *client.Session {
	s := granted(h.ordered.Session("test", 5*time.Minute))
	h.closers = append(h.closers, s.Abandon)
	h.hasSession = true
	for _, k := range orderedKeys {
		granted(h.ordered.Put(h.ctx, k, nil, client.OwnedBy(s)))
	}
	return s
}

func (h *handles) bins() *client.Bins {
	b := granted(h.client.Table("bins").Bins(h.ctx))
	h.closers = append(h.closers, func() { require.NoError(h.t, b.Close()) })
	return b
}

func (h *handles) resetRecords() {
	put := func(sortKey, value string) client.Mutation {
		return client.PutMutation([]byte(sortKey), []byte(value), 0)
	}
	for _, name := range []string{"h", "other"} {
		x := h.records.Txn([]byte(name)).Then(client.DeleteMutation([]byte("new")))
		granted(x.Then(put("n", "1"), put("doc1", `{"n":1}`), put("doc2", `{"n":1}`)).Commit(h.ctx))
	}
}

func (h *handles) dumpRecords() (dump string) {
	for _, name := range []string{"h", "other"} {
		for row, err := range h.records.Scan([]byte(name), client.Range{}, client.ScanOptions{Expiry: true}).Rows(h.ctx) {
			dump += rowLines(granted(row, err))
		}
	}
	return dump
}

func (h *handles) resetGroups() {
	for _, g := range granted(h.records.Groups(h.ctx)) {
		require.NoError(h.t, h.records.DeleteGroup(h.ctx, g.Name))
	}
	require.NoError(h.t, h.records.CreateGroup(h.ctx, "old", client.StartNow))
}

func (h *handles) dumpGroups() (dump string) {
	for _, g := range granted(h.records.Groups(h.ctx)) {
		dump += fmt.Sprintln(g.Name, g.Owner, g.Copying)
	}
	return dump
}

func (h *handles) resetOrdered() {
	for info, err := range h.ordered.Sessions(h.ctx) {
		require.NoError(h.t, h.ordered.EndSession(h.ctx, granted(info, err)))
	}
	require.NoError(h.t, h.ordered.DeleteRange(h.ctx, "a", "z"))
	for _, k := range orderedKeys {
		granted(h.ordered.Put(h.ctx, k, nil))
	}
}

func (h *handles) dumpOrdered() (dump string) {
	for r, err := range h.ordered.Scan(h.ctx, "", "") {
		dump += fmt.Sprintln(granted(r, err).Key, r.Version)
	}
	return dump
}

func (h *handles) resetBins() {
	b := granted(h.client.Table("bins").Bins(h.ctx))
	granted(b.Operate(h.ctx, binAda, binRaise, client.BinWrite{}))
	require.NoError(h.t, b.Close())
}

// dumpBins waits until the servers have ended a transaction that its client has left.
func (h *handles) dumpBins() (dump string) {
	b := granted(h.client.Table("bins").Bins(h.ctx))
	defer func() { require.NoError(h.t, b.Close()) }()
	for {
		r, err := b.Get(h.ctx, binAda.Set, binAda.Digest)
		if errors.Is(err, client.ErrNotFound) {
			return "absent"
		}
		if !errors.Is(err, client.ErrConflict) {
			return fmt.Sprint(granted(r, err).Bins)
		}
		time.Sleep(time.Second)
	}
}

func (h *handles) resetCatalog() {
	a := admin.New(h.client)
	for _, name := range []string{"old", "new"} {
		require.NoError(h.t, a.DropTable(h.ctx, name, admin.DropOptions{Reserve: time.Second}))
	}
	granted(a.CreateTable(h.ctx, "old", smallTable("default_ttl", "1d")))
}

func (h *handles) dumpCatalog() (dump string) {
	for _, name := range []string{"old", "new"} {
		table, err := admin.New(h.client).GetTable(h.ctx, name)
		if !errors.Is(err, client.ErrTableNotFound) {
			dump += fmt.Sprintln(name, granted(table, err).ID, table.Envs)
		}
	}
	return dump
}
