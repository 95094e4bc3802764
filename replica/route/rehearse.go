package route

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// This file keeps scans of large hash keys (walks) out of apply, where they would block the shard. The
// attempt first locks all its keys, running only the other operations. It then runs the walks as ordinary
// reads under those locks (object.Rehearsal), and finally sends a commit step with no parts.

const (
	// rehearsalsAtOnce is the number of rehearsals that run in parallel. It limits the memory used by results
	// that turn out to be too large.
	rehearsalsAtOnce = 4
	// After maxRehearsals rehearsals have failed, the walks are run in apply instead.
	maxRehearsals = 2
	// largeTxnTimeout replaces RetryTimeout for transactions on large hash keys. It is long enough for one attempt
	// with each lock duration.
	largeTxnTimeout = 20 * time.Second
)

func anyLarge(parts []kv.Part) bool {
	return slices.ContainsFunc(parts, func(p kv.Part) bool { return p.Large })
}

var errNoRehearsal = fmt.Errorf("%w: a large hash key could not be read under its lock", kv.ErrBusy)

// A largePart is a Large part in its original form, together with its index in the client's transaction.
type largePart struct {
	kv.Part
	place int
}

// setWalksAside removes the operations that scan a whole hash key (walks) from the transaction parts that are
// marked Large. It returns those parts as they were before the removal, so that attempt.rehearse can run the
// scans separately.
func (a *attempt) setWalksAside() (large []largePart) {
	if a.failedRehearsals >= maxRehearsals || !anyLarge(a.parts) {
		return nil
	}
	a.parts = slices.Clone(a.parts)
	a.fenced = max(a.fenced, 1) // use longer locks, because a walk over a million fields can take a second
	for i, p := range a.parts {
		if p.Large {
			large = append(large, largePart{p, int(a.places[i])})
			a.parts[i].Ops = object.WithoutWalks(p.Ops)
		}
	}
	if a.last.to > 0 {
		a.shares, a.last = append(a.shares, a.last), share{}
	}
	return large
}

// rehearse runs the scans that setWalksAside removed from the given transaction parts. It runs them as ordinary
// reads, and merges their results into the attempt's results. The hash keys of the parts must be locked.
func (a *attempt) rehearse(ctx context.Context, large []largePart) (kv.Verdict, error) {
	for some := range slices.Chunk(large, rehearsalsAtOnce) {
		var reads errgroup.Group
		for _, p := range some {
			a.room += a.results[p.place].Size()
			reads.Go(panics.AsError("rehearsal", func() error { return a.rehearsePart(ctx, p) }))
		}
		if err := reads.Wait(); err != nil {
			return kv.Verdict{}, a.rehearsalError(err)
		}
		for _, p := range some {
			v := kv.VerdictOn(a.results[p.place].Results, true)
			if a.room -= a.results[p.place].Size(); v.Status == kv.OK && a.room < 0 {
				v = kv.Verdict{Status: kv.Invalid, Fault: object.TooMuch}
			}
			if v.Part = p.place; v.Status != kv.OK {
				return v, nil
			}
		}
	}
	return kv.Verdict{}, nil
}

func (a *attempt) rehearsePart(ctx context.Context, p largePart) error {
	result := &a.results[p.place]
	c := a.rt.calls.Get().(*Call)
	defer c.Release()
	c.Who, c.Peer, c.Table, c.Trace, c.Op, c.onlyTable = a.client.Who, a.client.Peer, a.client.Table, a.client.Trace, load.MultiGet, a.to.table
	c.Stage = gate.Locking // the lock step has already been admitted by the read limits
	c.Query = &kv.Inspect{Ops: object.Rehearsal(p.Ops, result.Results), Want: kv.Want{HashKey: p.HashKey}}
	if err := a.rt.Do(ctx, c); err != nil {
		return err
	}
	if c.Status != kv.OK || len(c.Rows) != 1 || len(c.Rows[0].Value) == 0 {
		return errNoRehearsal
	}
	var agree bool
	if result.Results, agree = object.WithWalks(p.Ops, result.Results, c.Rows[0].Value); !agree {
		return errNoRehearsal
	}
	return nil
}

// rehearsalError determines whether the transaction is retried after a failed rehearsal. A rehearsal fails if
// the leader runs an earlier release, if records have disappeared since they were locked, or if the read hit
// a limit. A read that timed out can also be retried safely, because it changed nothing.
func (a *attempt) rehearsalError(err error) error {
	switch {
	case errors.Is(err, errNoRehearsal), errors.Is(err, kv.ErrTooLarge):
		a.failedRehearsals++
	case !errors.Is(err, kv.ErrTimeout):
		return err
	}
	return &again{err}
}
