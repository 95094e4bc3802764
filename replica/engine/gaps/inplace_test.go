package gaps

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

type consumesAll struct{}

func (consumesAll) Consume(_, _ []byte) bool { return true }

func (it meteredIter) NextInPlace(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	return engine.NextInPlace(it.Iter, maxRows, maxBytes, p, c)
}

func TestWalksInPlaceHaveTheirDeadRunsSurveyed(t *testing.T) {
	const dead = 3000
	for name, kill := range map[string]func(*fixture){
		"deleted": func(f *fixture) { f.remove(f.below, 10, 10+dead) },
		"expired": func(f *fixture) { f.put(f.below, 10, 10+dead, 1) },
	} {
		f := newFixture(t)
		f.put(f.below, 0, 20+dead, 0)
		kill(f)
		f.sec += 10
		span := kv.SpanOf(hashKey, nil)
		o := engine.IterOptions{Lower: span.Lower, Upper: span.Upper, GoneAtMS: record.StartMS(f.sec), Direct: true}
		inPlace := func(e engine.Engine, rows int) bool {
			it, err := e.NewIter(o)
			require.NoError(t, err)
			defer it.Close()
			var p engine.Page
			require.NoError(t, engine.NextInPlace(it, rows, 1<<20, &p, consumesAll{}))
			return p.Consumed.Rows > 0
		}
		require.Eventually(t, func() bool { return inPlace(f.below, 1) }, time.Minute, time.Millisecond)
		require.True(t, inPlace(f.Engine, 2*dead), name)
		require.Less(t, f.cost(false, 20, 20), dead/10, name)
	}
}
