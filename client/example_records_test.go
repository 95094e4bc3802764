package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/arionkv/arion/client"
)

func ExampleTable_GetRecord() {
	t, done := table()
	defer done()
	ctx := context.Background()
	check(t.Set(ctx, []byte("ada"), []byte("city"), []byte("London")))
	before, err := t.GetRecord(ctx, []byte("ada"), []byte("city"))
	check(err)
	check(t.Set(ctx, []byte("ada"), []byte("city"), []byte("Paris")))
	after, err := t.GetRecordAsync(ctx, []byte("ada"), []byte("city")).Wait(ctx)
	check(err)
	fmt.Printf("%s %v\n", after.Value, after.Version > before.Version)
	// Output: Paris true
}

func ExampleTable_Txn() {
	t, done := table()
	defer done()
	ctx, user, balance := context.Background(), []byte("ada"), []byte("balance")
	check(t.Set(ctx, user, balance, []byte("100")))
	old, err := t.GetRecord(ctx, user, balance)
	check(err)
	for range 2 { // the second time, the record has another version
		r, err := t.Txn(user).
			If(client.HasVersion(balance, old.Version)).
			Then(client.PutMutation(balance, []byte("90"), 0), client.PutMutation([]byte("receipt-1"), []byte("10"), 0)).
			Else(client.GetMutation(balance)).
			Commit(ctx)
		check(err)
		if r.Held {
			fmt.Println("paid")
		} else {
			fmt.Printf("the balance has become %s\n", r.Records[0].Value)
		}
	}
	// Output:
	// paid
	// the balance has become 90
}

func ExampleTable_Wipe() {
	c, err := client.Open(context.Background(), []string{"127.0.0.1:34601"})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	// Delete the records of all hash keys whose sort key begins with "cache:", unless they are new.
	err = c.Table("temp").Wipe(context.Background(), client.Wipe{Prefix: []byte("cache:"), Before: time.Now().Add(-time.Hour)})
	fmt.Println(err)
}

func ExampleTable_SetRows() {
	t, done := table()
	defer done()
	ctx := context.Background()
	row := client.Row{HashKey: []byte("h"), SortKey: []byte("s"), Value: []byte("v"), Expires: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}
	_, err := t.SetRows(ctx, []client.Row{row})
	check(err)
	again, err := t.SetRowIfAbsent(ctx, row)
	check(err)
	got, err := t.GetRecord(ctx, row.HashKey, row.SortKey)
	check(err)
	fmt.Println(again.Passed, got.Expires.UTC().Year())
	// Output: false 2100
}

func ExampleTable_Scan_newestFirst() {
	t, done := table()
	defer done()
	ctx := context.Background()
	for _, day := range []string{"2026-01-01", "2026-01-02", "2026-01-03"} {
		check(t.Set(ctx, []byte("feed"), []byte(day), nil))
	}
	s := t.Scan([]byte("feed"), client.Range{Start: []byte("2026-01-02")}, client.ScanOptions{Reverse: true})
	defer s.Close()
	for row, err := range s.Rows(ctx) {
		check(err)
		fmt.Printf("%s\n", row.SortKey)
	}
	// Output:
	// 2026-01-03
	// 2026-01-02
}

func ExampleAsyncOn() {
	t, done := table()
	defer done()
	d := client.AsyncOn(context.Background(), t.Client(), func(ctx context.Context) ([]byte, error) {
		if err := t.Set(ctx, []byte("h"), []byte("s"), []byte("v")); err != nil {
			return nil, err
		}
		return t.Get(ctx, []byte("h"), []byte("s"))
	})
	v, err := d.Wait(context.Background())
	fmt.Printf("%s %v\n", v, err)
	// Output: v <nil>
}

func ExampleTable_MultiSetTTL() {
	t, done := table()
	defer done()
	ctx, session := context.Background(), []byte("session-1")
	check(t.MultiSetTTL(ctx, session, []client.Record{{SortKey: []byte("user"), Value: []byte("ada")}, {SortKey: []byte("theme"), Value: []byte("dark")}}, time.Hour))
	got, err := t.GetRecord(ctx, session, []byte("theme"))
	check(err)
	fmt.Println("expires:", !got.Expires.IsZero())
	// Output: expires: true
}

// A counter for each minute, which vanishes by itself, limits a rate.
func ExampleTable_IncrTTL() {
	t, done := table()
	defer done()
	for range 3 {
		calls, err := t.IncrTTL(context.Background(), []byte("ada"), []byte("12:07"), 1, 2*time.Minute)
		check(err)
		fmt.Println("allowed:", calls <= 2)
	}
	// Output:
	// allowed: true
	// allowed: true
	// allowed: false
}

func ExampleTable_ClearRange() {
	t, done := table()
	defer done()
	ctx, feed := context.Background(), []byte("feed")
	for _, item := range []string{"001", "002", "003"} {
		check(t.Set(ctx, feed, []byte(item), nil))
	}
	check(t.ClearRange(ctx, feed, client.Range{Stop: []byte("003")}))
	left, err := t.SortKeyCount(ctx, feed)
	fmt.Println(left, err)
	// Output: 1 <nil>
}

func ExampleOrdered_Append() {
	c, err := client.Open(context.Background(), []string{"127.0.0.1:34601"})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	// The first call makes the key /jobs/job-00000000000000000001.
	k, err := c.Table("default").Ordered().Append(context.Background(), "/jobs/job", []byte("build"), nil)
	fmt.Println(k, err)
}

func ExampleOrdered_DeleteRange() {
	o, done := orderedTable()
	defer done()
	ctx := context.Background()
	for _, k := range []string{"a", "b", "c", "d"} {
		_, err := o.Put(ctx, k, nil)
		check(err)
	}
	check(o.Delete(ctx, "d"))
	check(o.DeleteRange(ctx, "b", "d"))
	last, err := o.Last(ctx, "")
	fmt.Println(last.Key, err)
	// Output: a <nil>
}
