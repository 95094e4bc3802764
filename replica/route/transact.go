package route

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/gate"
)

// This file has the entrances to transactions across hash keys. attempt.go has their protocol, steps.go turns its
// steps into Calls, and resolver.go finishes what other servers have left. See
// docs/design/0049-transactions-on-records.md.

// Client is on whose behalf a transaction runs, and on which table. The fields are those of a Call.
type Client struct {
	Who   *auth.Caller
	Peer  string
	Table TableRef
	Trace *[24]byte
	// Riders, if set, go along with the commit of a transaction on one hash key. A plan may still change them.
	Riders *kv.Riders
	// OnlyTable, unless 0, is the id that Table must stand for; see IsReplaced.
	OnlyTable int32
	// Hasty makes a transaction end with kv.ErrContended rather than queue for locks.
	Hasty bool

	stage gate.Stage
}

// Confirming returns c for a transaction that only tests whether earlier reads still hold. The limits have counted
// those reads, and must not refuse the test for their cost.
func (c Client) Confirming() Client {
	c.stage = gate.Free
	return c
}

// Transacts reports whether the cluster's release level allows transactions across hash keys. Just after the start
// of the server it may wait for a moment.
func (rt *Router) Transacts() bool { return release.Transactions.In(rt.gate.ReleaseLevel()) }

// Batches reports whether the release level allows a kv.Transaction that is a Batch.
func (rt *Router) Batches() bool { return release.Batches.In(rt.gate.ReleaseLevel()) }

// Transact runs a transaction on a table of model records, with this server as its coordinator. It tries until ctx
// ends, for a minute at most, or for Patience if ctx has no deadline (longer for a large one). The transaction is not
// used after it has returned.
//
// The error wraps kv.ErrTimeout if the outcome is unknown. After any other, this call has changed nothing.
func (rt *Router) Transact(ctx context.Context, c Client, t *kv.Transaction) (kv.Verdict, error) {
	co := &coordination{rt: rt, client: c, given: t, pipeline: t.Pipeline}
	if err := t.Check(); err != nil {
		return kv.Verdict{}, err
	}
	parts, level := t.Parts, rt.gate.ReleaseLevel()
	if !release.OwnConditions.In(level) {
		parts = withConditionsFirst(parts)
	}
	if rt.Transacts() { // otherwise the attempt says so. A leader of an earlier release could not even read the step
		if err := version.Check(&kv.KeyStep{Parts: parts}, level); err != nil {
			return kv.Verdict{}, fmt.Errorf("%w: %w", kv.ErrInvalid, err)
		}
	}
	co.setParts(parts)
	if t.ID != "" && t.Writes() {
		co.home, co.receipt = kv.SlotOfID(t.ID), rt.receiptName(c.Who, t.ID)
		co.fingerprint = fingerprintToStore(t, level)
	}
	return co.run(ctx)
}

// TransactLocked is Transact for changes that depend on what is stored. It waits its turn for the locks on some hash
// keys, which must differ, calls plan, and commits the parts that plan returns. These may be about any of the hash
// keys. With none, the verdict only confirms that nothing has changed while plan ran.
//
// plan reads by ordinary calls. If the locks are lost, which they are after some seconds, it is called again.
// Its error is returned as it is.
func (rt *Router) TransactLocked(ctx context.Context, c Client, hashKeys [][]byte, plan func() ([]kv.Part, error)) (kv.Verdict, error) {
	t := kv.Transaction{Parts: bareParts(hashKeys), Batch: rt.Batches()}
	if err := t.Check(); err != nil {
		return kv.Verdict{}, err
	}
	co := &coordination{rt: rt, client: c, plan: plan}
	co.setParts(t.Parts)
	return co.run(ctx)
}

// TransactionOutcome returns the verdict of the caller's transaction with an id. If none is remembered, the
// status is kv.Late: that transaction was not done within the last kv.KeepReceiptSec, and for as long it will not be.
// The error is kv.ErrCannotTell if another table may have done it. The caller needs the right to write to some part of the table.
func (rt *Router) TransactionOutcome(ctx context.Context, c Client, id string) (kv.Verdict, error) {
	if id == "" || len(id) > kv.MaxTransactionIDLen {
		return kv.Verdict{}, fmt.Errorf("%w: a transaction id must have 1 to %d bytes", kv.ErrInvalid, kv.MaxTransactionIDLen)
	}
	ctx, cancel := withPatience(ctx, rt.patience)
	defer cancel()
	to, err := rt.targetOf(ctx, c)
	if err != nil {
		return kv.Verdict{}, err
	}
	cancelled := kv.Verdict{Status: kv.Late}
	step := &kv.KeyStep{Do: kv.KeySettle, Home: kv.SlotOfID(id), Receipt: rt.receiptName(c.Who, id), Verdict: cancelled.AppendTo(nil)}
	deadline, _ := ctx.Deadline()
	giveUp := time.After(min(time.Until(deadline)*3/4, reportPatience))
	for ; ; c.stage = gate.Free { // the question counts once
		r, err := to.sendAs(ctx, &c, acl.Write, step)
		if err != nil || r.status != kv.Incomplete {
			return r.Verdict, err
		}
		select {
		case <-time.After(reportPoll):
		case <-giveUp:
			return kv.Verdict{}, kv.ErrCannotTell
		}
	}
}

// reportPoll is the pause between two looks for the report of a sender. Each takes an entry of the log.
const reportPoll = 500 * time.Millisecond

// reportPatience is how long a question about an id waits for a table that is duplicated into this one to report that it
// has sent its receipts. It does so every five seconds.
const reportPatience = 7 * time.Second

// maxPatience keeps all attempts well within the time for which receipts and finished monitors are kept.
const maxPatience = time.Minute

func withPatience(ctx context.Context, patience time.Duration) (context.Context, context.CancelFunc) {
	switch deadline, ok := ctx.Deadline(); {
	case !ok:
		return context.WithTimeout(ctx, min(patience, maxPatience))
	case time.Until(deadline) > maxPatience:
		return context.WithTimeout(ctx, maxPatience)
	}
	return ctx, func() {}
}

// targetOf finds the table of a client's transaction.
func (rt *Router) targetOf(ctx context.Context, c Client) (target, error) {
	t, err := rt.FindTable(ctx, c.Who, c.Table)
	switch {
	case err != nil:
		return target{}, err
	case t == nil:
		return target{}, ErrNoTable
	case c.OnlyTable != 0 && t.ID != c.OnlyTable:
		return target{}, errReplaced
	case !rt.Transacts():
		return target{}, kv.ErrTransactionLevel
	}
	return target{rt, t.ID, c.Riders}, nil
}

// receiptName digests an id together with its user, so that nobody learns the results of another.
func (rt *Router) receiptName(who *auth.Caller, id string) []byte {
	digest := sha256.Sum256(append(appendField(nil, rt.gate.Guard().Name(who)), id...))
	return digest[:kv.DigestLen]
}

// withConditionsFirst returns a copy of the parts whose conditions all come before their mutations.
func withConditionsFirst(parts []kv.Part) []kv.Part {
	parts = kv.CloneParts(parts)
	for _, p := range parts {
		for i := range p.If {
			p.If[i].After = 0
		}
	}
	return parts
}

// bareParts returns parts that only name their hash keys.
func bareParts(hashKeys [][]byte) []kv.Part {
	parts := make([]kv.Part, len(hashKeys))
	for i, k := range hashKeys {
		parts[i].HashKey = k
	}
	return parts
}

// coordination is a transaction at its coordinator, through all attempts.
type coordination struct {
	rt       *Router
	client   Client
	given    *kv.Transaction // nil if there is a plan, which has no receipt
	plan     func() ([]kv.Part, error)
	pipeline bool

	// parts are in the order of their slots, in which locks are awaited. places has their indexes for the client.
	parts         []kv.Part
	places, slots []uint16
	home          uint16
	receipt       []byte
	fingerprint   uint64

	// What the attempts so far have taught.
	readsMuch bool   // the commit is to have no parts; see maxStoredResults
	uneven    bool   // the results of one lock have exceeded its share of the room
	patient   bool   // shards are locked one after the other
	fenced    int    // attempts that were too slow
	clockSec  uint32 // of a shard that is ahead of this server
	contended int    // attempts that have met a lock
	doubtful  []uint64
	splits    []uint16 // slots at which a shard seems to begin, though gossip may not say so yet
	paid      []uint8  // for each part, the highest attempt.taken

	failedRehearsals int
}

func (co *coordination) setParts(parts []kv.Part) {
	n := len(parts)
	slots := make([]uint16, n)
	co.parts, co.places, co.slots = make([]kv.Part, n), make([]uint16, n), make([]uint16, n)
	for i := range parts {
		co.places[i], slots[i] = uint16(i), parts[i].Slot()
	}
	slices.SortStableFunc(co.places, func(a, b uint16) int {
		return cmp.Or(cmp.Compare(slots[a], slots[b]), bytes.Compare(parts[a].HashKey, parts[b].HashKey))
	})
	for i, place := range co.places {
		co.parts[i], co.slots[i] = parts[place], slots[place]
	}
	co.home, co.paid = co.slots[n-1], make([]uint8, n)
}

// again is the error of an attempt that is to be followed by another. It has changed nothing, unless it has been
// added to coordination.doubtful.
type again struct{ cause error }

func (e *again) Error() string { return e.cause.Error() }

// hastyTries is how often the transaction of a Hasty client may meet a lock.
const hastyTries = 2

// run makes attempts until one has a verdict.
func (co *coordination) run(ctx context.Context) (v kv.Verdict, err error) {
	patience := co.rt.patience
	long := exceedsOneStep(co.parts)
	if long { // its first locks must outlast its other steps
		co.fenced = maxHoldDoublings
	}
	if long || anyLarge(co.parts) {
		patience = max(patience, largePatience)
	}
	ctx, cancel := withPatience(ctx, patience)
	defer cancel()
	pace := pacer{stop: co.rt.closing}
	pace.Until, _ = ctx.Deadline()
	for first := true; ; first = false {
		var retry *again
		if v, err = co.attempt(ctx); !errors.As(err, &retry) {
			break
		}
		if errors.Is(retry.cause, kv.ErrContended) {
			co.contended++
		}
		hasty := co.client.Hasty
		co.patient = !hasty
		pauses := !first || hasty // which would meet its own locks
		if hasty && co.contended >= hastyTries || pauses && !pace.wait(ctx) ||
			ctx.Err() != nil || time.Now().After(pace.Until) {
			err = gaveUp(retry.cause)
			break
		}
		co.rt.coordinator.retries.Inc()
	}
	if err != nil && len(co.doubtful) > 0 {
		err = InDoubt(err)
	}
	if v.Repeated && slices.Contains(co.doubtful, v.Number) && (v.Status != kv.OK || v.Results != nil) {
		v.Repeated = false
	}
	co.rt.coordinator.count(&v, err)
	return v, err
}

func exceedsOneStep(parts []kv.Part) bool {
	size := 0
	for i := range parts {
		size += parts[i].Bytes()
	}
	return !fitsOneStep(len(parts), size)
}

func fitsOneStep(parts, size int) bool {
	return parts <= kv.MaxStepKeys && size <= kv.MaxTransactionBytes
}

func gaveUp(cause error) error {
	if errors.Is(cause, kv.ErrBusy) {
		return cause
	}
	return fmt.Errorf("%w: the transaction timed out (last attempt: %v)", kv.ErrBusy, cause) //nolint:errorlint // an error has one class
}

// planned replaces the bare parts of an attempt by those that plan returns, and gives their number. The others take
// the places behind them.
func (a *attempt) planned() (int, error) {
	parts, err := a.plan()
	if err == nil && len(parts) > 0 {
		err = (&kv.Transaction{Parts: parts, Batch: a.rt.Batches()}).Check()
	}
	if err != nil {
		return 0, err
	}
	a.parts, a.places = slices.Clone(a.parts), make([]uint16, len(a.parts))
	next, places := len(parts), make(map[string]int, len(parts))
	for i := range parts {
		places[string(parts[i].HashKey)] = i
	}
	for i := range a.parts {
		place, planned := places[string(a.parts[i].HashKey)]
		if planned {
			a.parts[i] = parts[place]
		} else {
			place, next = next, next+1
		}
		a.places[i] = uint16(place)
	}
	if next != len(a.parts) {
		return 0, fmt.Errorf("%w: the transaction uses a hash key that it has not locked", kv.ErrInvalid)
	}
	return len(parts), nil
}
