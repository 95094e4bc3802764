package ops

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDoctorNamesAMixOfRocksDBVersions(t *testing.T) {
	c := healthy(t, time.Now())
	for _, n := range c.Nodes[1:] { // the first is of a release that does not tell
		told(t, &n.Server, `arion_engine_info{rocksdb="7.8.3"} 1`)
	}
	require.Empty(t, Findings(c, c))

	told(t, &c.Nodes[0].Server, `arion_engine_info{rocksdb="9.10.0"} 1`)
	found := Findings(c, c)
	require.Len(t, found, 1)
	require.Equal(t, Note, found[0].Severity)
	require.Contains(t, found[0].Evidence, "; 9.10.0 on "+c.Nodes[0].Addr)
}

func TestDoctorNamesANodeThatSlowsWrites(t *testing.T) {
	c := healthy(t, time.Now())
	told(t, &c.Nodes[1].Server, "arion_shard_write_slowed 2")
	found := Findings(c, c)
	require.Len(t, found, 1)
	require.Equal(t, []string{"node " + c.Nodes[1].Addr, "2 replicas"}, []string{found[0].Subject, found[0].Evidence})
}
