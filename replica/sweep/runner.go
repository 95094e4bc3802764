// Package sweep deletes records and changes their expiry by the rules of a
// table's env user_specified_compaction. See docs/design/0040.
//
// It also deletes the records that drops and wipes hide.
//
// Replicas compact at different times, so applying the rules in a compaction filter would let them
// diverge. Instead the leader scans its shard and proposes its decisions as log entries
// (command.Sweep). Each decision names the version that it was made for, and is ignored if a client
// has rewritten the record since. The position of the scan is stored by the same entries, so that a
// new leader continues from there.
package sweep

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/record"
)

const (
	// again is the interval between passes with unchanged rules. They must be repeated because new
	// and ageing records come to match the rules.
	again = 24 * time.Hour
	// A step is proposed when it holds so much, so that writes of clients do not
	// wait long behind it.
	stepChanges = 512
	stepBytes   = 256 << 10
	// A page is what is read at once; after it the pass pauses at least as long as it took.
	pageRows  = 2048
	pageBytes = 1 << 20
	// stepTimeout bounds one step; the next Tick goes on from what was stored.
	stepTimeout = 30 * time.Second
	// retryDelay is the pause after a pass that failed.
	retryDelay = 10 * time.Second
)

// View is what a pass reads: an engine that stays open until Release.
type View interface {
	Get(key, dst []byte) ([]byte, bool, error)
	NewIter(o engine.IterOptions) (engine.Iter, error)
	Release()
}

// Target is the leading replica of a shard, with the rules and drops as they were at one Tick. A
// pass keeps the Target that it began with.
type Target struct {
	Table, Shard int32
	Rules        *setting.Rules // nil = none
	Drops        *kv.Drops      // whose records are deleted as well
	Model        setting.Model  // of the table
	// Retires is true if a finished pass is certain to remove its Drops. Drops that a pass has had to leave are swept
	// again as soon as this changes.
	Retires bool
	// Acquire borrows the engine. Barrier reports once that holds all that was committed before the
	// call, and fails on a replica that no longer leads.
	Acquire func() (View, error)
	Barrier func(done func(error))
	Sweep   func(s command.Sweep, done func(error))
	// NowSec returns the time by which records expire, in seconds since record.EpochUnix.
	NowSec func() uint32
	// Task, unless it is nil, is told how the work fares.
	Task *tasks.Task
}

// setPrefix is how many bytes of a stored value are read to find the name of its set.
const setPrefix = record.HeaderLen + 512

// digest identifies the target's rules and drops together. A stored pass with another digest is
// started again. It is never 0, which is the digest of a shard that has not been swept.
func (t *Target) digest() uint64 { return max(t.Drops.Digest()^t.rulesDigest(), 1) }

func (t *Target) rulesDigest() uint64 {
	if t.Rules == nil {
		return 0
	}
	return t.Rules.Digest
}

// decide says what becomes of a record; see setting.Rules.Judge. Of the value there is as much
// as setPrefix.
//
// If change is true, expire is the record's new expiry, with 0 meaning that it is deleted.
func (t *Target) decide(stored, hashKey, sortKey []byte, h *record.Header, value []byte, now uint32) (expire uint32, change bool) {
	switch {
	case !eval.Visible(0, t.Drops, stored, value, h.Expire, h.Index, h.WriteTimeMS):
		return 0, true // if it has expired, too: the clock of the next leader may be behind
	case !eval.Visible(now, nil, stored, value, h.Expire, h.Index, h.WriteTimeMS), t.Rules.None():
		return 0, false
	}
	return t.Rules.Judge(hashKey, sortKey, h.Expire, now)
}

// id names the passes over a shard by one version of its rules.
type id struct {
	table, shard int32
	rules        uint64
}

// Runner sweeps the shards that this node leads, one at a time.
type Runner struct {
	log  *logrus.Entry
	jobs *jobs.Group[id, *pass]
}

// NewRunner makes a Runner, whose passes end when s is closed.
func NewRunner(s *jobs.Scheduler, log *logrus.Entry) *Runner {
	return &Runner{log: log, jobs: jobs.NewGroup[id, *pass](s, jobs.Sweep)}
}

// Tick queues the passes that are due. targets are all shards led by this node that have rules or
// drops.
//
// A pass is cancelled if its shard is not listed or its rules have changed. New drops do not cancel
// it, or frequent wipes could keep it from ever finishing. They are left to the next pass.
//
// A finished pass holds back the next one until that is due. This only saves work: the stored pass
// decides, so a restart may forget it.
func (r *Runner) Tick(targets []Target, now time.Time) {
	listed := make(map[id]*Target, len(targets))
	for i := range targets {
		t := &targets[i]
		listed[id{t.Table, t.Shard, t.rulesDigest()}] = t
	}
	r.jobs.Keep(func(k id, p *pass, finished bool) bool {
		t := listed[k]
		if t == nil || !finished {
			return t != nil
		}
		return t.digest() == p.digest() && t.Retires == p.Retires && now.Before(p.next)
	})
	for _, t := range targets {
		p := &pass{Target: t}
		r.jobs.Start(id{t.Table, t.Shard, t.rulesDigest()}, fmt.Sprintf("%d.%d", t.Table, t.Shard), p, func(ctx context.Context) {
			p.ctx = ctx
			next, err := p.run()
			p.next = next
			r.finish(p, err)
		}, func(err error) { r.finish(p, err) })
	}
}

// finish reports the result of a pass, and schedules another attempt after a failure.
func (r *Runner) finish(p *pass, err error) {
	p.Task.Report(err)
	if err != nil && p.ctx.Err() == nil {
		p.next = time.Now().Add(retryDelay)
		log := r.log.WithFields(logrus.Fields{"table": p.Table, "shard": p.Shard})
		log.WithError(err).Info("the sweep that applies compaction rules was interrupted")
	}
}

// pass is one leader's attempt to get through a shard. stored is the replicated state as last read
// from the engine.
type pass struct {
	Target
	ctx    context.Context
	stored command.Pass
	next   time.Time // when another pass is due, once this one has ended
	at     []byte    // where to read on: at or behind stored.From
}

// errOvertaken means that a step had no effect because another leader had advanced the pass.
var errOvertaken = errors.New("another leader is sweeping the shard")

// run continues the stored pass, or begins a new one if that has finished a day ago or went by
// other rules. It returns when the next is due.
//
// Continuing is a matter of correctness. A rule may add to a record's present expiry, and would do
// so twice if a new leader started from the first key.
func (p *pass) run() (next time.Time, err error) {
	// What a former leader had in the log is applied after this.
	if err := wait.CallbackWithin(p.ctx, stepTimeout, p.Barrier); err != nil {
		return next, err
	}
	if err := p.load(); err != nil {
		return next, err
	}
	now := p.NowSec()
	if p.stored.Done && p.stored.Rules == p.digest() {
		if p.Rules != nil && p.Rules.Once {
			return time.Now().Add(again), nil
		}
		if age := time.Duration(int64(now)-int64(p.stored.Began)) * time.Second; age.Abs() < again { // the clock may have gone back
			return time.Now().Add(again - age), nil
		}
	}
	if p.stored.Done || p.stored.Rules != p.digest() {
		if err := p.step(command.Pass{Rules: p.digest(), Began: now}, nil); err != nil {
			return next, err
		}
	}
	p.at = p.stored.From
	for !p.stored.Done {
		began := time.Now()
		if err := p.page(); err != nil {
			return next, err
		}
		p.Task.Report(nil) // a pass may take hours
		if err := jobs.Rest(p.ctx, began); err != nil {
			return next, err
		}
	}
	return time.Now().Add(again), nil
}

func (p *pass) load() error {
	v, err := p.Acquire()
	if err != nil {
		return err
	}
	defer v.Release()
	p.stored, err = apply.LoadPass(v)
	return err
}

// page examines the next page of records and proposes the resulting changes. A page without changes
// advances only the position in memory; a new leader would merely read it again.
func (p *pass) page() error {
	changes, from, err := p.judge()
	if err != nil {
		return err
	}
	p.at = from
	if len(changes) == 0 && from != nil {
		return nil
	}
	next := p.stored
	next.From, next.Done = from, from == nil
	if next.Done { // the drops are forgotten with this step, and what is left to go by are the rules
		next.Rules = (&Target{Rules: p.Rules}).digest()
	}
	return p.step(next, changes)
}

// judge reads one page from p.at on and returns the changes that it calls for. from is the first
// key that was not judged, or nil at the end of the shard.
//
// Each page has an iterator of its own, so a long pass keeps neither old files nor a replaced
// engine alive. A damaged record ends the pass: finishing would forget drops that may still hide
// this record on the other replicas.
func (p *pass) judge() (changes []command.Change, from []byte, err error) {
	v, err := p.Acquire()
	if err != nil {
		return nil, nil, err
	}
	defer v.Release()
	o := engine.IterOptions{Lower: p.at, Upper: engine.InternalPrefix, ValuePrefix: record.HeaderLen, Bulk: true, Label: "sweep"}
	if p.Drops != nil {
		o.ValuePrefix = setPrefix
	}
	it, err := v.NewIter(o)
	if err != nil {
		return nil, nil, err
	}
	defer it.Close()
	now := p.NowSec()
	var page engine.Page
	if err := it.Next(pageRows, pageBytes, &page); err != nil {
		return nil, nil, err
	}
	size := 0
	for i := range page.Len() {
		k := page.Key(i)
		if len(changes) >= stepChanges || size >= stepBytes {
			return changes, bytes.Clone(k), nil
		}
		h, value, err := record.Decode(page.Value(i))
		if err != nil {
			return nil, nil, fmt.Errorf("a record cannot be decoded: %w: %w", engine.ErrCorruption, err)
		}
		hashKey, sortKey, err := p.Model.SplitKey(k)
		if err != nil {
			continue
		}
		if expire, change := p.decide(k, hashKey, sortKey, &h, value, now); change {
			changes = append(changes, command.Change{Key: bytes.Clone(k), Index: h.Index, WriteTimeMS: h.WriteTimeMS, Expire: expire})
			size += len(k)
		}
	}
	if page.Len() == 0 {
		return nil, nil, nil
	}
	return changes, append(bytes.Clone(page.Key(page.Len()-1)), 0), nil
}

// step proposes changes together with the next state of the pass, conditional on the stored state
// being p.stored. It reads the state back to learn whether the condition held. A step that has timed
// out may still be applied; its condition keeps it from taking effect beside a repetition.
func (p *pass) step(next command.Pass, changes []command.Change) error {
	if err := p.ctx.Err(); err != nil {
		return err
	}
	s := command.Sweep{Expect: p.stored, Next: next, Changes: changes}
	if next.Done {
		s.Swept = p.Drops.Newest()
	}
	if err := wait.CallbackWithin(p.ctx, stepTimeout, func(done func(error)) { p.Sweep(s, done) }); err != nil {
		return err
	}
	if err := p.load(); err != nil {
		return err
	}
	if p.stored.Equal(next) {
		return nil
	}
	// Apply ends a step early if its records have many index entries.
	applied := slices.IndexFunc(changes, func(c command.Change) bool {
		return p.stored.Equal(command.Pass{Rules: s.Expect.Rules, Began: s.Expect.Began, From: c.Key})
	})
	if applied < 1 {
		return errOvertaken
	}
	return p.step(next, changes[applied:])
}
