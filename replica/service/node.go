package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/discovery"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
)

// memberTimeout bounds a membership change: the meta leader asks again.
const memberTimeout = 10 * time.Second

// Register adds the calls to m.
func (s *Service) Register(m *rpc.Mux) {
	m.Handle(frame.RPCArionPoke, rpc.Decoding(arion.NewPokeRequest, s.poke))
	m.Handle(frame.RPCArionStatus, rpc.Decoding(arion.NewStatusRequest, s.status))
	m.Handle(frame.RPCArionMetas, func(req *rpc.Request) {
		discovery.Serve(req, s.o.Guard, s.o.Host.ClusterID, s.o.Host.DiscoveryReply)
	})
	m.Handle(frame.RPCArionHoldings, s.holdings)
	m.Handle(frame.RPCArionChangeMember, rpc.Decoding(arion.NewChangeMemberRequest, s.changeMember))
	m.Handle(frame.RPCArionBackup, rpc.Decoding(arion.NewBackupRequest, s.backup))
	m.Handle(frame.RPCCLICall, rpc.Decoding(admin.NewCommand, s.remoteCommand))
	m.Handle(frame.RPCNegotiation, s.negotiate)
	m.Handle(frame.RPCQueryDiskInfo, rpc.Decoding(admin.NewQueryDiskInfoRequest, s.diskInfo))
	m.Handle(frame.RPCReplicaDiskMigrate, rpc.Decoding(admin.NewReplicaDiskMigrateRequest, s.diskMigrate))
	m.Handle(frame.RPCAddNewDisk, rpc.Decoding(admin.NewAddNewDiskRequest, s.addDisk))
	m.Handle(frame.RPCDetectHotkey, rpc.Decoding(admin.NewDetectHotkeyRequest, s.detectHotkey))
	m.Handle(frame.RPCQueryReplicaInfo, s.replicaInfo)
	m.Handle(frame.RPCQueryAppInfo, s.tableInfo)
}

// poke prompts the host to sync with the meta servers. The reply does not wait for the sync.
func (s *Service) poke(req *rpc.Request, q *arion.PokeRequest) {
	if q.ClusterID != nil {
		s.o.Host.Invited(*q.ClusterID, q.Metas)
	}
	s.o.Host.Poke()
	req.Reply(&arion.PokeResponse{Err: base.ErrorCodeOf(code.OK)})
}

func (s *Service) status(req *rpc.Request, q *arion.StatusRequest) {
	r := &arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: s.o.Endpoint, Log: s.o.Host.LogPosition()}
	if !q.Brief {
		r.Replicas = s.o.Host.Reports()
	}
	req.Reply(r)
}

// holdings reads a lot, so it gets a goroutine of its own.
func (s *Service) holdings(req *rpc.Request) {
	go func() {
		defer req.Rescue()
		r, err := s.o.Host.Holdings()
		if err != nil {
			r = &arion.HoldingsResponse{Err: base.ErrorCodeOf(kvcode.CodeOf(err)), Node: s.o.Endpoint, Obeyed: &arion.CatalogPosition{}}
		}
		req.Reply(r)
	}()
}

// changeMember waits for raft, so it gets a goroutine of its own. The meta
// leader bounds how many of them there are.
func (s *Service) changeMember(req *rpc.Request, arg *arion.ChangeMemberRequest) {
	go func() {
		defer req.Rescue()
		ctx, cancel := context.WithTimeout(context.Background(), memberTimeout)
		defer cancel()
		resp := &arion.ChangeMemberResponse{Err: base.ErrorCodeOf(code.OK)}
		if err := s.o.Host.ChangeMember(ctx, arg); err != nil {
			resp.Err, resp.Hint = base.ErrorCodeOf(kvcode.CodeOf(err)), err.Error()
		}
		req.Reply(resp)
	}()
}

// remoteCommand authorizes, runs and audits an operator's command. It runs on its own goroutine, so
// that a slow command does not block the connection. Errors, including refusals, are returned as
// text in a successful reply.
func (s *Service) remoteCommand(req *rpc.Request, cmd *admin.Command) {
	e := auth.Event{Remote: req.Remote, Call: cmd.Cmd, Want: needs.Command(cmd.Cmd)}
	if e.Err = s.o.Guard.May(req.Who(), e.Want, ""); e.Err != nil {
		s.o.Guard.Audit(req.Who(), e)
		req.Reply(&base.String{V: "error: " + e.Err.Error()})
		return
	}
	go func() {
		defer req.Rescue()
		answer := s.o.Commands.Call(cmd.Cmd, cmd.Arguments)
		e.Err = remotecmd.Outcome(answer)
		s.o.Guard.Audit(req.Who(), e)
		req.Reply(&base.String{V: answer})
	}()
}

// negotiate tells clients configured for Kerberos that none is needed here.
func (s *Service) negotiate(req *rpc.Request) {
	req.Reply(&admin.NegotiationResponse{Status: admin.NegotiationStatus_SASL_AUTH_DISABLE, Msg: &base.Blob{}})
}

// replicaInfo lists the local replicas in Pegasus's terms. The ballot is the raft term, and the
// applied index stands in for all three decrees.
func (s *Service) replicaInfo(req *rpc.Request) {
	resp := &admin.QueryReplicaInfoResponse{Err: base.ErrorCodeOf(code.OK)}
	tables := s.o.Host.Tables()
	for _, r := range s.o.Host.Reports() {
		if tables[r.TableID] == nil {
			continue
		}
		first := key.PartitionAt(uint16(r.FirstSlot), tables[r.TableID].PartitionCount)
		status := admin.PartitionStatus_PS_SECONDARY
		switch {
		case r.State != arion.ReplicaState_SERVING:
			status = admin.PartitionStatus_PS_INACTIVE
		case r.LeaderReplicaID == r.ReplicaID:
			status = admin.PartitionStatus_PS_PRIMARY
		}
		resp.Replicas = append(resp.Replicas, &admin.ReplicaInfo{
			Pid:    &base.Gpid{AppID: s.idFor(req, r.TableID), PartitionIndex: first},
			Ballot: r.Term, Status: status, AppType: "pegasus", DiskTag: s.o.Host.DiskTag(r),
			LastCommittedDecree: r.AppliedIndex, LastPreparedDecree: r.AppliedIndex, LastDurableDecree: r.AppliedIndex,
		})
	}
	req.Reply(resp)
}

func (s *Service) tableInfo(req *rpc.Request) {
	resp := &admin.QueryAppInfoResponse{Err: base.ErrorCodeOf(code.OK)}
	for _, t := range s.o.Host.Tables() {
		if !t.Dropped {
			resp.Apps = append(resp.Apps, &admin.AppInfo{
				Status: admin.AppStatus_AS_AVAILABLE, AppType: "pegasus", AppName: t.Name,
				AppID: s.idFor(req, t.ID), PartitionCount: t.PartitionCount, IsStateful: true, InitPartitionCount: -1,
			})
		}
	}
	slices.SortFunc(resp.Apps, func(a, b *admin.AppInfo) int { return cmp.Compare(a.AppID, b.AppID) })
	req.Reply(resp)
}
