package duplicate

import (
	"testing"
	"time"

	"github.com/arionkv/arion/test/cluster"
)

// These tests make a sender so late that the tombstones have expired before its full copy.

func TestLateCopyDoesNotHideAWriteThatIsRelayedAfterIt(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 1, 2)
		origin, relay := sites[0], sites[1]
		last := sites[2]
		relay.duplicateTo(last, "")
		relay.put(table, "deleted")
		relay.put(table, "rewritten")
		last.awaitRecords(table, "deleted", "rewritten")
		relay.pause()
		relay.remove("deleted")
		relay.remove("rewritten")
		time.Sleep(time.Second)
		origin.put(table, "rewritten")
		forgetDeletes(sites...)
		relay.run("dup resume %s", table)
		last.awaitRecords(table)

		origin.duplicateTo(relay, "")
		last.awaitRecords(table, "rewritten")
	})
}
