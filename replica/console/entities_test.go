package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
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
