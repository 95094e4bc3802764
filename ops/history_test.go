package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A steady load of 10 reads a second moves from a to b when a dies in the middle of minute 101.
func TestHistoryStaysLevelWhenANodeDies(t *testing.T) {
	h := History{}
	h.Put("a", Sample{Minute: 101, Seconds: 30, Activity: Activity{Reads: 300}}, Sample{Minute: 100, Seconds: 60, Activity: Activity{Reads: 600}})
	h.Put("a", Sample{Minute: 100, Seconds: 10, Activity: Activity{Reads: 100}}) // an older copy
	h.Put("b", Sample{Minute: 100, Seconds: 60}, Sample{Minute: 101, Seconds: 60, Activity: Activity{Reads: 300}},
		Sample{Minute: 102, Seconds: 20, Activity: Activity{Reads: 200}})
	c := ColumnsOf(102, 5)
	points := h.Condensed(c, "").Points(c, map[string]bool{"a": false, "b": true})
	require.Equal(t, []Point{
		{Time: 6000, Reads: 10, Missing: []string{}}, {Time: 6060, Reads: 10, Missing: []string{}}, {Time: 6120, Reads: 10, Missing: []string{"a"}},
	}, points)
	require.Empty(t, h.Points(c, map[string]bool{"a": true})[2].Missing, "a living node may be late for the last column")
}

func TestCondensedHistoryOfATable(t *testing.T) {
	users := func(reads, p99 float64) []TableActivity {
		return []TableActivity{{Table: "users", Activity: Activity{Reads: reads, ReadP99: p99}}}
	}
	h := History{"a": {
		{Minute: 1000, Seconds: 60, Activity: Activity{Reads: 900}, Tables: users(60, 4), CPUSeconds: 30, DiskUsed: 1, DiskCapacity: 10, Partial: true},
		{Minute: 1001, Seconds: 60, Activity: Activity{Reads: 900}, Tables: users(180, 2), CPUSeconds: 90, DiskUsed: 2, DiskCapacity: 10, Failed: 12},
	}}
	c := ColumnsOf(1001, 240)
	require.Equal(t, []Point{{Time: 60000, Reads: 2, ReadP99: 4, Failed: 0.1, CPU: 1, Disk: 20, Missing: []string{}}}, h.Condensed(c, "users").Points(c, nil))
	require.Equal(t, 15.0, h.Condensed(c, "").Points(c, nil)[0].Reads)
	quiet := h.Condensed(c, "orders").Points(c, nil)[0]
	require.Zero(t, quiet.Reads)
	require.Equal(t, []string{"a"}, quiet.Missing, "it may be among the tables that were left out")
}
