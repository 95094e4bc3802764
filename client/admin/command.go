package admin

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion/fault"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Refusal is a server's rejection of a text command, as opposed to a failure to reach the server. With
// errors.Is it matches the sentinel that fits its code, such as client.ErrTableNotFound or ErrBusy, and
// client.ErrServer if none does.
type Refusal struct {
	Text string
	Code fault.Code // fault.Unknown from a replica server, and from a meta server that tells none
	Try  string     // advice for the user; set if the server does not know the command
}

func (e *Refusal) Error() string { return e.Text }

// Is reports whether target is the sentinel for the refusal.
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

// Command is RemoteCommand with a *Refusal as the error of a command that is unknown or fails.
func (a *Admin) Command(ctx context.Context, addr, command string, args ...string) (string, error) {
	return a.send(ctx, addr, commandRequest{Command: &wire.Command{Cmd: command, Arguments: args}})
}

// send runs a command on one server, and returns its reply as it was sent.
func (a *Admin) send(ctx context.Context, addr string, q commandRequest) (string, error) {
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
	return reply.V, nil
}

// commandRequest is a command with fault.AskField, and if typed is set metacmd.TypedField, in front of its own fields.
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

// Call runs a declared command on the meta servers as MetaCommand does, and returns its typed reply. The
// methods of Admin are built on it; use it for a command or a field that they do not offer.
func Call[T any](ctx context.Context, a *Admin, command metacmd.Command[T], args ...string) (reply T, err error) {
	sent, err := a.sendToMetas(ctx, commandRequest{Command: &wire.Command{Cmd: command.Name, Arguments: args}, typed: true})
	if err != nil {
		return reply, err
	}
	return command.Decode(sent)
}

// MetaCommand runs a command on a meta server, the leader if it is known; any other passes it
// on. It returns the text for people. A program that needs the contents of a reply uses Call.
//
// A command that can be repeated without harm is sent to the next server if there is no reply within a
// third of Options.Timeout. If that server refuses it, IsUnknownOutcome is true of the error. Any other
// command is carried out at most once, and has the whole timeout for its reply. So has one that reads a backup store,
// or recovers shards.
func (a *Admin) MetaCommand(ctx context.Context, command string, args ...string) (string, error) {
	return a.sendToMetas(ctx, commandRequest{Command: &wire.Command{Cmd: command, Arguments: args}})
}

func (a *Admin) sendToMetas(ctx context.Context, q commandRequest) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout()) // that of the caller may be the wait for a job
	defer cancel()
	servers, err := a.metasByUse(ctx)
	if err != nil {
		return "", err
	}
	var last error
	for i, addr := range servers {
		one, stop := ctx, func() {}
		if i < len(servers)-1 && metacmd.Repeatable(q.Cmd) && !readsStore(q.Cmd) && !recovers(q.Cmd) {
			one, stop = context.WithTimeout(ctx, a.timeout()/3)
		}
		text, err := a.send(one, addr, q)
		stop()
		refusal, refused := errors.AsType[*Refusal](err)
		if refused && IsUnknownOutcome(last) { // perhaps because the first attempt was carried out
			refusal.Text += "; an earlier attempt received no reply: " + ops.OutcomeUnknown
		}
		if err == nil || refused {
			return text, err
		}
		// An unknown outcome is kept. A later "connection refused" would claim that nothing ran.
		if !IsUnknownOutcome(last) {
			last = err
		}
		if ctx.Err() != nil || IsUnknownOutcome(err) && !metacmd.Repeatable(q.Cmd) {
			break
		}
	}
	return "", last
}

func (a *Admin) knownMetas() []string {
	if len(a.o.Metas) > 0 {
		return a.o.Metas
	}
	return a.c.KnownMetaServers()
}

// metasByUse lists the meta servers in the order in which to try them: the leader, those known at
// first, and the rest. Each appears once.
func (a *Admin) metasByUse(ctx context.Context) ([]string, error) {
	known := a.knownMetas()
	if len(known) == 1 && strings.HasPrefix(known[0], client.Local) {
		return known, nil // a caller on the socket has no credentials for the others
	}
	facts, err := a.ClusterInfo(ctx)
	if errors.Is(err, client.ErrNotSupported) {
		return nil, err // these are no meta servers
	}
	if err != nil && ctx.Err() != nil {
		return nil, err // no time is left to try one, and the first on the list would get the blame
	}
	// After any other error there are no facts, which leaves the servers known at first.
	var servers []string
	first := firstMeta(facts.Get("primary_meta_server"), a.c.KnownMetaServers()[0])
	for _, addr := range slices.Concat([]string{first}, known, strings.Split(facts.Get("meta_servers"), ",")) {
		if addr = strings.TrimSpace(addr); addr != "" && !slices.Contains(servers, addr) {
			servers = append(servers, addr)
		}
	}
	return servers, nil
}

// firstMeta returns the leader, unless that would need a DNS lookup although the server that has just answered needs
// none. That server forwards commands to the leader.
func firstMeta(leader, answered string) string {
	_, leaderErr := netip.ParseAddrPort(leader)
	_, answeredErr := netip.ParseAddrPort(answered)
	if leader != "" && leaderErr != nil && answeredErr == nil {
		return answered
	}
	return leader
}

// converted returns the entries of a reply as a type of this package.
func converted[From, To any](entries []From, convert func(From) To) (all []To) {
	for _, entry := range entries {
		all = append(all, convert(entry))
	}
	return all
}
