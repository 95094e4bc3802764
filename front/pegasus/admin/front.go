// Package admin implements the Apache Pegasus meta server protocol on top of meta/api. It serves the routing
// query, the admin RPCs and the /meta/ HTTP pages.
//
// An RPC reports a failure in the err field of its reply and not in the frame header, because some clients
// wait forever after a frame error from a meta server. A client receives ERR_FORWARD_TO_OTHERS only if the
// meta leader is known but unreachable.
package admin

import (
	"crypto/rand"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/dispatch"
)

// longTimeout is the timeout for calls that wait for a new table to become available, or that access a backup
// store. Clients time out after about 10 s and then poll.
const longTimeout = 20 * time.Second

// front serves Pegasus's protocol on a meta server. It is safe for concurrent use.
type front struct {
	*dispatch.Dispatcher
	// secret is used to derive the keys that seal page tokens; see sealkey.go.
	secret []byte
}

// Serve registers the Pegasus RPC handlers and HTTP pages on a meta server.
func Serve(d *dispatch.Dispatcher, mux *rpc.Mux, pages *obs.HTTP) { newFront(d).serve(mux, pages) }

func newFront(d *dispatch.Dispatcher) *front {
	return &front{Dispatcher: d, secret: []byte(rand.Text())}
}

// serve registers the RPC handlers with mux and the HTTP handlers with pages.
func (s *front) serve(mux *rpc.Mux, pages *obs.HTTP) {
	for _, m := range append(s.methods(), dryRuns(s.methods())...) {
		s.register(mux, m)
	}
	mux.Handle(frame.RPCNegotiation, func(req *rpc.Request) {
		req.Reply(&admin.NegotiationResponse{Status: admin.NegotiationStatus_SASL_AUTH_DISABLE, Msg: base.NewBlob()})
	})
	s.registerPages(pages)
}

// methods lists the supported RPCs. needs.Calls defines the rights that each one requires.
func (s *front) methods() []*method {
	reads, writes := kind{dispatch.ReadTimeout, false}, kind{dispatch.WriteTimeout, true}
	readsLong, writesLong := kind{longTimeout, false}, kind{longTimeout, true}
	return []*method{
		methodOf(frame.RPCQueryConfig, reads, s.queryConfig),
		methodOf(frame.RPCCreateApp, writesLong, s.createTable),
		methodOf(frame.RPCDropApp, writes, s.dropTable),
		methodOf(frame.RPCRecallApp, writesLong, s.recallTable),
		methodOf(frame.RPCRenameApp, writes, s.renameTable),
		methodOf(frame.RPCListApps, reads, s.listTables),
		methodOf(frame.RPCUpdateAppEnv, writes, s.updateEnvs),
		methodOf(frame.RPCStartManualCompact, writes, s.startCompaction),
		methodOf(frame.RPCQueryManualCompactStatus, reads, s.queryCompaction),
		methodOf(frame.RPCGetMaxReplicaCount, reads, s.getReplicaCount),
		methodOf(frame.RPCSetMaxReplicaCount, writes, s.setReplicaCount),
		methodOf(frame.RPCGetAtomicIdempotent, reads, s.getIdempotent),
		methodOf(frame.RPCSetAtomicIdempotent, writes, s.setIdempotent),
		methodOf(frame.RPCListNodes, reads, s.listNodes),
		methodOf(frame.RPCClusterInfo, reads, s.clusterInfo),
		methodOf(frame.RPCControlMeta, writes, s.controlMeta),
		methodOf(frame.RPCProposeBalancer, writes, s.propose),
		methodOf(frame.RPCDDDDiagnose, reads, s.diagnose),
		methodOf(frame.RPCStartRecovery, reads, s.startRecovery),
		methodOf(frame.RPCStartPartitionSplit, writes, s.startSplit),
		methodOf(frame.RPCControlPartitionSplit, writes, s.controlSplit),
		methodOf(frame.RPCQueryPartitionSplit, reads, s.querySplit),
		methodOf(frame.RPCStartBackupApp, writesLong, s.startBackup),
		methodOf(frame.RPCQueryBackupStatus, readsLong, s.queryBackup),
		methodOf(frame.RPCAddBackupPolicy, writesLong, s.addPolicy),
		methodOf(frame.RPCQueryBackupPolicy, readsLong, s.queryPolicies),
		methodOf(frame.RPCModifyBackupPolicy, writes, s.modifyPolicy),
		methodOf(frame.RPCStartRestore, writesLong, s.startRestore),
		methodOf(frame.RPCQueryRestoreStatus, reads, s.queryRestore),
		methodOf(frame.RPCAddDuplication, writes, s.addDuplication),
		methodOf(frame.RPCQueryDuplication, reads, s.queryDuplication),
		methodOf(frame.RPCModifyDuplication, writes, s.modifyDuplication),
		methodOf(frame.RPCListDuplication, reads, s.listDuplications),
		methodOf(frame.RPCStartBulkLoad, writes, s.startBulkLoad),
		methodOf(frame.RPCControlBulkLoad, writes, s.controlBulkLoad),
		methodOf(frame.RPCQueryBulkLoadStatus, reads, s.queryBulkLoad),
		methodOf(frame.RPCClearBulkLoad, writes, s.clearBulkLoad),
	}
}
