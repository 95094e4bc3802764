//go:build linux

package records

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

// feedsContest is a case on a table of feeds.
type feedsContest struct {
	*contest
	feeds  int
	rows   []feedsRow
	stores []string
}

// feedsRow is a row of the cases on feeds.
type feedsRow struct {
	name, title string
	op          operation
}

func (r feedsRow) String() string { return r.name }

// feedsRows ends with the puts, so that the other rows read the data as it was loaded.
var feedsRows = []feedsRow{
	{"get", "one record", opGet},
	{"first", "the first ten", opFirst},
	{"newest", "the newest ten", opNewest},
	{"whole", "all fifty", opWhole},
	{"count", "count", opCount},
	{"put", "put", opPut},
}

// feedStore is a column: a server, and one way to call it.
type feedStore struct {
	name, title string
	server      *server
	connect     func(context.Context, *server) (feedClient, error)
	// main is the column that loads the same server, if it is not this one.
	main *feedStore

	clients []feedClient // one for each caller
}

func newFeedsContest(l *rig.Lab, feeds int, rows string, stores ...string) *feedsContest {
	f := &feedsContest{contest: newContest(l)}
	l.IntVar(&f.feeds, "keys", feeds, "hash keys, of 50 records each")
	rig.List(l, &f.rows, "rows", rows, fmt.Sprint("patterns among ", feedsRows, "; empty only loads"),
		rig.Among(feedsRows...))
	rig.List(l, &f.stores, "stores", "*", fmt.Sprint("columns, among ", stores), rig.Among(stores...))
	return f
}

// Ranges declares the comparison of one replica server with Kvrocks and PostgreSQL.
func Ranges(l *rig.Lab) func(context.Context) error {
	f := newFeedsContest(l, 200_000, "*", "go", "shared", "kvrocks", "postgres")
	kvrocks := l.String("kvrocks", "kvrocks", "the kvrocks binary")
	postgres := postgresFlag(l)
	return func(ctx context.Context) error {
		data := fmt.Sprint("ranges-", f.feeds)
		arion, peer := f.arionStore(data, 1, 1), f.newServer("Kvrocks", data, f.kvrocks(*kvrocks))
		return f.run(ctx, []*feedStore{
			arion,
			{name: "shared", title: "Arion, one client", server: arion.server, main: arion, connect: connectSharedFeeds},
			{name: "kvrocks", title: "Kvrocks", server: peer, connect: connectRedis},
			{name: "postgres", title: "PostgreSQL", server: f.newPostgres(*postgres, data, feedsSchema), connect: connectPostgresFeeds},
		})
	}
}

// Replicated declares the comparison of three replica servers with a replica set of MongoDB.
func Replicated(l *rig.Lab) func(context.Context) error {
	f := newFeedsContest(l, 20_000, "get,put", "go", "majority")
	shards := l.Int("shards", 8, "shards of Arion's table")
	mongod := l.String("mongod", "mongod", "the mongod binary")
	return func(ctx context.Context) error {
		const replicas = 3
		data := fmt.Sprint("replicated-", f.feeds)
		mongo := f.newServer("MongoDB", data, f.mongoDB(*mongod, replicas))
		return f.run(ctx, []*feedStore{
			f.arionStore(fmt.Sprint(data, "-", *shards), replicas, *shards),
			{name: "majority", title: "MongoDB", server: mongo, connect: connectMongo},
		})
	}
}

// arionStore returns the column in which each caller has its own Go client.
func (f *feedsContest) arionStore(data string, replicas, shards int) *feedStore {
	s := f.newArion("Arion", data, replicas, shards)
	return &feedStore{name: "go", title: "Arion", server: s, connect: connectArionFeeds}
}

func (f *feedsContest) run(ctx context.Context, stores []*feedStore) error {
	defer f.finish()
	stores = slices.DeleteFunc(stores, func(s *feedStore) bool { return !slices.Contains(f.stores, s.name) })
	for _, s := range stores {
		if err := f.prepare(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.title, err)
		}
	}
	for _, r := range f.rows {
		h := heat{title: r.title, writes: r.op == opPut}
		for _, s := range stores {
			h.entries = append(h.entries, entry{s.title, s.server, func(length time.Duration) (*load.Result, error) { return f.runRow(ctx, r, s, length) }})
		}
		if err := f.measure(ctx, h); err != nil {
			return err
		}
	}
	return nil
}

// prepare starts and loads the store's server, connects its clients, and warms its cache. It may be repeated.
func (f *feedsContest) prepare(ctx context.Context, s *feedStore) (err error) {
	switch {
	case s.clients != nil:
		return nil
	case s.main != nil:
		err = f.prepare(ctx, s.main)
	default:
		err = f.start(ctx, s.server)
	}
	s.clients = make([]feedClient, f.callers)
	for i := 0; i < len(s.clients) && err == nil; i++ {
		s.clients[i], err = s.connect(ctx, s.server)
	}
	if err != nil || s.main != nil {
		return err
	}
	err = s.server.fill(ctx, func() error {
		return f.loadRows(ctx, f.feeds*feedRecords, func(i int) client.Row { return feedRow(i, f.feeds) },
			func(caller int, batch []client.Row) error { return s.clients[caller].(feedLoader).load(ctx, batch) })
	})
	if err != nil || len(f.rows) == 0 {
		return err
	}
	s.server.CacheTables()
	if _, err = f.runRow(ctx, feedsRow{op: opWhole}, s, f.duration); err == nil {
		_, err = f.runRow(ctx, feedsRow{op: opGet}, s, f.duration/3)
	}
	if err != nil {
		return err
	}
	return s.server.rest(ctx, time.Second) // reads can start merges, which must not run beside any store's turn
}

// runRow measures a row on one store, once.
func (f *feedsContest) runRow(
	ctx context.Context, r feedsRow, s *feedStore, length time.Duration,
) (*load.Result, error) {
	calling := context.WithoutCancel(ctx) // the plan watches ctx, which spares each call the cost
	return load.Plan{Callers: f.callers, Records: f.feeds, Length: length}.Run(ctx, func(c *load.Caller) error {
		var read reading
		return c.Repeat(func(feed int) error { return call(calling, s.clients[c.Number], &read, r.op, feed) })
	})
}
