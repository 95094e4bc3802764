package setting

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEverySettingDeclaresWhoMayChangeIt(t *testing.T) {
	for _, s := range All {
		require.NotZero(t, s.Access(), s.Name)
	}
	require.Len(t, accessRules, len(All))
}

func TestWeakened(t *testing.T) {
	const writes = "replica.write_throttling"
	for _, tc := range []struct {
		name, was, now string
		want           bool
	}{
		{AuditName, "all", "writes", true},
		{AuditName, "writes", "all", false},
		{AuditName, "none", "", false},
		{ChargeWork, "true", "0", true},
		{ChargeWork, "true", "1", false},
		{DenyClients, "timeout*read", "timeout*write", true},
		{DenyClients, "standby*write", "timeout*all", true},
		{DenyClients, "timeout*write", "reconfig*all", false},
		{writes, "1K*reject*0", "1000*reject*0", false},
		{writes, "10*reject*0", "11*reject*0", true},
		{writes, "10*reject*50", "10*reject*0", true},
		{writes, "10*reject*0", "5*delay*9,9*reject*0", false},
		{writes, "10*delay*0", "10*delay*0,1M*reject*0", true},
	} {
		got := Find(tc.name).Weakened(map[string]string{tc.name: tc.was}, map[string]string{tc.name: tc.now})
		require.Equal(t, tc.want, got, "%+v", tc)
	}
}

func TestNoNewDuplicationGoesToASocket(t *testing.T) {
	for _, metas := range []string{`"a:1","unix:admin.sock"`, `"a:1,unix:admin.sock"`, `" unix:admin.sock"`} {
		text := `[{"id":1,"metas":[` + metas + `],"table":"t"}]`
		require.ErrorContains(t, CheckNew(DuplicateTo, text), "socket", metas)
		require.NoError(t, Check(DuplicateTo, text), "a stored one can still be listed and removed")
	}
}
