package deploy

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// series is an input of promtool, with its values in a healthy and in a broken cluster. A value a+b starts at a and
// grows by b each minute. An empty one means that the series is absent.
type series struct{ name, labels, healthy, broken string }

// faults has the series that make each alert fire.
var faults = map[string][]series{
	"ArionServerDown":            {{"up", ``, "1", "0"}},
	"ArionNoMetaLeader":          {{"arion_meta_leader", ``, "1", "0"}},
	"ArionWritesMayBeLost":       {{"arion_replica_disputed_copy", `directory="d"`, "", "1"}},
	"ArionShardWithoutLeader":    {{"arion_meta_shards", `health="no_leader"`, "0", "1"}},
	"ArionShardNotCommitting":    {{"arion_meta_shard_commit_stall_seconds", `table="t",shard="0"`, "", "20"}},
	"ArionReplicaCannotCatchUp":  {{"arion_meta_replica_lag_entries", `state="stuck"`, "", "9"}},
	"ArionOverloaded":            {{"arion_replica_rejected_total", `table="t",cause="overload"`, "0+45", "0+90"}},
	"ArionSplitStuck":            {{"arion_meta_splits_stuck", ``, "0", "1"}},
	"ArionZoneLinkCut":           {{"arion_meta_zone_link_cut", `zone="a",other="b"`, "", "1"}},
	"ArionZoneHoldsMajority":     {{"arion_meta_zone_majority_shards", `zone="a"`, "", "1"}},
	"ArionReplicasMissing":       {{"arion_meta_shards", `health="partial"`, "0", "1"}},
	"ArionReplicasDiffer":        {{"arion_meta_shards_differing", ``, "0", "1"}},
	"ArionNodeDead":              {{"arion_meta_nodes", `alive="false"`, "0", "1"}},
	"ArionDiskFull":              {{"arion_replica_disk_full", ``, "0", "1"}},
	"ArionDiskFailed":            {{"arion_replica_disk_failed", `disk="d"`, "0", "1"}},
	"ArionLogStuck":              {{"arion_raft_log_waiting_seconds", ``, "0", "9"}},
	"ArionWritesStalled":         {{"arion_shard_write_stalled", ``, "0", "1"}},
	"ArionCompactionBehind":      {{"arion_shard_write_slowed", ``, "0", "1"}},
	"ArionCompactionsFail":       {{"arion_engine_compactions_failed_total", ``, "0", "0+1"}},
	"ArionClockWrong":            {{"arion_clock_ahead_seconds", ``, "0", "2"}},
	"ArionPanic":                 {{"arion_rpc_handler_panics_total", ``, "0", "0+1"}},
	"ArionBackupFailed":          {{"arion_meta_backup_plans", `state="failed"`, "0", "1"}},
	"ArionBackupOverdue":         {{"arion_meta_backup_plans", `state="overdue"`, "0", "1"}},
	"ArionBackgroundTaskOverdue": {{"arion_background_tasks_overdue", `task="t"`, "0", "1"}},
	"ArionArchiveStandsStill":    {{"arion_replica_archive_behind_seconds", ``, "1", "400"}},
	"ArionChangesCutShort":       {{"arion_replica_changes_cut_short", ``, "0", "1"}},
	"ArionConsumerGroupStalled":  {{"arion_replica_group_stalled", `table="t",group="g"`, "0", "1"}},
	"ArionConsumerGroupLost":     {{"arion_replica_group_lost", `table="t",group="g"`, "0", "1"}},
	"ArionCertificateEndsSoon":   {{"arion_certificate_end_timestamp_seconds", ``, "90000000", "90000"}},
	"ArionAuthorityEndsSoon": {
		{"arion_certificate_authority_end_timestamp_seconds", `role="issuer",name="ca"`, "90000000", "90000"},
	},
	"ArionDuplicationCertificateEndsSoon": {
		{"arion_replica_duplication_certificate_end_timestamp_seconds", `certs="c",role="own"`, "90000000", "90000"},
	},
	"ArionSlowDisk": {
		{"arion_raft_log_sync_seconds_bucket", `le="0.01"`, "0+100000", "0"},
		{"arion_raft_log_sync_seconds_bucket", `le="1"`, "0+100000", "0+10"},
		{"arion_raft_log_sync_seconds_bucket", `le="+Inf"`, "0+100000", "0+10"},
	},
	"ArionSpaceNotReclaimed": {
		{"arion_replica_stored_bytes", `table="t"`, "9000000000", "9000000000"},
		{"arion_replica_live_bytes", `table="t"`, "9000000000", "1"},
	},
	"ArionErrors": {
		{"arion_rpc_requests_total", `name="RPC_RRDB_RRDB_GET",code="ERR_OK"`, "0+100000", "0+10"},
		{"arion_rpc_requests_total", `name="RPC_RRDB_RRDB_GET",code="ERR_BUSY"`, "0", "0+10"},
	},
	"ArionFilesRunOut": {
		{"process_open_fds", ``, "10", "90"},
		{"process_max_fds", ``, "100", "100"},
	},
	"ArionConsumerGroupBehind": {
		{"arion_replica_group_lag_seconds", `table="t",group="g"`, "1", "90"},
		{"arion_replica_group_keep_seconds", `table="t",group="g"`, "100", "100"},
	},
}

// scrapedMinutes outlasts the longest "for" of an alert.
const scrapedMinutes = 65

// scrape returns promtool's input for a cluster that has some faults, unless it is healthy. target is its label, if
// any. The servers of all clusters have the same instance, as the pods of two releases do.
func scrape(target string, healthy bool, faults ...series) (input []map[string]string) {
	all := map[[2]string]string{{"up", ""}: "1", {"arion_meta_leader", ""}: "1"}
	for _, s := range faults {
		all[[2]string{s.name, s.labels}] = s.broken
		if healthy {
			all[[2]string{s.name, s.labels}] = s.healthy
		}
	}
	for id, value := range all {
		if value == "" {
			continue
		}
		if !strings.Contains(value, "+") {
			value += "+0"
		}
		labels := slices.DeleteFunc([]string{`job="arion",instance="arion-0"`, target, id[1]},
			func(l string) bool { return l == "" })
		input = append(input, map[string]string{
			"series": id[0] + "{" + strings.Join(labels, ",") + "}", "values": fmt.Sprint(value, "x", scrapedMinutes),
		})
	}
	return input
}

// expect is a test for promtool. The query must return one sample of 1 for each set of labels, and no others.
func expect(input []map[string]string, query string, labels ...string) map[string]any {
	samples := []map[string]any{}
	for _, l := range labels {
		samples = append(samples, map[string]any{"labels": "{" + l + "}", "value": 1})
	}
	check := map[string]any{"expr": query, "eval_time": fmt.Sprint(scrapedMinutes, "m"), "exp_samples": samples}
	return map[string]any{"interval": "1m", "input_series": input, "promql_expr_test": []any{check}}
}

func runPromtool(t *testing.T, tests []map[string]any, ruleFiles ...string) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		skip.Missing(t, "promtool, from the package prometheus")
	}
	text, err := json.Marshal(map[string]any{"rule_files": ruleFiles, "tests": tests}) // JSON is valid YAML
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "tests.yml")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", file).CombinedOutput()
	require.NoError(t, err, string(out))
}

func TestEveryAlertFiresOnlyForTheBrokenCluster(t *testing.T) {
	var names []string
	for _, match := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(read(t, alerts), -1) {
		names = append(names, match[1])
	}
	require.ElementsMatch(t, names, slices.Collect(maps.Keys(faults)), "each alert needs an entry in faults")

	// Alerts that join with the meta leader need one, so its loss is a separate case.
	var withLeader []series
	var alertsWithLeader []string
	for name, inputs := range faults {
		if name != "ArionNoMetaLeader" {
			withLeader, alertsWithLeader = append(withLeader, inputs...), append(alertsWithLeader, name)
		}
	}
	metasDown := series{"arion_meta_leader", ``, "1", ""}
	const firing = `count by (alertname, arion_cluster, cluster, namespace) (ALERTS{alertstate="firing"})`
	tests := []map[string]any{expect(nil, firing, `alertname="ArionNoMetaLeader"`)}
	for _, label := range []string{"", "arion_cluster", "cluster", "namespace"} {
		for _, tc := range []struct {
			faults []series
			alerts []string
		}{
			{withLeader, alertsWithLeader},
			{faults["ArionNoMetaLeader"], []string{"ArionNoMetaLeader"}},
			{[]series{metasDown}, []string{"ArionNoMetaLeader"}},
		} {
			input, broken := scrape("", false, tc.faults...), ""
			if label != "" {
				broken = label + `="broken"`
				input = append(scrape(broken, false, tc.faults...), scrape(label+`="healthy"`, true, tc.faults...)...)
			}
			var want []string
			for _, name := range tc.alerts {
				want = append(want, fmt.Sprintf("alertname=%q,%s", name, broken))
			}
			tests = append(tests, expect(input, firing, want...))
		}
	}
	rules, err := filepath.Abs(alerts)
	require.NoError(t, err)
	runPromtool(t, append(tests, expect(scrape("", true, withLeader...), firing)), rules)
}

func TestDashboardSeparatesClusters(t *testing.T) {
	broken := slices.Concat(faults["ArionShardWithoutLeader"], faults["ArionReplicasMissing"], faults["ArionNodeDead"],
		faults["ArionDiskFull"])
	input := slices.Concat(scrape(`arion_cluster="broken"`, false, broken...),
		scrape(`arion_cluster="healthy"`, true, broken...))
	var tests []map[string]any
	for query := range strings.Lines(queries(t)) {
		if !metricName.MatchString(query) || strings.HasPrefix(query, "label_values(") {
			continue
		}
		for _, s := range regexp.MustCompile(`\b(arion|process)_\w+(\{[^}]*\}|[ )\[\n])`).FindAllString(query, -1) {
			require.Contains(t, s, "arion_cluster", "a query ignores the chosen cluster: %s", query)
		}
		of := func(cluster string) string { return strings.ReplaceAll(query, "$arion_cluster", cluster) }
		switch {
		case strings.HasPrefix(query, "sum("): // a count of faults
			tests = append(tests, expect(input, of(".*"), ""), expect(input, of("healthy")+" > 0"))
		case strings.HasPrefix(query, "min("): // the meta leader
			leaderless := scrape(`arion_cluster="leaderless"`, false, faults["ArionNoMetaLeader"]...)
			tests = append(tests, expect(input, of(".*"), ""), expect(append(leaderless, input...), of(".*")+" > 0"))
		}
	}
	require.Len(t, tests, 10)
	runPromtool(t, tests)
}
