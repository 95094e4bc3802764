package auth

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
)

// spellings are all texts of the letters a and b up to a length.
func spellings(length int) []string {
	all := []string{""}
	for i := 0; len(all[i]) < length; i++ {
		all = append(all, all[i]+"a", all[i]+"b")
	}
	return all
}

// eachTwoPatterns calls f with all pairs of short patterns.
func eachTwoPatterns(f func(p, q string)) {
	all := []string{"*"}
	for _, name := range spellings(2)[1:] {
		all = append(all, name, name+"*")
	}
	for _, p := range all {
		for _, q := range all {
			f(p, q)
		}
	}
}

// globs is the model of a pattern.
func globs(pattern, name string) bool {
	ok, _ := filepath.Match(pattern, name)
	return ok
}

func TestPrivilegeHoldsWhereItOverlapsItsGrant(t *testing.T) {
	eachTwoPatterns(func(p, q string) {
		r := with(t, acl.Change{Do: acl.DoCreateRole, Role: "tables", Privileges: []acl.Privilege{{Name: "read", Tables: p}}}, grantOf("ada", "tables", q),
			acl.Change{Do: acl.DoCreateRole, Role: "parts", Privileges: []acl.Privilege{{Name: "read", Tables: "t", Part: p}}}, acl.Change{Do: acl.DoGrant, User: "bob", Role: "parts", Tables: "t", Part: q})
		for _, name := range spellings(3) {
			want := globs(p, name) && globs(q, name)
			require.Equal(t, want, r.May("ada", acl.Read, name, ""), "table %q of %s and %s", name, p, q)
			require.Equal(t, want, r.May("bob", acl.Read, "t", name), "part %q of %s and %s", name, p, q)
		}
	})
}

// A leader filters a forwarded scan by these patterns. Rights to write, or on other tables, must not widen them.
func TestPartsOfSeveralGrantsAddUp(t *testing.T) {
	eachTwoPatterns(func(p, q string) {
		r := with(t, grantOf("ada", "write", "t"), grantOf("ada", "admin", "other"),
			acl.Change{Do: acl.DoGrant, User: "ada", Role: "read", Tables: "t", Part: p}, acl.Change{Do: acl.DoGrant, User: "ada", Role: "read", Tables: "*", Part: q})
		here, err := guardOf(&r).Parts(&Caller{name: "ada"}, acl.Read, "t")
		require.NoError(t, err)
		for _, prefix := range spellings(2) {
			every, some := true, false
			for _, rest := range append(spellings(2), "z") {
				has := globs(p, prefix+rest) || globs(q, prefix+rest)
				every, some = every && has, some || has
			}
			want := []bool{globs(p, prefix) || globs(q, prefix), every, some}
			name := []byte(prefix)
			require.Equal(t, want, []bool{here.Has(name), here.HasAll(name), here.HasSome(name)}, "%q in %s and %s", prefix, p, q)
		}
	})
}
