package sim

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/chaos"
	"github.com/arionkv/arion/test/linear"
)

// The steps here send many writes that do not wait for each other. They count on keys of their own,
// since the search for a linear order could not cope with them.

// Writes overtake each other only while some are under way, so a pipeline meets a log or an
// apply that takes several of its pauses.
const (
	pipelinePause = 2 * time.Millisecond
	pipelineDelay = 20 * time.Millisecond
	// longestPipeline bounds the wait for a split that a fault holds up.
	longestPipeline = 4 * time.Second
)

// pipeline increments one key on one connection, while its shard splits or its leaders are deposed.
// The increments that succeed must be applied in the order in which they were sent.
func (r *run) pipeline(t *table, a args) error {
	if t.mayBeWiped {
		return errSkipped
	}
	info, err := t.describe(r.ctx)
	shards, listErr := t.site.admin.Shards(r.ctx, t.name)
	last := slices.IndexFunc(shards, func(s admin.Shard) bool { return s.LastSlot == 0xffff })
	if err != nil || listErr != nil || last < 0 {
		return errSkipped
	}
	ctx, cancel := context.WithTimeout(r.ctx, longestPipeline)
	defer cancel()
	conn, err := t.site.clientHost.Dial(ctx, "tcp", shards[last].Leader)
	if err != nil {
		return errSkipped
	}
	endSlowness := r.inflict(t.site, map[string]func(strike) func() error{"slow-log": slowLog, "slow-apply": slowApply}[a[2]], pipelineDelay.String(), t.site.Replicas()...)
	p := chaos.Pipeline{
		Table: info.ID, Partitions: int32(info.Partitions), HashKey: chaos.KeyInLastPartition(), SortKey: []byte(cellName(linear.Counter)),
		Batch: 1, Pause: pipelinePause, Linger: longTimeout,
	}
	var sums chaos.Sums
	var sent int
	var sender sync.WaitGroup
	sender.Go(func() { sums, sent = p.Run(ctx, conn) })
	if a[1] == "storm" {
		err = r.storm(t, nil)
	} else if r.splitShard(t, shards[last].Name) {
		_, _, _ = t.site.admin.WaitSplit(ctx, shards[last].Name) // a split that takes longer goes on alone
	}
	cancel()
	sender.Wait()
	r.note("  %d of %d pipelined increments succeeded", len(sums), sent)
	if disorder := sums.InOrder(); disorder != nil {
		err = violated("order", "table %v: %v", t.place, disorder)
	}
	return cmp.Or(err, endSlowness())
}

// A burst has burstWaves of callers, who come more often than a slow apply can serve them.
const (
	burstWaves   = 4
	burstPause   = 100 * time.Millisecond
	burstApply   = 100 * time.Millisecond
	burstTimeout = 250 * time.Millisecond
)

// burst offers a table more increments than it can apply before their callers leave. Those that were
// refused must have done nothing. If nothing else is wrong, writes must resume at once afterwards.
func (r *run) burst(t *table, a args) error {
	if t.mayBeWiped {
		return errSkipped
	}
	counter, sound := linear.Input{Kind: linear.Incr, Hash: r.freshName("burst"), Cell: linear.Counter, By: 1}, r.undisturbedFor() > serveBound
	endSlowness := r.inflict(t.site, slowApply, burstApply.String(), t.site.Replicas()...)
	var done, unknown atomic.Int64
	var callers sync.WaitGroup
	for range burstWaves {
		for i := range a.number(1) {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(r.ctx, burstTimeout)
				defer cancel()
				sleep(ctx, burstPause*time.Duration(i)/time.Duration(a.number(1)))
				if _, err := t.door(t.model, i%connections).call(ctx, counter); err == nil {
					done.Add(1)
				} else if client.IsUnknownOutcome(err) {
					unknown.Add(1)
				}
			})
		}
		r.sleep(burstPause)
	}
	callers.Wait()
	r.note("  of %d increments, %d succeeded and %d are in doubt", burstWaves*a.number(1), done.Load(), unknown.Load())
	var err error
	if sound {
		err = r.writesResume(t, "writes resume", "a burst")
	}
	if err := cmp.Or(err, endSlowness()); err != nil {
		return err
	}
	return r.within(commandTimeout, "serves", func() error {
		ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
		defer cancel()
		counter.Kind = linear.Get
		out, err := t.door(t.model, operator).call(ctx, counter)
		sum, _ := strconv.ParseInt(out.Value, 10, 64) // an absent counter is 0
		if err == nil && (sum < done.Load() || sum > done.Load()+unknown.Load()) {
			return violated("durable", "%d increments of %v succeeded and %d are in doubt, but their sum is %d", done.Load(), t.place, unknown.Load(), sum)
		}
		return err
	})
}
