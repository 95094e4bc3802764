package sim

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/linear"
)

// A door speaks one protocol to one table. It is for one goroutine.
type door interface {
	// kinds lists the calls that it can make, and cells says how many of a row it has.
	kinds() []linear.Kind
	cells() int
	call(ctx context.Context, in linear.Input) (linear.Output, error)
	scan(ctx context.Context) (content, error)
	close()
}

// door opens one through the given connection of the site.
func (p place) door(model string, connection int) door {
	switch t := p.site.clients[connection].Table(p.name); model {
	case bins:
		return &binsDoor{table: t}
	case ordered:
		return &orderedDoor{table: t.Ordered(), versions: map[string]int64{}}
	default:
		return recordsDoor{t}
	}
}

const (
	// callTimeout bounds a client's call. It is short, so that faults leave outcomes unknown.
	callTimeout = 2 * time.Second
	// shortTimeout lets one client reach a new leader while the old one still answers.
	shortTimeout = 150 * time.Millisecond
	// longTimeout outlasts an election and the time for which the former leader keeps its entries.
	longTimeout = 6 * time.Second
)

// read scans the table at a place.
func (p place) read(ctx context.Context, model string) (content, error) {
	d := p.door(model, operator)
	defer d.close()
	ctx, cancel := context.WithTimeout(ctx, 5*callTimeout)
	defer cancel()
	return d.scan(ctx)
}

// serve lets clients and copies use a table at its place.
func (r *run) serve(t *table) {
	t.site.served[t.name] = true
	r.startCopies(t)
	r.startClients(t)
}

// leave waits for the calls under way, so that none reaches the next table of that name.
func (t *table) leave() {
	t.clients.stop()
	t.followers.stop()
}

// reader is the connection whose clients never write. No write of theirs times out at a leader
// that is cut off, so they stay with it for as long as it answers.
const reader = 1

// shortTimeoutConn is the connection whose clients have the shortTimeout.
const shortTimeoutConn = 2

func (r *run) startClients(t *table) {
	t.clients = newCrew(r.ctx)
	at, ctx := t.place, t.clients.ctx
	for number := 1; number < connections; number++ {
		c := &caller{number: number, history: t.history, door: at.door(t.model, number), random: r.newRandom(), seen: content{}}
		if number == shortTimeoutConn {
			c.timeout = shortTimeout
		}
		if plain, ok := c.door.(recordsDoor); ok && !t.archived && number != reader {
			c.door = transactionDoor{plain, c.random}
		}
		if t.model == records && number == shortTimeoutConn {
			c.door = queryingDoor{c.door, at.site.clients[number].Table(at.name)}
		}
		if t.model == records && number == connections-1 {
			c.door = filteringDoor{c.door, at.site.clients[number].Table(at.name), c.random}
		}
		if t.database != 0 && number == connections-1 {
			c.door = &redisDoor{site: at.site, database: t.database, random: c.random}
		}
		t.clients.Go(func() {
			defer c.door.close()
			for t.pace.rest(ctx, c.random) {
				_ = c.call(c.next()) // the history has the outcome
			}
		})
	}
	if random := r.newRandom(); t.model == bins {
		t.clients.Go(func() { r.runBank(ctx, t, at, random) })
	}
	for i := 0; i < ledgerClients && t.model == records; i++ {
		random := r.newRandom()
		t.clients.Go(func() { r.runLedger(ctx, t, at, random) })
	}
	for i := 0; i < flurryClients && t.model == records; i++ {
		random := r.newRandom()
		t.clients.Go(func() { r.runFlurries(ctx, t, at, random) })
	}
	t.clients.Go(func() { r.watchDoctor(ctx, at, t.model) })
}

// newRandom returns a source for another goroutine.
func (r *run) newRandom() *rand.Rand { return rand.New(rand.NewPCG(r.random.Uint64(), 2)) }

// A caller is one client of a table.
type caller struct {
	number  int
	history *history
	door    door
	random  *rand.Rand
	timeout time.Duration // of a call; 0 = callTimeout
	seen    content       // what it has read last, and expects in a conditional write
}

func (c *caller) next() linear.Input {
	in := linear.Input{Kind: pick(c.random, c.door.kinds()), Hash: pick(c.random, busyKeys), Cell: c.random.IntN(min(c.door.cells(), linear.Counter))}
	if c.random.IntN(50) == 0 {
		in.Hash = pick(c.random, quietKeys)
	}
	if c.number == reader {
		in.Kind = pick(c.random, []linear.Kind{linear.Get, linear.MultiGet})
	}
	switch in.Kind {
	case linear.Put:
		in.Value = c.history.newValue()
	case linear.CheckAndSet:
		in.Value, in.Expect = c.history.newValue(), c.seen[in.Hash][in.Cell]
	case linear.Incr:
		in.Cell, in.By = linear.Counter, c.amount()
	case linear.MultiPut:
		in.Row[in.Cell], in.Row[(in.Cell+1)%linear.Counter] = c.history.newValue(), c.history.newValue()
	}
	return in
}

// amount draws from so many that increments with unknown outcomes cannot explain a wrong sum.
func (c *caller) amount() int64 { return 1 + c.random.Int64N(1e9) }

// call makes a call and records it. It is not interrupted when the client is told to stop, since
// every unknown outcome weakens the history.
func (c *caller) call(in linear.Input) error {
	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(c.timeout, callTimeout))
	defer cancel()
	call := c.history.begin(c.number, in)
	out, err := c.door.call(ctx, in)
	switch {
	case err == nil:
		call.end(out)
	case client.IsUnknownOutcome(err):
		call.end(linear.Output{Unknown: true})
	default:
		call.refuse()
	}
	if err == nil && in.Kind == linear.MultiGet {
		c.seen[in.Hash] = out.Row
	}
	return err
}

// operatorCaller returns a client for the operator's own calls. Its door has to be closed.
func (t *table) operatorCaller() *caller {
	return &caller{number: operator, history: t.history, door: t.door(t.model, operator), seen: content{}}
}

// fillQuietKeys gives up at the first failure.
func (t *table) fillQuietKeys() {
	c := t.operatorCaller()
	defer c.door.close()
	for _, key := range quietKeys {
		if c.call(linear.Input{Kind: linear.Put, Hash: key, Value: t.newValue()}) != nil {
			return
		}
	}
}

// absentIsFine is for calls to which a missing record is an answer.
func absentIsFine(err error) error {
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return err
}

// Clients hurry for this long around a command on their table, and when a fault begins. The second
// covers an election.
const (
	commandRush = time.Second
	faultRush   = 2500 * time.Millisecond
)

// pace makes a table's clients call often while something happens, and seldom otherwise. Calls
// cost processor time, and idle time costs little. The zero value is idle.
type pace struct {
	mu    sync.Mutex
	until time.Time
	wake  chan struct{}
	// warning is closed just before a fault; see run.flurry.
	warning chan struct{}
}

func (p *pace) warn() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.warning != nil {
		close(p.warning)
		p.warning = nil
	}
}

// awaitWarning waits for the next call of warn, and reports whether ctx has lasted.
func (p *pace) awaitWarning(ctx context.Context) bool {
	p.mu.Lock()
	if p.warning == nil {
		p.warning = make(chan struct{})
	}
	warning := p.warning
	p.mu.Unlock()
	select {
	case <-ctx.Done():
	case <-warning:
	}
	return ctx.Err() == nil
}

func (p *pace) hurry(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = time.Now().Add(d)
	if p.wake != nil {
		close(p.wake)
		p.wake = nil
	}
}

// rest waits between two calls, and reports whether ctx has lasted.
func (p *pace) rest(ctx context.Context, random *rand.Rand) bool {
	p.mu.Lock()
	longest := 3 * time.Second
	if time.Now().Before(p.until) {
		longest = 80 * time.Millisecond
	}
	if p.wake == nil {
		p.wake = make(chan struct{})
	}
	wake := p.wake
	p.mu.Unlock()
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(time.Microsecond + time.Duration(random.Int64N(int64(longest)))):
	}
	return ctx.Err() == nil
}
