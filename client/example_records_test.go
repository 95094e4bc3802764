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

func ExampleAsync() {
	t, done := table()
	defer done()
	d := client.Async(context.Background(), func(ctx context.Context) ([]byte, error) {
		if err := t.Set(ctx, []byte("h"), []byte("s"), []byte("v")); err != nil {
			return nil, err
		}
		return t.Get(ctx, []byte("h"), []byte("s"))
	})
	v, err := d.Wait(context.Background())
	fmt.Printf("%s %v\n", v, err)
	// Output: v <nil>
}
