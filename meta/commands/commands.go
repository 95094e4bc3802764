// Package commands implements the commands that package metacmd declares, such as node.drain. A handler
// parses its arguments, calls package api, and returns a value of the declared type.
//
// The RPC returns a plain string: either the reply in the format that the client requested, or an error
// message with the prefix "error: ".
package commands

import (
	"context"
	"errors"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/ops/metacmd"
)

// A request is one invocation of a command on the leader.
type request struct {
	*dispatch.Dispatcher
	state *catalog.State
	args  []string
	typed bool // whether the client accepts the typed form of the reply
}

// form describes which reply formats a client supports: fault codes in errors, and typed replies.
type form struct{ codes, typed bool }

func formOf(req *rpc.Request) form {
	e := dispatch.EnvelopeOf(req)
	return form{e.Codes, e.Typed}
}

var errArguments = fault.Errorf(fault.Invalid, "wrong arguments, see help")

// Server serves the text commands of a meta server.
type Server struct {
	*dispatch.Dispatcher
	local *remotecmd.Registry // commands that concern only this process, and help
}

// New adds the meta server's commands to registry, which already contains the commands common to all roles,
// and returns a Server for them.
func New(d *dispatch.Dispatcher, registry *remotecmd.Registry) *Server {
	s := &Server{d, registry}
	registry.Add(remotecmd.Command{Name: "server-stat", Help: "short status of this server", Run: func([]string) (string, error) { return s.status(), nil }})
	for _, c := range table {
		registry.Add(remotecmd.Command{Name: c.Name, Args: c.Args, Help: c.Help, Run: func(args []string) (string, error) {
			return remotecmd.Unwrap(s.call(d.Context(), &admin.Command{Cmd: c.Name, Arguments: args}, form{}))
		}})
	}
	return s
}

// Register registers the handlers for the RPC that carries text commands.
func (s *Server) Register(mux *rpc.Mux) {
	mux.Handle(frame.RPCCLICall, s.accept)
	mux.Handle(frame.RPCCLICall+dispatch.Forwarded, s.acceptForwarded)
}

// accept serves a text command from a client.
func (s *Server) accept(req *rpc.Request) {
	q := admin.NewCommand()
	if !req.DecodeOrFail(q) {
		return
	}
	if q.Cmd == metacmd.WhoAmI.Name { // requires no rights
		req.Reply(&base.String{V: s.whoami(req.Who(), q.Arguments)})
		return
	}
	e, f := auth.Event{Remote: req.Remote, Call: audited(q), Table: strings.Join(tablesOf(q), ","), Want: Rights(q.Cmd)}, formOf(req)
	if e.Err = s.commandRefusal(req.Who(), q); e.Err != nil {
		s.Guard.Audit(req.Who(), e)
		req.Reply(&base.String{V: encodeReply("", fault.Wrap(fault.Denied, e.Err), f.codes)})
		return
	}
	origin := s.OriginOf(req)
	if !s.Go(func(ctx context.Context) {
		defer req.Rescue()
		answer := s.call(dispatch.WithSender(origin.In(ctx), req), q, f)
		e.Err = auditedOutcome(answer)
		s.Guard.Audit(req.Who(), e)
		req.Reply(&base.String{V: answer})
	}) {
		req.Fail(code.Busy)
	}
}

// call runs a command on the leader and returns the reply for the client. If one attempt got no reply and a
// later attempt fails, the error mentions the earlier attempt, because it may have taken effect.
func (s *Server) call(ctx context.Context, q *admin.Command, f form) string {
	c := namedOrDryRun(q.Cmd)
	if c == nil {
		return s.local.Call(q.Cmd, q.Arguments)
	}
	ctx, cancel := context.WithTimeout(ctx, dispatch.WriteTimeout)
	defer cancel()
	var answer base.String
	lost, err := s.OnLeader(ctx, dispatch.Call{
		Name: frame.RPCCLICall, Arg: q, Codes: f.codes, Typed: f.typed, Repeatable: !c.Once,
		Serve: s.serve(c, q.Arguments, f, &answer.V), NewReply: func() frame.Message { return &answer },
	})
	if lost && fault.Of(err) == fault.Unavailable {
		return encodeReply("", dispatch.ErrUnanswered, f.codes)
	}
	text := encodeReply(answer.V, err, f.codes)
	if lost && remotecmd.Outcome(text) != nil {
		text += "; before that, " + dispatch.ErrUnanswered.Error()
	}
	return text
}

// acceptForwarded serves a text command forwarded by another meta server, which has already checked the
// client's rights.
func (s *Server) acceptForwarded(req *rpc.Request) {
	q, text := admin.NewCommand(), ""
	if !req.DecodeOrFail(q) {
		return
	}
	c, f := namedOrDryRun(q.Cmd), formOf(req)
	if c == nil {
		req.Fail(code.Busy)
		return
	}
	s.ServeForwarded(req, dispatch.WriteTimeout, s.serve(c, q.Arguments, f, &text), func(err error) frame.Message {
		return &base.String{V: encodeReply(text, err, f.codes)}
	})
}

// serve returns a function that runs command c on this server and stores the command's reply in *text.
func (s *Server) serve(c *command, args []string, f form, text *string) func(context.Context, *catalog.State) error {
	return func(ctx context.Context, state *catalog.State) (err error) {
		if len(args) < c.Min || len(args) > c.Max {
			return errArguments
		}
		*text, err = c.run(ctx, request{s.Dispatcher, state, args, f.typed})
		return err
	}
}

// encodeReply encodes the result of a command as the single string that the RPC returns. If the codes argument
// is true, an error includes its fault code. A rejection by the catalog is always prefixed with its Pegasus
// status, because scripts may match that status.
func encodeReply(text string, err error, codes bool) string {
	if err == nil {
		return text
	}
	if e, ok := errors.AsType[*fault.Error](err); ok && e.ByCatalog {
		err = withStatus(err)
	}
	if codes {
		return "error: " + fault.Text(err)
	}
	return "error: " + err.Error()
}

// withStatus puts the Pegasus status of a coded error in front of its hint, as in "ERR_BUSY: a load is running".
func withStatus(err error) error {
	e, ok := errors.AsType[*fault.Error](err)
	if !ok || e.Code == fault.Unknown {
		return err
	}
	return &fault.Error{Code: e.Code, Hint: strings.Replace(err.Error(), e.Error(), dispatch.WireError(e).Error(), 1)}
}
