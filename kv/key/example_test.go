package key_test

import (
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// Doubling the partitions of a table cuts each range of slots in two, so no record has to move.
func ExamplePartitionSlots() {
	fmt.Println(key.PartitionSlots(1, 4))
	fmt.Println(key.PartitionSlots(1, 8), key.PartitionSlots(5, 8))
	// Output:
	// 8000-bfff
	// 8000-9fff a000-bfff
}

// The keys from "/users/" on and below "/users//" are the direct children of /users.
func ExampleAppendOrdered() {
	ordered := func(k string) string { return string(key.AppendOrdered(nil, k)) }
	for _, k := range []string{"/users", "/users/alice", "/users/alice/cart", "/users/bob", "/usersx/eve"} {
		if ordered("/users/") <= ordered(k) && ordered(k) < ordered("/users//") {
			fmt.Println(k)
		}
	}
	// Output:
	// /users/alice
	// /users/bob
}
