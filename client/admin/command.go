package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion/fault"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Refusal is the error for a text command that a server rejected, as opposed to a failure to reach the
// server. With errors.Is, it matches the sentinel error that corresponds to its code, such as
// client.ErrTableNotFound or ErrBusy, or client.ErrServer if there is none.
type Refusal struct {
	Text string
	Code fault.Code // fault.Unknown if the reply has no code, as is always the case for replica servers
	Try  string     // advice for the user; set if the server does not recognise the command
}

func (e *Refusal) Error() string { return e.Text }

// Is reports whether target is the sentinel error that corresponds to the refusal.
func (e *Refusal) Is(target error) bool {
	if strings.HasPrefix(e.Text, unknownCommand) {
		return target == client.ErrNotSupported
	}
	return target == cmp.Or(refusalKinds[e.Code], client.ErrServer)
}

const unknownCommand = "unknown command"

var refusalKinds = map[fault.Code]error{
	fault.Invalid: client.ErrInvalidArgument, fault.NotFound: client.ErrNotFound, fault.NoTable: client.ErrTableNotFound,
	fault.TableDropped: client.ErrTableNotFound, fault.TableExists: ErrTableExists, fault.TableCreating: ErrBusy, fault.Splitting: ErrBusy,
	fault.Busy: ErrBusy, fault.TryAgain: ErrBusy, fault.WrongState: ErrState, fault.NotRunning: ErrState, fault.SplitDecided: ErrState,
	fault.NoMajority: ErrState, fault.Frozen: ErrFrozen, fault.Denied: client.ErrDenied, fault.Disabled: client.ErrDisabled,
	fault.Unavailable: ErrNotReady, fault.TooFewNodes: client.ErrInvalidArgument, fault.SettingChanged: ErrState, fault.Timeout: ErrUnfinished,
}

// Command is like RemoteCommand, but returns a *Refusal if the command is unknown or fails.
func (a *Admin) Command(ctx context.Context, addr, command string, args ...string) (string, error) {
	return a.send(ctx, addr, commandRequest{Command: &wire.Command{Cmd: command, Arguments: args}})
}

// send runs a command on one server, and returns the undecoded reply.
func (a *Admin) send(ctx context.Context, addr string, q commandRequest) (string, error) {
	q, end := q.inDryRun(ctx)
	var reply base.String
	if err := a.nodeCall(ctx, addr, frame.RPCCLICall, q, &reply); err != nil {
		return "", operation{op: "remote-command", target: addr}.wrap(err)
	}
	if problem, failed := strings.CutPrefix(reply.V, "error: "); failed {
		e := fault.Parse(problem)
		return "", &Refusal{Text: e.Hint, Code: e.Code}
	}
	if strings.HasPrefix(reply.V, unknownCommand) {
		return "", &Refusal{Text: reply.V + ": not active on this server", Code: fault.Unknown,
			Try: "run server_info to check the server versions, or remote_command help to list the available commands"}
	}
	return reply.V, end(nil)
}

// commandRequest is a command whose encoding starts with the extra field fault.AskField and, if typed is set,
// metacmd.TypedField.
type commandRequest struct {
	*wire.Command
	typed bool
}

func (q commandRequest) Write(ctx context.Context, p thrift.TProtocol) error {
	err := errors.Join(p.WriteFieldBegin(ctx, "codes", thrift.BOOL, fault.AskField), p.WriteBool(ctx, true))
	if q.typed {
		err = errors.Join(err, p.WriteFieldBegin(ctx, "typed", thrift.BOOL, metacmd.TypedField), p.WriteBool(ctx, true))
	}
	return errors.Join(err, q.Command.Write(ctx, p))
}

// Call runs a command from package metacmd on the meta servers, like MetaCommand, and returns its typed
// reply. The methods of Admin are built on Call. Use it directly for a command or a reply field that they do
// not expose.
func Call[T any](ctx context.Context, a *Admin, command metacmd.Command[T], args ...string) (reply T, err error) {
	sent, err := a.sendToMetas(ctx, commandRequest{Command: &wire.Command{Cmd: command.Name, Arguments: args}, typed: true})
	if err != nil {
		return reply, err
	}
	return command.Decode(sent)
}

// MetaCommand runs a command on a meta server and returns its human-readable output. It prefers the leader;
// any other meta server forwards the command to the leader. Programs that need to process the reply should
// use Call.
//
// If a command is safe to repeat and there is no reply within a third of Options.Timeout, it is sent to the
// next server. If that server rejects it, IsUnknownOutcome is true for the error. Any other command is
// executed at most once, and may use the whole timeout. Commands that read a backup store or recover shards
// may also use the whole timeout.
func (a *Admin) MetaCommand(ctx context.Context, command string, args ...string) (string, error) {
	return a.sendToMetas(ctx, commandRequest{Command: &wire.Command{Cmd: command, Arguments: args}})
}

func (a *Admin) sendToMetas(ctx context.Context, q commandRequest) (string, error) {
	// the caller's deadline may be much later, to cover waiting for a job
	ctx, cancel := context.WithTimeout(ctx, a.timeout())
	defer cancel()
	servers, err := a.metasByUse(ctx)
	if err != nil {
		return "", err
	}
	var last error
	for i, addr := range servers {
		one, stop := ctx, func() {}
		// A recovery waits for unresponsive nodes, and retrying it on another meta server would only restart that wait.
		if i < len(servers)-1 && metacmd.Repeatable(q.Cmd) && !readsStore(q.Cmd) && q.Cmd != metacmd.ShardRecover.Name {
			one, stop = context.WithTimeout(ctx, a.timeout()/3)
		}
		text, err := a.send(one, addr, q)
		stop()
		refusal, refused := errors.AsType[*Refusal](err)
		if refused && IsUnknownOutcome(last) { // the rejection may be the result of a successful earlier attempt
			refusal.Text += "; an earlier attempt received no reply: " + ops.OutcomeUnknown
		}
		if err == nil || refused {
			return text, err
		}
		last = mostTelling(last, err)
		if ctx.Err() != nil || IsUnknownOutcome(err) && !metacmd.Repeatable(q.Cmd) {
			break
		}
	}
	return "", last
}

// mostTelling combines the failures of two attempts at one command. A denial is a definite answer, so it outranks a
// failed connection. An unknown outcome is always kept, because any other error implies that the command never ran.
func mostTelling(earlier, later error) error {
	wasDenied, isDenied := errors.Is(earlier, client.ErrDenied), errors.Is(later, client.ErrDenied)
	switch {
	case IsUnknownOutcome(earlier) && isDenied && !wasDenied:
		return fmt.Errorf("%w; an earlier attempt: %w", later, earlier)
	case IsUnknownOutcome(earlier):
		return earlier
	case wasDenied && IsUnknownOutcome(later):
		return fmt.Errorf("%w; a later attempt: %w", earlier, later)
	case wasDenied:
		return earlier
	}
	return later
}

// isRejectedLogin reports whether the servers do not accept the client's password or token. A lack of rights is not
// such an error.
func isRejectedLogin(err error) bool { return code.Of(err) == code.Unauthenticated }

func (a *Admin) knownMetas() []string {
	if len(a.o.Metas) > 0 {
		return a.o.Metas
	}
	return toolapi.Of(a.c).KnownMetaServers()
}

// metasByUse returns the meta servers in the order in which to try them: the leader, then the initially known
// servers, then the rest. The list has no duplicates.
func (a *Admin) metasByUse(ctx context.Context) ([]string, error) {
	known := a.knownMetas()
	if len(known) == 1 && strings.HasPrefix(known[0], client.Local) {
		var err error
		if a.c.ClusterID() == 0 { // wait for the first leader, which executes no call that came before the cluster began
			_, err = a.ClusterInfo(ctx)
		}
		return known, err // a caller on the local socket has no credentials for other servers
	}
	facts, err := a.ClusterInfo(ctx)
	if errors.Is(err, client.ErrNotSupported) {
		return nil, err // the addresses do not belong to meta servers
	}
	if isRejectedLogin(err) {
		return nil, err // every server that can be reached has been asked
	}
	if err != nil && ctx.Err() != nil {
		return nil, err // no time is left, and the timeout would be attributed to the first server in the list
	}
	// After any other error, facts is empty, so only the initially known servers are used.
	var servers []string
	first := firstMeta(facts.Get("primary_meta_server"), toolapi.Of(a.c).KnownMetaServers()[0])
	for _, addr := range slices.Concat([]string{first}, known, strings.Split(facts.Get("meta_servers"), ",")) {
		if addr = strings.TrimSpace(addr); addr != "" && !slices.Contains(servers, addr) {
			servers = append(servers, addr)
		}
	}
	return servers, nil
}

// firstMeta chooses the meta server to try first. This is the leader, unless the leader's address needs a DNS
// lookup and the server that just responded has an IP address. In that case firstMeta returns that server,
// which forwards commands to the leader.
func firstMeta(leader, answered string) string {
	_, leaderErr := netip.ParseAddrPort(leader)
	_, answeredErr := netip.ParseAddrPort(answered)
	if leader != "" && leaderErr != nil && answeredErr == nil {
		return answered
	}
	return leader
}

// converted applies convert to each entry of a reply, to obtain this package's public type.
func converted[From, To any](entries []From, convert func(From) To) (all []To) {
	for _, entry := range entries {
		all = append(all, convert(entry))
	}
	return all
}
