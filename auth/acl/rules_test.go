package acl

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/secrets"
)

// Meta servers apply changes from the log, some to rules that came by a snapshot, while requests are
// judged by older rules.
func TestRandomChangesLeaveOlderRulesAlone(t *testing.T) {
	rnd := rand.New(rand.NewPCG(2, 2))
	of := func(all ...string) string { return all[rnd.IntN(len(all))] }
	versions, texts := []*Rules{nil}, []string{""}
	for range 800 {
		c := Change{
			Do:   of(DoGrant, DoGrant, DoGrant, DoRevoke, DoAddToken, DoAddToken, DoDropTokens, DoDropUser, DoCreateRole, DoDropRole, DoAddPrivileges, DoDropPrivileges, DoRoleFrom),
			User: of("ada", "bob"), Role: of("x", "y", "reader"), Tables: of("a", "b", "*"), Hash: of("1", "2", "3", "4"), Token: secrets.TokenID(of("1", "2")),
			Privileges: []Privilege{{of("read", "write"), of("a", "b"), ""}}, From: network(of("10.0.0.0/8", "fd00::/8")), Force: rnd.IntN(2) == 0,
		}
		from := max(0, len(versions)-1-rnd.IntN(2))
		restored, err := ParseRules(texts[from])
		require.NoError(t, err)
		logged, err := ParseChange(c.Text())
		require.NoError(t, err)
		next, err := versions[from].With(c)
		other, otherErr := restored.With(logged)
		if require.Equal(t, err, otherErr); err != nil {
			continue
		}
		require.Equal(t, next.Text(), other.Text())
		require.Equal(t, next.Text(), with(t, Change{Do: DoAdd, Rules: next}).Text(), "no grant outlives its role")
		versions, texts = append(versions, next), append(texts, next.Text())
	}
	for i, r := range versions {
		require.Equal(t, texts[i], r.Text())
	}
}

func TestRulesAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		most int
		step func(name string) Change
	}{
		"users":  {MaxUsers, func(n string) Change { return Change{Do: DoCreateUser, User: n} }},
		"roles":  {MaxRoles - 1, func(n string) Change { return Change{Do: DoCreateRole, Role: n} }},
		"grants": {maxOfUser, func(n string) Change { return grantOf("ada", "reader", n) }},
		"tokens": {maxOfUser, func(n string) Change { return Change{Do: DoAddToken, User: "ada", Hash: n} }},
		"privileges": {maxOfUser, func(n string) Change {
			return Change{Do: DoAddPrivileges, Role: "app", Privileges: []Privilege{{"read", n, ""}}}
		}},
	} {
		steps := []Change{{Do: DoCreateRole, Role: "app"}}
		for i := range c.most {
			steps = append(steps, c.step(fmt.Sprint(i)))
		}
		_, err := with(t, Change{Do: DoAll, Steps: steps}).With(c.step("more"))
		require.ErrorContains(t, err, name)
	}
}

// A client that has missed the answer sends these again, and one revoke must still take the right away.
func TestRepeatedChangesAddNothing(t *testing.T) {
	once := []Change{
		{Do: DoSetRole, Role: "app", Rights: List}, {Do: DoAddPrivileges, Role: "app", Privileges: []Privilege{{"read", "*", ""}}},
		grantOf("ada", "app", "*"), {Do: DoAddToken, User: "ada", Hash: "h"},
	}
	require.Equal(t, with(t, once...).Text(), with(t, slices.Repeat(once, 2)...).Text())
}

func TestChangesThatWouldOpenAHole(t *testing.T) {
	r := with(t, Change{Do: DoAddToken, User: "ada", Hash: "h"})
	for _, c := range []struct {
		want string
		Change
	}{
		{"only be authenticated by the OIDC provider", password("group:admins", "secret")},
		{"only be authenticated by the OIDC provider", Change{Do: DoFrom, User: "oidc:ada", From: network("0.0.0.0/0")}},
		{"root cannot be changed", Change{Do: DoFrom, User: "root", From: network("0.0.0.0/0")}},
		{"invalid user name", password("", "secret")},
		{"invalid user name", password("root\n", "secret")},
		{"invalid table pattern", grantOf("ada", "reader", "")},
		{"invalid part", Change{Do: DoGrant, User: "ada", Role: "reader", Tables: "t", Part: "*.eu"}},
		{"invalid privilege", Change{Do: DoCreateRole, Role: "app", Privileges: []Privilege{{"read", "", ""}}}},
		{"invalid privilege", Change{Do: DoCreateRole, Role: "app", Privileges: []Privilege{{"admin", "*", ""}}}},
		{"already a role", Change{Do: DoAdd, Rules: &Rules{Roles: map[string]Role{"viewer": {Rights: all}}}}},
		{"no token with that ID", Change{Do: DoDropTokens, User: "ada", Token: "mistyped"}},
		{"not an https URL", Change{Do: DoProvider, OIDC: Provider{Issuer: "http://id", Audience: "a", UserClaim: "sub"}}},
		{"requires an audience", Change{Do: DoProvider, OIDC: Provider{Issuer: "https://id", UserClaim: "sub"}}},
	} {
		_, err := r.With(c.Change)
		require.ErrorContains(t, err, c.want)
	}
	require.Zero(t, with(t, Change{Do: DoAdd, Rules: with(t, provider)}).OIDC, "a backup does not choose who vouches for users")
}

func TestParseNetwork(t *testing.T) {
	for text, want := range map[string]string{"10.1.2.3": "10.1.2.3/32", "::ffff:10.1.2.3": "10.1.2.3/32", "10.1.2.3/16": "10.1.0.0/16", "fd00::1": "fd00::1/128"} {
		p, err := ParseNetwork(text)
		require.NoError(t, err)
		require.Equal(t, want, p.String())
	}
	for _, text := range []string{"", "*", "localhost", "10.1/16", "10.0.0.0/33"} {
		_, err := ParseNetwork(text)
		require.ErrorContains(t, err, "invalid network")
	}
}

func TestTextBehindAChangeIsNotIgnored(t *testing.T) {
	first := grantOf("ada", "admin", "*").Text()
	for _, rest := range []string{Change{Do: DoDropUser, User: "bob"}.Text(), "}", " x"} {
		_, err := ParseChange(first + rest)
		require.Error(t, err, rest)
	}
	_, err := ParseChange(first + "\n")
	require.NoError(t, err)
}

// Callers are compared by their IPv4 address even if a dual-stack socket shows it in the form of IPv6.
func TestNetworkMayBeWrittenAsMappedIPv4(t *testing.T) {
	for text, want := range map[string]string{"::ffff:10.1.2.3/112": "10.1.0.0/16", "::ffff:10.1.2.3/96": "0.0.0.0/0", "::ffff:10.1.2.3/64": "::/64"} {
		got, err := ParseNetwork(text)
		require.NoError(t, err)
		require.Equal(t, want, got.String())
	}
}

func TestStarEndsAPattern(t *testing.T) {
	longest := strings.Repeat("a", patternLength)
	for text, want := range map[string]bool{"a*": true, "**": false, "*a": false, "a*b*": false, longest: true, longest + "*": false} {
		for _, c := range []Change{
			grantOf("ada", "read", text),
			{Do: DoGrant, User: "ada", Role: "read", Tables: "t", Part: text},
			{Do: DoCreateRole, Role: "app", Privileges: []Privilege{{"read", text, ""}}},
			{Do: DoCreateRole, Role: "app", Privileges: []Privilege{{"read", "t", text}}},
		} {
			_, err := new(Rules).With(c)
			require.Equal(t, want, err == nil, c.Text())
		}
	}
}

func TestSettingsOfAProviderAreBounded(t *testing.T) {
	c := provider
	for size, fits := range map[int]bool{maxProvider - 200: true, maxProvider: false} {
		c.OIDC.Authority = strings.Repeat("x", size)
		_, err := new(Rules).With(c)
		require.Equal(t, fits, err == nil, size)
	}
}

// The names of the rights are stored.
func TestRightNames(t *testing.T) {
	require.Equal(t, "read,write,create,drop,list,metadata,control,grant,script", all.String())
	require.True(t, slices.IsSorted([]Rights{Read, Write, Create, Drop, List, Metadata, Control, Grant}))
}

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

func grantOf(user, role, tables string) Change {
	return Change{Do: DoGrant, User: user, Role: role, Tables: tables}
}

func network(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }

var provider = Change{Do: DoProvider, OIDC: Provider{Issuer: "https://id", Audience: "arion", UserClaim: "sub"}}

func password(user, hash string) Change { return Change{Do: DoPassword, User: user, Hash: hash} }
