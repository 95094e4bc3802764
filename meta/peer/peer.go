// Package peer implements the calls that a meta server makes to other servers. It hides their framing and
// status codes from the packages that make decisions.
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

// Caller sends RPCs to other servers.
type Caller interface {
	Call(ctx context.Context, addr, name string, arg, result frame.Message) error
}

// Each calls ask for all servers in parallel, and returns the results in the same order. The context passed
// to ask expires after timeout.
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

// Status queries the server at addr for its identity and, unless brief is set, its replicas. It returns nil
// if the call fails.
func Status(ctx context.Context, c Caller, addr string, brief bool) *arion.StatusResponse {
	r := arion.NewStatusResponse()
	if c.Call(ctx, addr, frame.RPCArionStatus, &arion.StatusRequest{Brief: brief}, r) != nil {
		return nil
	}
	return r
}

// StatusOf is like Status, but also returns nil if the server at addr is not the node with the given id. That
// happens, for example, if the server was restarted with a new disk.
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

// Refusal is the error returned when a replica server rejects a request without executing it.
type Refusal struct {
	Code code.Code
	Hint string
}

func (e *Refusal) Error() string { return (&code.Error{Code: e.Code, Hint: e.Hint}).Error() }

// ChangeMember asks a replica server to change the members or the leader of a raft group. After any error
// other than a *Refusal, the change may have been made.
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

// Holdings queries the replica server at addr for the replicas and metadata on its disks.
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

// Command runs a text command on the server at addr and returns the reply, or "" if the call fails.
func Command(ctx context.Context, c Caller, addr, name string, args ...string) string {
	var text base.String
	if c.Call(ctx, addr, frame.RPCCLICall, &admin.Command{Cmd: name, Arguments: args}, &text) != nil {
		return ""
	}
	return text.V
}
