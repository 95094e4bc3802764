// Package apply turns log entries into writes: what the operations of package kv
// mean, as a pure function of (state, entry).
//
// Replicas of a shard apply the same entries at different times, in runs
// cut differently, some after a restart and some on data that a compaction has
// already purged. They must end with the same bytes. Therefore nothing here
// asks a clock, a random source, a setting or the order of a map. Time is the
// entry's stamp, raised to the shard clock (State.ClockMS), and a record
// that expired by then is absent, whether or not it is still stored.
//
// A run is what one engine.Batch holds. Operations see the state below the run
// through an overlay of what the run wrote so far, so the result does not
// depend on where runs end.
//
// Package shard calls Applier.Apply for each committed entry and Applier.AppendState at the end of
// each run. write.go dispatches the operations. Those of model records are there, in txn.go and in keystep.go,
// those of model ordered in ordered.go, and those of model bins in operate.go, txnstep.go and
// index.go. They read through op.lookup and op.walk, and write through op.change, which
// keeps the batch, the indexes and the change feed in step. Package eval decides what the writes of model records mean.
//
// An operation that is rejected, by a failed condition for example, says so in its kv.Outcome. A Go
// error means that the replica cannot continue. Nothing can be taken out of a batch again, so an
// operation that has to be atomic makes all its checks before its first write.
//
// To "follow" a table means to consume its change feed; it has nothing to do with raft followers.
package apply

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/internal/invariant"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/setcount"
)

// Identity says which shard it is.
type Identity struct {
	TableID, Shard int32
	// Number is the random number of the table, by which writes of other clusters are told from
	// its own.
	Number uint64
}

func (id Identity) String() string { return fmt.Sprintf("%d.%d", id.TableID, id.Shard) }

// Reader is what the bookkeeping is read from.
type Reader interface {
	// Get appends the stored bytes of key to dst; see engine.Engine.
	Get(key, dst []byte) (value []byte, found bool, err error)
}

// Storage is the engine's content before the current run. engine.Engine implements it. Apply only
// reads from it; all writes go to the batch. It must show the rows as they are stored, and not be a deferred.View.
type Storage interface {
	Reader
	MultiGet(keys [][]byte, p *engine.Page) error
	NewIter(o engine.IterOptions) (engine.Iter, error)
}

// Applier applies the entries of one shard in order. It is not for
// concurrent use.
type Applier struct {
	Identity
	state     State
	run       overlay
	ended     bool // AppendState was called for the batch of the last Apply
	decoder   kv.Decoder
	buf       []byte // stored bytes of the last lookup
	probe     []byte // key of a lookup that is not kept
	changes   changes
	facts     knowledge
	locks     lockCount
	txns      transactions
	touched   Written
	counts    setcount.Changes
	current   op // of the entry at hand; on the stack it would escape to the evaluator
	evaluator eval.Evaluator
	stage     stage
	outcomes  outcomeLists
	ahead     readAhead
	batched   batchRows
	fields    fieldSlots
	entries   entryBuffers
	limits    Limits
	// storedRules is State.Deferred as of the last run.
	storedRules *deferred.Rules

	runCharge  int // see growRun
	onLargeRun func()
	onHugeRun  func()
}

// New makes an Applier that continues from st, the state as Load found it.
// After the engine's content was replaced (snapshot) a new one is needed.
func New(id Identity, st State) *Applier {
	return &Applier{Identity: id, state: st, storedRules: st.Deferred, limits: EagerLimits}
}

// State is the shard's bookkeeping after everything applied so far,
// including entries of a run not yet given to the engine.
func (a *Applier) State() State { return a.state }

// AppendState ends a run: it adds the bookkeeping to the run's batch, to be
// written together with the data. The Applier lets go of the entries' bytes;
// the next Apply must begin a run.
func (a *Applier) AppendState(batch *engine.Batch) {
	a.state.Deferred.Replace(a.storedRules, batch)
	a.storedRules = a.state.Deferred
	a.state.AppendTo(batch)
	a.ended = true
	a.runCharge = 0
	a.run.reset()
	a.decoder, a.current = kv.Decoder{}, op{}
	if cap(a.buf) > maxIdleRecord {
		a.buf = nil
	}
	if cap(a.probe) > maxIdleRecord {
		a.probe = nil
	}
	if cap(a.entries.before)+cap(a.entries.after) > maxIdleRecord {
		a.entries = entryBuffers{}
	}
	a.changes.rest()
}

// maxIdleRecord bounds the record buffer an Applier keeps between runs.
const maxIdleRecord = 64 << 10

// op is the context in which one log entry is applied. It lives for one call of Apply. The version
// and the time start as the entry's, and can rise from one write to the next; see nextVersion and
// advance.
type op struct {
	*Applier
	storage    Storage // the engine, without the writes of the current run
	batch      *engine.Batch
	version    uint64 // of what the entry writes
	follow     bool   // changes are noted
	level      int32  // see command.Header
	previous   uint64 // index of the entry before
	stampMS    uint64
	nowSec     uint32 // stampMS in seconds since 2016
	defaultTTL uint32
	roundsUp   bool   // see eval.Moment
	slot       uint16 // of the hash key that is open
	made       int    // bytes written, deleted and returned so far, see maxMade
	putBytes   int    // of the values that the present write has stored
	told       toldSlots
	inherited  inheritedExpiry
	hash       hashStore
	out        kv.Outcome // of the write at hand
	// restamp is set once a Duplicate has moved the clock. It may have left no change that shows this, so
	// the next write begins a new version, whose row in the feed has the new time.
	restamp bool

	details command.Details // that the feed gets
	old     oldBytes
	indexed indexCost // of the changes so far
	// allowance is as in command.Header, and spent is what all updates of the entry have used; see allowance.go.
	allowance, spent int
	meter            meter
	binsWork         bins.Meter // of the write at hand
	// rolledSec is when the hash key that is being rolled forward was locked, or 0.
	rolledSec uint32
	// judgedMS is the time by which the write at hand has judged exact expiries, or 0 if it goes by seconds.
	judgedMS uint64
	// dropsHeader is the header for the row of the rules, as of their last change; see installDrops.
	dropsHeader record.Header
}

// has reports whether the entry is applied with a feature.
func (o *op) has(f release.Feature) bool { return f.In(o.level) }

// Apply carries out e, the log entry at index, adds its writes to batch and appends
// an Outcome for each operation to outcomes; an entry without operations has one too.
// An empty batch begins a new run; entries whose writes the state does not show yet
// must share a batch. The bytes behind e must stay unchanged until the run ends;
// outcomes do not alias them.
//
// An error means that storage failed or lied, or that the caller replays an
// entry. The batch is then unusable and so is the Applier.
func (a *Applier) Apply(storage Storage, e command.Entry, index uint64, batch *engine.Batch, outcomes []kv.Outcome) ([]kv.Outcome, error) {
	if index <= a.state.AppliedIndex {
		return nil, fmt.Errorf("apply %v: entry %d after entry %d", a.Identity, index, a.state.AppliedIndex)
	}
	switch {
	case batch.Len() == 0:
		a.run.reset()
		a.ended = false
	case a.ended:
		return nil, fmt.Errorf("apply %v: cannot add entry %d to a batch that is already closed", a.Identity, index)
	}
	if !a.txns.loaded {
		if err := a.LoadTransactions(storage); err != nil {
			return nil, fmt.Errorf("apply %v: %w", a.Identity, err)
		}
	}
	// Stamps of successive leaders may go back: the clock is part of the state,
	// and what compaction purged under it must stay expired.
	stamp := min(e.StampMS, maxClockMS)
	if e.Kind != command.KindClockBack {
		stamp = max(stamp, a.state.ClockMS)
	}
	// The cache is not maintained while the feed is off. And if the clock goes back, a fact could
	// call a record live that has expired and was deleted.
	if !e.Follow || stamp < a.state.ClockMS {
		a.facts.forget()
	}
	if e.Kind != command.KindWrites { // it may change the times by which records were found dead
		a.run.vacant.reset()
	}
	if AwaitsBase(a.state.Version(), e.Level) {
		a.state.Base = firstBase(a.Number)
	}
	previous, clockMS := a.state.AppliedIndex, a.state.ClockMS
	a.state.AppliedIndex, a.state.ClockMS = index, stamp
	o := &a.current
	*o = op{
		Applier: a, storage: storage, batch: batch, version: a.state.Version(), follow: e.Follow, level: e.Level, previous: previous,
		stampMS: stamp, nowSec: record.SecondsAt(stamp), defaultTTL: e.DefaultTTL,
		allowance: cmp.Or(int(e.Allowance), command.MinAllowance), meter: meter{before: stagedBytes(batch)},
	}
	o.beginChanges()
	a.state.endDeletes(e.Kind)
	o.switchDetails(e)
	outcomes, err := o.apply(e, outcomes)
	if o.has(release.WriteIDs) {
		o.dropOutcomes(clockMS)
	}
	if invariant.On {
		o.assert(o.version == a.state.Version() && o.stampMS == a.state.ClockMS, "the state lacks the entry's version or time")
		o.assert(a.state.Transacts || len(a.txns.Locks)+len(a.txns.Monitors) == 0, "a restart would not load the locks and monitors")
	}
	if err == nil {
		err = o.endChanges()
		o.keepFeedSince(e.Kind, clockMS)
	}
	if invariant.On && err == nil {
		err = o.checkCeiling(e.Kind)
	}
	if err != nil {
		return outcomes, fmt.Errorf("apply %v: %v in entry %d: %w", a.Identity, e.Kind, index, err)
	}
	return outcomes, nil
}

// apply dispatches on the kind of entry. KindNoop, KindCompare and KindClockBack have no case:
// their only effect here is on the clock and the applied index.
func (o *op) apply(e command.Entry, outcomes []kv.Outcome) ([]kv.Outcome, error) {
	var err error
	switch e.Kind {
	case command.KindWrites:
		for c := e.Writes(); c.Next(); {
			out, err := o.write(c.Write, c.ID, c.Riders)
			if err != nil {
				return outcomes, err
			}
			explainRefusal(&out)
			o.made += returned(&out)
			outcomes = append(outcomes, out)
			o.changes.feed.End()
		}
		o.storeOutcomes()
		return outcomes, nil
	case command.KindSplit:
		err = o.split(e.Body)
	case command.KindSweep:
		err = o.sweep(e.Body)
		o.touched.Anywhere = true
	case command.KindForget:
		err = o.forget(e.Body)
	case command.KindForgetRules:
		err = o.forgetRules(e.Body)
	case command.KindSent:
		err = o.sent(e.Body)
	case command.KindRestamp:
		err = o.correctTimes(e.Body)
	case command.KindRewrite:
		err = o.rewrite(e.Body)
	case command.KindGroup:
		out, err := o.storeGroup(e.Body)
		return append(outcomes, out), err
	case command.KindExpire:
		out, err := o.expire(e.Body)
		return append(outcomes, out), err
	case command.KindLoad:
		o.bulkLoad(e)
		o.touched.Anywhere = true
		o.fields = fieldSlots{} // its records do not pass putRow
	}
	return append(outcomes, kv.Outcome{Version: o.version}), err
}

// found is a decoded row, from the engine or from the overlay. Its Index is the version of the write.
type found struct {
	record.Header
	value []byte // valid until the next lookup
}

// lookup returns the record of key if it is live at the entry's time.
//
// It sees the earlier writes of the run. The value may alias a buffer that the next lookup
// overwrites, so it must be copied before it is stored or returned in an outcome.
func (o *op) lookup(key []byte) (rec found, ok bool, err error) {
	if rec, ok, err = o.written(key); err != nil || !ok || !o.visible(key, &rec) {
		return found{}, false, err
	}
	return rec, true, nil
}

// written is like lookup, but also returns records that have expired or are hidden. Whether an
// expired record is still stored depends on this replica's compactions, so the caller must not let
// that decide anything that clients can see.
func (o *op) written(key []byte) (rec found, ok bool, err error) {
	if p, hit := o.run.find(key); hit {
		rec = p.found
		ok = !p.gone && o.resolve(key, &rec)
		return rec, ok, nil
	}
	rec, ok, err = o.fromStorage(key)
	ok = ok && o.resolve(key, &rec)
	// A record that is read is usually written next, and the feed then needs to know whether it
	// existed.
	if err == nil && o.follow {
		o.facts.swap(key, !ok || !o.visible(key, &rec), rec.Expire)
	}
	return rec, ok, err
}

// unresolved is written without regard to the deferred rules.
func (o *op) unresolved(key []byte) (rec found, ok bool, err error) {
	if p, hit := o.run.find(key); hit {
		return p.found, !p.gone, nil
	}
	return o.fromStorage(key)
}

// fromStorage returns the row that the engine has, unless the run has deleted a range with it.
func (o *op) fromStorage(key []byte) (rec found, ok bool, err error) {
	stored, ok := o.batched.get(key, o.buf[:0])
	if !ok {
		stored, ok, err = o.ahead.get(o.storage, key, o.buf[:0])
	}
	if err != nil || !ok || o.run.inRemovedRange(key) {
		return found{}, false, err
	}
	o.buf = stored
	rec, err = decode(key, stored)
	return rec, err == nil, err
}

// resolve makes of a row what the deferred rules say. It returns false if one has deleted the record.
func (o *op) resolve(key []byte, rec *found) bool {
	return o.state.Deferred == nil || !o.state.Deferred.Resolve(key, &rec.Header, o.state.Wipes()).Removed
}

// corrupt wraps the error of a stored row that cannot be decoded. It must not become an outcome:
// replicas whose copy is sound would decide differently.
func corrupt(what string, key []byte, err error) error {
	return fmt.Errorf("%s %x: %w: %w", what, key, engine.ErrCorruption, err)
}

func decode(key, stored []byte) (found, error) {
	h, value, err := record.Decode(stored)
	if err != nil {
		return found{}, corrupt("record", key, err)
	}
	return found{h, value}, nil
}

// decodeLive decodes the stored bytes of key. ok is false if the record has expired or was deleted with others.
func (o *op) decodeLive(key, stored []byte) (rec found, ok bool, err error) {
	if rec, err = decode(key, stored); err != nil || o.run.inRemovedRange(key) || !o.resolve(key, &rec) || !o.visible(key, &rec) {
		return found{}, false, err
	}
	return rec, true, nil
}

// visible reports whether a record has neither expired nor been wiped. It does not look at
// truncated sets, which takes decoding the value; see dropped.
func (o *op) visible(key []byte, rec *found) bool {
	return eval.Visible(o.nowSec, o.state.Drops, key, nil, rec.Expire, rec.Index, rec.WriteTimeMS)
}

// live tells whether a write of the run left a record that is still there.
func (o *op) live(p *pending) bool {
	rec := p.found
	return !p.gone && o.resolve(p.key, &rec) && o.visible(p.key, &rec)
}

// keyOf builds the stored key of a record of a Mutate or Txn. It lives until the run ends.
//
// With a non-empty hash key it uses o.slot, which open has set for the current write.
func (o *op) keyOf(hashKey, sortKey []byte) []byte {
	return o.run.keep(func(b []byte) []byte { return o.appendKey(b, hashKey, sortKey) })
}

// appendKey appends the key that keyOf returns.
func (o *op) appendKey(dst, hashKey, sortKey []byte) []byte {
	if len(hashKey) == 0 {
		return key.AppendStored(dst, nil, sortKey)
	}
	return key.Append(binary.BigEndian.AppendUint16(dst, o.slot), hashKey, sortKey)
}
