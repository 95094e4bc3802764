package arion

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// maxPatience bounds the work for a client that may be long gone. One that still waits sends its request again.
const maxPatience = 30 * time.Second

// RegisterTransactions adds the calls for transactions across hash keys to m. Unlike the other calls they need not
// reach a leader, since the router of any server coordinates them.
func RegisterTransactions(m *rpc.Mux, router *route.Router) {
	m.Handle(frame.RPCArionTransact, rpc.Decoding(arion.NewTransactRequest, func(req *rpc.Request, arg *arion.TransactRequest) {
		t, err := decodeTransaction(arg.Transaction)
		if err != nil {
			reject(req, err)
			return
		}
		terms, ok := kvrpc.TermsOf(req)
		if !ok {
			return
		}
		terms.TTLs.Begin(&kv.KeyStep{Parts: t.Parts}, router.NowMS())
		router.Go(func() {
			coordinate(req, arg.Table, t.Writes(), func(ctx context.Context, c route.Client) (kv.Verdict, error) {
				return router.Transact(ctx, c, &t)
			})
		})
	}))
	m.Handle(frame.RPCArionOutcome, rpc.Decoding(arion.NewOutcomeRequest, func(req *rpc.Request, arg *arion.OutcomeRequest) {
		go coordinate(req, arg.Table, false, func(ctx context.Context, c route.Client) (kv.Verdict, error) {
			return router.TransactionOutcome(ctx, c, string(arg.ID))
		})
	}))
}

// decodeTransaction aliases b. It rejects what only a server may set: Blind would lower the rights that a part needs,
// and Pipeline raise the limit.
func decodeTransaction(b []byte) (kv.Transaction, error) {
	t, err := kv.DecodeTransaction(b)
	if err != nil {
		return t, fmt.Errorf("%w: %w", kv.ErrInvalid, err)
	}
	if t.Pipeline || slices.ContainsFunc(t.Parts, func(p kv.Part) bool { return p.Blind || len(p.Ops) > 0 }) {
		return t, fmt.Errorf("%w: a client's transaction may contain only conditions and mutations", kv.ErrInvalid)
	}
	return t, t.Check()
}

// coordinate answers a request with the verdict of run, which blocks until the request's deadline at most.
func coordinate(req *rpc.Request, table string, writes bool, run func(context.Context, route.Client) (kv.Verdict, error)) {
	defer req.Rescue()
	patience := maxPatience
	if deadline := req.Deadline(); !deadline.IsZero() {
		patience = min(patience, time.Until(deadline))
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	v, err := run(ctx, route.Client{Who: req.Who(), Peer: req.Remote, Table: route.Named(table), Trace: req.TraceParent()})
	if errors.Is(err, kv.ErrTooLarge) { // Check has tested the other limits, and a leader's refusal comes without a text
		err = fmt.Errorf("%w: the values for one hash key exceed the table's %s", kv.ErrTooLarge, setting.MaxValueSize)
	}
	if err != nil {
		reject(req, err)
		return
	}
	reply := &arion.TransactResponse{Err: base.ErrorCodeOf(code.OK), Verdict: v.AppendTo(nil)}
	if writes {
		req.ReplyWritten(reply)
	} else {
		req.Reply(reply)
	}
}

// reject puts an error that the caller must correct into the body, where it can have a text. Any other goes into the
// frame's header, by which clients decide to retry.
func reject(req *rpc.Request, err error) {
	c := kvcode.CodeOf(err)
	if errors.Is(err, kv.ErrTransactionLevel) {
		c = code.NotImplemented
	}
	switch {
	case errors.Is(err, kv.ErrCannotTell):
		// Clients before 0.9.0 take any code in the body for a definite failure, but a missing verdict for an unknown outcome.
		req.Reply(&arion.TransactResponse{Err: base.ErrorCodeOf(code.OK), Hint: kv.Detail(err), Verdict: []byte{}})
	case c == code.NotImplemented, c == code.InvalidParameters, c == code.InvalidData, c == code.ACLDeny:
		req.Reply(&arion.TransactResponse{Err: base.ErrorCodeOf(c), Hint: kv.Detail(err), Verdict: []byte{}})
	default:
		req.Fail(c)
	}
}
