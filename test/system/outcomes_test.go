package system

// This file interrupts every write of the Go client at every moment, and holds its error against what was stored.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

const outcomeTrip = 4 * time.Millisecond

// interruption says how and when a write ends.
type interruption struct {
	by string // "deadline", "cancel" or "close"
	// It comes after so many requests, just before the next one leaves. With inFlight it comes after so many round trips,
	// while the next reply is on its way.
	after    int
	inFlight bool
}

// requestGate runs a function before each request.
type requestGate struct{ before atomic.Pointer[func()] }

func (g *requestGate) StartSpan(context.Context, string, string) *client.Span {
	if before := g.before.Load(); before != nil {
		(*before)()
	}
	return nil
}

func (i interruption) arm(c *client.Client, gate *requestGate) (_ context.Context, disarm func()) {
	delay := 25 * outcomeTrip
	if i.inFlight {
		delay = time.Duration(i.after)*outcomeTrip + outcomeTrip*3/4
	}
	timeout := time.Minute
	if i.by == "deadline" {
		timeout = delay
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	ends := map[string]func(){"deadline": func() {}, "cancel": cancel, "close": func() { c.Close() }}
	timer, ended := time.AfterFunc(delay, ends[i.by]), time.Now().Add(delay+time.Microsecond)
	var requests atomic.Int64
	gate.before.Store(new(func() {
		held := requests.Add(1) > int64(i.after)
		if held && !i.inFlight {
			time.Sleep(time.Until(ended))
		}
	}))
	if i.after == 0 && !i.inFlight { // also for the calls that have no spans
		time.Sleep(time.Until(ended))
	}
	return ctx, func() {
		timer.Stop()
		cancel()
	}
}

// boundWrite is a row of the table with its receiver.
type boundWrite struct {
	clientWrite
	receiver reflect.Value
	h        *handles
}

func (w boundWrite) method(suffix string) reflect.Value {
	return w.receiver.MethodByName(w.name[strings.LastIndex(w.name, ".")+1:] + suffix)
}

func callMethod(ctx context.Context, method reflect.Value, args ...any) []reflect.Value {
	in := []reflect.Value{reflect.ValueOf(ctx)}
	for _, arg := range args {
		in = append(in, reflect.ValueOf(arg))
	}
	return method.Call(in)
}

func resultOf(out []reflect.Value) (any, error) {
	err, _ := out[len(out)-1].Interface().(error)
	return out[0].Interface(), err
}

func (w boundWrite) blocking(ctx context.Context) (any, error) {
	return resultOf(callMethod(ctx, w.method(""), w.args...))
}

// start returns a Deferred of any type.
func (w boundWrite) start(ctx context.Context) any {
	if async := w.method("Async"); async.IsValid() {
		return callMethod(ctx, async, w.args...)[0].Interface()
	}
	w.h.running.Add(1)
	return client.Async(ctx, func(ctx context.Context) (any, error) {
		defer w.h.running.Done()
		return w.blocking(ctx)
	})
}

func (w boundWrite) asynchronous(ctx context.Context) (any, error) {
	return resultOf(callMethod(ctx, reflect.ValueOf(w.start(ctx)).MethodByName("Wait")))
}

func (w boundWrite) read(ctx context.Context) *client.Deferred[any] {
	return erased(w.h.records.ExistAsync(ctx, hashKey, nil))
}

func (w boundWrite) chained(ctx context.Context) (any, error) {
	return erased(w.start(ctx)).Chain(func(any) *client.Deferred[any] { return w.read(ctx) }).Wait(ctx)
}

func (w boundWrite) gathered(ctx context.Context) (any, error) {
	write := erased(w.start(ctx))
	return client.GatherValues(w.read(ctx), write).Wait(ctx)
}

func erased(d any) *client.Deferred[any] {
	return cmp.Or(erase[any](d), erase[struct{}](d), erase[bool](d), erase[int64](d), erase[string](d), erase[[]error](d),
		erase[client.CheckResult](d), erase[client.ExchangeResult](d), erase[client.BulkResult](d),
		erase[client.Versioned](d), erase[client.TxnResult](d), erase[client.TransactionResult](d), erase[tallied](d))
}

func erase[T any](d any) *client.Deferred[any] {
	if d, ok := d.(*client.Deferred[T]); ok {
		return client.Then(d, func(v T) (any, error) { return v, nil })
	}
	return nil
}

// admitsWrites reports whether a failed call says that it has, or may have, stored something.
func admitsWrites(result any, err error) bool {
	if client.IsUnknownOutcome(err) || admin.IsUnknownOutcome(err) || errors.Is(err, admin.ErrUnfinished) {
		return true
	}
	bulk, _ := result.(client.BulkResult)
	items, _ := result.([]error)
	return bulk.Changed > 0 || slices.Contains(items, nil)
}

// interrupt runs one form of a write once, and reports whether it has succeeded.
func interrupt(
	t *testing.T, c *cluster.Cluster, observer *handles, write clientWrite, form string, i interruption,
) (succeeded bool) {
	gate := new(requestGate)
	h := openHandles(t, c.Connect(client.WithHooks(gate)))
	defer h.close()
	if write.store.dump(observer) != observer.initial {
		write.store.reset(observer)
		observer.initial = write.store.dump(observer)
	}
	before := write.store.dump(h) // which also connects
	receiver, args := h.receiver(write.name)
	write.args = slices.Concat(write.args, args)
	w := boundWrite{write, reflect.ValueOf(receiver), h}
	if h.hasSession { // which owns records
		before = write.store.dump(h)
	}

	ctx, disarm := i.arm(h.client, gate)
	result, err := map[string]func(context.Context) (any, error){
		"blocking": w.blocking, "asynchronous": w.asynchronous, "chained": w.chained, "gathered": w.gathered,
	}[form](ctx)
	time.Sleep(10 * outcomeTrip)
	disarm()

	stored := write.store.dump(observer) != before
	about := fmt.Sprintf("%s, %s, %+v: %v", write.name, form, i, err)
	locksFirst := write.name == "Bins.Transact" || write.name == "BinTxn.Commit" // under a context of its own
	switch {
	case err == nil:
		assert.True(t, stored, "the test cannot see this write: %s", about)
	case stored:
		assert.True(t, admitsWrites(result, err), "a write is hidden: %s", about)
		harmless := slices.Contains(harmlessToRepeat, write.name)
		assert.True(t, harmless || !client.IsRetryable(err), "it would be repeated: %s", about)
	case i.after == 0 && !i.inFlight && form != "gathered" && !locksFirst:
		assert.False(t, admitsWrites(result, err), "nothing was sent: %s", about)
	}
	return err == nil
}

func TestErrorsOfInterruptedWritesAreTrue(t *testing.T) {
	skip.IfShort(t)
	const mostTrips = 12
	for _, write := range clientWrites() {
		t.Run(write.name, func(t *testing.T) {
			cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
				c := w.Start(cluster.Options{Metas: 1, Replicas: 1})
				createTablesForWrites(t, c)
				w.Net.SetLatency(outcomeTrip / 2)
				observer := openHandles(t, c.Connect())
				defer observer.close()
				forms := []string{"blocking", "asynchronous", "chained", "gathered"}
				for _, form := range forms {
					for _, by := range []string{"deadline", "cancel", "close"} {
						for after, done := 0, false; !done && after < mostTrips; after++ {
							unsent := interrupt(t, c, observer, write, form, interruption{by, after, false})
							done = interrupt(t, c, observer, write, form, interruption{by, after, true}) && unsent
						}
					}
				}
				late := interruption{by: "cancel", after: 10_000, inFlight: true}
				require.True(t, interrupt(t, c, observer, write, "blocking", late), "the write is invalid")
			})
		})
	}
}

func TestEveryWriteOfTheClientIsInterrupted(t *testing.T) {
	known := strings.Fields(notInterrupted)
	for _, w := range clientWrites() {
		known = append(known, w.name)
	}
	method := regexp.MustCompile(`(?m)^func \(\w+ \*?([A-Z]\w*)(?:\[\w+\])?\) ([A-Z]\w*?)(?:Async)?\(\s*ctx `)
	for dir, prefix := range map[string]string{"": "", "typed": "typed.", "documents": "documents."} {
		files, err := filepath.Glob(filepath.Join(cluster.Root(), "client", dir, "*.go"))
		require.NoError(t, err)
		require.NotEmpty(t, files)
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, m := range method.FindAllStringSubmatch(string(source), -1) {
				name := prefix + m[1] + "." + m[2]
				listed := slices.Contains(known, name) || slices.Contains(known, m[2])
				assert.True(t, listed, "add %s to clientWrites, or if it only reads, to notInterrupted", name)
			}
		}
	}
}
