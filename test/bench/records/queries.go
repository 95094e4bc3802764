//go:build linux

package records

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

// ordersRow is a row of the case Queries.
type ordersRow struct {
	name, title string
	// call is nil for the scans and the build, which cover the whole table.
	call            func(orders, context.Context, ordersClient, int) error
	scan            func(orders, context.Context, ordersClient) error
	report          func(orders) ordersReport
	through         reporter
	indexed, writes bool
	callers         int // at most; 0 is any number
}

func (r ordersRow) String() string { return r.name }

const buildRow, usedQueueRow = "build", "used-queue"

// unpacedAfter is the pause before a build. Arion paces its builds while it has had clients in the last ten seconds,
// and looks at that once a second.
const unpacedAfter = 12 * time.Second

var ordersRows = slices.Concat(reportRows(), []ordersRow{
	{name: "scan", title: "records of a scan whose filter 1 % pass", scan: orders.scan},
	{name: "scan-query", title: "records of a query whose filter one passes", scan: orders.find},
	{name: "scan-count", title: "records of a count whose filter 1 % pass", scan: orders.countByFilter},
	{name: "scan-sum", title: "records of a sum", scan: orders.sum},
	{name: "scan-groups", title: "records of a count in 100 groups", scan: orders.groups},
	{name: "get", title: "get, without an index", call: orders.get},
	{name: "newest", title: "the newest ten of a hash key", call: orders.newest},
	{name: "key-count", title: "count of a hash key", call: orders.countOfCustomer},
	{name: "plain-put", title: "put, without an index", call: orders.put, writes: true},
	{name: buildRow, title: "records of an index build", writes: true},
	{name: "query", title: "20 records by the index", call: orders.query, indexed: true},
	{name: "count", title: "count of 10,000 by the index", call: orders.count, indexed: true, callers: 4},
	{name: "queue", title: "head of an unused queue", call: orders.poll, indexed: true},
	{name: usedQueueRow, title: "head of the queue after its jobs", call: orders.poll, indexed: true},
	{name: "put", title: "put, with the index", call: orders.put, indexed: true, writes: true},
	{name: "update", title: "update of an indexed field", call: updateOf("status"), indexed: true, writes: true},
	{name: "plain-update", title: "update of another field", call: updateOf("delivery"), indexed: true, writes: true},
})

// ordersStore is a column of the case Queries.
type ordersStore struct {
	name, title string
	server      *server
	connect     func(context.Context, *server) (ordersClient, error)
	shards      int
	scattered   bool // it is loaded in an order that is unrelated to the index
	clients     []ordersClient
	python      *bufio.ReadWriter // nil until a report runs in Python
}

// ordersContest is a case on a table of orders.
type ordersContest struct {
	*contest
	orders orders
	jobs   int

	postgresBin, python string
}

// Queries declares the comparison of filters, updates and indexes with PostgreSQL's jsonb. Further builds of Arion
// get columns too, and so does a second server of the program under test, which shows the noise.
func Queries(l *rig.Lab) func(context.Context) error {
	o := ordersContest{contest: newContest(l)}
	var rows []ordersRow
	var chosen []string
	names := []string{"eight", "one", "postgres", "scattered"}
	l.IntVar((*int)(&o.orders), "documents", 5_000_000, "JSON documents of 300 bytes")
	l.IntVar(&o.jobs, "jobs", 200_000, "documents that pass the queue before the row used-queue; at most half of all")
	rig.List(l, &rows, "rows", "*", fmt.Sprint("patterns among ", ordersRows, "; empty only loads"), rig.Among(ordersRows...))
	rig.List(l, &chosen, "stores", "*", fmt.Sprint("columns, among ", names, "; the numbers are Arion's shards"), rig.Among(names...))
	shared := l.Bool("shared", false, "Arion's callers share one client")
	l.StringVar(&o.python, "python", "python3", "a Python that has the dependencies of clients/python")
	postgres := postgresFlag(l)
	builds := buildsFlag(l)
	return func(ctx context.Context) error {
		if o.orders < leastOrders {
			return fmt.Errorf("-documents must be at least %d", leastOrders)
		}
		o.postgresBin = *postgres
		connect := connectArionOrders
		if *shared {
			connect = connectSharedOrders
		}
		data := fmt.Sprint("queries-", o.orders)
		arion := func(name, title string, shards int) *ordersStore {
			s := o.newArion(fmt.Sprint("Arion-", shards), data, 1, shards)
			return &ordersStore{name: name, title: title, server: s, connect: connect, shards: shards}
		}
		stores := slices.DeleteFunc([]*ordersStore{
			arion("eight", "Arion, 8 shards", 8),
			arion("one", "Arion, 1 shard", 1),
			{name: "postgres", title: "PostgreSQL", server: o.newPostgres(*postgres, data, ordersSchema), connect: connectPostgresOrders},
			{
				name: "scattered", title: "PostgreSQL, scattered",
				server:  o.newPostgres(*postgres, data+"-scattered", ordersSchema),
				connect: connectPostgresOrders, scattered: true,
			},
		}, func(s *ordersStore) bool { return !slices.Contains(chosen, s.name) })
		if others := builds()[1:]; len(others) > 1 { // a control alone has no use
			stores = o.withBuilds(stores, others, data)
		}
		return o.run(ctx, rows, stores)
	}
}

func (o ordersContest) run(ctx context.Context, rows []ordersRow, stores []*ordersStore) error {
	defer o.finish()
	for _, s := range stores {
		if err := o.prepare(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.title, err)
		}
	}
	for _, r := range rows {
		h := heat{title: r.title, once: r.name == buildRow, writes: r.writes, memory: r.name == buildRow}
		for _, s := range stores {
			if err := s.setIndex(ctx, r.indexed); err != nil {
				return fmt.Errorf("%s: prepare the index: %w", s.title, err)
			}
			if r.name == usedQueueRow {
				if err := o.runJobs(ctx, s); err != nil {
					return fmt.Errorf("%s: run the jobs: %w", s.title, err)
				}
			}
			h.entries = append(h.entries, entry{s.title, s.server, func(length time.Duration) (*load.Result, error) { return o.runRow(ctx, r, s, length) }})
		}
		if r.name == buildRow {
			if err := rig.Sleep(ctx, unpacedAfter); err != nil {
				return err
			}
		}
		if err := o.measure(ctx, h); err != nil {
			return err
		}
	}
	return nil
}

func (o ordersContest) prepare(ctx context.Context, s *ordersStore) error {
	err := o.start(ctx, s.server)
	s.clients = make([]ordersClient, o.callers)
	for i := 0; i < len(s.clients) && err == nil; i++ {
		s.clients[i], err = s.connect(ctx, s.server)
	}
	if err != nil {
		return err
	}
	row := o.orders.row
	if s.scattered {
		row = func(i int) client.Row { return o.orders.row(scatter(i, int(o.orders))) }
	}
	return s.server.fill(ctx, func() error {
		return o.loadRows(ctx, int(o.orders), row, func(caller int, batch []client.Row) error {
			return s.clients[caller].load(ctx, batch)
		})
	})
}

func (s *ordersStore) setIndex(ctx context.Context, wanted bool) error {
	if err := s.clients[0].setIndex(ctx, wanted); err != nil {
		return err
	}
	return s.server.rest(ctx, shortRest)
}

func (o ordersContest) runRow(ctx context.Context, r ordersRow, s *ordersStore, length time.Duration) (*load.Result, error) {
	switch {
	case r.name == buildRow:
		return perRecord(ctx, 0, func() (int, error) { return int(o.orders), s.clients[0].setIndex(ctx, true) })
	case r.report != nil:
		report := r.report(o.orders)
		return perRecord(ctx, length, func() (int, error) {
			return int(o.orders), o.runReport(ctx, s, report, r.through)
		})
	case r.call == nil:
		return perRecord(ctx, length, func() (int, error) { return int(o.orders), r.scan(o.orders, ctx, s.clients[0]) })
	}
	calling := context.WithoutCancel(ctx) // the plan watches ctx
	callers := min(o.callers, cmp.Or(r.callers, o.callers))
	return load.Plan{Callers: callers, Records: int(o.orders), Length: length}.Run(ctx, func(c *load.Caller) error {
		return c.Repeat(func(n int) error { return r.call(o.orders, calling, s.clients[c.Number], n) })
	})
}

// runJobs leaves a dead entry for each job at the head of the queue.
func (o ordersContest) runJobs(ctx context.Context, s *ordersStore) error {
	jobs := min(o.jobs, int(o.orders)/2)
	_, err := load.Flawless(load.Plan{Callers: o.callers, Records: jobs, Calls: jobs}.Run(ctx, func(c *load.Caller) error {
		return c.Repeat(func(n int) error { return o.orders.passQueue(ctx, s.clients[c.Number], n) })
	}))
	return err
}
