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
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// maxTransactionWait is the maximum time spent on one transaction request, since the client may have disconnected
// long ago. A client that is still waiting resends its request.
const maxTransactionWait = 30 * time.Second

// RegisterTransactions registers the handlers for transactions across hash keys with m. Unlike other calls,
// these do not have to be sent to a leader, because the router on any server can coordinate them.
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

// decodeTransaction decodes and validates a client's transaction. The result shares memory with b. It rejects
// the fields that only servers may set: the Blind field would reduce the rights that a part of the transaction
// requires, and the Pipeline field would raise the size limit.
func decodeTransaction(b []byte) (kv.Transaction, error) {
	t, err := kv.DecodeTransaction(b)
	if err != nil {
		return t, fmt.Errorf("%w: %w", kv.ErrInvalid, err)
	}
	if t.Pipeline || slices.ContainsFunc(t.Parts, isForServers) {
		return t, fmt.Errorf("%w: a client's transaction may access values only through conditions and mutations",
			kv.ErrInvalid)
	}
	return t, t.Check()
}

// isForServers reports whether only a server may send p. Clients use object operations for the expiry of a whole hash
// key, which no mutation can read or set, but not for values.
func isForServers(p kv.Part) bool {
	traits, _ := object.Check(p.Ops) // Transaction.Check rejects malformed operations
	return p.Blind || traits.Grows || traits.Values || traits.Walks
}

// coordinate calls run and replies to req with the resulting verdict. The context passed to run expires at
// the request's deadline, or after maxTransactionWait if that is sooner.
func coordinate(req *rpc.Request, table string, writes bool, run func(context.Context, route.Client) (kv.Verdict, error)) {
	defer req.Rescue()
	if req.Unjoined() { // the router would wait for the server to join, and then look for the table in that cluster
		req.Fail(code.ServiceNotActive)
		return
	}
	timeout := maxTransactionWait
	if deadline := req.Deadline(); !deadline.IsZero() {
		timeout = min(timeout, time.Until(deadline))
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	v, err := run(ctx, route.Client{Who: req.Who(), Peer: req.Remote, Table: route.Named(table), Trace: req.TraceParent()})
	if errors.Is(err, kv.ErrTooLarge) { // Check has ruled out the other limits, and the leader's error has no message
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

// reject replies to req with err. An error that the caller must fix goes in the reply body, which can hold a
// message. Any other error goes in the frame header, which clients use to decide whether to retry.
func reject(req *rpc.Request, err error) {
	c := kvcode.CodeOf(err)
	switch {
	case errors.Is(err, kv.ErrCannotTell):
		// Reply with OK and no verdict, which clients treat as an unknown outcome.
		req.Reply(&arion.TransactResponse{Err: base.ErrorCodeOf(code.OK), Hint: kv.Detail(err), Verdict: []byte{}})
	case c == code.NotImplemented, c == code.InvalidParameters, c == code.InvalidData, c == code.ACLDeny:
		req.Reply(&arion.TransactResponse{Err: base.ErrorCodeOf(c), Hint: kv.Detail(err), Verdict: []byte{}})
	default:
		req.Fail(c)
	}
}
