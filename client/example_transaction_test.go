package client_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/client"
)

func ExampleTable_Transaction() {
	t, done := table()
	defer done()
	ctx, ada, bob, balance := context.Background(), []byte("ada"), []byte("bob"), []byte("balance")
	check(t.Set(ctx, ada, balance, []byte("15")))
	for range 2 {
		r, err := t.Transaction().
			If(ada, client.IsAtLeast(balance, 10)).
			Then(ada, client.IncrMutation(balance, -10)).
			Then(bob, client.IncrMutation(balance, 10)).
			Commit(ctx)
		if failed, ok := errors.AsType[*client.ConditionError](err); ok {
			fmt.Println(failed)
			return
		}
		check(err)
		fmt.Printf("Ada has %s, and Bob %s\n", r.Records[0].Value, r.Records[1].Value)
	}
	// Output:
	// Ada has 5, and Bob 10
	// "ada" "balance" must be at least 10
}

func ExampleTransaction_WithID() {
	t, done := table()
	defer done()
	ctx, balance := context.Background(), []byte("balance")
	for range 2 { // as if a queue delivered the payment twice
		r, err := t.Transaction().WithID("payment-1042").
			Then([]byte("ada"), client.IncrMutation(balance, -10)).
			Then([]byte("bob"), client.IncrMutation(balance, 10)).
			Commit(ctx)
		check(err)
		fmt.Printf("Bob has %s; repeated: %v\n", r.Records[1].Value, r.Repeated)
	}
	paid, err := t.TransactionOutcome(ctx, "payment-1042")
	check(err)
	fmt.Println(paid)
	// Output:
	// Bob has 10; repeated: false
	// Bob has 10; repeated: true
	// true
}

func ExampleTable_Transact() {
	t, done := table()
	defer done()
	ctx, text := context.Background(), []byte("text")
	check(t.Set(ctx, []byte("draft:7"), text, []byte("Hello")))
	check(t.Transact(ctx, func(tx *client.Tx) error {
		draft, err := tx.Get(ctx, []byte("draft:7"), text)
		if err != nil {
			return err
		}
		tx.Del([]byte("draft:7"), text)
		tx.Set([]byte("post:7"), text, draft)
		return nil
	}))
	post, err := t.Get(ctx, []byte("post:7"), text)
	check(err)
	fmt.Printf("%s\n", post)
	// Output: Hello
}
