package rowcache

import (
	"errors"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
)

// watched runs a function after each change of an engine, before the cache in front of it goes on.
type watched struct {
	engine.Engine
	changed func()
}

func (w watched) Apply(b *engine.Batch) error {
	defer w.changed()
	return w.Engine.Apply(b)
}

func (w watched) Ingest(paths []string) error {
	defer w.changed()
	return w.Engine.Ingest(paths)
}

// requireCoherent compares both kinds of cached reads with the engine behind the cache.
func requireCoherent(t *testing.T, e *cached, k string) {
	t.Helper()
	want, _, err := e.Engine.Get([]byte(k), nil)
	require.NoError(t, err)
	got, _, err := e.Get([]byte(k), nil)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))
	var p engine.Page
	require.NoError(t, e.MultiGet([][]byte{[]byte(k)}, &p))
	require.Equal(t, string(want), string(p.Value(0)))
}

// eachChange runs a test for every way in which the record "k" can change.
func eachChange(t *testing.T, test func(t *testing.T, o *Opener, e *cached, change func() error)) {
	var put, remove, removeRange engine.Batch
	put.Put([]byte("k"), []byte("new"))
	remove.Delete([]byte("k"))
	removeRange.DeleteRange([]byte("a"), []byte("z"))
	for name, b := range map[string]*engine.Batch{"put": &put, "delete": &remove, "delete range": &removeRange, "ingest": nil} {
		t.Run(name, func(t *testing.T) {
			o := newOpener(t, mem.Opener{}, SmallestBytes)
			e := open(t, o)
			write(t, e, "k", "old")
			test(t, o, e, func() error {
				if b != nil {
					return e.Apply(b)
				}
				path := filepath.Join(t.TempDir(), "table")
				return errors.Join(engine.WriteTable(e, path, &put), e.Ingest([]string{path}))
			})
			requireCoherent(t, e, "k")
		})
	}
}

// Scans bypass the cache. Once one could have seen the new value, no get may return the old.
func TestOldValueIsGoneBeforeTheNewIsVisible(t *testing.T) {
	eachChange(t, func(t *testing.T, o *Opener, e *cached, change func() error) {
		warm(t, o, e, "k")
		read, plan := func() { requireCoherent(t, e, "k") }, new(faulty.Plan)
		plan.Add(faulty.Fault{Op: faulty.Apply, Hook: read})
		e.Engine = watched{faulty.Wrap(e.Engine, "", plan), read}
		require.NoError(t, change())
	})
}

// overtaken lets a change pass between a lookup in the engine and its return.
type overtaken struct {
	engine.Engine
	change func() error
}

func (o overtaken) MultiGet(keys [][]byte, p *engine.Page) error {
	return errors.Join(o.Engine.MultiGet(keys, p), o.change())
}

func TestOvertakenMultiGetKeepsNothing(t *testing.T) {
	eachChange(t, func(t *testing.T, _ *Opener, e *cached, change func() error) {
		e.Engine = overtaken{e.Engine, sync.OnceValue(change)}
		require.NoError(t, e.MultiGet([][]byte{[]byte("k")}, new(engine.Page)))
	})
}

func TestWriteWithAnErrorLeavesTheCacheCoherentAndInUse(t *testing.T) {
	eachChange(t, func(t *testing.T, o *Opener, e *cached, change func() error) {
		write(t, e, "~", "beyond the range")
		warm(t, o, e, "k")
		plan := new(faulty.Plan)
		plan.Add(faulty.Fault{Op: faulty.Apply, AfterCall: true, Err: engine.ErrNoSpace})
		e.Engine = faulty.Wrap(e.Engine, "", plan)
		require.ErrorIs(t, change(), engine.ErrNoSpace)
		warm(t, o, e, "~")
	})
}

func TestWritesTakeOutWhileTheCacheIsBypassed(t *testing.T) {
	eachChange(t, func(t *testing.T, o *Opener, e *cached, change func() error) {
		warm(t, o, e, "k")
		require.NoError(t, errors.Join(e.Tune(setting.Tuning{NoCacheFill: true}), change(), e.Tune(setting.Tuning{})))
	})
}

// A record that a compaction has dropped would live again, on the replicas that had read it only.
func TestClockThatGoesBackRevivesNothing(t *testing.T) {
	o := newOpener(t, mem.Opener{}, SmallestBytes)
	e := open(t, o)
	var b engine.Batch
	b.PutHeader([]byte("k"), record.Header{Expire: 100}, nil)
	require.NoError(t, e.Apply(&b))
	warm(t, o, e, "k")
	e.SetClock(200)
	requireCoherent(t, e, "k")
	require.EqualValues(t, 2, o.Stats().Hits, "a clock that goes on leaves the cache alone")
	require.NoError(t, e.Compact(t.Context(), engine.CompactOptions{}))
	require.EqualValues(t, 1, e.Stats().FilterDropped)
	e.SetClock(50)
	requireCoherent(t, e, "k")
}
