// Package admin administers a cluster: tables, shards, nodes, disks, backups, restores, duplication,
// jobs, users and diagnosis. The shell is built on it, so a program gets the same checks.
//
// Every call takes its time limit from its context, or else from the client's
// meta time-out. A call that changes something and may not be repeated is not
// repeated after its outcome became unknown; IsUnknownOutcome tells.
//
// Errors match sentinels with errors.Is, and three types carry details. An [Error] is a call
// that has failed, a [Refusal] the rejection of a text command, and a [Failure] an operation that a
// check of this package has stopped. A result called report is the server's sentence for people.
//
// Operations that are hard to undo come in two steps. The first, such as [Admin.PlanRestore] or
// [Admin.FindDuplication], checks and changes nothing; the second takes its result.
//
// In the calls on tables, which are those of Pegasus's admin protocol, settings are called "envs".
//
// Nothing is cached. A successful change is committed to the catalog, but the replica servers learn
// of it only at their next sync with the meta servers.
package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/route"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/ops"
)

// What administration can fail with, beside the sentinels of package client.
var (
	// ErrTableExists: the name is taken.
	ErrTableExists = errors.New("table exists")
	// ErrBusy: the table is being created, dropped, or changed.
	ErrBusy = errors.New("table is busy")
	// ErrFrozen: the cluster's function level forbids changes, mostly because too
	// few nodes are alive.
	ErrFrozen = errors.New("cluster is frozen")
	// ErrState: the thing is not in the state that the call needs.
	ErrState = errors.New("wrong state")
	// ErrNotReady: no meta server leads, or the leader is recovering.
	ErrNotReady = errors.New("meta servers not ready")
)

// Error is a failed call. With errors.Is it matches both Kind and Cause.
type Error struct {
	Op     string // "create-table"
	Target string // the table or node
	Code   code.Code
	Hint   string // the server's words, if any
	// Unknown is set if the change may have been made nevertheless.
	Unknown bool
	// Kind is a sentinel of this package or of package client. Cause may be nil.
	Kind  error
	Cause error
}

func (e *Error) Error() string {
	s := e.Op
	if e.Target != "" {
		s += " " + e.Target
	}
	s += ": " + e.Kind.Error()
	if e.Code != code.OK {
		s += ": " + e.Code.String()
	}
	if e.Hint != "" {
		s += ": " + e.Hint
	} else if e.Cause != nil {
		s += ": " + e.Cause.Error()
	}
	if e.Unknown {
		s += " (outcome unknown)"
	}
	return s
}

// Unwrap gives the sentinel and the cause.
func (e *Error) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Cause}
}

// IsUnknownOutcome reports whether err belongs to a change that may have been made nevertheless. It
// is for the errors of this package, which client.IsUnknownOutcome does not recognize.
func IsUnknownOutcome(err error) bool {
	// errors.As would stop at the first *Error, and a joined error may have several.
	switch e := err.(type) {
	case *Error:
		return e.Unknown
	case *Refusal:
		return strings.HasSuffix(e.Text, ops.OutcomeUnknown)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), IsUnknownOutcome)
	}
	return err != nil && IsUnknownOutcome(errors.Unwrap(err))
}

// Admin administers one cluster. It is safe for concurrent use.
type Admin struct {
	c    *client.Client
	own  bool
	o    *Options  // a pointer, which keeps Admin comparable
	pins *sync.Map // ids of tables by name, or nil; see Pinned
}

// New uses a client that is open already. Closing the Admin leaves it open.
func New(c *client.Client) *Admin { return &Admin{c: c, o: &Options{}} }

// Open is client.Open for administration alone.
func Open(ctx context.Context, metas []string, opts ...client.Option) (*Admin, error) {
	c, err := client.Open(ctx, metas, opts...)
	if err != nil {
		return nil, err
	}
	return &Admin{c: c, own: true, o: &Options{}}, nil
}

// Close closes the client if Open created it, and otherwise does nothing.
func (a *Admin) Close() error {
	if !a.own {
		return nil
	}
	return a.c.Close()
}

// Client gives the client underneath.
func (a *Admin) Client() *client.Client { return a.c }

// operation describes one meta call.
type operation struct {
	op, target, rpc string
	// repeatable allows the call to be sent again after an attempt that may have been executed.
	repeatable bool
	// changes marks a repeatable call that modifies state, so that its error can report an unknown
	// outcome. Calls that are not repeatable are always assumed to modify state.
	changes bool
}

// response is a generated reply. Servers refuse most calls inside of a successful reply, in its
// field err.
type response interface {
	frame.Message
	GetErr() *base.ErrorCode
}

// outcomeOf returns the refusal in a reply, or nil. The protocol has three names for the field that
// explains it. A code that this client does not know is kept as text.
func outcomeOf(reply response) error {
	c, known := code.Parse(reply.GetErr().String())
	if known && c == code.OK {
		return nil
	}
	e := &code.Error{Code: c}
	switch r := reply.(type) {
	case interface{ GetHintMessage() string }:
		e.Hint = r.GetHintMessage()
	case interface{ GetHintMsg() string }:
		e.Hint = r.GetHintMsg()
	case interface{ GetErrHint() string }:
		e.Hint = r.GetErrHint()
	}
	if !known && e.Hint == "" {
		e.Hint = reply.GetErr().String()
	}
	return e
}

// meta runs a call on whichever meta server takes it and fills in reply, whose fields mean nothing
// after an error.
func (a *Admin) meta(ctx context.Context, c operation, arg frame.Message, reply response) error {
	c, end := c.inDryRun(ctx)
	outcome := func() error { return outcomeOf(reply) }
	return end(c.wrap(toolapi.Of(a.c).MetaCall(ctx, c.rpc, arg, reply, c.repeatable, outcome)))
}

// askNode makes a call on the server at addr, see despiteSilence. It is for calls that change nothing,
// and never reports an unknown outcome.
func (a *Admin) askNode(ctx context.Context, op, addr, rpc string, arg frame.Message, reply response) error {
	err := a.despiteSilence(ctx, func() error { return a.nodeCall(ctx, addr, rpc, arg, reply) })
	if err == nil {
		err = outcomeOf(reply)
	}
	return operation{op: op, target: addr, repeatable: true}.wrap(err)
}

// Meta runs any call of the meta service, for those without a method here.
// outcome reads the error of the reply; see toolapi.Client.MetaCall.
func (a *Admin) Meta(
	ctx context.Context, rpc string, arg, reply frame.Message, repeatable bool, outcome func() error,
) error {
	err := toolapi.Of(a.c).MetaCall(ctx, rpc, arg, reply, repeatable, outcome)
	return operation{op: rpc, repeatable: repeatable}.wrap(err)
}

// Node makes one attempt of any call on the server at addr. It assumes that the call changes
// something, so a lost reply is an unknown outcome. Checking the fields of reply for a refusal is
// left to the caller.
func (a *Admin) Node(ctx context.Context, addr, rpc string, arg, reply frame.Message) error {
	return operation{op: rpc, target: addr}.wrap(a.nodeCall(ctx, addr, rpc, arg, reply))
}

// wrap converts err to an *Error and decides whether the outcome is unknown. It passes nil through.
func (c operation) wrap(err error) error {
	if err == nil {
		return nil
	}
	e := &Error{Op: c.op, Target: c.target, Kind: kindOf(err), Cause: err}
	var refused *code.Error
	if errors.As(err, &refused) {
		e.Code, e.Hint = refused.Code, refused.Hint
	}
	unknown := errors.Is(err, route.ErrUnanswered) || refused != nil && refused.Code.Class() == code.ClassUnknownOutcome
	e.Unknown = unknown && (c.changes || !c.repeatable)
	return e
}

// kindOf chooses the sentinel for err. A server's code takes precedence over the end of the
// context, because it says why the retries did not succeed in time.
func kindOf(err error) error {
	switch code.Of(err) {
	case code.AppExist:
		return ErrTableExists
	case code.AppNotExist, code.AppDropped, code.ObjectNotFound:
		return client.ErrTableNotFound
	case code.BusyCreating, code.BusyDropping, code.Busy, code.Splitting:
		return ErrBusy
	case code.StateFreezed:
		return ErrFrozen
	case code.InvalidParameters, code.InvalidData:
		return client.ErrInvalidArgument
	case code.InvalidState, code.InactiveState, code.ChildRegistered, code.ServiceAlreadyRunning, code.NotEnoughMember, code.VersionOutdated:
		return ErrState
	case code.OperationDisabled:
		return client.ErrDisabled
	case code.ACLDeny, code.Unauthenticated:
		return client.ErrDenied
	case code.HandlerNotFound, code.NotImplemented:
		return client.ErrNotSupported
	case code.ServiceNotActive, code.UnderRecovery, code.ForwardToOthers:
		return ErrNotReady
	}
	switch {
	case errors.Is(err, client.ErrClosed):
		return client.ErrClosed
	case errors.Is(err, context.DeadlineExceeded):
		return client.ErrTimeout
	case errors.Is(err, context.Canceled):
		return client.ErrCanceled
	case code.Of(err) != code.Unknown:
		return client.ErrServer
	}
	return client.ErrUnavailable
}

// Node is a replica server as the meta servers see it.
type Node struct {
	Addr  string
	Alive bool
}

// ListNodes lists the replica servers, the living ones first.
func (a *Admin) ListNodes(ctx context.Context) ([]Node, error) {
	nodes, err := a.NamedNodes(ctx)
	if err != nil {
		return nil, err
	}
	return withoutNames(nodes), nil
}

// NamedNodes is ListNodes with the addresses that the servers advertise.
func (a *Admin) NamedNodes(ctx context.Context) ([]NamedNode, error) {
	reply := wire.NewConfigurationListNodesResponse()
	err := a.meta(ctx, operation{op: "list-nodes", rpc: frame.RPCListNodes, repeatable: true},
		wire.NewConfigurationListNodesRequest(), reply)
	if err != nil {
		return nil, err
	}
	nodes := make([]NamedNode, 0, len(reply.Infos))
	for _, n := range reply.Infos {
		node := Node{Addr: addrOf(n.Node, n.HpNode), Alive: n.Status == wire.NodeStatus_NS_ALIVE}
		name := node.Addr
		if !n.HpNode.IsZero() {
			name = n.HpNode.String()
		}
		nodes = append(nodes, NamedNode{node, name})
	}
	dropTakenAddresses(nodes)
	return nodes, nil
}

// addrOf formats an address that a reply has in two forms, numeric and by host name. It prefers the
// numeric one, and returns "" if neither is set.
func addrOf(a *base.RPCAddress, hp *base.HostPort) string {
	if !a.IsZero() {
		return a.String()
	}
	if hp != nil {
		return hp.String()
	}
	return ""
}

// Fact is a named fact about a cluster.
type Fact struct{ Name, Value string }

// Facts are in the order the server gave them.
type Facts []Fact

// Get gives a fact by name, "" if it is not there.
func (f Facts) Get(name string) string {
	for _, x := range f {
		if x.Name == name {
			return x.Value
		}
	}
	return ""
}

// ClusterInfo reads the facts about the cluster: meta_servers, cluster_name,
// meta_function_level and others.
func (a *Admin) ClusterInfo(ctx context.Context) (Facts, error) {
	reply := wire.NewConfigurationClusterInfoResponse()
	err := a.meta(ctx, operation{op: "cluster-info", rpc: frame.RPCClusterInfo, repeatable: true},
		wire.NewConfigurationClusterInfoRequest(), reply)
	if err != nil {
		return nil, err
	}
	facts := make(Facts, 0, len(reply.Keys))
	for i := range min(len(reply.Keys), len(reply.Values)) {
		facts = append(facts, Fact{reply.Keys[i], reply.Values[i]})
	}
	return facts, nil
}

// Level limits what the meta servers do by themselves. Arion has no separate behavior for the two
// levels below LevelFrozen, which come from Pegasus.
type Level int

// The levels.
const (
	LevelStopped Level = 100   // Pegasus: no client is served
	LevelBlind   Level = 200   // Pegasus: dead nodes are ignored
	LevelFrozen  Level = 300   // no changes
	LevelSteady  Level = 400   // repair, but no balancing
	LevelLively  Level = 500   // repair and balancing
	levelRead    Level = 10000 // asks for the present one
)

// levelNames are spelled as in Pegasus's tools.
var levelNames = map[Level]string{
	LevelStopped: "stopped", LevelBlind: "blind", LevelFrozen: "freezed", LevelSteady: "steady", LevelLively: "lively",
}

func (l Level) String() string { return cmp.Or(levelNames[l], fmt.Sprintf("level(%d)", int(l))) }

// ParseLevel reads the name of a level.
func ParseLevel(s string) (Level, error) {
	for l, name := range levelNames {
		if name == s {
			return l, nil
		}
	}
	return 0, fmt.Errorf("%w: unknown level %q", client.ErrInvalidArgument, s)
}

// Level reads the function level.
func (a *Admin) Level(ctx context.Context) (Level, error) {
	return a.controlMeta(ctx, "get-level", levelRead)
}

// SetLevel changes the level and returns the previous one. If the call was repeated after a lost
// reply, the previous level may already be l.
func (a *Admin) SetLevel(ctx context.Context, l Level) (old Level, err error) {
	return a.controlMeta(ctx, "set-level", l)
}

func (a *Admin) controlMeta(ctx context.Context, op string, l Level) (Level, error) {
	arg := &wire.ConfigurationMetaControlRequest{Level: wire.MetaFunctionLevel(l)}
	reply := wire.NewConfigurationMetaControlResponse()
	err := a.meta(ctx, operation{op: op, rpc: frame.RPCControlMeta, repeatable: true, changes: l != levelRead}, arg, reply)
	if code.Of(err) == code.InvalidParameters {
		err = explain(err, "the meta servers do not accept "+l.String())
	}
	return Level(reply.OldLevel), err
}

// RemoteCommand runs a text command on the server at addr, of either role, and returns its output;
// the command "help" lists them. It is never repeated. The protocol has no status for commands, so
// one that is unknown or fails says so in its output and returns no error.
func (a *Admin) RemoteCommand(ctx context.Context, addr, command string, args ...string) (string, error) {
	var reply base.String
	err := a.nodeCall(ctx, addr, frame.RPCCLICall, &wire.Command{Cmd: command, Arguments: args}, &reply)
	return reply.V, operation{op: "remote-command", target: addr}.wrap(err)
}
