package oxia

import (
	"context"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/replica/gate"
)

// work tracks one client call, which may fan out into many requests to many partitions. It assigns a
// gate.Stage to each request, so that the call is counted once and is not rejected by a limit partway
// through.
type work struct {
	freeReads bool        // reads are not counted, because they poll for changes or are part of a write
	read      atomic.Bool // a read has been sent

	firstWrite sync.Once
	refusal    error       // result of the first write
	wrote      atomic.Bool // a write has been applied
}

type workKey struct{}

// withWork returns a context whose requests are all counted as one client call; see the work type. If ctx
// already belongs to a client call, withWork returns ctx.
func withWork(ctx context.Context, freeReads bool) context.Context {
	if workOf(ctx) != nil {
		return ctx
	}
	return context.WithValue(ctx, workKey{}, &work{freeReads: freeReads})
}

// reading returns a context for a call that is counted as a single read.
func reading(ctx context.Context) context.Context { return withWork(ctx, false) }

// writing returns a context for a call that is counted as a single write. Any reads that it makes are not
// counted.
func writing(ctx context.Context) context.Context { return withWork(ctx, true) }

// watching returns a context for a call that waits for changes. Its reads are not counted.
func watching(ctx context.Context) context.Context { return withWork(ctx, true) }

// workOf returns the work that ctx belongs to, or nil if each request is counted separately.
func workOf(ctx context.Context) *work {
	w, _ := ctx.Value(workKey{}).(*work)
	return w
}

// step sends one of the requests that make up a client call. It passes the callback a gate.Stage, which
// determines how rate limits treat the request. Every write after the call's first write waits for that first
// write, and fails if the first write failed. A rejected call therefore has no effect.
func (w *work) step(write bool, send func(gate.Stage) error) error {
	switch {
	case w == nil:
		return send(gate.NeverRetried)
	case write:
	case w.freeReads:
		return send(gate.Free)
	case w.read.Swap(true):
		return send(gate.Further)
	default:
		return send(gate.NeverRetried)
	}
	first := false
	w.firstWrite.Do(func() {
		if first = !w.wrote.Load(); first {
			w.refusal = send(gate.NeverRetried)
			w.wrote.Store(w.refusal == nil)
		}
	})
	if first || w.refusal != nil {
		return w.refusal
	}
	return send(gate.Further)
}

// partlyDone adjusts the error of a write that may have been partially applied. It converts a gRPC status
// that promises that nothing was changed into one that means an unknown outcome.
func partlyDone(err error) error {
	if s := status.Convert(err); s.Code() == codes.Unavailable || s.Code() == codes.Aborted {
		return status.Error(codes.DeadlineExceeded, "the write may have been partially applied (last attempt: "+s.Message()+
			")")
	}
	return err
}
