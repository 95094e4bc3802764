package gate_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// stalledDisk opens engines in which keys that contain "cold" are not in memory. Once it is stalled, reads
// of them wait until it is released.
type stalledDisk struct {
	mem.Opener
	stalled  atomic.Bool
	waiting  atomic.Int32
	released chan struct{}
	release  func()
	// blocks, if positive, is how many Fetches a cold get needs. Those of keys with "slow" wait for the release.
	blocks  atomic.Int32
	fetches sync.Map // *fetch by key
	// fast makes a block arrive before anybody awaits it.
	fast    atomic.Bool
	awaited atomic.Int32
}

// fetch is the blocks of one key.
type fetch struct {
	disk    *stalledDisk
	slow    bool
	arrived atomic.Int32
}

func (*fetch) Error() string { return "fetch" }

func (*fetch) Unwrap() error { return engine.ErrNotInMemory }

func (f *fetch) Arrived() bool { return f.disk.fast.Load() && !f.slow && f.arrived.Add(1) > 0 }

func (f *fetch) Await() {
	f.disk.awaited.Add(1)
	if f.slow {
		f.disk.waiting.Add(1)
		<-f.disk.released
	}
	f.arrived.Add(1)
}

func newStalledDisk(t *testing.T) (*stalledDisk, *gatetest.Node) {
	d := &stalledDisk{released: make(chan struct{})}
	d.release = sync.OnceFunc(func() { close(d.released) })
	p := node(t, gatetest.Options{Engines: d})
	t.Cleanup(d.release)
	return d, p
}

func (d *stalledDisk) Open(dir string, o engine.Options) (engine.Engine, error) {
	e, err := d.Opener.Open(dir, o)
	return &stalledEngine{e, d}, err
}

func (d *stalledDisk) access(memoryOnly bool, keys ...[]byte) error {
	switch {
	case !d.stalled.Load() || !bytes.Contains(bytes.Join(keys, nil), []byte("cold")):
	case memoryOnly:
		return engine.ErrNotInMemory
	default:
		d.waiting.Add(1)
		<-d.released
	}
	return nil
}

type stalledEngine struct {
	engine.Engine
	disk *stalledDisk
}

func (e *stalledEngine) get(memoryOnly bool, k, dst []byte) ([]byte, bool, error) {
	if blocks := e.disk.blocks.Load(); blocks > 0 && memoryOnly && bytes.Contains(k, []byte("cold")) {
		f, _ := e.disk.fetches.LoadOrStore(string(k), &fetch{disk: e.disk, slow: bytes.Contains(k, []byte("slow"))})
		if f := f.(*fetch); f.arrived.Load() < blocks {
			return dst, false, f
		}
	} else if err := e.disk.access(memoryOnly, k); err != nil {
		return dst, false, err
	}
	return e.Engine.Get(k, dst)
}

func (e *stalledEngine) multiGet(memoryOnly bool, keys [][]byte, p *engine.Page) error {
	if err := e.disk.access(memoryOnly, keys...); err != nil {
		return err
	}
	return e.Engine.MultiGet(keys, p)
}

func (e *stalledEngine) Get(k, dst []byte) ([]byte, bool, error) { return e.get(false, k, dst) }

// GetCached has the keys that contain "cached".
func (e *stalledEngine) GetCached(k, dst []byte) ([]byte, bool) {
	if !bytes.Contains(k, []byte("cached")) {
		return dst, false
	}
	value, found, _ := e.Engine.Get(k, dst)
	return value, found
}

// GetFromMemory takes until the release for keys that contain "tedious".
func (e *stalledEngine) GetFromMemory(k, dst []byte) ([]byte, bool, error) {
	if bytes.Contains(k, []byte("tedious")) {
		<-e.disk.released
	}
	return e.get(true, k, dst)
}

func (e *stalledEngine) MultiGet(keys [][]byte, p *engine.Page) error {
	return e.multiGet(false, keys, p)
}

func (e *stalledEngine) MultiGetFromMemory(keys [][]byte, p *engine.Page) error {
	return e.multiGet(true, keys, p)
}

func (e *stalledEngine) NewIter(o engine.IterOptions) (engine.Iter, error) {
	it, err := e.Engine.NewIter(o)
	return &stalledIter{it, e.disk, o.MemoryOnly}, err
}

// stalledIter returns one row at a time, so that a range can meet the disk after its first page.
type stalledIter struct {
	engine.Iter
	disk       *stalledDisk
	memoryOnly bool
}

func (it *stalledIter) Next(_, maxBytes int, p *engine.Page) error {
	if err := it.Iter.Next(1, maxBytes, p); err != nil || p.Len() == 0 {
		return err
	}
	return it.disk.access(it.memoryOnly, p.Key(0))
}

func TestColdReadsWaitTogetherAndHoldUpNobody(t *testing.T) {
	const depth = 64
	for name, read := range map[string]func(hashKey string) *route.Call{
		"get": func(hashKey string) *route.Call { return gatetest.GetCall("bob", hashKey) },
		"lookup": func(hashKey string) *route.Call {
			c := gatetest.NewCall("bob", load.MultiGet)
			c.Query = &kv.Lookup{Keys: [][]byte{stored(hashKey), key.AppendStored(nil, []byte(hashKey), []byte("none"))}}
			return c
		},
		"range": func(hashKey string) *route.Call {
			c := gatetest.NewCall("bob", load.MultiGet)
			c.Query = &kv.Range{Span: kv.SpanOf([]byte(hashKey), nil)}
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk, p := newStalledDisk(t)
			var hot, cold sync.WaitGroup
			var calls []*route.Call
			var want []string
			for i := range depth {
				for prefix, group := range map[string]*sync.WaitGroup{"hot": &hot, "cold": &cold} {
					hashKey := fmt.Sprint(prefix, i)
					p.Must(t, gatetest.PutCall("root", hashKey, hashKey))
					c := read(hashKey)
					c.Done = func(*route.Call) { group.Done() }
					group.Add(1)
					calls, want = append(calls, c), append(want, hashKey)
				}
			}
			disk.stalled.Store(true)
			p.Router.Start(calls...)
			hot.Wait()
			p.Await("all cold reads at the disk", func() bool { return disk.waiting.Load() == depth })
			p.Must(t, read("hot0"))
			disk.release()
			cold.Wait()
			for i, c := range calls {
				require.NoError(t, c.Err)
				if !c.Op.Point() {
					require.Len(t, c.Rows, 1)
					c.Record = c.Rows[0].Record
				}
				require.Equal(t, want[i], string(c.Record.Value))
			}
		})
	}
}

func TestColdGetsFetchTheirBlocksWithoutAThreadEach(t *testing.T) {
	const gets = 200
	for blocks, blocking := range map[int32]int32{1: 0, 3: 0, 1000: gets} {
		t.Run(fmt.Sprint(blocks, " blocks"), func(t *testing.T) {
			disk, p := newStalledDisk(t)
			var done sync.WaitGroup
			var calls []*route.Call
			for i := range gets {
				hashKey := fmt.Sprint("cold", i)
				if i%2 == 0 {
					p.Must(t, gatetest.PutCall("root", hashKey, hashKey))
				}
				c := gatetest.GetCall("bob", hashKey)
				c.Done = func(*route.Call) { done.Done() }
				calls = append(calls, c)
			}
			disk.blocks.Store(blocks)
			disk.stalled.Store(true)
			disk.release()
			done.Add(gets)
			p.Router.Start(calls...)
			done.Wait()
			for i, c := range calls {
				require.NoError(t, c.Err)
				if i%2 == 0 {
					require.Equal(t, fmt.Sprint("cold", i), string(c.Record.Value))
				} else {
					require.Equal(t, kv.NotFound, c.Status)
				}
			}
			require.Equal(t, blocking, disk.waiting.Load(), "gets that have blocked")
		})
	}
}

func TestSlowFetchHoldsUpNoLaterOne(t *testing.T) {
	disk, p := newStalledDisk(t)
	for _, hashKey := range []string{"cold and slow", "cold"} {
		p.Must(t, gatetest.PutCall("root", hashKey, hashKey))
	}
	disk.blocks.Store(1)
	slow := p.Begin(gatetest.GetCall("bob", "cold and slow"))
	p.Await("the slow get at the disk", func() bool { return disk.waiting.Load() == 1 })
	require.Equal(t, "cold", string(p.Must(t, gatetest.GetCall("bob", "cold")).Record.Value))
	disk.release()
	require.Equal(t, "cold and slow", string(slow().Record.Value))
}

// valueLog is an Encoder with a side effect.
type valueLog struct{ values []string }

func (c *valueLog) AppendRecord(dst, _ []byte, r *kv.Record) []byte {
	c.values = append(c.values, string(r.Value))
	return dst
}

func (*valueLog) Overhead() int { return 0 }

func TestReadThatMeetsTheDiskDeliversEachRecordOnce(t *testing.T) {
	disk, p := newStalledDisk(t)
	sortKeys := []string{"a", "cold", "z"}
	for _, sortKey := range sortKeys {
		p.Must(t, gatetest.WriteCall("root", load.Put, &kv.Put{Key: key.AppendStored(nil, []byte("h"), []byte(sortKey)), Value: []byte(sortKey)}))
	}
	disk.stalled.Store(true)
	disk.release()
	span := kv.SpanOf([]byte("h"), nil)
	require.Len(t, p.Must(t, gatetest.QueryCall("bob", &kv.Range{Span: span})).Rows, len(sortKeys))
	for from, want := range map[string][]string{"a": {"a"}, "cold": {"cold", "z"}, "z": {"z"}} {
		seen := new(valueLog)
		q := &kv.Range{Span: kv.Span{Lower: key.AppendStored(nil, []byte("h"), []byte(from)), Upper: span.Upper}, Want: kv.Want{As: seen}}
		require.NoError(t, count("bob").but(func(p *probe) { p.query = q }).at(t, p).err)
		require.Equal(t, want, seen.values, "the page ends where it meets the disk")
	}
}

func TestColdLargeRecords(t *testing.T) {
	disk, p := newStalledDisk(t)
	value := strings.Repeat("v", 900<<10)
	p.Must(t, gatetest.PutCall("root", "cold", value))
	p.Must(t, gatetest.GetCall("bob", "cold")) // the shard learns that its records are large
	disk.stalled.Store(true)
	disk.release()
	var waits []func() *route.Call
	for range 20 {
		c, reserved := gatetest.GetCall("bob", "cold"), 0
		c.Afford = func(bytes int) bool { reserved += bytes; return reserved < 2*len(value) }
		waits = append(waits, p.Begin(c))
	}
	for _, wait := range waits {
		c := wait()
		require.NoError(t, c.Err, "memory is reserved once")
		require.Len(t, c.Record.Value, len(value))
	}
}
