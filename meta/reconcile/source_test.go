package reconcile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// verifiedButWaiting returns a fleet whose leader has read all its data, while the replacement cannot start.
func verifiedButWaiting(t *testing.T) (f *fleet, reads *int) {
	f, reads = restingFleet(t, 3, 1), new(int)
	f.commanded = func(_ int64, c *admin.Command) string {
		if c.Cmd == "replica.checksum" && c.Arguments[1] == time.Hour.String() {
			*reads++
		}
		return ""
	}
	f.damage([]int64{2, 3}, nil)
	for *reads == 0 {
		f.run(1)
	}
	f.setFree(2, 10)
	f.setFree(3, 10)
	f.run(600)
	require.Equal(t, []int64{1, 2, 3}, f.voters())
	return f, reads
}

func TestCompleteCheckOutlastsTheWaitForTheReplacement(t *testing.T) {
	f, reads := verifiedButWaiting(t)
	f.setFree(2, 90)
	f.run(5)
	require.Equal(t, []int64{1, 3}, f.voters())
	require.Equal(t, 1, *reads)
}

func TestCompleteCheckDoesNotCountForALaterFailure(t *testing.T) {
	f, reads := verifiedButWaiting(t)
	f.damage(nil, nil)
	f.run(5)
	f.setFree(2, 90)
	f.damage([]int64{2, 3}, nil)
	for len(f.voters()) == 3 {
		f.run(1)
	}
	require.Equal(t, 2, *reads)
}

func TestNeedlessCheckIsCancelled(t *testing.T) {
	for name, tc := range map[string]struct {
		change    func(*fleet)
		cancelled bool
	}{
		"it is still needed":        {func(*fleet) {}, false},
		"the replica has recovered": {func(f *fleet) { f.damage(nil, nil) }, true},
		"repair is forbidden":       {func(f *fleet) { f.w.must(&catalog.SetLevel{Level: catalog.LevelFreezed}) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			f, cancelled := restingFleet(t, 3, 1), false
			f.commanded = func(node int64, c *admin.Command) string {
				cancelled = cancelled || (node == 1 && c.Cmd == ops.CancelChecksumCommand && c.Arguments[0] == "1.0")
				return ""
			}
			f.damage([]int64{2, 3}, nil)
			f.run(2)
			term := f.tracker.Shard(f.w.s.Table(1), 0).Term
			f.loop.sources.running[source{shardID{1, 0}, term, f.w.s.AddressOf(1), toTheEnd, 2}] = true
			tc.change(f)
			f.run(2)
			require.Equal(t, tc.cancelled, cancelled)
		})
	}
}

func TestResultOfAChecksum(t *testing.T) {
	for answer, want := range map[string]readResult{
		`[{"checksum": "00"}]`:                   readComplete,
		`[{"error": "late", "timed_out": true}]`: readTimedOut,
		`[{"error": "Input/output error"}]`:      readFailed,
		``:                                       readFailed,
	} {
		require.Equal(t, want, resultOf(answer), answer)
	}
}
