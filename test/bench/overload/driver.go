package main

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/client"
)

// driver makes calls of one kind through one protocol.
type driver interface {
	// start begins call number n without blocking. done is called once, with nil for an answer.
	start(n int, done func(error))
	close()
}

// The errors that drivers tell apart from other failures.
var (
	errBusy     = errors.New("rejected as busy")
	errTimedOut = errors.New("timed out")
	errUnsent   = errors.New("the client had no room or no connection for the call")
)

type protocol struct {
	name string
	open func(ctx context.Context, t *trial, table string, k kind) (driver, error)
}

var protocols = []protocol{{"go", openGo}, {"redis", openRedis}, {"http", openHTTP}}

// goDriver calls through the Go client.
type goDriver struct {
	table *client.Table
	op    operation
	keys  [][]byte
	value []byte
}

func openGo(ctx context.Context, t *trial, table string, k kind) (driver, error) {
	return t.openGoWithin(ctx, table, k, t.patience)
}

// openGoWithin sets the deadline by the client's timeouts, which cost less than a context for each call.
func (t *trial) openGoWithin(ctx context.Context, table string, k kind, patience time.Duration) (driver, error) {
	c, err := t.open(ctx, client.WithTimeouts(client.Timeouts{Read: patience, Write: patience}),
		client.WithMaxInFlight(1<<20, 512<<20, client.FailFast), client.WithCallbackWorkers(0))
	if err != nil {
		return nil, err
	}
	return &goDriver{table: c.Table(table), op: k.op, keys: k.keys(), value: k.value()}, nil
}

func (g *goDriver) start(n int, done func(error)) {
	ctx, key := context.Background(), g.keys[n%len(g.keys)]
	switch g.op {
	case opGet:
		notify(g.table.GetAsync(ctx, key, firstSortKey), done)
	case opRange:
		notify(g.table.MultiGetRangeAsync(ctx, key, client.RangeOptions{}), done)
	case opCount:
		notify(g.table.SortKeyCountAsync(ctx, key), done)
	case opPut:
		notify(g.table.SetAsync(ctx, key, firstSortKey, g.value), done)
	}
}

func (g *goDriver) close() { g.table.Client().Close() }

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
