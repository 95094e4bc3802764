package ops

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDoctorSaysWhereLostWritesMayLie(t *testing.T) {
	c := healthy(t, time.Now())
	dir := fmt.Sprintf("/data/trash/%d.1.3-ab.1700000000", c.Tables[0].ID)
	told(t, &c.Nodes[1].Server, fmt.Sprintf("arion_replica_disputed_copy{directory=%q} 1", dir))
	found := Findings(c, c)
	require.Len(t, found, 1)
	require.Equal(t, Critical, found[0].Severity)
	require.Equal(t, "shard "+c.Tables[0].Name+".1", found[0].Subject)
	require.Contains(t, found[0].What, "writes may be lost")
	require.Contains(t, found[0].Evidence, dir+" on node "+c.Nodes[1].Addr)
}
