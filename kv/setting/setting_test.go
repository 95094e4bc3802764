package setting

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

// TestValuesInForce: what is accepted is in force, and changes nothing else.
func TestValuesInForce(t *testing.T) {
	for _, c := range []struct {
		name, value string
		want        func(*Values) // the change
	}{
		{"audit", "writes", func(v *Values) { v.Audit = AuditWrites }},
		{"business.info", "owned by \x00 somebody", func(*Values) {}},
		{"business.info", "", func(*Values) {}},
		{"default_ttl", "60", func(v *Values) { v.DefaultTTL = 60 }},
		{"default_ttl", "007", func(v *Values) { v.DefaultTTL = 7 }},
		{"default_ttl", "2147483647", func(v *Values) { v.DefaultTTL = 1<<31 - 1 }},

		{CompactDisabled, "TRUE", func(v *Values) { v.Compaction.Disabled = true }},
		{CompactMaxRunning, "1", func(v *Values) { v.Compaction.MaxRunning = 1 }},
		{CompactOnceBottom, "force", func(v *Values) { v.Compaction.Once.Bottom = BottomForce }},
		{CompactOnceLevel, "-1", func(*Values) {}},
		{CompactOnce, "1700000000", func(v *Values) { v.Compaction.Once.AtUnixSec = 1700000000 }},
		{"manual_compact.periodic.bottommost_level_compaction", "skip", func(v *Values) { v.Compaction.Daily.Bottom = BottomSkip }},
		{"manual_compact.periodic.trigger_time", "21:00, 3:05,03:05", func(v *Values) { v.Compaction.Daily.Minutes = []int{185, 1260} }},
		{"manual_compact.periodic.trigger_time", strings.Repeat("3:00,", 24) + "3:00", func(v *Values) { v.Compaction.Daily.Minutes = []int{180} }},

		{"replica.backup_request_throttling", "1K*reject*0", func(v *Values) { v.Throttling.Backup.Reject = Limit{1000, 0} }},
		{"replica.deny_client_request", "timeout*write", func(v *Values) { v.Deny.Writes = true }},
		{"replica.deny_client_request", "reconfig*all", func(v *Values) { v.Deny = Deny{Reads: true, Writes: true, Reconfigure: true} }},
		{DenyClients, "standby*write", func(v *Values) { v.Deny = Deny{Writes: true, Standby: true} }},
		{"replica.read_throttling", "10000*delay*100,20000*reject*50", func(v *Values) { v.Throttling.Read = Throttle{Limit{10000, 100 * ms}, Limit{20000, 50 * ms}} }},
		{"replica.read_throttling_by_size", "10M", func(v *Values) { v.Throttling.ReadBytes.Reject = Limit{10 << 20, 0} }},
		{"replica.read_throttling_by_size", "1M*delay*10,2M*reject*10", func(v *Values) { v.Throttling.ReadBytes = Throttle{Limit{1e6, 10 * ms}, Limit{2e6, 10 * ms}} }},
		{"replica.rocksdb_block_cache_enabled", "false", func(v *Values) { v.Tuning.NoCacheFill = true }},
		{"replica.rocksdb_iteration_threshold_time_ms", "0", func(v *Values) { v.IterationTime = 0 }},
		{"replica.slow_query_threshold", "20", func(v *Values) { v.SlowQuery = 20 * ms }},
		{ValidateHash, "1", func(*Values) {}},
		{Shards, "16", func(v *Values) { v.Shards = 16 }},
		{"replica.write_throttling", "2M*reject*1,1M*delay*60000", func(v *Values) { v.Throttling.Write = Throttle{Limit{1e6, time.Minute}, Limit{2e6, ms}} }},
		{"replica.write_throttling", "1125899906M*delay*1", func(v *Values) { v.Throttling.Write.Delay = Limit{1125899906e6, ms} }},
		{"replica.write_throttling_by_size", "1000*delay*100", func(v *Values) { v.Throttling.WriteBytes.Delay = Limit{1000, 100 * ms} }},

		{UsageScenario, "bulk_load", func(v *Values) { v.Tuning.Scenario = ScenarioBulkLoad }},
		{"rocksdb.write_buffer_size", "16777216", func(v *Values) { v.Tuning.MemtableBytes = 16 << 20 }},
		{"user_specified_compaction", "", func(v *Values) { v.Rules = &Rules{} }},
	} {
		want := defaults
		c.want(&want)
		got, err := Parse(map[string]string{c.name: c.value, "no.such.env": "1"})
		require.NoError(t, err, c.name)
		require.Equal(t, want, got, "%s=%s", c.name, c.value)
		require.NoError(t, Check(c.name, c.value))
	}
}

// TestRefusals: what is refused says why and what is wanted, and would not be in
// force. Many of these were once taken by one server and ignored by another.
func TestRefusals(t *testing.T) {
	throttles := []string{
		"", "100", "100*delay", "100*delay*", "x*delay*1", "1*delay*x", "1*stop*1", "-1*delay*1", "1*delay*-1", "0*reject*1",
		"100*delay*+100", "100*delay*-0", "+100*delay*1", "1 *delay*1", "1*delay*1, 2*reject*1", "100k*delay*1", "1*Delay*1",
		"1*delay*1,2*delay*2", "1*delay*1,", ",", "1*delay*60001", "K*delay*1", "1*delay*1,2*reject*1,3*delay*1",
		"99999999999999999999*delay*1", "1125899906842625*delay*1", "1125899906843K*delay*1", "1125899907M*delay*1",
	}
	times := []string{"", "3", "24:00", "3:60", "3:5", "-1:00", "+3:00", "3:+1", "-0:00", "a:00", "3:00,", "3:00:00", everyHourAndMore()}
	for name, values := range map[string][]string{
		"audit":                                       {"", "reads"},
		"default_ttl":                                 {"", "abc", "-1", "+60", " 60", "1.5", "1e3", "0x10", "1_000", "2147483648"},
		CompactDisabled:                               {"", "maybe", "yes", "t"},
		CompactMaxRunning:                             {"-1", "2147483648"},
		CompactOnceBottom:                             {"", "FORCE", "both"},
		CompactOnceLevel:                              {"3", "+1", ""},
		CompactOnce:                                   {"-1", "1700000000000", "9223372036854775808"},
		"manual_compact.periodic.trigger_time":        times,
		"replica.backup_request_throttling":           throttles,
		"replica.deny_client_request":                 {"", "all", "timeout", "timeout*", "*all", "timeout*some", "refuse*all", "timeout*all*x"},
		"replica.read_throttling":                     throttles,
		"replica.read_throttling_by_size":             {"", "0", "+1", "x", "10M*delay*1", "1099511627777K", "1073741825M"},
		"replica.rocksdb_iteration_threshold_time_ms": {"-1", "2147483648"},
		"replica.slow_query_threshold":                {"19", "0"},
		"replica.write_throttling":                    throttles,
		"replica.write_throttling_by_size":            throttles,
		UsageScenario:                                 {"", "turbo", "Normal"},
		"rocksdb.write_buffer_size":                   {"1", "16777215", "+16777216", "536870913"},
		"user_specified_compaction":                   {"{", " ", `{"ops":[]}`},
	} {
		for _, value := range values {
			err := Check(name, value)
			require.ErrorContains(t, err, name, "%s=%s", name, value)
			require.ErrorContains(t, err, "want "+Find(name).Form)
			got, err := Parse(map[string]string{name: value})
			require.ErrorContains(t, err, name)
			require.Equal(t, defaults, got)
		}
	}
	require.ErrorContains(t, Check("rocksdb.num_levels", "7"), "not supported")
	require.EqualError(t, Check("replica.write_throttling", "100*delay*+100"),
		`value "100*delay*+100" of env "replica.write_throttling": "+100" is not a number from 0 to 60000; want `+throttleForm)
}

func everyHourAndMore() string {
	var all []string
	for i := range 25 {
		all = append(all, time.Unix(int64(i)*1800, 0).UTC().Format("15:04"))
	}
	return strings.Join(all, ",")
}

func TestParseKeepsWhatItCan(t *testing.T) {
	got, err := Parse(map[string]string{"default_ttl": "x", "replica.slow_query_threshold": "30", UsageScenario: "fast"})
	require.ErrorContains(t, err, "default_ttl")
	require.ErrorContains(t, err, UsageScenario)
	want := defaults
	want.SlowQuery = 30 * ms
	require.Equal(t, want, got)
}

func TestCheckAllNamesTheFirst(t *testing.T) {
	require.NoError(t, CheckAll(nil))
	require.ErrorContains(t, CheckAll(map[string]string{"default_ttl": "60", "zzz": "1", "aaa": "1"}), "aaa")
}

// TestDocumented: docs/reference/table-settings.md has the table that this package makes.
func TestDocumented(t *testing.T) {
	require.True(t, slices.IsSortedFunc(All, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) }))
	table := "| env | values | default | meaning |\n|---|---|---|---|\n"
	for _, s := range All {
		standard := s.Default
		if standard == "" {
			standard = "none"
		}
		table += "| `" + s.Name + "` | " + strings.ReplaceAll(s.Form, "*", `\*`) + " | " + standard + " | " + strings.ReplaceAll(s.Meaning, "*", `\*`) + " |\n"
	}
	doc, err := os.ReadFile("../../docs/reference/table-settings.md")
	require.NoError(t, err)
	if !strings.Contains(string(doc), table) {
		t.Errorf("docs/reference/table-settings.md should have this table:\n%s", table)
	}
}
