package auth

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
)

// holders are the built-in roles that have some rights on the cluster, if they are granted on tables.
func holders(t *testing.T, want acl.Rights, tables string) string {
	var roles []string
	for _, role := range []string{"viewer", "reader", "writer", "owner", "operator", "admin"} {
		if guardOf(new(with(t, grantOf("ada", role, tables)))).May(&Caller{name: "ada"}, want, "") == nil {
			roles = append(roles, role)
		}
	}
	return strings.Join(roles, " ")
}

// The table is that of docs/reference/security.md.
func TestRightsOfBuiltInRoles(t *testing.T) {
	for right, want := range map[acl.Rights]string{
		acl.List: "viewer reader writer owner operator admin", acl.Read: "reader writer owner admin", acl.Write: "writer owner admin",
		acl.Create: "owner admin", acl.Drop: "owner admin", acl.Metadata: "owner operator admin", acl.Control: "operator admin", acl.Grant: "admin",
		acl.Script: "admin",
	} {
		require.Equal(t, want, holders(t, right, "*"), right)
		require.Empty(t, holders(t, right, "shop*"), "only a star alone is the cluster")
	}
}

func TestWhoMayRunWhatShowsKeysOrMovesRecords(t *testing.T) {
	for want, names := range map[string][]string{
		"operator admin": {"replica.hot-keys", "replica.slow-log", "replica.checksum"},
		"admin":          {"replica.ingest"},
	} {
		for _, name := range names {
			require.Equal(t, want, holders(t, needs.Command(name), "*"), name)
		}
	}
	for _, path := range []string{"/updateConfig", "/meta/app/start_compaction", "/meta/app/usage_scenario"} {
		require.Equal(t, "operator admin", holders(t, needs.Path(path), "*"), path)
	}
}

func TestPathsThatNeedNoRight(t *testing.T) {
	for want, paths := range map[acl.Rights]string{
		0:           "/ /healthz /readyz /console/ /console/app.js /api/v1/run",
		acl.List:    "/metrics /configs /healthz/x /consoles /api/v2/run /meta/console/",
		acl.Control: "/debug/pprof/heap",
	} {
		for path := range strings.FieldsSeq(paths) {
			require.Equal(t, want, needs.Path(path), path)
		}
	}
}
