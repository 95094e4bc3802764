package command

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

const permanentRecordsExpire = "all permanent records get the default_ttl, and expire after 8s"

func TestCompactionThatExpiresRecordsSaysSo(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		started := capture(s, frame.RPCStartManualCompact, wire.NewStartAppManualCompactRequest, &wire.StartAppManualCompactResponse{Err: codeOK})
		s.Ask = func(string) (string, error) { return "no", nil }
		s.ok("compact start")
		require.Empty(t, s.errs.String(), "without a default_ttl there is nothing to say or ask")
		<-started

		const expiring = "compact start --keep_permanent=false"
		s.ok("envs set default_ttl 8")
		require.Contains(t, s.object(expiring + " --dry-run")["removes"], permanentRecordsExpire)
		require.Contains(t, s.ends(ExitRefused, expiring), permanentRecordsExpire)
		s.Interactive, s.Enabled = true, true
		s.types("no")
		s.ends(ExitRefused, expiring)
		s.Interactive = false

		s.ok("compact start -c 2")
		require.Empty(t, started)
		require.Equal(t, fmt.Sprint("default_ttl,8 manual_compact.max_concurrent_running_count,2 manual_compact.once.bottommost_level_compaction,force ",
			"manual_compact.once.default_ttl,0@0 manual_compact.once.trigger_time,", time.Now().Unix()), s.cells("key,value", "envs get"))

		s.Ask = nil // a script
		s.ok(expiring)
		require.Contains(t, s.errs.String(), "warning: "+permanentRecordsExpire)
		require.Len(t, started, 1)
	})
}

func TestSettingsThatRemoveRecordsSaySo(t *testing.T) {
	const (
		rules = `user_specified_compaction '{"ops":[{"type":"COT_DELETE","rules":[{"type":"FRT_TTL_RANGE","params":"{\"start_ttl\":0,\"stop_ttl\":0}"}]}]}'`
		held  = "default_ttl 8 manual_compact.once.trigger_time 5 manual_compact.once.default_ttl 8@5 manual_compact.disabled true"
	)
	for _, tc := range []struct{ before, change, want string }{
		{"business.info x", "set " + rules, "existing records that match the rules will be deleted"},
		{rules, "set business.info x", ""},
		{rules, "del user_specified_compaction", ""},
		{"business.info x", "set default_ttl 8", ""},
		{"business.info x", "set manual_compact.once.trigger_time 5", ""},
		{"default_ttl 8", "set manual_compact.once.trigger_time 5", permanentRecordsExpire},
		{"business.info x", "set default_ttl 8 manual_compact.once.trigger_time 5", permanentRecordsExpire},
		{"default_ttl 8 manual_compact.disabled true", "set manual_compact.once.trigger_time 5", permanentRecordsExpire},
		{"default_ttl 8", "set manual_compact.periodic.trigger_time 3:00", ""},
		{held, "del manual_compact.disabled", permanentRecordsExpire},
		{held, "set manual_compact.disabled false", permanentRecordsExpire},
		{held, "clear --all", ""},
	} {
		scenario(t, tc.change, func(t *testing.T, s *testShell) {
			s.ok("envs set " + tc.before)
			removes, _ := s.object("envs " + tc.change + " --dry-run")["removes"].(string)
			assert.Contains(t, removes, tc.want)
			s.ok("envs " + tc.change)
			assert.Contains(t, s.errs.String(), tc.want)
			assert.Equal(t, tc.want == "", removes+s.errs.String() == "")
		})
	}
}

func TestPermanentRecordsThatGetTheDefaultTTLAreCounted(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("envs set default_ttl 3600 --table other")
		s.write("x.csv", "hash_key,value,expires\na,1,\nb,2,9999-12-31T00:00:00Z\n")
		s.ok("import x.csv")
		require.Contains(t, s.out.String(), "the expiry of 1 record is after 2152-02-07, and is dropped")
		require.Equal(t, "a, b,", s.cells("hash_key,expires", "scan -d --sort hash_key"))

		s.ok("copy_data -a other")
		require.Contains(t, s.errs.String(), `the default_ttl of table "other" makes 2 records without an expiry expire after 1h0m0s`)
		s.ok("import x.csv --table other")
		require.Contains(t, s.out.String(), "makes 1 record without an expiry")
		require.Contains(t, s.cells("expires", "scan b -d --table other"), "2152-02-07")
		s.refuse(frame.RPCArionTxn, "ERR_HANDLER_NOT_FOUND") // as Apache Pegasus does
		s.ok("persist b '' --table other")
		require.Contains(t, s.errs.String(), "the record is not permanent: it expires in 1h0m0s")
	})
}
