package gate_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/gatetest"
)

// start enters the request without waiting for it.
func (p *probe) start(n *gatetest.Node) *probe {
	p.pass.Bind(n.Gate, p)
	p.pass.Enter(p.Request, time.Now())
	return p
}

// slowFront holds up the answers of its shard until it is released.
type slowFront struct {
	*probe
	release <-chan struct{}
}

func (s slowFront) Written(out kv.Outcome) {
	<-s.release
	s.probe.Written(out)
}

// The first write enters the parent's log behind the split, and the parent returns it only after the child leads.
func TestNoWriteOvertakesOneThatTheParentStillHolds(t *testing.T) {
	faults := new(faulty.Plan)
	n := node(t, gatetest.Options{Faults: faults})
	release := make(chan struct{})
	unblock := sync.OnceFunc(func() { close(release) })
	defer unblock()
	blocker, first := put("root", "", "v"), put("root", upper(), "first")
	faults.Add(faulty.Fault{Op: faulty.Checkpoint, Times: 1, Hook: func() {
		blocker.pass.Bind(n.Gate, slowFront{blocker, release})
		blocker.pass.Enter(blocker.Request, time.Now())
		first.start(n)
	}})
	n.Split()
	n.OpenChild()
	n.Await("the child", func() bool {
		child, open := n.Host.Lookup(gatetest.Table, 1)
		return open && wait.Callback(t.Context(), child.PushClock) == nil
	})
	second := put("root", upper(), "second").start(n)
	unblock()
	require.NoError(t, blocker.wait(t).err)
	require.NoError(t, first.wait(t).err)
	require.NoError(t, second.wait(t).err)
	require.Equal(t, "second", get("root", upper()).at(t, n).value)
}
