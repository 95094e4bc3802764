package route

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

// An attempt locks the hash keys in all shards except the last, and commits in the last shard. The client is
// answered at that point, and the locks are rolled forward afterwards:
//
//	lock ─┐
//	lock ─┼─► commit ─► answer ─► roll forward ─► close the monitor
//	lock ─┘
//
// Invariants:
//   - An attempt waits for a hash key only if all the locks it holds are on lower keys, ordered by slot and
//     then by bytes. This prevents deadlocks.
//   - It never commits after a lock step has timed out, because that step could arrive after the roll forward
//     and lock the key again.
//   - It sends its commit only once. If the commit times out, a fence step either finds out the decision or
//     aborts the attempt.

const (
	// attemptLifeSec is the time from the start of an attempt to its deadline. It is long enough to allow for
	// clock skew, and does not delay other transactions.
	attemptLifeSec = 30
	// holdSec is how long an attempt's locks are held before others may abort the attempt. After an attempt
	// that was too slow it is doubled, up to maxHoldDoublings times.
	holdSec          = 2
	maxHoldDoublings = 2
)

var (
	errFenced         = fmt.Errorf("%w: an attempt at the transaction took too long and was aborted", kv.ErrBusy)
	errOutcomeExpired = errors.New("the transaction is too old for its outcome to be determined")
	errResultsLost    = fmt.Errorf("%w: the transaction was committed, but its results were lost with the leader's reply",
		kv.ErrTimeout)
)

// An attempt is one try at running a transaction. Each attempt has its own ID.
type attempt struct {
	*coordination
	gate.Attempt
	to target

	parts  []kv.Part // the coordination's parts, or the parts produced by the plan
	places []uint16
	// shares are locked first, and last is executed by the commit step. last is empty if the transaction's home
	// is in another shard, if walks are rehearsed, or if the results are too large to be stored.
	shares  []share
	last    share
	results []kv.PartResult
	room    int // bytes still available for results

	admitted atomic.Bool // a shard has accepted a step, so limits may not reject the remaining steps
	taken    []uint8     // for each part, the number of steps containing it that shards have accepted

	mu sync.Mutex // guards coordination.splits while shards are locked in parallel
}

// A share is a group of consecutive parts of a transaction that are sent together in one step. All parts of a
// share belong to the same shard. A shard has more than one share only if the transaction is a batch.
type share struct {
	from, to int
	shard    key.Slots
	locked   bool // the hash keys are, or may be, locked
}

func (co *coordination) attempt(ctx context.Context) (kv.Verdict, error) {
	to, err := co.rt.targetOf(ctx, co.client)
	if err != nil {
		return kv.Verdict{}, err
	}
	nowSec := max(uint32(max(time.Now().Unix()-key.EpochUnix, 0)), co.clockSec)
	a := &attempt{
		coordination: co, Attempt: gate.Attempt{ID: max(rand.Uint64(), 1), Home: co.home, Deadline: nowSec + attemptLifeSec}, to: to,
		parts: co.parts, places: co.places, results: make([]kv.PartResult, len(co.parts)), room: kv.MaxTransactionResults,
		taken: make([]uint8, len(co.parts)),
	}
	a.divide()
	shown, v, err := a.prepare(ctx)
	switch {
	case err != nil:
		a.release(kv.KeyRollBack)
	case v.Status != kv.OK:
		a.release(kv.KeyRollBack)
		v, err = a.preferUnmet(ctx, v)
		if err == nil {
			v, err = a.settle(ctx, v)
		}
	default:
		v, err = a.commit(ctx)
	}
	if len(co.doubtful) > 0 { // only this table can contain the receipt
		co.client.OnlyTable = to.table
	}
	if len(v.Results) > shown && a.plan != nil {
		v.Results = v.Results[:shown]
	}
	return v, err
}

// divide groups the parts into shares, using this server's view of the shards. If that view is out of date, a
// shard will reject its step.
func (a *attempt) divide() {
	shards := a.rt.Shards(a.to.table)
	var slots key.Slots
	from, size := 0, 0 // start and size of the last share
	for i, slot := range a.slots {
		size += a.parts[i].Bytes()
		if !slots.Has(slot) || !fitsOneStep(i+1-from, size) {
			slots, from, size = slotsAround(shards, slot), i, a.parts[i].Bytes()
			for _, at := range a.splits {
				if slot >= at {
					slots.From = max(slots.From, uint32(at))
				} else {
					slots.To = min(slots.To, uint32(at))
				}
			}
			a.shares = append(a.shares, share{from: i, shard: slots})
		}
		a.shares[len(a.shares)-1].to = i + 1
	}
	if n := len(a.shares) - 1; slots.Has(a.Home) && !a.readsMuch {
		a.shares, a.last = a.shares[:n], a.shares[n]
	}
}

// noteSplit infers a split point from a step that its shard rejected with kv.ErrForeign. Shards are split in
// halves, so if the step's slots are now in different shards, the boundary is at the highest bit in which
// they differ.
func (a *attempt) noteSplit(s *kv.KeyStep, err error) {
	if !errors.Is(err, kv.ErrForeign) || len(s.Parts) == 0 {
		return
	}
	low, high := s.Parts[0].Slot(), s.Parts[len(s.Parts)-1].Slot()
	if s.AtHome() {
		low, high = min(low, s.Home), max(high, s.Home)
	}
	if low != high {
		shift := bits.Len16(low^high) - 1
		a.mu.Lock()
		defer a.mu.Unlock()
		a.splits = append(a.splits, high>>shift<<shift)
	}
}

// prepare acquires the attempt's locks. The first result is the number of transaction parts that are visible to
// the client.
func (a *attempt) prepare(ctx context.Context) (shown int, v kv.Verdict, err error) {
	if shown = len(a.parts); a.plan != nil {
		if v, err = a.lockAll(ctx, append(a.sharesWith(shown), &a.last)); err != nil || v.Status != kv.OK {
			return 0, v, err
		}
		if shown, err = a.planned(); err != nil {
			return 0, v, err
		}
	}
	large := a.setWalksAside()
	if v, err = a.lockAll(ctx, a.sharesWith(shown)); err == nil && v.Status == kv.OK {
		v, err = a.rehearse(ctx, large)
	}
	return shown, v, err
}

// sharesWith returns the shares that contain any of the first n parts of the transaction, where n is the
// argument. A share is a group of parts that is sent to one shard.
func (a *attempt) sharesWith(places int) (shares []*share) {
	for i := range a.shares {
		if g := &a.shares[i]; int(slices.Min(a.places[g.from:g.to])) < places {
			shares = append(shares, g)
		}
	}
	return shares
}

// lockAll locks the hash keys of the given shares (groups of transaction parts). On a transaction's first
// attempt, it contacts all shards in parallel, and does not wait for locks that other transactions hold. On
// later attempts, it contacts the shards one at a time, and waits for such locks.
func (a *attempt) lockAll(ctx context.Context, shares []*share) (kv.Verdict, error) {
	if len(shares) > 1 && !a.serial {
		return a.lockAtOnce(ctx, shares)
	}
	for _, g := range shares {
		r, err := a.lock(ctx, g, a.client.NoWait, a.room)
		if v, err := a.took(g, r, err); err != nil || v.Status != kv.OK {
			return v, err
		}
	}
	return kv.Verdict{}, nil
}

func (a *attempt) lockAtOnce(ctx context.Context, shares []*share) (kv.Verdict, error) {
	replies, errs := make([]reply, len(shares)), make([]error, len(shares))
	// Send the shares of one shard sequentially, so that other writes can run in between. Stop at the first
	// failure.
	lockShard := func(first int) {
		for i := first; i < len(shares) && shares[i].shard == shares[first].shard; i++ {
			replies[i], errs[i] = a.lock(ctx, shares[i], true, a.room/len(shares))
			if errs[i] != nil || !replies[i].succeeded() {
				return
			}
		}
	}
	var work panics.WaitGroup
	for i, g := range shares {
		if i == 0 || g.shard != shares[i-1].shard {
			work.Go(func() { lockShard(i) })
		}
	}
	work.Wait()
	for i, err := range slices.Clone(errs) { // a limit may have rejected one share because of the cost of the others
		if errors.Is(err, kv.ErrBusy) && !errors.Is(err, kv.ErrContended) && a.admitted.Load() {
			work.Go(func() { lockShard(i) })
		}
	}
	work.Wait()
	var failure error
	for i, g := range shares {
		var retry *again
		switch v, err := a.took(g, replies[i], errs[i]); {
		// perhaps the results only exceeded this share's portion of the limit
		case v.Fault == object.TooMuch && !a.pipeline:
			a.uneven = true
			failure = &again{fmt.Errorf("%w: the results exceeded the size limit", kv.ErrBusy)}
		case errors.As(err, &retry):
			failure = err
		case err != nil || v.Status != kv.OK:
			return v, err
		}
	}
	return kv.Verdict{}, failure
}

func (a *attempt) step(do kv.KeyAction, g *share) *kv.KeyStep {
	return &kv.KeyStep{
		Do: do, ID: a.ID, Home: a.Home, Deadline: a.Deadline, HoldSec: holdSec << min(a.fenced, maxHoldDoublings), MaxResults: uint32(max(a.room, 0)),
		Holds: g.locked, Pipeline: a.pipeline, Parts: a.parts[g.from:g.to], Places: a.places[g.from:g.to],
	}
}

// send runs a step that evaluates the parts of a share on behalf of the client.
func (a *attempt) send(ctx context.Context, s *kv.KeyStep, g *share) (reply, error) {
	if len(s.Parts) == 0 {
		return a.to.send(ctx, s)
	}
	as := a.client
	switch {
	case (a.contended > 0 || a.readsMuch || a.uneven) && a.paidFor(g): // retries are not charged again
		as.stage = gate.Free
	case a.admitted.Load():
		as.stage = max(as.stage, gate.Locking)
	}
	r, err := a.to.sendAs(ctx, &as, gate.RightsForPart(&s.Parts[0]), s)
	if err == nil {
		a.admitted.Store(true)
		for i := g.from; i < g.to; i++ {
			a.taken[i]++
			a.paid[i] = max(a.paid[i], a.taken[i])
		}
	}
	a.noteSplit(s, err)
	return r, err
}

// paidFor reports whether an earlier attempt has already been charged, against quotas and throttles, for the
// next step of share g. A step that was rejected, for example because a key was locked, has been refunded and
// does not count as charged.
func (a *attempt) paidFor(g *share) bool {
	for i := g.from; i < g.to; i++ {
		if a.taken[i] >= a.paid[i] {
			return false
		}
	}
	return true
}

func (a *attempt) lock(ctx context.Context, g *share, noWait bool, room int) (reply, error) {
	s := a.step(kv.KeyLock, g)
	s.NoWait, s.MaxResults = noWait, uint32(max(room, 0))
	if !s.Writes() {
		s.Locked = a.aWrittenKey()
	}
	r, err := a.send(ctx, s, g)
	g.locked = g.locked || errors.Is(err, kv.ErrTimeout) || err == nil && r.succeeded()
	return r, err
}

// aWrittenKey returns one of the hash keys that the attempt may change, or nil if it changes none.
func (a *attempt) aWrittenKey() [][]byte {
	for i := range a.parts {
		if a.parts[i].Writes() {
			return [][]byte{a.parts[i].HashKey}
		}
	}
	return nil
}

// took interprets the reply to a lock or commit step, and stores its results.
func (a *attempt) took(g *share, r reply, err error) (kv.Verdict, error) {
	switch {
	case errors.Is(err, kv.ErrTimeout), errors.Is(err, kv.ErrForeign), errors.Is(err, kv.ErrContended), errors.Is(err, kv.ErrOutdated):
		return kv.Verdict{}, &again{err}
	case err != nil:
		return kv.Verdict{}, err
	case r.status == kv.Incomplete:
		return kv.Verdict{}, kv.ErrCannotTell
	case r.status == kv.Late:
		if r.nowSec > a.Deadline {
			a.clockSec = r.nowSec
		} else {
			a.fenced++
		}
		return kv.Verdict{}, &again{errFenced}
	case r.Repeated:
		return a.remembered(r)
	}
	for i := range min(len(r.Results), g.to-g.from) {
		a.results[a.places[g.from+i]], a.room = r.Results[i], a.room-r.Results[i].Size()
	}
	return r.Verdict, nil
}

// remembered returns the verdict from a stored receipt, which holds the outcome of an earlier transaction with
// the same ID. It returns kv.ErrIDReused if the receipt's fingerprint shows that the earlier transaction was a
// different one. A receipt that was created by a query for the outcome has no fingerprint, and matches any
// transaction.
func (a *attempt) remembered(r reply) (kv.Verdict, error) {
	if r.Repeated && r.Status != kv.Late && r.fingerprint != a.fingerprint {
		return kv.Verdict{}, kv.ErrIDReused
	}
	return r.Verdict, nil
}

// preferUnmet chooses the verdict after a lock step has failed. If a part is invalid, the conditions in other
// shards may not have been tested yet. preferUnmet tests them, because an unmet condition takes precedence.
func (a *attempt) preferUnmet(ctx context.Context, failure kv.Verdict) (kv.Verdict, error) {
	var tests kv.Transaction
	var places []int
	for i, p := range a.parts {
		if place := int(a.places[i]); len(p.If) > 0 && place != failure.Part {
			tests.Parts = append(tests.Parts, kv.Part{HashKey: p.HashKey, If: p.FirstConditions()})
			places = append(places, place)
		}
	}
	if failure.Status != kv.Invalid || len(places) == 0 {
		return failure, nil
	}
	as := a.client
	as.stage, as.OnlyTable = gate.Further, a.to.table
	v, err := a.rt.Transact(ctx, as, &tests)
	if err != nil || v.Status != kv.Unmet {
		return failure, err
	}
	return kv.Verdict{Status: v.Status, Part: places[v.Part], Index: v.Index}, nil
}

// settle stores the failure v as the outcome of the transaction's ID, and returns the stored outcome. If the ID
// already has an outcome, that outcome is kept. This matters because an earlier attempt at the same transaction
// may have succeeded, and so caused this failure.
func (a *attempt) settle(ctx context.Context, v kv.Verdict) (kv.Verdict, error) {
	if a.receipt == nil {
		return v, nil
	}
	r, err := a.to.send(ctx, &kv.KeyStep{Do: kv.KeySettle, Home: a.Home, Receipt: a.receipt, Fingerprint: a.fingerprint, Verdict: v.AppendTo(nil)})
	if err != nil || r.status != kv.OK {
		return a.took(nil, r, err)
	}
	return a.remembered(r)
}

func (a *attempt) commitStep() *kv.KeyStep {
	s := a.step(kv.KeyCommit, &a.last)
	s.Alone, s.Receipt, s.Fingerprint = len(a.shares) == 0 && a.plan == nil, a.receipt, a.fingerprint
	s.NoWait = a.client.NoWait && !s.Alone
	for _, g := range a.shares {
		for i := g.from; i < g.to; i++ {
			if a.parts[i].Writes() {
				s.Locked = append(s.Locked, a.parts[i].HashKey)
			}
		}
	}
	if a.receipt != nil && kv.MaxTransactionResults-a.room <= kv.MaxReceiptResults {
		s.Verdict = (&kv.Verdict{Results: a.results}).AppendTo(nil)
	}
	return s
}

// maxStoredResults is the number of bytes by which the results of a commit step may exceed the size of the step
// itself. The limit exists because a shard stores the results of a commit step for retries. The results of a
// lock step are not stored, so a transaction that reads more than this runs all its parts as lock steps.
const maxStoredResults = 4 << 10

var errReadsMuch = fmt.Errorf("%w: the results are too large to be stored", kv.ErrBusy)

// limitStoredResults applies maxStoredResults to a commit step, and reports whether that lowered the step's
// limit.
func (a *attempt) limitStoredResults(s *kv.KeyStep) bool {
	limit := uint32(maxStoredResults + s.Size())
	isCombined := a.to.combined != nil && len(*a.to.combined) > 0
	if len(s.Parts) == 0 || settlesItself(s) || a.plan != nil || isCombined || s.MaxResults <= limit {
		return false
	}
	s.MaxResults = limit
	return true
}

func (a *attempt) commit(ctx context.Context) (kv.Verdict, error) {
	s, sent := a.commitStep(), time.Now()
	limited := a.limitStoredResults(s)
	r, err := a.send(ctx, s, &a.last)
	switch {
	case !errors.Is(err, kv.ErrTimeout) || !s.Writes():
	case s.Alone && a.receipt == nil:
		return kv.Verdict{}, err
	case s.Alone: // the next attempt will find the receipt
		a.doubtful = append(a.doubtful, a.ID)
	default:
		if r, err = a.to.fence(ctx, a.Attempt); err != nil {
			a.abandon()
			return kv.Verdict{}, InDoubt(err)
		}
		if r.status != kv.OK && (time.Since(sent) > maxTxnTimeout || txn.Overdue(a.Deadline, r.nowSec)) {
			a.doubtful = append(a.doubtful, a.ID) // its monitor may have been created and already deleted
			if a.receipt == nil {
				a.release(kv.KeyRollBack)
				return kv.Verdict{}, errOutcomeExpired
			}
		}
	}
	v, err := a.took(&a.last, r, err)
	if limited && v.Fault == object.TooMuch {
		a.readsMuch = true
		v, err = kv.Verdict{}, &again{errReadsMuch}
	}
	if err != nil || v.Repeated || v.Status != kv.OK {
		a.release(kv.KeyRollBack)
		return v, err
	}
	if a.last.locked = false; !s.Alone {
		a.release(kv.KeyRollForward)
	}
	switch {
	case len(v.Results) == len(s.Parts):
		v.Results = a.results
	case a.receipt == nil:
		return kv.Verdict{}, errResultsLost
	default:
		v.Repeated = true
	}
	return v, nil
}

// lockedKeys returns copies of the hash keys that may be locked, grouped by shard.
func (a *attempt) lockedKeys() (byShard [][][]byte) {
	var last key.Slots
	for _, g := range append(slices.Clip(a.shares), a.last) {
		if !g.locked {
			continue
		}
		if g.shard != last {
			byShard, last = append(byShard, make([][]byte, 0, g.to-g.from)), g.shard
		}
		hashKeys := &byShard[len(byShard)-1]
		for i := g.from; i < g.to; i++ {
			*hashKeys = append(*hashKeys, bytes.Clone(a.parts[i].HashKey))
		}
	}
	return byShard
}

// release rolls the locks forward or back in the background. If that fails, the leaders of the affected
// shards clean up later.
func (a *attempt) release(do kv.KeyAction) {
	to, attempt, byShard := a.to, a.Attempt, a.lockedKeys()
	if len(byShard) == 0 && do == kv.KeyRollBack {
		return
	}
	a.rt.Go(func() {
		defer panics.Contain("transaction", nil)
		if to.rollAll(do, attempt, byShard) && do == kv.KeyRollForward {
			to.rt.coordinator.closeLater(to.table, attempt)
		}
	})
}

// abandon finishes, in the background, an attempt whose outcome is unknown.
func (a *attempt) abandon() {
	to, attempt, byShard := a.to, a.Attempt, a.lockedKeys()
	go runContained(func() { to.finish(attempt, byShard) })
}
