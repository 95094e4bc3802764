package auth_test

import (
	"fmt"

	"github.com/arionkv/arion/auth"
)

// A front proves a caller once, and asks the guard for each request.
func Example() {
	token, hash, _ := auth.NewToken()
	rules, _ := new(auth.Rules).With(auth.Change{Do: auth.DoAll, Steps: []auth.Change{
		{Do: auth.DoAddToken, User: "shop", Hash: hash},
		{Do: auth.DoGrant, User: "shop", Role: "writer", Tables: "orders", Part: "eu:*"},
	}})
	guard := auth.NewGuard(true, func() *auth.Rules { return rules })

	shop, _ := guard.Authorize(auth.Bearer(token), nil)
	if parts, err := guard.Parts(shop, auth.Write, "orders"); err == nil {
		fmt.Println(parts.Has([]byte("eu:7")), parts.Has([]byte("us:7")))
	}
	fmt.Println(guard.May(shop, auth.Drop, "orders"))
	// Output:
	// true false
	// the user shop lacks the right drop on table orders; `grant` gives it
}
