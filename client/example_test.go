package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

// table gives the examples a table to work on: of a fake cluster, in the place of
// the addresses of a real one.
func table() (*client.Table, func()) {
	cluster, err := fakekv.New(fakekv.Options{})
	if err != nil {
		log.Fatal(err)
	}
	cluster.CreateTable("temp", 8)
	c, err := client.Open(context.Background(), cluster.Metas())
	if err != nil {
		log.Fatal(err)
	}
	return c.Table("temp"), func() { c.Close(); cluster.Close() }
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Example() {
	cluster, err := fakekv.New(fakekv.Options{})
	check(err)
	defer cluster.Close()
	cluster.CreateTable("temp", 8)

	ctx := context.Background()
	c, err := client.Open(ctx, cluster.Metas()) // []string{"127.0.0.1:34601"}
	check(err)
	defer c.Close()
	t := c.Table("temp")

	check(t.Set(ctx, []byte("user-1"), []byte("name"), []byte("Ada")))
	v, err := t.Get(ctx, []byte("user-1"), []byte("name"))
	check(err)
	fmt.Printf("%s\n", v)
	_, err = t.Get(ctx, []byte("user-1"), []byte("age"))
	fmt.Println(errors.Is(err, client.ErrNotFound))

	d := t.GetAsync(ctx, []byte("user-1"), []byte("name"))
	d.AddCallback(func(v []byte) ([]byte, error) { return append([]byte("Hello "), v...), nil })
	d.AddErrback(func(err error) ([]byte, error) { return []byte("Hello nobody"), nil })
	v, err = d.Wait(ctx)
	check(err)
	fmt.Printf("%s\n", v)
	// Output:
	// Ada
	// true
	// Hello Ada
}

func ExampleTable_Get() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("h"), []byte("s"), []byte("v")))
	v, err := t.Get(ctx, []byte("h"), []byte("s"))
	fmt.Printf("%s %v\n", v, err)
	_, err = t.Get(ctx, []byte("h"), []byte("none"))
	fmt.Println(errors.Is(err, client.ErrNotFound))
	// Output:
	// v <nil>
	// true
}

func ExampleTable_GetAsync() {
	t, done := table()
	defer done()
	ctx := context.Background()
	var all []*client.Deferred[[]byte]
	for i := range 3 {
		key := []byte(fmt.Sprint("h", i))
		check(t.Set(ctx, key, nil, []byte(fmt.Sprint("v", i))))
		all = append(all, t.GetAsync(ctx, key, nil))
	}
	values, err := client.GatherValues(all...).Wait(ctx)
	fmt.Printf("%s %v\n", values, err)
	// Output: [v0 v1 v2] <nil>
}

func ExampleTable_Set() {
	t, done := table()
	defer done()
	fmt.Println(t.Set(context.Background(), []byte("h"), []byte("s"), []byte("v")))
	// Output: <nil>
}

func ExampleTable_SetTTL() {
	t, done := table()
	defer done()
	fmt.Println(t.SetTTL(context.Background(), []byte("session"), nil, []byte("v"), time.Hour))
	// Output: <nil>
}

func ExampleTable_Exist() {
	t, done := table()
	defer done()
	fmt.Println(t.Exist(context.Background(), []byte("h"), []byte("s")))
	// Output: false <nil>
}

func ExampleTable_TTL() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("h"), []byte("s"), []byte("v")))
	ttl, err := t.TTL(ctx, []byte("h"), []byte("s"))
	fmt.Println(ttl == client.NoTTL, err)
	// Output: true <nil>
}

func ExampleTable_Del() {
	t, done := table()
	defer done()
	fmt.Println(t.Del(context.Background(), []byte("h"), []byte("none")))
	// Output: <nil>
}

func ExampleTable_MultiSet() {
	t, done := table()
	defer done()
	err := t.MultiSet(context.Background(), []byte("user-1"), []client.Record{
		{SortKey: []byte("name"), Value: []byte("Ada")},
		{SortKey: []byte("born"), Value: []byte("1815")},
	})
	fmt.Println(err)
	// Output: <nil>
}

// people fills a hash key for the examples.
func people(t *client.Table) {
	for i, name := range []string{"Ada", "Bob", "Cid", "Dot"} {
		check(t.Set(context.Background(), []byte("people"), []byte(fmt.Sprint("p", i)), []byte(name)))
	}
}

func ExampleTable_MultiGet() {
	t, done := table()
	defer done()
	people(t)
	r, err := t.MultiGet(context.Background(), []byte("people"), [][]byte{[]byte("p3"), []byte("p0"), []byte("p9")}, client.MultiGetOptions{})
	check(err)
	for _, rec := range r.Records {
		fmt.Printf("%s=%s\n", rec.SortKey, rec.Value)
	}
	// Output:
	// p3=Dot
	// p0=Ada
}

func ExampleTable_MultiGetRange() {
	t, done := table()
	defer done()
	people(t)
	r, err := t.MultiGetRange(context.Background(), []byte("people"), client.RangeOptions{
		Range:           client.Range{Start: []byte("p1")},
		MultiGetOptions: client.MultiGetOptions{MaxCount: 2},
	})
	check(err)
	for _, rec := range r.Records {
		fmt.Printf("%s=%s\n", rec.SortKey, rec.Value)
	}
	fmt.Println("complete:", r.Complete)
	// Output:
	// p1=Bob
	// p2=Cid
	// complete: false
}

func ExampleTable_GetSortKeys() {
	t, done := table()
	defer done()
	people(t)
	k, err := t.GetSortKeys(context.Background(), []byte("people"), client.MultiGetOptions{})
	fmt.Printf("%s %v\n", k.SortKeys, err)
	// Output: [p0 p1 p2 p3] <nil>
}

func ExampleTable_SortKeyCount() {
	t, done := table()
	defer done()
	people(t)
	fmt.Println(t.SortKeyCount(context.Background(), []byte("people")))
	// Output: 4 <nil>
}

func ExampleTable_MultiDel() {
	t, done := table()
	defer done()
	people(t)
	ctx := context.Background()
	check(t.MultiDel(ctx, []byte("people"), [][]byte{[]byte("p0"), []byte("p1")}))
	fmt.Println(t.SortKeyCount(ctx, []byte("people")))
	// Output: 2 <nil>
}

func ExampleTable_DelRange() {
	t, done := table()
	defer done()
	people(t)
	fmt.Println(t.DelRange(context.Background(), []byte("people"), client.Range{Start: []byte("p1"), Stop: []byte("p3")}))
	// Output: 2 <nil>
}

func ExampleTable_Incr() {
	t, done := table()
	defer done()
	n, err := t.Incr(context.Background(), []byte("counters"), []byte("visits"), 1)
	if client.IsUnknownOutcome(err) {
		fmt.Println("read the counter before adding again")
	}
	fmt.Println(n, err)
	// Output: 1 <nil>
}

func ExampleTable_CheckAndSet() {
	t, done := table()
	defer done()
	ctx := context.Background()
	lock := client.Check{SortKey: []byte("lock"), Type: client.ValueNotExist, ReturnValue: true}
	for _, who := range []string{"a", "b"} {
		r, err := t.CheckAndSet(ctx, []byte("job"), lock, client.Put{SortKey: []byte("lock"), Value: []byte(who), TTL: time.Minute})
		check(err)
		fmt.Printf("%s: passed=%v holder=%q\n", who, r.Passed, r.Value)
	}
	// Output:
	// a: passed=true holder=""
	// b: passed=false holder="a"
}

func ExampleTable_CheckAndMutate() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("account"), []byte("balance"), []byte("10")))
	r, err := t.CheckAndMutate(ctx, []byte("account"),
		client.Check{SortKey: []byte("balance"), Type: client.IntGreaterOrEqual, Operand: []byte("7")},
		[]client.Mutation{
			client.PutMutation([]byte("balance"), []byte("3"), 0),
			client.PutMutation([]byte("paid-order-1"), []byte("7"), 0),
		})
	fmt.Println(r.Passed, err)
	// Output: true <nil>
}

func ExampleTable_CompareExchange() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("h"), []byte("s"), []byte("old")))
	r, err := t.CompareExchange(ctx, []byte("h"), []byte("s"), []byte("old"), []byte("new"), 0)
	fmt.Println(r.Exchanged, err)
	r, err = t.CompareExchange(ctx, []byte("h"), []byte("s"), []byte("old"), []byte("newer"), 0)
	fmt.Printf("%v %s %v\n", r.Exchanged, r.Actual, err)
	// Output:
	// true <nil>
	// false new <nil>
}

func ExampleTable_BatchGet() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("a"), nil, []byte("1")))
	got, err := t.BatchGet(ctx, []client.Key{{HashKey: []byte("a")}, {HashKey: []byte("b")}})
	check(err)
	for _, g := range got {
		fmt.Printf("%q %v\n", g.Value, errors.Is(g.Err, client.ErrNotFound))
	}
	// Output:
	// "1" false
	// "" true
}

func ExampleTable_BatchSet() {
	t, done := table()
	defer done()
	errs, err := t.BatchSet(context.Background(), []client.Entry{
		{HashKey: []byte("a"), SortKey: []byte("s"), Value: []byte("1")},
		{HashKey: []byte("b"), SortKey: []byte("s"), Value: []byte("2"), TTL: time.Hour},
	})
	fmt.Println(errs, err)
	// Output: [<nil> <nil>] <nil>
}

func ExampleTable_BatchDel() {
	t, done := table()
	defer done()
	errs, err := t.BatchDel(context.Background(), []client.Key{{HashKey: []byte("a")}, {HashKey: []byte("b")}})
	fmt.Println(errs, err)
	// Output: [<nil> <nil>] <nil>
}

func ExampleTable_Scan() {
	t, done := table()
	defer done()
	people(t)
	s := t.Scan([]byte("people"), client.Range{Stop: []byte("p2")}, client.ScanOptions{})
	defer s.Close()
	for row, err := range s.Rows(context.Background()) {
		check(err)
		fmt.Printf("%s=%s\n", row.SortKey, row.Value)
	}
	// Output:
	// p0=Ada
	// p1=Bob
}

func ExampleTable_UnorderedScanners() {
	t, done := table()
	defer done()
	people(t)
	scanners, err := t.UnorderedScanners(context.Background(), 4, client.ScanOptions{NoValue: true})
	check(err)
	n := 0
	for _, s := range scanners { // one goroutine each, in earnest
		for _, err := range s.Rows(context.Background()) {
			check(err)
			n++
		}
		s.Close()
	}
	fmt.Println(n)
	// Output: 4
}

func ExampleScanner_NextAsync() {
	t, done := table()
	defer done()
	people(t)
	s := t.Scan([]byte("people"), client.Range{Start: []byte("p3")}, client.ScanOptions{})
	defer s.Close()
	row, err := s.NextAsync().Wait(context.Background())
	fmt.Printf("%s %v\n", row.Value, err)
	_, err = s.NextAsync().Wait(context.Background())
	fmt.Println(err == io.EOF)
	// Output:
	// Dot <nil>
	// true
}

func ExampleScanner_Cursor() {
	t, done := table()
	defer done()
	people(t)
	ctx := context.Background()
	s := t.Scan([]byte("people"), client.Range{}, client.ScanOptions{})
	_, err := s.Next(ctx)
	check(err)
	cursor := s.Cursor() // text, to be kept wherever you like
	s.Close()

	s, err = t.ResumeScan(cursor)
	check(err)
	defer s.Close()
	row, err := s.Next(ctx)
	fmt.Printf("%s %v\n", row.Value, err)
	// Output: Bob <nil>
}

func ExampleThen() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("h"), []byte("s"), []byte("four")))
	length := client.Then(t.GetAsync(ctx, []byte("h"), []byte("s")), func(v []byte) (int, error) { return len(v), nil })
	fmt.Println(length.Wait(ctx))
	// Output: 4 <nil>
}

func ExampleThenAsync() {
	t, done := table()
	defer done()
	ctx := context.Background()
	key := []byte("h")
	d := client.ThenAsync(t.SetAsync(ctx, key, nil, []byte("v")), func(struct{}) *client.Deferred[[]byte] {
		return t.GetAsync(ctx, key, nil)
	})
	v, err := d.Wait(ctx)
	fmt.Printf("%s %v\n", v, err)
	// Output: v <nil>
}

func ExampleGather() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("a"), nil, []byte("1")))
	all, _ := client.Gather(t.GetAsync(ctx, []byte("a"), nil), t.GetAsync(ctx, []byte("b"), nil)).Wait(ctx)
	for _, o := range all {
		fmt.Printf("%q %v\n", o.Value, errors.Is(o.Err, client.ErrNotFound))
	}
	// Output:
	// "1" false
	// "" true
}

func ExampleGatherFirst() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("copy-2"), nil, []byte("v")))
	v, err := client.GatherFirst(t.GetAsync(ctx, []byte("copy-1"), nil), t.GetAsync(ctx, []byte("copy-2"), nil)).Wait(ctx)
	fmt.Printf("%s %v\n", v, err)
	// Output: v <nil>
}

func ExampleIsUnknownOutcome() {
	cluster, err := fakekv.New(fakekv.Options{})
	check(err)
	defer cluster.Close()
	cluster.CreateTable("temp", 8)
	ctx := context.Background()
	c, err := client.Open(ctx, cluster.Metas())
	check(err)
	defer c.Close()

	// The server adds, and the connection breaks before it can say so.
	cluster.Script(fakekv.Match{RPC: "INCR"}, 1, fakekv.Action{Apply: true, Disconnect: true})
	_, err = c.Table("temp").Incr(ctx, []byte("h"), []byte("s"), 1)
	fmt.Println(client.IsUnknownOutcome(err), cluster.Count("INCR"))
	// Output: true 1
}

// orderedTable is table for the model ordered.
func orderedTable() (*client.Ordered, func()) {
	cluster, err := fakekv.New(fakekv.Options{})
	check(err)
	cluster.OrderedSteps("default")
	c, err := client.Open(context.Background(), cluster.Metas())
	check(err)
	return c.Table("default").Ordered(), func() { c.Close(); cluster.Close() }
}

func ExampleOrdered_Put() {
	o, done := orderedTable()
	defer done()
	ctx := context.Background()

	version, err := o.Put(ctx, "/jobs/7", []byte("waits"), client.IfNew)
	check(err)
	for _, worker := range []string{"first", "second"} {
		_, err := o.Put(ctx, "/jobs/7", []byte("runs"), client.IfVersion(version), client.By(worker))
		fmt.Println(worker, "came too late:", errors.Is(err, client.ErrVersion))
	}
	// Output:
	// first came too late: false
	// second came too late: true
}

func ExampleElection() {
	o, done := orderedTable()
	defer done()
	ctx, election := context.Background(), o.Election("/leader")

	for _, host := range []string{"host-1", "host-2"} {
		session, err := o.Session(host, time.Minute)
		check(err)
		_, err = election.Campaign(ctx, session, nil)
		check(err)
		leader, err := election.Leader(ctx)
		check(err)
		fmt.Println(leader.Identity, "leads")
		check(session.Close(ctx)) // makes way for the next
	}
	// Output:
	// host-1 leads
	// host-2 leads
}

func ExampleTable_Bins() {
	t, done := table()
	defer done()
	ctx := context.Background()

	accounts, err := t.Bins(ctx)
	check(err)
	defer accounts.Close()
	ada := client.BinName("accounts", "ada")
	_, err = accounts.Operate(ctx, ada, []bins.Op{client.BinAdd("balance", -10)}, client.BinWrite{})
	check(err)
	r, err := accounts.Get(ctx, ada.Set, ada.Digest)
	check(err)
	fmt.Println(r.Int("balance"))
	fmt.Println(r.Int("limit"))
	// Output:
	// -10 true
	// 0 false
}

// A chain can go on with a further call that depends on the result so far.
func ExampleDeferred_Chain() {
	t, done := table()
	defer done()
	ctx := context.Background()
	people(t)
	check(t.Set(ctx, []byte("roles"), []byte("admin"), []byte("p1")))

	name, err := t.GetAsync(ctx, []byte("roles"), []byte("admin")).
		Chain(func(id []byte) *client.Deferred[[]byte] { return t.GetAsync(ctx, []byte("people"), id) }).
		Wait(ctx)
	fmt.Printf("%s %v\n", name, err)
	// Output: Bob <nil>
}

// NewDeferred lets other sources of results take part in chains and gathers.
func ExampleNewDeferred() {
	d, fire := client.NewDeferred[int]()
	d.AddCallback(func(n int) (int, error) { return 2 * n, nil })
	fmt.Println(d.Result())

	fire(21, nil)
	fire(0, io.EOF) // only the first result counts
	fmt.Println(d.Result())
	// Output:
	// 0 result is not there yet
	// 42 <nil>
}

func ExampleTable_Expire() {
	t, done := table()
	defer done()
	ctx, trial := context.Background(), []byte("trial")
	check(t.SetTTL(ctx, trial, nil, []byte("v"), time.Hour))

	check(t.Expire(ctx, trial, nil, 0)) // keep it for good
	ttl, err := t.TTL(ctx, trial, nil)
	fmt.Println(ttl == client.NoTTL, err)
	// Output: true <nil>
}

// A consumer starts with a copy of the table, saves its cursor, and later gets what it has missed.
func ExampleTable_Changes() {
	cluster, err := fakekv.New(fakekv.Options{})
	check(err)
	defer cluster.Close()
	cluster.CreateTable("users", 2)
	others := cluster.Feed("users", setting.ModelRecords) // stands for the table's writers
	ctx := context.Background()
	c, err := client.Open(ctx, cluster.Metas())
	check(err)
	defer c.Close()

	var saved client.ChangesCursor
	consumeOne := func() {
		changes, err := c.Table("users").Changes(ctx, client.ChangesOptions{Cursor: saved, Copy: true})
		check(err)
		defer changes.Close()
		for change, err := range changes.All() {
			check(err)
			fmt.Printf("%v %s/%s %q\n", change.Kind, change.HashKey, change.SortKey, change.Value)
			saved = changes.Cursor() // after the change has been dealt with
			break
		}
	}
	others.Put("ada", "city", "Turin")
	consumeOne()
	others.Remove("ada", "city")
	consumeOne()
	// Output:
	// put ada/city "Turin"
	// delete ada/city ""
}

// Keys with fewer slashes come first, so the children of a path are one range.
func ExampleOrdered_Scan() {
	o, done := orderedTable()
	defer done()
	ctx := context.Background()
	for _, k := range []string{"/jobs", "/jobs/8", "/jobs/7/log", "/jobs/7", "/users/ada"} {
		_, err := o.Put(ctx, k, nil)
		check(err)
	}

	for r, err := range o.Scan(ctx, "/jobs/", "/jobs//") {
		check(err)
		fmt.Println(r.Key)
	}
	// Output:
	// /jobs/7
	// /jobs/8
}

// If each record is named after the start of its range, Floor finds the range that has a key.
func ExampleOrdered_Nearest() {
	o, done := orderedTable()
	defer done()
	ctx := context.Background()
	for start, file := range map[string]string{"000": "first.log", "100": "second.log", "250": "third.log"} {
		_, err := o.Put(ctx, start, []byte(file))
		check(err)
	}

	r, err := o.Nearest(ctx, "199", client.Floor)
	fmt.Printf("%s %v\n", r.Value, err)
	// Output: second.log <nil>
}

// A service announces itself with a record that vanishes when the service does.
func ExampleOwnedBy() {
	o, done := orderedTable()
	defer done()
	ctx := context.Background()

	session, err := o.Session("web-1", time.Minute)
	check(err)
	_, err = o.Put(ctx, "/alive/web-1", []byte("10.0.0.7:80"), client.OwnedBy(session))
	check(err)

	check(session.Close(ctx)) // after a crash the servers do this, a minute later
	_, err = o.Get(ctx, "/alive/web-1")
	fmt.Println(errors.Is(err, client.ErrNotFound))
	// Output: true
}

// A holder may be paused for longer than its session lasts. The resource that the lock protects
// should therefore check the lock's version.
func ExampleSession_Lock() {
	o, done := orderedTable()
	defer done()
	ctx := context.Background()
	session, err := o.Session("worker", time.Minute)
	check(err)
	defer session.Close(ctx)

	var highest int64
	resourceAccepts := func(l *client.Lock) bool {
		highest = max(highest, l.Version)
		return l.Version == highest
	}

	former, err := session.Lock(ctx, "/locks/report", nil)
	check(err)
	check(former.Unlock(ctx))
	present, err := session.Lock(ctx, "/locks/report", nil)
	check(err)
	fmt.Println(resourceAccepts(present), resourceAccepts(former))
	// Output: true false
}

func ExampleBins_Scan() {
	t, done := table()
	defer done()
	ctx := context.Background()
	accounts, err := t.Bins(ctx)
	check(err)
	defer accounts.Close()
	for name, balance := range map[string]int64{"ada": 30, "bob": 12} {
		_, err := accounts.Operate(ctx, client.BinName("accounts", name), []bins.Op{client.BinAdd("balance", balance)}, client.BinWrite{})
		check(err)
	}

	var total int64
	err = accounts.Scan(ctx, "accounts", 0, func(r *client.BinRecord) error {
		balance, _ := r.Int("balance")
		total += balance
		return nil
	})
	fmt.Println(total, err)
	// Output: 42 <nil>
}

// callPrinter is a client.CallHook. A real one would feed CallEvent.Duration into a histogram.
type callPrinter struct{}

func (callPrinter) OnCall(e client.CallEvent) { fmt.Println(e.Op, e.Table, e.Err) }

func ExampleWithHooks() {
	cluster, err := fakekv.New(fakekv.Options{})
	check(err)
	defer cluster.Close()
	cluster.CreateTable("temp", 8)
	ctx := context.Background()

	c, err := client.Open(ctx, cluster.Metas(), client.WithHooks(callPrinter{}))
	check(err)
	defer c.Close()
	check(c.Table("temp").Set(ctx, []byte("h"), nil, nil))
	_, _ = c.Table("temp").Get(ctx, []byte("none"), nil) // to a hook a missing record is no failure
	// Output:
	// set temp <nil>
	// get temp <nil>
}
