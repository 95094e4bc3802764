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
	"github.com/arionkv/arion/internal/patience"
)

// ProbeTimeout bounds a question to a server whose answer is optional, so that a dead one does not hold
// up the others. For slow servers, raise Options.Timeout: the bound grows to a fifth of it, up to 15 s,
// but not beyond a fifth of the time that the context has left.
const ProbeTimeout = 2 * time.Second

func (a *Admin) probeTimeout(ctx context.Context) time.Duration {
	return patience.For(ctx, a.timeout(), ProbeTimeout)
}

// despiteSilence repeats a call that changes nothing while its server is silent, for up to twice probeTimeout. The
// client gives up a silent connection within two seconds, whatever the timeout, so as to find a shard's new leader.
// But no other server can answer a question about this one.
func (a *Admin) despiteSilence(ctx context.Context, call func() error) error {
	if _, ok := ctx.Deadline(); !ok {
		return call() // the client's own timeout applies, and would begin anew with each attempt
	}
	const pause = 100 * time.Millisecond
	last := time.Now().Add(2 * a.probeTimeout(context.WithoutCancel(ctx))) // ctx may already be cut to probeTimeout
	err := call()
	for isSilence(err) && time.Now().Before(last) && sleep(ctx, pause) == nil {
		again := call()
		if errors.Is(again, mux.ErrOpen) {
			break // ctx has ended before the next connection, and the silence is the better explanation
		}
		err = again
	}
	return err
}

// isSilence reports whether a server has left a ping or the opening of a connection unanswered.
func isSilence(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout() || errors.Is(err, mux.ErrSilent)
}

// inParallel calls ask for all servers at once, and returns the results in the same order.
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

// Broadcast runs Command on several servers in parallel, and returns their answers in the same order.
func (a *Admin) Broadcast(ctx context.Context, addrs []string, command string, args ...string) []Answer {
	return inParallel(addrs, func(addr string) Answer {
		text, err := a.Command(ctx, addr, command, args...)
		return Answer{addr, text, err}
	})
}

// survey is Broadcast for a command that changes nothing, and so can be repeated.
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

// living returns the addresses of the nodes that are alive.
func living(nodes []Node) (addrs []string) {
	for _, n := range nodes {
		if n.Alive {
			addrs = append(addrs, n.Addr)
		}
	}
	return addrs
}

// gather runs a text command that answers with a JSON list on every living replica server, and joins the
// lists. from, unless nil, notes the server in an item. The failure of any one server fails the call, but
// the result has the lists before that one.
func gather[T any](ctx context.Context, a *Admin, command string, from func(item *T, node string)) (all []T, err error) {
	nodes, err := a.ListNodes(ctx)
	for _, answer := range a.survey(ctx, living(nodes), command) {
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

// gatherAvailable returns the JSON answers of those nodes that give one within probeTimeout. It fails
// only if none of the living ones does.
func gatherAvailable[T any](ctx context.Context, a *Admin, nodes []Node, command string, args ...string) (all []T, failures error) {
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	return decodeAvailable[T](a.survey(ctx, living(nodes), command, args...))
}

// decodeAvailable decodes the answers that are JSON. It fails only if all answers are failures.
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
