package overload

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
)

// driver makes calls of one kind through one protocol.
type driver interface {
	// start begins call number n without blocking. done is called once, with nil for an answer.
	start(n int, done func(error))
	close()
}

// The errors that drivers tell apart from other failures.
var (
	errBusy     = error(load.Failure("rejected as busy"))
	errTimedOut = errors.New("timed out")
	errUnsent   = errors.New("the client had no room or no connection for the call")
)

type protocol struct {
	name string
	open func(ctx context.Context, t *trial, table string, k kind) (driver, error)
	// confined is set if every call costs the generator its full price. A pool drops the excess for nothing.
	confined bool
}

var protocols = []protocol{{"go", openGo, true}, {"redis", openRedis, false}, {"http", openHTTP, false}}

// goDriver calls through Go clients, in turn.
type goDriver struct {
	tables []*client.Table // of one client each
	op     operation
	keys   [][]byte
	value  []byte
}

func openGo(ctx context.Context, t *trial, table string, k kind) (driver, error) {
	return t.openGoWithin(ctx, table, k, t.timeout, t.goClients)
}

// openGoWithin sets the deadline by the client's timeouts, which cost less than a context for each call.
func (t *trial) openGoWithin(
	ctx context.Context, table string, k kind, timeout time.Duration, clients int,
) (driver, error) {
	g := &goDriver{op: k.op, keys: k.keys(), value: k.value()}
	for range clients {
		c, err := t.open(ctx, client.WithTimeouts(client.Timeouts{Read: timeout, Write: timeout}),
			client.WithMaxInFlight(1<<20, 512<<20, client.FailFast), client.WithCallbackWorkers(0))
		if err != nil {
			g.close()
			return nil, err
		}
		g.tables = append(g.tables, c.Table(table))
	}
	return g, nil
}

func (g *goDriver) start(n int, done func(error)) {
	ctx, table, key := context.Background(), g.tables[n%len(g.tables)], g.keys[n%len(g.keys)]
	switch g.op {
	case opGet:
		notify(table.GetAsync(ctx, key, firstSortKey), done)
	case opRange:
		notify(table.MultiGetRangeAsync(ctx, key, client.RangeOptions{}), done)
	case opCount:
		notify(table.SortKeyCountAsync(ctx, key), done)
	case opPut:
		notify(table.SetAsync(ctx, key, firstSortKey, g.value), done)
	}
}

func (g *goDriver) close() {
	for _, table := range g.tables {
		table.Client().Close()
	}
}

func notify[T any](d *client.Deferred[T], done func(error)) {
	d.AddBoth(func(v T, err error) (T, error) {
		switch {
		case err == nil:
			done(nil)
		case errors.Is(err, client.ErrBusy):
			done(errBusy)
		case errors.Is(err, client.ErrTimeout):
			done(errTimedOut)
		case errors.Is(err, client.ErrOverloaded):
			done(errUnsent)
		default:
			done(err)
		}
		return v, err
	})
}
