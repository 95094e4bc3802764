package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// PartitionID names a partition by the ID of its table, as in Routing.ID, and its index.
type PartitionID struct{ Table, Index int32 }

func (p PartitionID) gpid() *base.Gpid { return &base.Gpid{AppID: p.Table, PartitionIndex: p.Index} }

// StepKind is what a step of a proposal does, named as on the wire.
type StepKind = wire.ConfigType

// The steps that a proposal can have.
const (
	StepLead   StepKind = wire.ConfigType_CT_UPGRADE_TO_PRIMARY
	StepUnlead StepKind = wire.ConfigType_CT_DOWNGRADE_TO_SECONDARY
	StepAdd    StepKind = wire.ConfigType_CT_ADD_SECONDARY
	StepCopy   StepKind = wire.ConfigType_CT_ADD_SECONDARY_FOR_LB
	StepRemove StepKind = wire.ConfigType_CT_DOWNGRADE_TO_INACTIVE
	StepAssign StepKind = wire.ConfigType_CT_ASSIGN_PRIMARY
)

// Step is one change of a partition's replicas.
type Step struct {
	Kind   StepKind
	Target string // the server to send it to, empty = the leader
	Node   string // the server it is about
}

// Propose asks the meta servers to change the replicas of one partition. force
// sends the steps although others are under way.
//
// On Arion the change affects the whole shard that stores the partition. Success means that it was
// accepted; replicas are copied and removed afterwards, which QueryTable shows.
func (a *Admin) Propose(ctx context.Context, p PartitionID, force bool, steps ...Step) error {
	c := operation{op: "propose", rpc: frame.RPCProposeBalancer}
	arg := &wire.ConfigurationBalancerRequest{Gpid: p.gpid(), Force: force}
	for _, s := range steps {
		target, targetName, err := addressOf(s.Target)
		if err != nil {
			return c.invalid(err)
		}
		node, nodeName, err := addressOf(s.Node)
		if err != nil {
			return c.invalid(err)
		}
		arg.ActionList = append(arg.ActionList, &wire.ConfigurationProposalAction{
			Target: target, HpTarget: targetName, Node: node, HpNode: nodeName, Type: s.Kind,
		})
	}
	reply := wire.NewConfigurationBalancerResponse()
	switch err := a.meta(ctx, c, arg, reply); code.Of(err) {
	case code.InvalidParameters:
		return explain(err, a.whyInvalid(ctx, steps))
	case code.NotEnoughMember:
		return explain(err, "the shard would be left without a quorum of working replicas")
	default:
		return err
	}
}

// whyInvalid finds the reason for a refused proposal, since the reply has no field for one.
func (a *Admin) whyInvalid(ctx context.Context, steps []Step) string {
	nodes, err := a.NamedNodes(ctx)
	for _, s := range steps {
		if err == nil && !slices.ContainsFunc(nodes, func(n NamedNode) bool { return n.Has(s.Node) }) {
			return fmt.Sprintf("no replica server has the address %q", s.Node)
		}
	}
	return "the proposed change is invalid for the shard's current replicas or node states, or another change is in progress"
}

func (c operation) invalid(err error) error {
	return &Error{Op: c.op, Target: c.target, Kind: client.ErrInvalidArgument, Cause: err}
}

// addressOf parses a server's address. The empty string gives the zero address, which means none. So does a name or
// an IPv6 address, which the protocol carries in a field of its own.
func addressOf(text string) (*base.RPCAddress, *base.HostPort, error) {
	if text == "" {
		return &base.RPCAddress{}, nil, nil
	}
	a, err := base.ParseRPCAddress(text)
	named := base.HostPortOf(text)
	if err != nil && named != nil {
		return &base.RPCAddress{}, named, nil
	}
	return &a, nil, err
}

// HotkeyAction is what DetectHotkey does.
type HotkeyAction = wire.DetectAction

// The actions of a detection.
const (
	HotkeyStart HotkeyAction = wire.DetectAction_START
	HotkeyStop  HotkeyAction = wire.DetectAction_STOP
	HotkeyQuery HotkeyAction = wire.DetectAction_QUERY
)

// DetectHotkey starts, stops or queries the search for a hot key among the writes or the reads of a
// partition. addr must be its leader. Only HotkeyQuery returns a key, as the server formats it, and
// it fails with ErrBusy until one has been found.
func (a *Admin) DetectHotkey(ctx context.Context, addr string, p PartitionID, writes bool, what HotkeyAction) (string, error) {
	arg := &wire.DetectHotkeyRequest{Pid: p.gpid(), Action: what, Type: wire.HotkeyType_READ}
	if writes {
		arg.Type = wire.HotkeyType_WRITE
	}
	reply := wire.NewDetectHotkeyResponse()
	err := a.nodeCall(ctx, addr, frame.RPCDetectHotkey, arg, reply) // only once, since a second start is refused
	if err == nil {
		err = outcomeOf(reply)
	}
	return reply.GetHotkeyResult_(), operation{op: "detect-hotkey", target: addr, repeatable: true}.wrap(err)
}

// Stuck is a partition that cannot choose a leader by itself.
type Stuck struct {
	Partition PartitionID
	Reason    string
	Dropped   []string // the nodes that had it
}

// Diagnose lists the partitions whose replicas are all down and of which no safe
// leader could be found.
func (a *Admin) Diagnose(ctx context.Context) ([]Stuck, error) {
	// In this request -1 stands for every table and every partition.
	arg := &wire.DddDiagnoseRequest{Pid: PartitionID{-1, -1}.gpid()}
	reply := wire.NewDddDiagnoseResponse()
	err := a.meta(ctx, operation{op: "diagnose", rpc: frame.RPCDDDDiagnose, repeatable: true}, arg, reply)
	if err != nil {
		return nil, err
	}
	var found []Stuck
	for _, p := range reply.Partitions {
		s := Stuck{Reason: p.Reason}
		if p.Config != nil && p.Config.Pid != nil {
			s.Partition = PartitionID{p.Config.Pid.AppID, p.Config.Pid.PartitionIndex}
		}
		for _, n := range p.Dropped {
			s.Dropped = append(s.Dropped, addrOf(n.Node, n.HpNode))
		}
		found = append(found, s)
	}
	return found, nil
}

// NodeState is what a replica server tells about itself.
type NodeState struct {
	Version  string
	Boot     int64 // counts its starts
	Replicas []*arion.ReplicaReport
}

// NodeState asks the server at addr about itself and its replicas. It needs no meta server, and
// shows the node's own view. Servers of Apache Pegasus answer client.ErrNotSupported.
func (a *Admin) NodeState(ctx context.Context, addr string) (NodeState, error) {
	reply := arion.NewStatusResponse()
	if err := a.askNode(ctx, "status", addr, frame.RPCArionStatus, arion.NewStatusRequest(), reply); err != nil {
		return NodeState{}, err
	}
	s := NodeState{Replicas: reply.Replicas}
	if reply.Node != nil {
		s.Version, s.Boot = reply.Node.Version, reply.Node.Boot
	}
	return s, nil
}
