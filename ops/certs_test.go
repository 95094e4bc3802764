package ops

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each server has a certificate of its own. The operator is told which, and its end in UTC.
func TestCertificatesAreJudgedServerByServer(t *testing.T) {
	endsIn := func(days int) string {
		return fmt.Sprint("arion_certificate_end_timestamp_seconds ", end.AddDate(0, 0, days).Unix())
	}
	now := healthy(t, end)
	told(t, &now.Nodes[0].Server, endsIn(365))
	told(t, &now.Nodes[1].Server, endsIn(2))
	told(t, now.Metas[2], endsIn(-1))
	requireFindings(t, []string{
		"critical|meta m3|has expired|2024-04-30T12:00:02Z",
		"warning|node n2|expires soon|2024-05-03T12:00:02Z",
	}, Findings(now, now))
}

// A client connects to many servers. The list of those that still need credentials names it once
// for each user that it is taken for.
func TestUnprovenClientsAreListedOnce(t *testing.T) {
	client := func(address, user string) string {
		return fmt.Sprintf("arion_unproven_connections{address=%q,user=%q} 1", address, user)
	}
	now := healthy(t, end)
	told(t, &now.Nodes[0].Server, client("b", "shop"), client("a", "shop"))
	told(t, &now.Nodes[1].Server, client("b", "shop"))
	told(t, now.Metas[0], client("a", "anonymous"))

	found := Findings(now, now)
	require.Len(t, found, 1)
	require.Equal(t, "in the last hour: a as anonymous, a as shop, b as shop", found[0].Evidence)
}
