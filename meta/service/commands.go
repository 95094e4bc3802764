package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/events"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/ops"
)

// remoteCommand is the RPC that carries a text command; forwarded, it is answered by the leader or not at all.
const remoteCommand = frame.RPCCLICall

// leaderCommand is a remote command that any meta server takes and the leader carries out. A forwarded one that is not
// answered is sent again, so that must be harmless unless ops.Repeatable excludes the command.
type leaderCommand struct {
	name, args, help string
	run              func(ctx context.Context, state *catalog.State, args []string) (string, error)
}

// acceptCommand serves a text command from a client. The reply is a plain string, in which the
// prefix "error: " marks a failure.
func (s *Service) acceptCommand(req *rpc.Request) {
	q := admin.NewCommand()
	if !req.DecodeOrFail(q) {
		return
	}
	if q.Cmd == "whoami" { // which everybody may ask
		req.Reply(&base.String{V: s.whoami(req.Who())})
		return
	}
	e := auth.Event{Remote: req.Remote, Call: audited(q), Want: auth.Command(q.Cmd)}
	if e.Err = s.commandRefusal(req.Who(), q); e.Err != nil {
		s.o.Guard.Audit(req.Who(), e)
		req.Reply(&base.String{V: "error: " + e.Err.Error()})
		return
	}
	s.background(req, func(context.Context) frame.Message {
		answer := s.callAs(s.actorOf(req), q)
		e.Err = remotecmd.Outcome(answer)
		s.o.Guard.Audit(req.Who(), e)
		return &base.String{V: answer}
	})
}

// callAs runs a command and attributes its catalog changes to actor in the timeline. Commands that
// are not in commandTable, such as server-stat, concern this process and are never forwarded.
func (s *Service) callAs(actor string, q *admin.Command) string {
	if c, known := s.leaderCommands[q.Cmd]; known {
		return commandText(s.onLeader(events.WithActor(s.ctx, actor), c, q.Arguments))
	}
	return s.o.Commands.Call(q.Cmd, q.Arguments)
}

// acceptForwarded serves a text command forwarded by another meta server, which has checked the
// client's rights. The frame error Busy means that the command was not executed, and makes the
// sender look for the leader again.
func (s *Service) acceptForwarded(req *rpc.Request) {
	q := admin.NewCommand()
	if !req.DecodeOrFail(q) {
		return
	}
	c, known := s.leaderCommands[q.Cmd]
	if !known || !s.begin() {
		req.Fail(code.Busy)
		return
	}
	go func() {
		defer s.end()
		ctx, cancel := context.WithTimeout(events.WithActor(s.ctx, forwardedActor(req)), writeTimeout)
		defer cancel()
		text, err := s.here(ctx, c, q.Arguments)
		if errors.Is(err, raft.ErrNotLeader) {
			req.Fail(code.Busy)
			return
		}
		req.Reply(&base.String{V: commandText(text, err)})
	}()
}

// commandText encodes the result of a command as the single string that the RPC returns, in the
// same way as package remotecmd. The error's code and type are lost; only its text travels.
func commandText(text string, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return text
}

// addLeaderCommand registers c twice: in leaderCommands, through which RPCs run it with their
// actor, and in the registry of remote commands, so that help lists it.
func (s *Service) addLeaderCommand(c leaderCommand) {
	s.leaderCommands[c.name] = c
	s.o.Commands.Add(remotecmd.Command{Name: c.name, Args: c.args, Help: c.help, Run: func(args []string) (string, error) {
		return s.onLeader(s.ctx, c, args)
	}})
}

// onLeader finds the leader, which may be this server, and has the command carried out there. After
// a lost reply it retries only commands that ops.Repeatable allows. If a later attempt fails too,
// the error wraps errUnanswered, because the earlier one may have taken effect.
func (s *Service) onLeader(ctx context.Context, c leaderCommand, args []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	unanswered := false
	for {
		changed := s.o.Group.Changed()
		text, err := s.tryOnLeader(ctx, c, args)
		switch {
		case errors.Is(err, errUnanswered) && ops.Repeatable(c.name):
			unanswered = true
		case errors.Is(err, raft.ErrNotLeader):
		case err != nil && unanswered: // perhaps because the earlier attempt was carried out
			return "", fmt.Errorf("%w; before that, %w", err, errUnanswered)
		default:
			return text, err
		}
		if !pause(ctx, changed) {
			break
		}
	}
	if unanswered {
		return "", errUnanswered
	}
	return "", errors.New("no meta server leads")
}

var errUnanswered = errors.New("the leading meta server did not answer: " + ops.OutcomeUnknown)

// tryOnLeader makes one attempt. It returns raft.ErrNotLeader if the command reached no leader, and
// errUnanswered if it may have.
func (s *Service) tryOnLeader(ctx context.Context, c leaderCommand, args []string) (string, error) {
	addr, self := s.leaderAddress()
	if self {
		return s.here(ctx, c, args)
	}
	if addr == "" {
		return "", raft.ErrNotLeader
	}
	answer := &base.String{}
	switch err := s.o.Caller.Call(ctx, addr, remoteCommand+forwarded, attribute(ctx, &admin.Command{Cmd: c.name, Arguments: args}), answer); {
	case err == nil:
		return unwrap(answer.V)
	case errors.Is(err, rpc.ErrUnreachable) || code.Of(err) == code.Busy:
		return "", raft.ErrNotLeader
	}
	return "", errUnanswered
}

// unwrap undoes commandText, so that the text is not marked twice.
func unwrap(text string) (string, error) {
	if problem, failed := strings.CutPrefix(text, "error: "); failed {
		return "", errors.New(problem)
	}
	return text, nil
}

// here runs c on this server after a read barrier. It returns raft.ErrNotLeader on a follower.
func (s *Service) here(ctx context.Context, c leaderCommand, args []string) (string, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return "", err
	}
	return c.run(ctx, state, args)
}

// errOutcomeUnknown marks a command that may have been committed.
var errOutcomeUnknown = errors.New(ops.OutcomeUnknown)

// commit proposes c and turns a refusal by the catalog into a plain error, for text commands. See
// submit for unknown outcomes.
func (s *Service) commit(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	r, err := s.submit(ctx, c)
	if err == nil && r.Code != code.OK {
		err = fmt.Errorf("%s: %s", r.Code, r.Hint)
	}
	return r, err
}

// submit proposes c. If it may have been committed despite an error, the error wraps
// errOutcomeUnknown: text commands have no code that could say so.
func (s *Service) submit(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	r, err := s.o.Group.Propose(ctx, c)
	if err != nil && !errors.Is(err, raft.ErrNotLeader) && !errors.As(err, new(*code.Error)) {
		err = fmt.Errorf("%w: %w", err, errOutcomeUnknown)
	}
	return r, err
}

// nodeNamed finds a node by its rpc address or its id in hex.
//
// Of several nodes with the same address, it prefers the one that has not been replaced.
func nodeNamed(state *catalog.State, name string) (*catalog.Node, error) {
	var found *catalog.Node
	for _, n := range state.Nodes() {
		if fmt.Sprintf("%016x", n.ID) == name {
			return n, nil
		}
		if n.RPCAddress == name && (found == nil || n.State != catalog.NodeReplaced) {
			found = n
		}
	}
	if found == nil {
		return nil, fmt.Errorf("no node has the address or id %q; node.list shows them", name)
	}
	return found, nil
}

// since returns the time that has passed since unixSec, in whole seconds. It is never negative,
// though the moment may have been stamped by a leader whose clock was ahead.
func (s *Service) since(unixSec int64) time.Duration {
	return time.Duration(max(0, s.o.Now().Unix()-unixSec)) * time.Second
}
