package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

// total adds a metric over the entities that a query selects, as the shell of Pegasus does.
func total(t *testing.T, c *Console, query string) (sum float64) {
	w := httptest.NewRecorder()
	c.entities(w, httptest.NewRequest(http.MethodGet, "/metrics?metrics="+query, nil))
	var got struct{ Entities []entity }
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &got))
	require.NotEmpty(t, got.Entities, query)
	for _, e := range got.Entities {
		sum += e.Metrics[0]["value"].(float64)
	}
	return sum
}

func TestSumsOverEntitiesComeOutRight(t *testing.T) {
	c, replicas := serving(t, gatetest.Options{})
	replicas[0].Load.Count(load.Put, 1)
	replicas[1].Load.Count(load.Put, 10)
	replicas[3].Load.Count(load.Put, 100)
	replicas[3].Load.Count(load.GetScanner, 5)
	replicas[3].Load.Count(load.Scan, 6)
	ofTable := &replicas[0].Throttle.Counts
	ofTable.Write.Rejected.Store(3)
	ofTable.Read.Delayed.Store(41)
	for query, want := range map[string]float64{
		"put_requests": 3, "put_bytes": 111, "get_requests": 0, "scan_requests": 2, "scan_bytes": 11,
		"put_bytes&ids=1.1": 10, "put_bytes&attributes=partition_id,0,partition_id,3": 101,
		"total_replicas": 4, "primary_replicas": 4, "secondary_replicas": 0, "opening_replicas": 0,
		"throttling_rejected_write_requests": 3, "throttling_delayed_read_requests": 41, "throttling_delayed_write_requests": 0,
	} {
		require.Equal(t, want, total(t, c, query), query)
	}
}

// The shell of Pegasus shows 0 for a name that it misses, so a misspelling would go unnoticed.
func TestEntitiesHaveTheNamesThatTheShellReads(t *testing.T) {
	c, _ := serving(t, gatetest.Options{})
	got := map[string][]string{}
	for _, e := range c.allEntities() {
		for _, m := range e.Metrics {
			got[e.Type] = append(got[e.Type], m["name"].(string))
		}
	}
	for kind, names := range map[string]string{
		"server": `virtual_mem_usage_mb resident_mem_usage_mb rdb_block_cache_mem_usage_bytes rdb_wbm_total_mem_usage_bytes
			rdb_wbm_mutable_mem_usage_bytes closing_replicas inactive_replicas error_replicas learning_replicas splitting_replicas`,
		"disk": "disk_capacity_total_mb disk_capacity_avail_mb",
		"replica": `multi_get_requests batch_get_requests multi_put_requests remove_requests multi_remove_requests incr_requests
			check_and_set_requests check_and_mutate_requests get_bytes multi_get_bytes batch_get_bytes multi_put_bytes
			check_and_set_bytes check_and_mutate_bytes backup_requests backup_request_bytes throttling_rejected_read_requests
			throttling_delayed_backup_requests throttling_rejected_backup_requests rdb_total_sst_size_mb rdb_total_sst_files
			rdb_index_and_filter_blocks_mem_usage_bytes rdb_memtable_mem_usage_bytes rdb_estimated_keys`,
	} {
		require.Subset(t, got[kind], strings.Fields(names))
	}
}

func TestFiltersOfEntitiesCombine(t *testing.T) {
	const count, latency = "map[name:count value:1]", "map[name:latency p50:2 p99:3]"
	for query, want := range map[string]string{
		"types=&ids=":                          count + latency,
		"types=disk,replica&ids=1.0":           count + latency,
		"types=replica&ids=1.1":                "",
		"attributes=table_id,2,table_id,1":     count + latency,
		"attributes=table_id,2,partition_id,1": "",
		"metrics=latency,other":                latency,
		"with_metric_fields=name,value":        count,
		"with_metric_fields=value,p99":         count + "map[name:latency p99:3]",
		"metrics=count&with_metric_fields=p99": "",
	} {
		q, err := url.ParseQuery(query)
		require.NoError(t, err)
		f, err := readFilters(q)
		require.NoError(t, err)
		e := entity{"replica", "1.0", map[string]string{"table_id": "1"}, []map[string]any{value("count", 1), {"name": "latency", "p50": 2, "p99": 3}}}
		got := ""
		if f.apply(&e) {
			for _, m := range e.Metrics {
				got += fmt.Sprint(m)
			}
		}
		require.Equal(t, want, got, query)
	}
}

func TestLatenciesAreInNanoseconds(t *testing.T) {
	entities := newConsole(t).profilerEntities() // one call, between 1 and 2 ms
	require.Len(t, entities, 1)
	for name, want := range map[string]float64{"p50": 1.5e6, "p90": 1.9e6, "p95": 1.95e6, "p99": 1.99e6, "p999": 1.999e6} {
		require.InDelta(t, want, entities[0].Metrics[0][name], 1, name)
	}
}

func TestFollowersCountAsSecondaries(t *testing.T) {
	c, replicas := serving(t, gatetest.Options{Follows: true})
	replicas[1].Load.Backup.Store(2)
	replicas[1].Load.BackupBytes.Store(30)
	for query, want := range map[string]float64{"primary_replicas": 0, "secondary_replicas": 4, "backup_requests": 2, "backup_request_bytes": 30} {
		require.Equal(t, want, total(t, c, query), query)
	}
}
