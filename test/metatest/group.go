package metatest

import (
	"context"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/raft"
)

// State is part of api.Group.
func (l *Fake) State() *catalog.State { return l.Catalog }

// Changed is part of api.Group.
func (l *Fake) Changed() <-chan struct{} { return l.Signal.Wait() }

// IsLeader is part of api.Group.
func (l *Fake) IsLeader() bool { return l.Leads }

// Members is part of api.Group.
func (l *Fake) Members() []uint64 { return []uint64{1} }

// Removed is part of api.Group.
func (l *Fake) Removed() bool { return false }

// Leader is part of api.Group.
func (l *Fake) Leader() (replicaID, term uint64) {
	if l.Leads {
		return 1, 1
	}
	return l.Elsewhere, 1
}

// Barrier is part of api.Group.
func (l *Fake) Barrier(context.Context) (*catalog.State, error) {
	if !l.Leads {
		return nil, raft.ErrNotLeader
	}
	return l.Catalog, nil
}

// Propose applies a command, and what the reconciler would do next: tables that begin serve at once.
func (l *Fake) Propose(_ context.Context, c catalog.Command) (catalog.Result, error) {
	if !l.Leads {
		return catalog.Result{}, raft.ErrNotLeader
	}
	l.Proposed = append(l.Proposed, c)
	var r catalog.Result
	l.Catalog, r = l.Catalog.Apply(l.Catalog.Index+1, c)
	if t := l.Catalog.Table(r.TableID); t != nil && !l.Stalled && (t.Status == catalog.StatusCreating || t.Status == catalog.StatusRecalling) {
		l.Catalog, _ = l.Catalog.Apply(l.Catalog.Index+1, &catalog.TableReady{TableID: t.ID})
	}
	l.Signal.Fire()
	return r, nil
}

// Call is the Caller: a server that the test does not speak for cannot be reached.
func (l *Fake) Call(_ context.Context, addr, name string, arg, result frame.Message) error {
	l.Mu.Lock()
	l.Calls = append(l.Calls, addr+" "+name)
	l.Mu.Unlock()
	if l.Answer == nil {
		return rpc.ErrUnreachable
	}
	return l.Answer(addr, name, arg, result)
}
