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

// feedStore is a column: a server, and one way to call it.
type feedStore struct {
	name, title string
	server      *server
	connect     func(context.Context, *server) (feedClient, error)
	lacks       []operation
	// main is the column that loads the same server, if it is not this one. Only that has the rows beyond allKeys.
	main *feedStore

	clients []feedClient // of the callers, and then of the writers beside them
}

func newFeedsContest(l *rig.Lab, feeds int, rows string, stores ...string) *feedsContest {
	f := &feedsContest{contest: newContest(l)}
	l.IntVar(&f.feeds, "keys", feeds, "hash keys, of 50 records each")
	rig.List(l, &f.rows, "rows", rows, fmt.Sprint("patterns among ", feedsRows(), "; empty only loads"), rig.Among(feedsRows()...))
	rig.List(l, &f.stores, "stores", "*", fmt.Sprint("columns, among ", stores), rig.Among(stores...))
	return f
}

// Ranges declares the comparison of one replica server with Kvrocks and PostgreSQL.
func Ranges(l *rig.Lab) func(context.Context) error {
	f := newFeedsContest(l, 200_000, "*", "go", "shared", "redis", "http", "before", "kvrocks", "postgres")
	kvrocks := l.String("kvrocks", "kvrocks", "the kvrocks binary")
	postgres := postgresFlag(l)
	return func(ctx context.Context) error {
		data := fmt.Sprint("ranges-", f.feeds)
		arion, shared, before := f.arionStores(data, 1, 1)
		return f.run(ctx, []*feedStore{
			arion,
			shared,
			{name: "redis", title: "Arion, Redis's protocol", server: arion.server, main: arion, connect: connectRedis, lacks: []operation{opFirst, opNewest, opFilter, opScan}},
			{name: "http", title: "Arion, HTTP", server: arion.server, main: arion, connect: connectHTTP, lacks: []operation{opScan}},
			before,
			{name: "kvrocks", title: "Kvrocks", server: f.newServer("Kvrocks", data, f.kvrocks(*kvrocks)), connect: connectRedis, lacks: []operation{opFilter, opScan}},
			{name: "postgres", title: "PostgreSQL", server: f.newPostgres(*postgres, data, feedsSchema), connect: connectPostgresFeeds},
		})
	}
}

// Replicated declares the comparison of three replica servers with a replica set of MongoDB.
func Replicated(l *rig.Lab) func(context.Context) error {
	f := newFeedsContest(l, 20_000, "get,newest,put,increment", "go", "shared", "before", "majority", "linearizable")
	shards := l.Int("shards", 8, "shards of Arion's table")
	mongod := l.String("mongod", "mongod", "the mongod binary")
	return func(ctx context.Context) error {
		const replicas = 3
		data := fmt.Sprint("replicated-", f.feeds)
		arion, shared, before := f.arionStores(fmt.Sprint(data, "-", *shards), replicas, *shards)
		mongo := &feedStore{
			name: "majority", title: "MongoDB", server: f.newServer("MongoDB", data, f.mongoDB(*mongod, replicas)),
			connect: connectMongo("majority"), lacks: []operation{opNamed, opFilter, opScan},
		}
		return f.run(ctx, []*feedStore{arion, shared, before, mongo, {
			name: "linearizable", title: "MongoDB, linearizable reads", server: mongo.server, main: mongo,
			connect: connectMongo("linearizable"), lacks: append([]operation{opPut, opIncrement}, mongo.lacks...),
		}})
	}
}

// arionStores returns the columns of the Go client. Only in shared do the callers use the same client.
func (f *feedsContest) arionStores(data string, replicas, shards int) (now, shared, before *feedStore) {
	current := f.newArion("Arion", data, replicas, shards)
	earlier := f.newServer("before", data, f.arion(f.before, replicas, shards))
	now = &feedStore{name: "go", title: "Arion", server: current, connect: connectArionFeeds}
	return now,
		&feedStore{name: "shared", title: "Arion, one client", server: current, main: now, connect: connectSharedFeeds},
		&feedStore{name: "before", title: "Arion before", server: earlier, connect: connectArionFeeds}
}

func (f *feedsContest) run(ctx context.Context, stores []*feedStore) error {
	defer f.finish()
	stores = slices.DeleteFunc(stores, func(s *feedStore) bool { return !f.takesPart(s.name, f.stores) })
	for _, s := range stores {
		if err := f.prepare(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.title, err)
		}
	}
	for _, r := range f.rows {
		h := heat{title: r.title, latency: r.when == largeKeyGrowing}
		h.writes = r.op == opPut || r.op == opIncrement || r.when == besideWriters
		for _, s := range stores {
			if slices.Contains(s.lacks, r.op) || s.main != nil && r.when != allKeys {
				continue
			}
			if r.when == knownKeys {
				if err := f.visitAll(ctx, r.op, s); err != nil {
					return fmt.Errorf("%s, %s: %w", r.title, s.title, err)
				}
			}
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
	s.clients = make([]feedClient, f.callers+writers)
	for i := 0; i < len(s.clients) && err == nil; i++ {
		s.clients[i], err = s.connect(ctx, s.server)
	}
	if err != nil || s.main != nil {
		return err
	}
	err = s.server.fill(ctx, func() error {
		return f.loadRows(ctx, f.feeds*(feedRecords+largePerFeed), func(i int) client.Row { return feedRow(i, f.feeds) },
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
