package auth

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/test/skip"
)

// all has every right.
const all = acl.Script<<1 - 1

// with applies changes that must succeed.
func with(t testing.TB, changes ...acl.Change) *acl.Rules {
	var r *acl.Rules
	for _, c := range changes {
		next, err := r.With(c)
		require.NoError(t, err)
		r = next
	}
	return r
}

func TestGrants(t *testing.T) {
	r := with(t,
		acl.Change{Do: acl.DoSetRole, Role: "auditor", Rights: acl.List},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "writer", Tables: "shop"},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "reader", Tables: "temp*"},
		acl.Change{Do: acl.DoGrant, User: "olga", Role: "operator", Tables: "*"},
		acl.Change{Do: acl.DoGrant, User: "bob", Role: "auditor", Tables: "*"},
		acl.Change{Do: acl.DoGrant, User: "eve", Role: "admin", Tables: "shop"},
		acl.Change{Do: acl.DoRevoke, User: "eve", Role: "admin", Tables: "shop"})
	for _, tc := range []struct {
		user, table string
		want        acl.Rights
		may         bool
	}{
		{"ada", "shop", acl.Read | acl.Write, true},
		{"ada", "shop", acl.Drop, false},
		{"ada", "shopping", acl.Read, false},
		{"ada", "temp", acl.Read, true},
		{"ada", "temp.2", acl.Read, true},
		{"ada", "temp.2", acl.Write, false},
		{"ada", "tem", acl.Read, false},
		{"ada", "", acl.List, false},
		{"olga", "", acl.Control, true},
		{"olga", "shop", acl.Metadata, true},
		{"olga", "shop", acl.Read, false},
		{"bob", "shop", acl.List, true},
		{"bob", "shop", acl.List | acl.Read, false},
		{"eve", "shop", acl.List, false},
		{"nobody", "shop", acl.List, false},
		{"root", "", all, true},
	} {
		require.Equal(t, tc.may, r.May(tc.user, tc.want, tc.table, ""), "%+v", tc)
		g := NewGuard(true, func() *acl.Rules { return r })
		err := g.May(&Caller{name: tc.user}, tc.want, tc.table)
		require.Equal(t, tc.may, err == nil, "%+v: %v", tc, err)
		if err != nil {
			require.ErrorIs(t, err, acl.ErrRefused)
			require.ErrorContains(t, err, tc.user)
		}
	}
	again, err := acl.ParseRules(r.Text())
	require.NoError(t, err)
	require.Equal(t, r.Text(), again.Text())
}

func TestRefusedChanges(t *testing.T) {
	r := with(t, acl.Change{Do: acl.DoSetRole, Role: "auditor", Rights: acl.List}, acl.Change{Do: acl.DoGrant, User: "ada", Role: "auditor", Tables: "*"})
	before := r.Text()
	for text, c := range map[string]acl.Change{
		"there is no role":               {Do: acl.DoGrant, User: "ada", Role: "boss", Tables: "*"},
		"invalid table pattern":          {Do: acl.DoGrant, User: "ada", Role: "reader", Tables: "a*b"},
		"invalid user name":              {Do: acl.DoGrant, User: "a b", Role: "reader", Tables: "*"},
		"root cannot be changed":         {Do: acl.DoPassword, User: "root", Hash: "x"},
		"there is no user":               {Do: acl.DoDropUser, User: "bob"},
		"does not have the grant":        {Do: acl.DoRevoke, User: "ada", Role: "reader", Tables: "*"},
		"is built in":                    {Do: acl.DoSetRole, Role: "reader", Rights: acl.Write},
		"revoke it first":                {Do: acl.DoDropRole, Role: "auditor"},
		"at least one right":             {Do: acl.DoSetRole, Role: "x"},
		"invalid password or token hash": {Do: acl.DoAddToken, User: "ada"},
		"unknown access rule change":     {Do: "deny", User: "ada"},
	} {
		_, err := r.With(c)
		require.ErrorContains(t, err, text)
	}
	require.Equal(t, before, r.Text(), "rules are never changed in place")
	_, err := acl.ParseChange(`{"do":"grant","user":"ada","until":"friday"}`)
	require.ErrorContains(t, err, "until", "half a change is none")
	_, err = acl.ParseRights("read,fly")
	require.ErrorContains(t, err, `unknown right "fly"`)
}

// Users and roles of a backup come back, and never change those that are there.
func TestAdd(t *testing.T) {
	saved := with(t, acl.Change{Do: acl.DoSetRole, Role: "auditor", Rights: acl.List}, acl.Change{Do: acl.DoSetRole, Role: "clerk", Rights: acl.Read},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "auditor", Tables: "*"}, acl.Change{Do: acl.DoPassword, User: "ada", Hash: "old"},
		acl.Change{Do: acl.DoGrant, User: "bob", Role: "clerk", Tables: "a*"}, acl.Change{Do: acl.DoAddToken, User: "bob", Hash: "t"},
		acl.Change{Do: acl.DoFrom, User: "eve", From: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})
	var none *acl.Rules
	all, err := none.With(acl.Change{Do: acl.DoAdd, Rules: saved})
	require.NoError(t, err)
	require.Equal(t, saved.Text(), all.Text())

	now := with(t, acl.Change{Do: acl.DoSetRole, Role: "clerk", Rights: acl.Write}, acl.Change{Do: acl.DoPassword, User: "ada", Hash: "new"})
	free, taken := now.Free(saved)
	require.Equal(t, []string{"role auditor", "user bob", "user eve"}, free.Names())
	require.Equal(t, []string{"role clerk", "user ada"}, taken)
	next, err := now.With(acl.Change{Do: acl.DoAdd, Rules: saved})
	require.NoError(t, err)
	require.Equal(t, now.Users["ada"], next.Users["ada"])
	require.Equal(t, acl.Write, next.Roles["clerk"].Rights)
	require.Equal(t, saved.Users["bob"], next.Users["bob"])

	_, err = now.With(acl.Change{Do: acl.DoAdd, Rules: &acl.Rules{Users: map[string]acl.User{"root": {}}}})
	require.ErrorContains(t, err, "root cannot be changed", "a backup is not believed more than a person")
	_, err = now.With(acl.Change{Do: acl.DoAdd, Rules: &acl.Rules{Users: map[string]acl.User{"x": {Grants: []acl.Granted{{Role: "boss", Tables: "*"}}}}}})
	require.ErrorContains(t, err, "there is no role")
}

// Whoever proves nothing is the user who owns his address, the smallest network first.
func TestAddresses(t *testing.T) {
	nets := func(text ...string) (out []netip.Prefix) {
		for _, one := range text {
			out = append(out, netip.MustParsePrefix(one))
		}
		return out
	}
	rules := with(t,
		acl.Change{Do: acl.DoFrom, User: "office", From: nets("10.0.0.0/8")},
		acl.Change{Do: acl.DoFrom, User: "shop", From: nets("10.1.0.0/16", "fd00::/8")})
	g := NewGuard(true, func() *acl.Rules { return rules })
	for from, want := range map[string]string{"10.1.2.3": "shop", "::ffff:10.1.2.3": "shop", "10.2.0.1": "office", "fd00::1": "shop", "192.0.2.1": acl.Anonymous} {
		c := &Caller{from: addressOf(&net.TCPAddr{IP: net.ParseIP(from), Port: 1})}
		require.Equal(t, want, g.Name(c), from)
	}
	c := &Caller{from: netip.MustParseAddr("10.1.2.3")}
	require.Error(t, g.May(c, acl.Read, "t"))
	rules = with(t, acl.Change{Do: acl.DoFrom, User: "shop", From: nets("10.1.0.0/16")}, acl.Change{Do: acl.DoGrant, User: "shop", Role: "reader", Tables: "t"})
	require.NoError(t, g.May(c, acl.Read, "t"), "new rules are in force at once")
}

func TestSecrets(t *testing.T) {
	skip.IfShort(t)
	credential, err := secrets.Credential("correct horse")
	require.NoError(t, err)
	require.Len(t, credential, 60)
	require.True(t, strings.HasPrefix(credential, "$2a$10$7EqJtq98hPqEX7fNZaFWoO"))
	require.NoError(t, bcrypt.CompareHashAndPassword([]byte(credential), []byte("correct horse")), "it is bcrypt")

	hash, err := secrets.HashPassword("correct horse")
	require.NoError(t, err)
	token, tokenHash, err := secrets.NewToken()
	require.NoError(t, err)
	rules := with(t, acl.Change{Do: acl.DoPassword, User: "ada", Hash: hash}, acl.Change{Do: acl.DoAddToken, User: "shop", Hash: tokenHash})
	g := NewGuard(true, func() *acl.Rules { return rules })

	c, err := g.Password("ada", "correct horse", nil)
	require.NoError(t, err)
	require.Equal(t, "ada", g.Name(c))
	_, err = g.Credential("ada", credential, nil)
	require.NoError(t, err)
	c, err = g.Token(token, nil)
	require.NoError(t, err)
	require.Equal(t, "shop", g.Name(c))
	for _, wrong := range []func() (*Caller, error){
		func() (*Caller, error) { return g.Password("ada", "correct house", nil) },
		func() (*Caller, error) { return g.Password("shop", "correct horse", nil) },
		func() (*Caller, error) { return g.Password("root", "", nil) },
		func() (*Caller, error) { return g.Credential("bob", "", nil) },
		func() (*Caller, error) { return g.Token("", nil) },
		func() (*Caller, error) { return g.Token(token+"x", nil) },
	} {
		_, err := wrong()
		require.ErrorIs(t, err, secrets.ErrUnproven)
	}
	require.NotContains(t, rules.Shown().Text(), hash)
	require.NotContains(t, rules.Shown().Text(), tokenHash)
}

// A Guard that is off, or missing, asks nobody; one that knows no rules yet lets nodes and
// root in.
func TestOffAndEmpty(t *testing.T) {
	none := func() *acl.Rules { return nil }
	require.NoError(t, (*Guard)(nil).May(nil, all, ""))
	require.NoError(t, NewGuard(false, none).May(nil, all, ""))
	g := NewGuard(true, none)
	require.Error(t, g.May(nil, 0, "t"))
	require.Error(t, g.May(&Caller{name: "ada"}, acl.Read, "t"))
	require.NoError(t, g.May(&Caller{name: "root"}, all, ""))
	require.NoError(t, g.May(&Caller{name: "n1", node: true}, all, ""))
	for _, n := range []needs.Need{{}, {Scope: needs.OnServer, Want: acl.List}} {
		require.Error(t, g.Enter(&Caller{name: "ada"}, n))
		require.NoError(t, g.Enter(&Caller{name: "n1", node: true}, n))
	}
}

func FuzzRules(f *testing.F) {
	f.Add(`{"users":{"ada":{"grants":[{"role":"reader","tables":"*"}],"from":["10.0.0.0/8"]}}}`, `{"do":"grant","user":"b","role":"reader","tables":"t*"}`)
	f.Fuzz(func(t *testing.T, rules, change string) {
		r, err := acl.ParseRules(rules)
		c, err2 := acl.ParseChange(change)
		if err != nil || err2 != nil {
			return
		}
		if next, err := r.With(c); err == nil {
			again, err := acl.ParseRules(next.Text())
			require.NoError(t, err)
			require.Equal(t, next.Text(), again.Text())
		}
	})
}

func BenchmarkMay(b *testing.B) {
	r := with(b, acl.Change{Do: acl.DoGrant, User: "ada", Role: "reader", Tables: "temp*"}, acl.Change{Do: acl.DoGrant, User: "ada", Role: "writer", Tables: "shop"})
	g := NewGuard(true, func() *acl.Rules { return r })
	c := &Caller{name: "ada"}
	b.ReportAllocs()
	for b.Loop() {
		if g.May(c, acl.Read|acl.Write, "shop") != nil {
			b.Fatal("refused")
		}
	}
}
