package gate_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// buggyFront panics when it is given a result.
type buggyFront struct{ *probe }

func (buggyFront) Written(kv.Outcome)                  { panic("bug") }
func (buggyFront) Rows(kv.Rows)                        { panic("bug") }
func (buggyFront) Found(kv.Status, *kv.Record, uint32) { panic("bug") }

func (f buggyFront) at(t *testing.T, n *gatetest.Node) error {
	f.pass.Bind(n.Gate, f)
	f.pass.Enter(f.Request, time.Now())
	return f.wait(t).err
}

func TestPanicEndsOneRequestOnEachKindOfWorker(t *testing.T) {
	skip.IfShort(t)
	blocking := func(d *stalledDisk) {
		d.stalled.Store(true)
		d.release()
	}
	for name, tc := range map[string]struct {
		request *probe
		prepare func(*stalledDisk)
	}{
		"connection":     {get("bob", "cold"), func(*stalledDisk) {}},
		"apply":          {put("root", "other", "v"), func(*stalledDisk) {}},
		"scan in memory": {count("bob"), func(*stalledDisk) {}},
		"scan on disk":   {count("bob"), blocking},
		"get on disk":    {get("bob", "cold"), blocking},
		"fetch queue":    {get("bob", "cold"), func(d *stalledDisk) { d.blocks.Store(1) }},
	} {
		t.Run(name, func(t *testing.T) {
			disk, n := newStalledDisk(t)
			require.NoError(t, put("root", "cold", "v").at(t, n).err)
			tc.prepare(disk)
			err := buggyFront{tc.request}.at(t, n)
			require.ErrorIs(t, err, panics.ErrInternal)
			if tc.request.Op.Write() {
				require.ErrorIs(t, err, kv.ErrTimeout, "the outcome is unknown")
			}
			require.Equal(t, "v", get("bob", "cold").at(t, n).value)
			require.NoError(t, put("root", "next", "v").at(t, n).err)
		})
	}
	t.Run("lookup queue", func(t *testing.T) {
		keys := numbered("cold", 50)
		_, n := coldShard(t, 1, keys)
		require.Len(t, remaining(startGets(t, n, keys[2:])), len(keys)-2)
		require.ErrorIs(t, buggyFront{get("bob", keys[0])}.at(t, n), panics.ErrInternal)
		require.Equal(t, keys[1], get("bob", keys[1]).at(t, n).value)
	})
}

// buggyEngines panic at each key that contains "bug".
type buggyEngines struct{ mem.Opener }

type buggyEngine struct{ engine.Engine }

func (o buggyEngines) Open(dir string, options engine.Options) (engine.Engine, error) {
	e, err := o.Opener.Open(dir, options)
	return buggyEngine{e}, err
}

func panicAtBug(keys ...[]byte) {
	if bytes.Contains(bytes.Join(keys, nil), []byte("bug")) {
		panic("bug")
	}
}

func (e buggyEngine) GetFromMemory(k, dst []byte) ([]byte, bool, error) {
	panicAtBug(k)
	return e.Get(k, dst)
}

func (e buggyEngine) MultiGetFromMemory(keys [][]byte, p *engine.Page) error {
	panicAtBug(keys...)
	return e.MultiGet(keys, p)
}

func TestPanicSparesTheOtherGetsOfABurst(t *testing.T) {
	n := node(t, gatetest.Options{Engines: buggyEngines{}, KeepsLeases: true})
	require.NoError(t, put("root", "a", "v").at(t, n).err)
	gets := together(t, n, get("bob", "a"), get("bob", "bug"), get("bob", "a"))
	require.ErrorIs(t, gets[1].err, panics.ErrInternal)
	require.Equal(t, []string{"v", "v"}, []string{gets[0].value, gets[2].value})
}
