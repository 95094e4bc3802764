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
