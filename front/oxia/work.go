package oxia

import (
	"context"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/replica/gate"
)

// work is one call of a client, which may take many requests to many partitions. It gives each its gate.Stage,
// so that the call counts once and no limit cuts it short.
type work struct {
	freeReads bool        // they wait for changes, or serve a write
	read      atomic.Bool // a read has been sent

	firstWrite sync.Once
	refusal    error       // of the first write
	wrote      atomic.Bool // a write has been applied
}

type workKey struct{}

// withWork makes all requests under a context one work, unless they are part of one already.
func withWork(ctx context.Context, freeReads bool) context.Context {
	if workOf(ctx) != nil {
		return ctx
	}
	return context.WithValue(ctx, workKey{}, &work{freeReads: freeReads})
}

// reading returns the context of a call that counts as one read.
func reading(ctx context.Context) context.Context { return withWork(ctx, false) }

// writing returns the context of a call that counts as one write, whatever it has to read.
func writing(ctx context.Context) context.Context { return withWork(ctx, true) }

// watching returns the context of a call that waits for changes, and does not count.
func watching(ctx context.Context) context.Context { return withWork(ctx, true) }

// workOf returns nil if each request stands for itself.
func workOf(ctx context.Context) *work {
	w, _ := ctx.Value(workKey{}).(*work)
	return w
}

// step sends a request at its stage. Other writes wait for the first and share its failure, so that a call
// which is rejected has no effect.
func (w *work) step(write bool, send func(gate.Stage) error) error {
	switch {
	case w == nil:
		return send(gate.Patient)
	case write:
	case w.freeReads:
		return send(gate.Free)
	case w.read.Swap(true):
		return send(gate.Further)
	default:
		return send(gate.Patient)
	}
	first := false
	w.firstWrite.Do(func() {
		if first = !w.wrote.Load(); first {
			w.refusal = send(gate.Patient)
			w.wrote.Store(w.refusal == nil)
		}
	})
	if first || w.refusal != nil {
		return w.refusal
	}
	return send(gate.Further)
}

// partlyDone turns a status which promises that nothing was changed into the status of an unknown outcome.
func partlyDone(err error) error {
	if s := status.Convert(err); s.Code() == codes.Unavailable || s.Code() == codes.Aborted {
		return status.Error(codes.DeadlineExceeded, "the write may have been partially applied (last attempt: "+s.Message()+
			")")
	}
	return err
}
