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
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
)

// This file contains the entry points for transactions across hash keys. attempt.go implements the protocol,
// steps.go turns its steps into Calls, and resolver.go finishes transactions that other servers have
// abandoned. See docs/design/0049-transactions-on-records.md.

// A Client specifies on whose behalf a transaction runs, and on which table. The fields have the same meaning
// as in a Call.
type Client struct {
	Who   *auth.Caller
	Peer  string
	Table TableRef
	Trace *[24]byte
	// Combined, if set, is sent with the commit of a transaction on a single hash key. A plan function may still
	// modify the list.
	Combined *kv.CombinedRequests
	// OnlyTable, if non-zero, is the ID that Table is required to resolve to; see IsReplaced.
	OnlyTable int32
	// NoWait makes a transaction fail with kv.ErrContended instead of queueing for locks.
	NoWait bool

	stage gate.Stage
}

// Confirming returns a copy of c for a transaction that only validates earlier reads. Those reads have
// already been charged, so the validation is exempt from quotas and throttles.
func (c Client) Confirming() Client { return c.At(gate.Free) }

// At returns a copy of c for a transaction that continues a request at the given stage.
func (c Client) At(stage gate.Stage) Client {
	c.stage = stage
	return c
}

// Transact runs a transaction on a table of model records, with this server as the coordinator. It retries
// until ctx is done, but for at most a minute. If ctx has no deadline, it retries for RetryTimeout, or longer for
// a large transaction. It does not retain t after returning.
//
// The error wraps kv.ErrTimeout if the outcome is unknown. Any other error means that this call changed
// nothing.
func (rt *Router) Transact(ctx context.Context, c Client, t *kv.Transaction) (kv.Verdict, error) {
	co := &coordination{rt: rt, client: c, pipeline: t.Pipeline}
	if err := t.Check(); err != nil {
		return kv.Verdict{}, err
	}
	co.setParts(t.Parts)
	if t.ID != "" && t.Writes() {
		co.home, co.receipt = kv.SlotOfID(t.ID), rt.receiptName(c.Who, t.ID)
		co.fingerprint = fingerprintOf(t.Parts)
	}
	return co.run(ctx)
}

// TransactLocked is like Transact, for changes that depend on the stored data. It waits for the locks on the
// given hash keys, which must be distinct. It then calls the plan function, and commits the parts that the
// function returns. The parts may use any of the locked hash keys. If there are no parts, the verdict only
// confirms that nothing changed while the function was running.
//
// The plan function reads data with ordinary calls. Locks expire after a few seconds, in which case the function
// is called again. An error from the function is returned unchanged.
func (rt *Router) TransactLocked(ctx context.Context, c Client, hashKeys [][]byte, plan func() ([]kv.Part, error)) (kv.Verdict, error) {
	t := kv.Transaction{Parts: bareParts(hashKeys), Batch: true}
	if err := t.Check(); err != nil {
		return kv.Verdict{}, err
	}
	co := &coordination{rt: rt, client: c, plan: plan}
	co.setParts(t.Parts)
	return co.run(ctx)
}

// TransactionOutcome returns the verdict of the caller's transaction with the given ID. If no verdict is
// stored, the status is kv.Late: the transaction was not executed in the last kv.KeepReceiptSec seconds, and
// is prevented from executing for the same period. The error is kv.ErrCannotTell if another table may have
// executed it. The caller needs write permission on some part of the table.
func (rt *Router) TransactionOutcome(ctx context.Context, c Client, id string) (kv.Verdict, error) {
	if id == "" || len(id) > kv.MaxTransactionIDLen {
		return kv.Verdict{}, fmt.Errorf("%w: a transaction id must have 1 to %d bytes", kv.ErrInvalid, kv.MaxTransactionIDLen)
	}
	ctx, cancel := withTxnTimeout(ctx, rt.txnTimeout)
	defer cancel()
	to, err := rt.targetOf(ctx, c)
	if err != nil {
		return kv.Verdict{}, err
	}
	cancelled := kv.Verdict{Status: kv.Late}
	step := &kv.KeyStep{Do: kv.KeySettle, Home: kv.SlotOfID(id), Receipt: rt.receiptName(c.Who, id), Verdict: cancelled.AppendTo(nil)}
	deadline, _ := ctx.Deadline()
	giveUp := time.After(min(time.Until(deadline)*3/4, reportTimeout))
	for ; ; c.stage = gate.Free { // charge only the first poll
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

// reportPoll is the interval at which TransactionOutcome checks for a duplicating table's report. Each check
// uses a log entry.
const reportPoll = 500 * time.Millisecond

// reportTimeout is how long TransactionOutcome waits for the source table of an incoming duplication to confirm
// that all its transaction receipts have been sent. A source table reports every five seconds.
const reportTimeout = 7 * time.Second

// maxTxnTimeout is the longest that a transaction is retried. It is well below the retention time of receipts
// and finished monitors.
const maxTxnTimeout = time.Minute

func withTxnTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	switch deadline, ok := ctx.Deadline(); {
	case !ok:
		return context.WithTimeout(ctx, min(timeout, maxTxnTimeout))
	case time.Until(deadline) > maxTxnTimeout:
		return context.WithTimeout(ctx, maxTxnTimeout)
	}
	return ctx, func() {}
}

// targetOf looks up the table for a client's transaction.
func (rt *Router) targetOf(ctx context.Context, c Client) (target, error) {
	t, err := rt.FindTable(ctx, c.Who, c.Table)
	switch {
	case err != nil:
		return target{}, err
	case t == nil:
		return target{}, ErrNoTable
	case c.OnlyTable != 0 && t.ID != c.OnlyTable:
		return target{}, errReplaced
	}
	return target{rt, t.ID, c.Combined}, nil
}

// receiptName hashes a transaction ID together with the user's name, so that no user can retrieve another
// user's results.
func (rt *Router) receiptName(who *auth.Caller, id string) []byte {
	digest := sha256.Sum256(append(appendField(nil, rt.gate.Guard().Name(who)), id...))
	return digest[:kv.DigestLen]
}

// bareParts returns one empty part for each hash key.
func bareParts(hashKeys [][]byte) []kv.Part {
	parts := make([]kv.Part, len(hashKeys))
	for i, k := range hashKeys {
		parts[i].HashKey = k
	}
	return parts
}

// A coordination is the coordinator's state for one transaction, across all its attempts.
type coordination struct {
	rt       *Router
	client   Client
	plan     func() ([]kv.Part, error)
	pipeline bool

	// parts is sorted by slot, which is the locking order. places holds each part's index in the client's
	// transaction.
	parts         []kv.Part
	places, slots []uint16
	home          uint16
	receipt       []byte
	fingerprint   uint64

	// State learnt from earlier attempts.
	readsMuch bool   // the commit step must have no parts; see maxStoredResults
	uneven    bool   // the results of one lock step exceeded its share of the size limit
	serial    bool   // lock the shards one at a time
	fenced    int    // number of attempts that were too slow
	clockSec  uint32 // the clock of a shard that is ahead of this server's
	contended int    // number of attempts that found a lock
	doubtful  []uint64
	splits    []uint16 // slots at which a shard appears to start, even if gossip does not show it yet
	paid      []uint8  // for each part, the maximum of attempt.taken over all attempts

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

// again is an error type. It wraps the error of a transaction attempt that should be retried. The attempt
// changed nothing, unless it was added to coordination.doubtful.
type again struct{ cause error }

func (e *again) Error() string { return e.cause.Error() }

// maxConflictsWithoutWait is the number of lock conflicts after which a NoWait client's transaction fails.
const maxConflictsWithoutWait = 2

// run makes attempts until one produces a verdict or a final error, or time runs out.
func (co *coordination) run(ctx context.Context) (v kv.Verdict, err error) {
	timeout := co.rt.txnTimeout
	long := exceedsOneStep(co.parts)
	if long { // the first locks must last until all the other steps are done
		co.fenced = maxHoldDoublings
	}
	if long || anyLarge(co.parts) {
		timeout = max(timeout, largeTxnTimeout)
	}
	ctx, cancel := withTxnTimeout(ctx, timeout)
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
		noWait := co.client.NoWait
		co.serial = !noWait
		pauses := !first || noWait // an immediate retry without waiting would conflict with its own locks
		if (noWait && co.contended >= maxConflictsWithoutWait) || (pauses && !pace.wait(ctx)) ||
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
	//nolint:errorlint // an error has one class
	return fmt.Errorf("%w: the transaction timed out (last attempt: %v)", kv.ErrBusy, cause)
}

// planned calls a.plan, and replaces the attempt's empty parts with the parts that a.plan returns. It returns
// the number of those parts. A hash key that is locked but unused keeps its empty part, which is numbered after
// all the returned parts.
func (a *attempt) planned() (int, error) {
	parts, err := a.plan()
	if err == nil && len(parts) > 0 {
		err = (&kv.Transaction{Parts: parts, Batch: true}).Check()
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
