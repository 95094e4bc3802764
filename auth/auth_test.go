package auth

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"
)

// with applies changes that must succeed.
func with(t testing.TB, changes ...Change) *Rules {
	var r *Rules
	for _, c := range changes {
		next, err := r.With(c)
		require.NoError(t, err)
		r = next
	}
	return r
}

func TestGrants(t *testing.T) {
	r := with(t,
		Change{Do: DoSetRole, Role: "auditor", Rights: List},
		Change{Do: DoGrant, User: "ada", Role: "writer", Tables: "shop"},
		Change{Do: DoGrant, User: "ada", Role: "reader", Tables: "temp*"},
		Change{Do: DoGrant, User: "olga", Role: "operator", Tables: "*"},
		Change{Do: DoGrant, User: "bob", Role: "auditor", Tables: "*"},
		Change{Do: DoGrant, User: "eve", Role: "admin", Tables: "shop"},
		Change{Do: DoRevoke, User: "eve", Role: "admin", Tables: "shop"})
	for _, tc := range []struct {
		user, table string
		want        Rights
		may         bool
	}{
		{"ada", "shop", Read | Write, true},
		{"ada", "shop", Drop, false},
		{"ada", "shopping", Read, false},
		{"ada", "temp", Read, true},
		{"ada", "temp.2", Read, true},
		{"ada", "temp.2", Write, false},
		{"ada", "tem", Read, false},
		{"ada", "", List, false},
		{"olga", "", Control, true},
		{"olga", "shop", Metadata, true},
		{"olga", "shop", Read, false},
		{"bob", "shop", List, true},
		{"bob", "shop", List | Read, false},
		{"eve", "shop", List, false},
		{"nobody", "shop", List, false},
		{"root", "", all, true},
	} {
		require.Equal(t, tc.may, r.May(tc.user, tc.want, tc.table, ""), "%+v", tc)
		g := NewGuard(true, func() *Rules { return r })
		err := g.May(&Caller{name: tc.user}, tc.want, tc.table)
		require.Equal(t, tc.may, err == nil, "%+v: %v", tc, err)
		if err != nil {
			require.ErrorIs(t, err, ErrRefused)
			require.ErrorContains(t, err, tc.user)
		}
	}
	again, err := ParseRules(r.Text())
	require.NoError(t, err)
	require.Equal(t, r.Text(), again.Text())
}

func TestRefusedChanges(t *testing.T) {
	r := with(t, Change{Do: DoSetRole, Role: "auditor", Rights: List}, Change{Do: DoGrant, User: "ada", Role: "auditor", Tables: "*"})
	before := r.Text()
	for text, c := range map[string]Change{
		"there is no role":          {Do: DoGrant, User: "ada", Role: "boss", Tables: "*"},
		"is neither a table":        {Do: DoGrant, User: "ada", Role: "reader", Tables: "a*b"},
		"is no name of a user":      {Do: DoGrant, User: "a b", Role: "reader", Tables: "*"},
		"root may do everything":    {Do: DoPassword, User: "root", Hash: "x"},
		"there is no user":          {Do: DoDropUser, User: "bob"},
		"is not granted":            {Do: DoRevoke, User: "ada", Role: "reader", Tables: "*"},
		"is built in":               {Do: DoSetRole, Role: "reader", Rights: Write},
		"revoke it first":           {Do: DoDropRole, Role: "auditor"},
		"at least one right":        {Do: DoSetRole, Role: "x"},
		"no hash":                   {Do: DoAddToken, User: "ada"},
		"is no change of the rules": {Do: "deny", User: "ada"},
	} {
		_, err := r.With(c)
		require.ErrorContains(t, err, text)
	}
	require.Equal(t, before, r.Text(), "rules are never changed in place")
	_, err := ParseChange(`{"do":"grant","user":"ada","until":"friday"}`)
	require.ErrorContains(t, err, "until", "half a change is none")
	_, err = ParseRights("read,fly")
	require.ErrorContains(t, err, `"fly" is no right`)
}

// Users and roles of a backup come back, and never change those that are there.
func TestAdd(t *testing.T) {
	saved := with(t, Change{Do: DoSetRole, Role: "auditor", Rights: List}, Change{Do: DoSetRole, Role: "clerk", Rights: Read},
		Change{Do: DoGrant, User: "ada", Role: "auditor", Tables: "*"}, Change{Do: DoPassword, User: "ada", Hash: "old"},
		Change{Do: DoGrant, User: "bob", Role: "clerk", Tables: "a*"}, Change{Do: DoAddToken, User: "bob", Hash: "t"},
		Change{Do: DoFrom, User: "eve", From: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})
	var none *Rules
	all, err := none.With(Change{Do: DoAdd, Rules: saved})
	require.NoError(t, err)
	require.Equal(t, saved.Text(), all.Text())

	now := with(t, Change{Do: DoSetRole, Role: "clerk", Rights: Write}, Change{Do: DoPassword, User: "ada", Hash: "new"})
	free, taken := now.Free(saved)
	require.Equal(t, []string{"role auditor", "user bob", "user eve"}, free.Names())
	require.Equal(t, []string{"role clerk", "user ada"}, taken)
	next, err := now.With(Change{Do: DoAdd, Rules: saved})
	require.NoError(t, err)
	require.Equal(t, now.Users["ada"], next.Users["ada"])
	require.Equal(t, Write, next.Roles["clerk"].Rights)
	require.Equal(t, saved.Users["bob"], next.Users["bob"])

	_, err = now.With(Change{Do: DoAdd, Rules: &Rules{Users: map[string]User{"root": {}}}})
	require.ErrorContains(t, err, "root may do everything", "a backup is not believed more than a person")
	_, err = now.With(Change{Do: DoAdd, Rules: &Rules{Users: map[string]User{"x": {Grants: []Granted{{"boss", "*", ""}}}}}})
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
		Change{Do: DoFrom, User: "office", From: nets("10.0.0.0/8")},
		Change{Do: DoFrom, User: "shop", From: nets("10.1.0.0/16", "fd00::/8")})
	g := NewGuard(true, func() *Rules { return rules })
	for from, want := range map[string]string{"10.1.2.3": "shop", "::ffff:10.1.2.3": "shop", "10.2.0.1": "office", "fd00::1": "shop", "192.0.2.1": Anonymous} {
		c := &Caller{from: addressOf(&net.TCPAddr{IP: net.ParseIP(from), Port: 1})}
		require.Equal(t, want, g.Name(c), from)
	}
	c := &Caller{from: netip.MustParseAddr("10.1.2.3")}
	require.Error(t, g.May(c, Read, "t"))
	rules = with(t, Change{Do: DoFrom, User: "shop", From: nets("10.1.0.0/16")}, Change{Do: DoGrant, User: "shop", Role: "reader", Tables: "t"})
	require.NoError(t, g.May(c, Read, "t"), "new rules are in force at once")
}

func TestSecrets(t *testing.T) {
	credential, err := Credential("correct horse")
	require.NoError(t, err)
	require.Len(t, credential, 60)
	require.True(t, strings.HasPrefix(credential, "$2a$10$7EqJtq98hPqEX7fNZaFWoO"))
	require.NoError(t, bcrypt.CompareHashAndPassword([]byte(credential), []byte("correct horse")), "it is bcrypt")

	hash, err := HashPassword("correct horse")
	require.NoError(t, err)
	token, tokenHash, err := NewToken()
	require.NoError(t, err)
	rules := with(t, Change{Do: DoPassword, User: "ada", Hash: hash}, Change{Do: DoAddToken, User: "shop", Hash: tokenHash})
	g := NewGuard(true, func() *Rules { return rules })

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
		require.ErrorIs(t, err, ErrUnproven)
	}
	require.NotContains(t, rules.Shown().Text(), hash)
	require.NotContains(t, rules.Shown().Text(), tokenHash)
}

// A Guard that is off, or missing, asks nobody; one that knows no rules yet lets nodes and
// root in.
func TestOffAndEmpty(t *testing.T) {
	none := func() *Rules { return nil }
	require.NoError(t, (*Guard)(nil).May(nil, all, ""))
	require.NoError(t, NewGuard(false, none).May(nil, all, ""))
	g := NewGuard(true, none)
	require.Error(t, g.May(nil, 0, "t"))
	require.Error(t, g.May(&Caller{name: "ada"}, Read, "t"))
	require.NoError(t, g.May(&Caller{name: "root"}, all, ""))
	require.NoError(t, g.May(&Caller{name: "n1", node: true}, all, ""))
	for _, n := range []Need{{}, {OnServer, List}} {
		require.Error(t, g.Enter(&Caller{name: "ada"}, n))
		require.NoError(t, g.Enter(&Caller{name: "n1", node: true}, n))
	}
}

// The names of the rights are stored.
func TestRightNames(t *testing.T) {
	require.Equal(t, "read,write,create,drop,list,metadata,control,grant", all.String())
	require.True(t, slices.IsSorted([]Rights{Read, Write, Create, Drop, List, Metadata, Control, Grant}))
}

func FuzzRules(f *testing.F) {
	f.Add(`{"users":{"ada":{"grants":[{"role":"reader","tables":"*"}],"from":["10.0.0.0/8"]}}}`, `{"do":"grant","user":"b","role":"reader","tables":"t*"}`)
	f.Fuzz(func(t *testing.T, rules, change string) {
		r, err := ParseRules(rules)
		c, err2 := ParseChange(change)
		if err != nil || err2 != nil {
			return
		}
		if next, err := r.With(c); err == nil {
			again, err := ParseRules(next.Text())
			require.NoError(t, err)
			require.Equal(t, next.Text(), again.Text())
		}
	})
}

func BenchmarkMay(b *testing.B) {
	r := with(b, Change{Do: DoGrant, User: "ada", Role: "reader", Tables: "temp*"}, Change{Do: DoGrant, User: "ada", Role: "writer", Tables: "shop"})
	g := NewGuard(true, func() *Rules { return r })
	c := &Caller{name: "ada"}
	b.ReportAllocs()
	for b.Loop() {
		if g.May(c, Read|Write, "shop") != nil {
			b.Fatal("refused")
		}
	}
}
