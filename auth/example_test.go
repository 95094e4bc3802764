package auth_test

import (
	"fmt"
	"net"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// A front proves a caller once, and asks the guard for each request.
func Example() {
	token, hash, _ := secrets.NewToken()
	rules, _ := new(acl.Rules).With(acl.Change{Do: acl.DoAll, Steps: []acl.Change{
		{Do: acl.DoAddToken, User: "shop", Hash: hash},
		{Do: acl.DoGrant, User: "shop", Role: "writer", Tables: "orders", Part: "eu:*"},
	}})
	guard := auth.NewGuard(true, func() *acl.Rules { return rules })

	shop, _ := guard.Authorize(secrets.Bearer(token), nil)
	if parts, err := guard.Parts(shop, acl.Write, "orders"); err == nil {
		fmt.Println(parts.Has([]byte("eu:7")), parts.Has([]byte("us:7")))
	}
	fmt.Println(guard.May(shop, acl.Drop, "orders"))
	// Output:
	// true false
	// the user shop lacks the right drop on table orders; `grant` gives it
}

// Clients that cannot log in are known by their network, and a role limits how fast they may go.
func ExampleGuard_Meter() {
	rules, _ := acl.ParseRules(`{
		"roles": {"slow": {"rights": "read", "quota": {"reads": 2}}},
		"users": {"reports": {"from": ["10.0.0.0/8"], "grants": [{"role": "slow", "tables": "*"}]}}}`)
	guard := auth.NewGuard(true, func() *acl.Rules { return rules })

	now := time.Now()
	for range 3 { // connections, which share the quota
		who := guard.Connected(officeConn{})
		fmt.Println(guard.Name(who), guard.Meter(who).Take(false, 0, now))
	}
	// Output:
	// reports true
	// reports true
	// reports false
}

type officeConn struct{ net.Conn }

func (officeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 1, 2, 3)} }
