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

// This file keeps the walks of large hash keys out of apply. The attempt locks all its keys with the other
// operations, has the walks rehearsed (object.Rehearsal), and then commits without any part.

const (
	// rehearsalsAtOnce bounds the memory of results that turn out not to fit.
	rehearsalsAtOnce = 4
	// After maxRehearsals have failed, apply takes over.
	maxRehearsals = 2
	// largePatience takes the place of Patience. It allows for an attempt with each length of the locks.
	largePatience = 20 * time.Second
)

func anyLarge(parts []kv.Part) bool {
	return slices.ContainsFunc(parts, func(p kv.Part) bool { return p.Large })
}

var errNoRehearsal = fmt.Errorf("%w: a large hash key could not be read under its lock", kv.ErrBusy)

// largePart is a part as the client has given it, and its index there.
type largePart struct {
	kv.Part
	place int
}

// setWalksAside takes the walks out of the parts that are Large, and returns those parts.
func (a *attempt) setWalksAside() (large []largePart) {
	if a.failedRehearsals >= maxRehearsals || !anyLarge(a.parts) {
		return nil
	}
	a.parts = slices.Clone(a.parts)
	a.fenced = max(a.fenced, 1) // for longer locks: a walk of a million fields can take a second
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

// rehearse completes the results of large parts, whose hash keys must be locked.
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
			v := kv.VerdictOn(a.results[p.place].Results)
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
	c.Stage = gate.Locking // its lock has passed the limits on reads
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

// rehearsalError decides how the transaction goes on. A rehearsal fails if the leader is of an earlier release, if
// records have gone since the lock, or if the read has met a limit. A read that times out leaves nothing in doubt.
func (a *attempt) rehearsalError(err error) error {
	switch {
	case errors.Is(err, errNoRehearsal), errors.Is(err, kv.ErrTooLarge):
		a.failedRehearsals++
	case !errors.Is(err, kv.ErrTimeout):
		return err
	}
	return &again{err}
}
