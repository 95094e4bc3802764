package gaps

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
)

// The simulation slows writes by sleeping in them.
func TestVirtualTimePassesWhileASurveyWaitsForAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		below, err := mem.Opener{}.Open(dir, engine.Options{})
		require.NoError(t, err)
		var plan faulty.Plan
		e := Over(faulty.Wrap(below, dir, &plan))
		plan.Add(faulty.Fault{Op: faulty.Apply, Hook: func() {
			e.ask(request{bounds: kv.Span{Lower: keyOf(0), Upper: keyOf(9)}, at: keyOf(5)})
			time.Sleep(time.Hour)
		}})
		began := time.Now()
		var b engine.Batch
		b.Delete(keyOf(5))
		require.NoError(t, e.Apply(&b))
		e.Wait()
		require.Equal(t, time.Hour, time.Since(began))
		require.NoError(t, e.Close())
	})
}
