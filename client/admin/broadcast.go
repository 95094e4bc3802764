package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/optionalreply"
)

// ProbeTimeout is the timeout for a request to a server whose reply is optional. It keeps a dead server from
// delaying the results from the other servers.
//
// If the servers are slow, raise Options.Timeout. The probe timeout then grows to a fifth of Options.Timeout.
// This growth is limited to 15 s, and to a fifth of the time that remains in the context.
const ProbeTimeout = 2 * time.Second

func (a *Admin) probeTimeout(ctx context.Context) time.Duration {
	return optionalreply.Timeout(ctx, a.timeout(), ProbeTimeout)
}

// despiteSilence retries a read-only call while its server is unresponsive, for up to twice probeTimeout.
//
// The client closes an unresponsive connection within two seconds, regardless of the timeout, so that it can
// find a shard's new leader quickly. That is too early for a request that no other server can serve, so such a
// request needs these retries.
func (a *Admin) despiteSilence(ctx context.Context, call func() error) error {
	if _, ok := ctx.Deadline(); !ok {
		return call() // the client's default timeout applies, and would restart with each attempt
	}
	const pause = 100 * time.Millisecond
	// the deadline of ctx may already be shortened to probeTimeout
	last := time.Now().Add(2 * a.probeTimeout(context.WithoutCancel(ctx)))
	err := call()
	for isSilence(err) && time.Now().Before(last) && sleep(ctx, pause) == nil {
		again := call()
		if errors.Is(again, mux.ErrOpen) {
			break // ctx expired before the next connection attempt; the earlier error is more informative
		}
		err = again
	}
	return err
}

// isSilence reports whether err means that a server did not respond to a ping or a connection attempt.
func isSilence(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout() || errors.Is(err, mux.ErrSilent)
}

// inParallel calls the given function concurrently for each server. It returns the results in the same order as
// the servers.
func inParallel[S, R any](servers []S, ask func(S) R) []R {
	results := make([]R, len(servers))
	var calls sync.WaitGroup
	for i, s := range servers {
		calls.Go(func() { results[i] = ask(s) })
	}
	calls.Wait()
	return results
}

// Answer is the result of a text command on one server.
type Answer struct {
	Addr, Text string
	Err        error
}

// Broadcast runs Command on several servers in parallel, and returns their results in the order of addrs.
func (a *Admin) Broadcast(ctx context.Context, addrs []string, command string, args ...string) []Answer {
	return inParallel(addrs, func(addr string) Answer {
		text, err := a.Command(ctx, addr, command, args...)
		return Answer{addr, text, err}
	})
}

// survey is like Broadcast for a read-only command, which it retries on unresponsive servers.
func (a *Admin) survey(ctx context.Context, addrs []string, command string, args ...string) []Answer {
	return inParallel(addrs, func(addr string) Answer {
		var text string
		err := a.despiteSilence(ctx, func() (err error) {
			text, err = a.Command(ctx, addr, command, args...)
			return err
		})
		return Answer{addr, text, err}
	})
}

// liveAddrs returns the addresses of the nodes that are alive.
func liveAddrs(nodes []Node) (addrs []string) {
	for _, n := range nodes {
		if n.Alive {
			addrs = append(addrs, n.Addr)
		}
	}
	return addrs
}

// gather runs a text command that returns a JSON list on every live replica server, and concatenates the lists.
// The optional callback "from" is called with each item and the address of the server that returned it. If a
// server fails, gather returns the error together with the items collected so far.
func gather[T any](ctx context.Context, a *Admin, command string, from func(item *T, node string)) (all []T, err error) {
	nodes, err := a.ListNodes(ctx)
	for _, answer := range a.survey(ctx, liveAddrs(nodes), command) {
		var list []T
		if answer.Err != nil {
			return all, answer.Err
		}
		if json.Unmarshal([]byte(answer.Text), &list) != nil {
			return all, &Refusal{Text: fmt.Sprintf("%s did not return a list for the command %s", answer.Addr, command),
				Code: fault.Unknown, Try: "run server_info to check the server versions"}
		}
		for j := 0; j < len(list) && from != nil; j++ {
			from(&list[j], answer.Addr)
		}
		all = append(all, list...)
	}
	return all, err
}

// gatherAvailable runs a command on the live nodes, and returns the decoded JSON replies that arrive within
// probeTimeout. It fails only if no live node replies.
func gatherAvailable[T any](ctx context.Context, a *Admin, nodes []Node, command string, args ...string) (all []T, failures error) {
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	return decodeAvailable[T](a.survey(ctx, liveAddrs(nodes), command, args...))
}

// decodeAvailable decodes the JSON replies among answers, and skips the others. It fails only if every answer
// is an error or cannot be decoded.
func decodeAvailable[T any](answers []Answer) (all []T, failures error) {
	for _, answer := range answers {
		var decoded T
		if err := cmp.Or(answer.Err, json.Unmarshal([]byte(answer.Text), &decoded)); err != nil {
			failures = errors.Join(failures, err)
		} else {
			all = append(all, decoded)
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, timeouts.Expose(failures)
}
