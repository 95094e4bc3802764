package shard

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/setcount"
)

// counts keeps the per-set record counts consistent with the engine. The counts are meaningful only for
// tables of model bins.
type counts struct {
	tally setcount.Tally
	// mu is held while the engine and the tally are updated together, so that a census (a full recount) can
	// start between two batches of applied entries.
	mu    sync.Mutex
	state apply.State // the apply state that is stored in the engine
}

// storeCounted calls store, and then updates the record counts.
func (m *machine) storeCounted(h *Handle) error {
	c := &m.counts
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := m.store(h); err != nil {
		return err
	}
	st, changes := m.applier.State(), m.applier.CountChanges()
	if st.Slots != c.state.Slots || m.ingesting != nil {
		changes.Degrade(setcount.Invalid)
	}
	c.state = st
	c.tally.Apply(changes)
	return nil
}

// replaceEngine makes e, whose state is st, the engine used for reads and recounts.
func (m *machine) replaceEngine(e engine.Engine, name string, st apply.State) {
	c := &m.counts
	c.mu.Lock()
	defer c.mu.Unlock()
	m.engines.replace(e, m.dataDir.path(name), st.Loads)
	c.state = st
	c.tally.Invalidate()
}

// SetCounts returns the record count of each set, for a table of model bins.
func (p *Shard) SetCounts() map[string]setcount.Amount { return p.machine.counts.tally.Sets() }

// CountAccuracy reports how accurate the result of SetCounts is.
func (p *Shard) CountAccuracy() setcount.Accuracy { return p.machine.counts.tally.Accuracy(p.NowSec()) }

// Recount corrects SetCounts by reading all records, without blocking writes. It returns nil if the replica
// closes or installs a snapshot before the recount finishes.
func (p *Shard) Recount(ctx context.Context) error {
	err := p.takeCensus(ctx)
	if errors.Is(err, ErrClosed) || errors.Is(err, engine.ErrClosed) {
		return nil
	}
	return err
}

func (p *Shard) takeCensus(ctx context.Context) (err error) {
	c := &p.machine.counts
	c.mu.Lock()
	h, it, err := p.machine.iterateRecords()
	if err != nil {
		c.mu.Unlock()
		return err
	}
	census, drops := c.tally.Begin(), c.state.Drops
	c.mu.Unlock()
	defer h.Release()
	defer it.Close()
	defer func() { census.End(err == nil) }()

	var page engine.Page
	var found setcount.Changes
	for nowSec := p.NowSec(); ctx.Err() == nil; census.Found(&found) {
		began := time.Now()
		if err := it.Next(pageRows, pageBytes, &page); err != nil || page.Len() == 0 {
			return err
		}
		for i := range page.Len() {
			header, value, err := record.Decode(page.Value(i))
			if err != nil {
				return err
			}
			live := header.Expire == 0 || header.Expire > nowSec
			if live && !row.Dropped(drops, page.Key(i), value, header.Index, header.WriteTimeMS) {
				found.Add(value, header.Expire)
			}
		}
		_ = jobs.Pace(ctx, page.Bytes(), began) // the loop checks ctx
	}
	return ctx.Err()
}

// iterateRecords opens an iterator over the records in the shard's own slots. The caller must hold counts.mu.
func (m *machine) iterateRecords() (*Handle, engine.Iter, error) {
	h, err := m.engines.acquire()
	if err != nil {
		return nil, nil, err
	}
	options := engine.IterOptions{Bulk: true, Label: "census"}
	options.Lower, options.Upper = m.counts.state.Slots.Bounds()
	it, err := h.NewIter(options)
	if err != nil {
		h.Release()
		return nil, nil, err
	}
	return h, it, nil
}
