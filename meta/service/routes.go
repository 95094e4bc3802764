package service

import (
	"context"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
)

func (s *Service) registerTables(mux *rpc.Mux) {
	register(s, mux, call[admin.QueryCfgRequest, admin.QueryCfgResponse]{
		frame.RPCQueryConfig, readTimeout, false, s.queryConfig, s.noConfig})
	register(s, mux, call[admin.ConfigurationCreateAppRequest, admin.ConfigurationCreateAppResponse]{
		frame.RPCCreateApp, createTimeout, true, s.createTable, createFailure})
	register(s, mux, call[admin.ConfigurationDropAppRequest, admin.ConfigurationDropAppResponse]{
		frame.RPCDropApp, writeTimeout, true, s.dropTable, dropReply})
	register(s, mux, call[admin.ConfigurationRecallAppRequest, admin.ConfigurationRecallAppResponse]{
		frame.RPCRecallApp, createTimeout, true, s.recallTable, recallReply})
	register(s, mux, call[admin.ConfigurationRenameAppRequest, admin.ConfigurationRenameAppResponse]{
		frame.RPCRenameApp, writeTimeout, true, s.renameTable, renameReply})
	register(s, mux, call[admin.ConfigurationListAppsRequest, admin.ConfigurationListAppsResponse]{
		frame.RPCListApps, readTimeout, false, s.listTables, listReply})
	register(s, mux, call[admin.ConfigurationUpdateAppEnvRequest, admin.ConfigurationUpdateAppEnvResponse]{
		frame.RPCUpdateAppEnv, writeTimeout, true, s.updateEnvs, envReply})
	register(s, mux, call[admin.StartAppManualCompactRequest, admin.StartAppManualCompactResponse]{
		frame.RPCStartManualCompact, writeTimeout, true, s.startCompaction, startCompactionReply})
	register(s, mux, call[admin.QueryAppManualCompactRequest, admin.QueryAppManualCompactResponse]{
		frame.RPCQueryManualCompactStatus, readTimeout, false, s.queryCompaction, queryCompactionReply})
	register(s, mux, call[admin.ConfigurationGetMaxReplicaCountRequest, admin.ConfigurationGetMaxReplicaCountResponse]{
		frame.RPCGetMaxReplicaCount, readTimeout, false, s.getReplicaCount, getCountReply})
	register(s, mux, call[admin.ConfigurationSetMaxReplicaCountRequest, admin.ConfigurationSetMaxReplicaCountResponse]{
		frame.RPCSetMaxReplicaCount, writeTimeout, true, s.setReplicaCount, setCountReply})
	register(s, mux, call[admin.ConfigurationGetAtomicIdempotentRequest, admin.ConfigurationGetAtomicIdempotentResponse]{
		frame.RPCGetAtomicIdempotent, readTimeout, false, s.getIdempotent, getIdempotentReply})
	register(s, mux, call[admin.ConfigurationSetAtomicIdempotentRequest, admin.ConfigurationSetAtomicIdempotentResponse]{
		frame.RPCSetAtomicIdempotent, writeTimeout, true, s.setIdempotent, setIdempotentReply})
}

func (s *Service) registerCluster(mux *rpc.Mux) {
	register(s, mux, call[admin.ConfigurationListNodesRequest, admin.ConfigurationListNodesResponse]{
		frame.RPCListNodes, readTimeout, false, s.listNodes, nodesReply})
	register(s, mux, call[admin.ConfigurationClusterInfoRequest, admin.ConfigurationClusterInfoResponse]{
		frame.RPCClusterInfo, readTimeout, false, s.clusterInfo, clusterReply})
	register(s, mux, call[admin.ConfigurationMetaControlRequest, admin.ConfigurationMetaControlResponse]{
		frame.RPCControlMeta, writeTimeout, true, s.controlMeta, levelFailure})
	register(s, mux, call[admin.ConfigurationBalancerRequest, admin.ConfigurationBalancerResponse]{
		frame.RPCProposeBalancer, writeTimeout, true, s.propose, proposeReply})
	register(s, mux, call[admin.DddDiagnoseRequest, admin.DddDiagnoseResponse]{
		frame.RPCDDDDiagnose, readTimeout, false, s.diagnose, diagnoseReply})
}

func (s *Service) registerSplit(mux *rpc.Mux) {
	register(s, mux, call[admin.StartPartitionSplitRequest, admin.StartPartitionSplitResponse]{
		frame.RPCStartPartitionSplit, writeTimeout, true, s.startSplit, startSplitReply})
	register(s, mux, call[admin.ControlSplitRequest, admin.ControlSplitResponse]{
		frame.RPCControlPartitionSplit, writeTimeout, true, s.controlSplit, controlSplitReply})
	register(s, mux, call[admin.QuerySplitRequest, admin.QuerySplitResponse]{
		frame.RPCQueryPartitionSplit, readTimeout, false, s.querySplit, querySplitReply})
}

func (s *Service) registerBackups(mux *rpc.Mux) {
	register(s, mux, call[admin.StartBackupAppRequest, admin.StartBackupAppResponse]{
		frame.RPCStartBackupApp, createTimeout, true, s.startBackup, startBackupReply})
	register(s, mux, call[admin.QueryBackupStatusRequest, admin.QueryBackupStatusResponse]{
		frame.RPCQueryBackupStatus, createTimeout, false, s.queryBackup, queryBackupReply})
	register(s, mux, call[admin.ConfigurationAddBackupPolicyRequest, admin.ConfigurationAddBackupPolicyResponse]{
		frame.RPCAddBackupPolicy, createTimeout, true, s.addPolicy, addPolicyReply})
	register(s, mux, call[admin.ConfigurationQueryBackupPolicyRequest, admin.ConfigurationQueryBackupPolicyResponse]{
		frame.RPCQueryBackupPolicy, createTimeout, false, s.queryPolicies, policiesReply})
	register(s, mux, call[admin.ConfigurationModifyBackupPolicyRequest, admin.ConfigurationModifyBackupPolicyResponse]{
		frame.RPCModifyBackupPolicy, writeTimeout, true, s.modifyPolicy, modifyPolicyReply})
	register(s, mux, call[admin.ConfigurationRestoreRequest, admin.ConfigurationCreateAppResponse]{
		frame.RPCStartRestore, createTimeout, true, s.startRestore, createFailure})
	register(s, mux, call[admin.ConfigurationQueryRestoreRequest, admin.ConfigurationQueryRestoreResponse]{
		frame.RPCQueryRestoreStatus, readTimeout, false, s.queryRestore, queryRestoreReply})
}

func (s *Service) registerDuplications(mux *rpc.Mux) {
	register(s, mux, call[admin.DuplicationAddRequest, admin.DuplicationAddResponse]{
		frame.RPCAddDuplication, writeTimeout, true, s.addDuplication, addDuplicationReply})
	register(s, mux, call[admin.DuplicationQueryRequest, admin.DuplicationQueryResponse]{
		frame.RPCQueryDuplication, readTimeout, false, s.queryDuplication, queryDuplicationReply})
	register(s, mux, call[admin.DuplicationModifyRequest, admin.DuplicationModifyResponse]{
		frame.RPCModifyDuplication, writeTimeout, true, s.modifyDuplication, modifyDuplicationReply})
	register(s, mux, call[admin.DuplicationListRequest, admin.DuplicationListResponse]{
		frame.RPCListDuplication, readTimeout, false, s.listDuplications, listDuplicationsReply})
}

func (s *Service) registerBulkLoads(mux *rpc.Mux) {
	register(s, mux, call[admin.StartBulkLoadRequest, admin.StartBulkLoadResponse]{
		frame.RPCStartBulkLoad, writeTimeout, true, s.startBulkLoad, startBulkLoadReply})
	register(s, mux, call[admin.ControlBulkLoadRequest, admin.ControlBulkLoadResponse]{
		frame.RPCControlBulkLoad, writeTimeout, true, s.controlBulkLoad, controlBulkLoadReply})
	register(s, mux, call[admin.QueryBulkLoadRequest, admin.QueryBulkLoadResponse]{
		frame.RPCQueryBulkLoadStatus, readTimeout, false, s.queryBulkLoad, queryBulkLoadReply})
	register(s, mux, call[admin.ClearBulkLoadStateRequest, admin.ClearBulkLoadStateResponse]{
		frame.RPCClearBulkLoad, writeTimeout, true, s.clearBulkLoad, clearBulkLoadReply})
}

// absent enters an RPC whose service this build does not have: the answer is the same every time and true on every meta.
func absent[Q, R any, PQ request[Q], PR response[R]](s *Service, mux *rpc.Mux, name string, reply *R) {
	register[Q, R, PQ, PR](s, mux, call[Q, R]{name: name, timeout: readTimeout,
		serve: func(context.Context, *Q) (*R, error) { return reply, nil },
		fail:  func(code.Code, string) *R { return reply }})
}

// registerAbsent enters what Arion has no use for.
func (s *Service) registerAbsent(mux *rpc.Mux) {
	absent[admin.ConfigurationRecoveryRequest](s, mux, frame.RPCStartRecovery,
		&admin.ConfigurationRecoveryResponse{Err: base.ErrorCodeOf(code.ServiceAlreadyRunning), HintMessage: "the cluster is running: there is nothing to recover"})
}
