// Package peer has the calls that a meta server makes to other servers. It keeps their framing and
// their status codes away from the packages that decide.
package peer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// Caller calls other servers.
type Caller interface {
	Call(ctx context.Context, addr, name string, arg, result frame.Message) error
}

// Each calls ask for all servers in parallel, and returns the results in the same order. The
// context of the calls ends after timeout.
func Each[S, R any](ctx context.Context, timeout time.Duration, servers []S, ask func(context.Context, S) R) []R {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	results := make([]R, len(servers))
	var calls sync.WaitGroup
	for i, s := range servers {
		calls.Go(func() { results[i] = ask(ctx, s) })
	}
	calls.Wait()
	return results
}

// Status asks the server at addr who it is and, unless brief is set, about its replicas. It returns
// nil if there is no answer.
func Status(ctx context.Context, c Caller, addr string, brief bool) *arion.StatusResponse {
	r := arion.NewStatusResponse()
	if c.Call(ctx, addr, frame.RPCArionStatus, &arion.StatusRequest{Brief: brief}, r) != nil {
		return nil
	}
	return r
}

// StatusOf is Status for the node with the given id. It also returns nil if another node has the
// address, such as the same server with a new disk.
func StatusOf(ctx context.Context, c Caller, addr string, id int64, brief bool) *arion.StatusResponse {
	if r := Status(ctx, c, addr, brief); r != nil && r.Node != nil && r.Node.NodeID == id {
		return r
	}
	return nil
}

// Poke asks a replica server to sync now.
func Poke(ctx context.Context, c Caller, addr string, q *arion.PokeRequest) error {
	return c.Call(ctx, addr, frame.RPCArionPoke, q, arion.NewPokeResponse())
}

// Refusal is the answer of a replica server that has not done what it was asked.
type Refusal struct {
	Code code.Code
	Hint string
}

func (e *Refusal) Error() string { return (&code.Error{Code: e.Code, Hint: e.Hint}).Error() }

// ChangeMember has a replica server change the members or the leader of a raft group. After any
// error but a *Refusal, the change may have been made.
func ChangeMember(ctx context.Context, c Caller, addr string, q *arion.ChangeMemberRequest) error {
	r := arion.NewChangeMemberResponse()
	if err := c.Call(ctx, addr, frame.RPCArionChangeMember, q, r); err != nil {
		return err
	}
	if r.Err == nil {
		return errors.New("the reply has no status")
	}
	if r.Err.Code() != code.OK {
		return &Refusal{r.Err.Code(), r.Hint}
	}
	return nil
}

// Holdings asks the replica server at addr what it has on disk.
func Holdings(ctx context.Context, c Caller, addr string) (*arion.HoldingsResponse, error) {
	h := arion.NewHoldingsResponse()
	switch err := c.Call(ctx, addr, frame.RPCArionHoldings, arion.NewHoldingsRequest(), h); {
	case err != nil:
		return nil, err
	case h.Node == nil || h.Obeyed == nil:
		return nil, errors.New("the server is not a replica server")
	case h.Err.Code() != code.OK:
		return nil, fmt.Errorf("the server cannot list its replicas: %s", h.Err.Code())
	}
	return h, nil
}

// Command runs a text command on the server at addr. The answer is empty if there is none.
func Command(ctx context.Context, c Caller, addr, name string, args ...string) string {
	var text base.String
	if c.Call(ctx, addr, frame.RPCCLICall, &admin.Command{Cmd: name, Arguments: args}, &text) != nil {
		return ""
	}
	return text.V
}
