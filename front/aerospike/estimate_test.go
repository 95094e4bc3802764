package aerospike

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/test/gatetest"
)

// fillOrders writes orders with a unique n, 20 orders for each customer, and the status open in every hundredth.
func fillOrders(s *server, count int) {
	c := s.dial("root")
	s.setIndexes("created;set=s;bin=n;type=numeric", "customer;set=s;bin=customer;type=numeric",
		"status;set=s;bin=status;type=string")
	var rows []request
	for i := range count {
		values := map[string]string{"customer": fmt.Sprint(i % (count / 20)), "status": `"closed"`}
		if i%100 == 0 {
			values["status"] = `"open"`
		}
		rows = append(rows, c.putting(add("s", i, i), values))
		if len(rows) == 1000 {
			c.numbers(batch(rows...))
			rows = nil
		}
	}
}

// readCost returns the work that the server has counted for all reads so far.
func (s *server) readCost() (cost uint64) {
	s.Host.EachOf(setting.ModelBins, func(_, _ int32, r *host.Replica) { cost += r.Reads.Cost.Load() })
	return cost
}

func TestPlannedQueryCostsLittleMoreThanWithTheBestHint(t *testing.T) {
	s, c := alone(t)
	fillOrders(s, 4000)
	for text, best := range map[string]string{
		"$.customer == 77 and $.n >= 0":           "customer",
		"$.n >= 0 and $.customer == 77":           "customer",
		"$.status == 'open' and $.n > 500":        "status",
		"$.status == 'closed' and $.n > 3950":     "created",
		"$.status == 'closed' and $.n > 3000":     "created",
		"$.customer > 3 and $.n > 5 and $.n < 60": "created",
	} {
		run := func(explain request) (cost uint64, found []int) {
			before := s.readCost()
			found = c.numbers(following(c.call(explain), text))
			return s.readCost() - before, found
		}
		require.Equal(t, best, c.plannedIndex(text), text)
		hinted, want := run(inSet("s").where(textExplain, text).hinting(best))
		planned, got := run(inSet("s").where(textExplain, text))
		t.Logf("%s: %d rows cost %d with the hint, and %d without", text, len(want), hinted, planned)
		require.ElementsMatch(t, want, got, text)
		require.Greater(t, planned, hinted, "the probe's work is counted")
		require.LessOrEqual(t, planned, 3*hinted, text)
	}
}

func TestServerWithoutReplicasLetsALeaderEstimate(t *testing.T) {
	leader, other := pair(t)
	fillOrders(leader, 1000)
	other.Set(setting.IndexesName, setting.IndexesText(leader.Inventory.Indexes(gatetest.Table)))
	other.Drain()
	_, err := other.catalog.Fresh(t.Context(), 0) // so that no answer depends on catalogWait
	require.NoError(t, err)
	other.Await("the leader", func() bool { return other.Router.ShardAt(gatetest.Table, 0).Leader != "" })

	const text = "$.status == 'closed' and $.n > 990"
	for knowsCommand, want := range map[bool]string{true: "created", false: "status"} {
		s, sent := other.detached()
		other.ask = func(_, command string, _ time.Time) (string, error) {
			if !knowsCommand {
				command = "unknown-" + command
			}
			return string(leader.answerServer([]byte(command))), nil
		}
		require.False(t, s.readQueryText(new(inSet("s").where(textExplain, text).Message)))
		require.NoError(t, s.flush())
		require.Equal(t, want, string((*sent)[0].Fields.Get(aerospike.FieldIndexName)))
	}
}
