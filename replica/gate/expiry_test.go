package gate_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// slowApply opens engines whose writes wait for resume once paused is set.
type slowApply struct {
	mem.Opener
	paused          atomic.Bool
	reached, resume chan struct{}
}

type slowEngine struct {
	engine.Engine
	*slowApply
}

func (s *slowApply) Open(dir string, o engine.Options) (engine.Engine, error) {
	e, err := s.Opener.Open(dir, o)
	return slowEngine{e, s}, err
}

func (e slowEngine) Apply(b *engine.Batch) error {
	if e.paused.CompareAndSwap(true, false) {
		close(e.reached)
		<-e.resume
	}
	return e.Engine.Apply(b)
}

func TestRecordDoesNotReappearAfterAnUnappliedWriteExtendsItsTTL(t *testing.T) {
	expire := record.SecondsAt(uint64(time.Now().UnixMilli())) + 100
	var nowMS atomic.Uint64
	nowMS.Store(record.StartMS(expire) - 300)
	frozen := func() time.Duration { return time.Until(time.UnixMilli(int64(nowMS.Load()))) }
	s := &slowApply{reached: make(chan struct{}), resume: make(chan struct{})}
	n := gatetest.Start(t, gatetest.Options{Engines: s, KeepsLeases: true, Skew: frozen})
	resume := sync.OnceFunc(func() { close(s.resume) })
	defer resume()
	for _, name := range []string{"extended", "other"} {
		put := &kv.Put{Key: key.AppendStored(nil, []byte(name), nil), Value: []byte("1"), Expire: expire}
		n.Must(t, gatetest.WriteCall("", load.Put, put))
	}
	status := func(name string) kv.Status { return n.Must(t, gatetest.GetCall("", name)).Status }

	s.paused.Store(true)
	add := &kv.Add{Key: key.AppendStored(nil, []byte("extended"), nil), Delta: 1, Expire: expire + 60}
	written := make(chan *route.Call, 1)
	go func() { written <- n.Do(gatetest.WriteCall("", load.Put, add)) }()
	<-s.reached
	nowMS.Add(600)
	during := status("extended")
	resume()

	require.EqualValues(t, 2, (<-written).Outcome.Sum, "the write has found the record")
	require.Equal(t, kv.OK, during)
	require.Equal(t, kv.OK, status("extended"))
	require.Equal(t, kv.NotFound, status("other"))
}

func TestOnlyReadsOfRecordsThatExpiredMeanwhileWaitForAStalledWrite(t *testing.T) {
	var skew atomic.Int64
	s := &slowApply{reached: make(chan struct{}), resume: make(chan struct{})}
	n := gatetest.Start(t, gatetest.Options{
		Engines: s, KeepsLeases: true, Skew: func() time.Duration { return time.Duration(skew.Load()) },
	})
	resume := sync.OnceFunc(func() { close(s.resume) })
	defer resume()
	now := record.SecondsAt(uint64(time.Now().UnixMilli()))
	stored := func(name string) []byte { return key.AppendStored(nil, []byte(name), nil) }
	for name, expire := range map[string]uint32{
		"permanent": 0, "later": now + 5000, "earlier": now - 100, "extended": now + 100, "other": now + 100,
	} {
		n.Must(t, gatetest.WriteCall("", load.Put, &kv.Put{Key: stored(name), Value: []byte("1"), Expire: expire}))
	}
	// reads returns one call of each kind for a record, and found reports whether such a call has returned the record.
	reads := func(name string) []*route.Call {
		want := kv.Want{HashKey: []byte(name)}
		return []*route.Call{
			gatetest.GetCall("", name),
			gatetest.QueryCall("", &kv.Range{Span: kv.ObjectSpan(want.HashKey, nil), Want: want}),
			gatetest.QueryCall("", &kv.Lookup{Keys: [][]byte{stored(name)}, Want: want}),
		}
	}
	found := func(c *route.Call) bool {
		require.NoError(t, c.Err)
		return c.Status == kv.OK && (c.Query == nil || len(c.Rows) == 1)
	}

	s.paused.Store(true)
	written := n.Begin(gatetest.WriteCall("", load.Put, &kv.Add{Key: stored("extended"), Delta: 1, Expire: now + 5000}))
	<-s.reached
	skew.Store(int64(200 * time.Second))
	waiting := map[string][]func() *route.Call{}
	for _, name := range []string{"extended", "other"} {
		for _, c := range reads(name) {
			waiting[name] = append(waiting[name], n.Begin(c))
		}
	}
	for name, alive := range map[string]bool{"permanent": true, "later": true, "earlier": false, "absent": false} {
		for i, c := range reads(name) {
			require.Equal(t, alive, found(n.Do(c)), "%s, read %d", name, i)
		}
	}
	resume()
	require.EqualValues(t, 2, written().Outcome.Sum)
	for name, calls := range waiting {
		for i, wait := range calls {
			require.Equal(t, name == "extended", found(wait()), "%s, read %d", name, i)
		}
	}
}
