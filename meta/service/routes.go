package service

import (
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
)

// registerTables registers the routing query and the RPCs that manage tables.
//
// Each entry in this file gives the RPC's name, its timeout, whether it writes, its handler, and
// the constructor of its error reply (see method). The rights that an RPC requires are in
// auth.Calls.
func (s *Service) registerTables(mux *rpc.Mux) {
	register(s, mux, method[admin.QueryCfgRequest, admin.QueryCfgResponse]{
		frame.RPCQueryConfig, readTimeout, false, s.queryConfig, s.noConfig})
	register(s, mux, method[admin.ConfigurationCreateAppRequest, admin.ConfigurationCreateAppResponse]{
		frame.RPCCreateApp, createTimeout, true, s.createTable, createFailure})
	register(s, mux, method[admin.ConfigurationDropAppRequest, admin.ConfigurationDropAppResponse]{
		frame.RPCDropApp, writeTimeout, true, s.dropTable, dropReply})
	register(s, mux, method[admin.ConfigurationRecallAppRequest, admin.ConfigurationRecallAppResponse]{
		frame.RPCRecallApp, createTimeout, true, s.recallTable, recallReply})
	register(s, mux, method[admin.ConfigurationRenameAppRequest, admin.ConfigurationRenameAppResponse]{
		frame.RPCRenameApp, writeTimeout, true, s.renameTable, renameReply})
	register(s, mux, method[admin.ConfigurationListAppsRequest, admin.ConfigurationListAppsResponse]{
		frame.RPCListApps, readTimeout, false, s.listTables, listReply})
	register(s, mux, method[admin.ConfigurationUpdateAppEnvRequest, admin.ConfigurationUpdateAppEnvResponse]{
		frame.RPCUpdateAppEnv, writeTimeout, true, s.updateEnvs, envReply})
	register(s, mux, method[admin.StartAppManualCompactRequest, admin.StartAppManualCompactResponse]{
		frame.RPCStartManualCompact, writeTimeout, true, s.startCompaction, startCompactionReply})
	register(s, mux, method[admin.QueryAppManualCompactRequest, admin.QueryAppManualCompactResponse]{
		frame.RPCQueryManualCompactStatus, readTimeout, false, s.queryCompaction, queryCompactionReply})
	register(s, mux, method[admin.ConfigurationGetMaxReplicaCountRequest, admin.ConfigurationGetMaxReplicaCountResponse]{
		frame.RPCGetMaxReplicaCount, readTimeout, false, s.getReplicaCount, getCountReply})
	register(s, mux, method[admin.ConfigurationSetMaxReplicaCountRequest, admin.ConfigurationSetMaxReplicaCountResponse]{
		frame.RPCSetMaxReplicaCount, writeTimeout, true, s.setReplicaCount, setCountReply})
	register(s, mux, method[admin.ConfigurationGetAtomicIdempotentRequest, admin.ConfigurationGetAtomicIdempotentResponse]{
		frame.RPCGetAtomicIdempotent, readTimeout, false, s.getIdempotent, getIdempotentReply})
	register(s, mux, method[admin.ConfigurationSetAtomicIdempotentRequest, admin.ConfigurationSetAtomicIdempotentResponse]{
		frame.RPCSetAtomicIdempotent, writeTimeout, true, s.setIdempotent, setIdempotentReply})
}

func (s *Service) registerCluster(mux *rpc.Mux) {
	register(s, mux, method[admin.ConfigurationListNodesRequest, admin.ConfigurationListNodesResponse]{
		frame.RPCListNodes, readTimeout, false, s.listNodes, nodesReply})
	register(s, mux, method[admin.ConfigurationClusterInfoRequest, admin.ConfigurationClusterInfoResponse]{
		frame.RPCClusterInfo, readTimeout, false, s.clusterInfo, clusterReply})
	register(s, mux, method[admin.ConfigurationMetaControlRequest, admin.ConfigurationMetaControlResponse]{
		frame.RPCControlMeta, writeTimeout, true, s.controlMeta, levelFailure})
	register(s, mux, method[admin.ConfigurationBalancerRequest, admin.ConfigurationBalancerResponse]{
		frame.RPCProposeBalancer, writeTimeout, true, s.propose, proposeReply})
	register(s, mux, method[admin.DddDiagnoseRequest, admin.DddDiagnoseResponse]{
		frame.RPCDDDDiagnose, readTimeout, false, s.diagnose, diagnoseReply})
	register(s, mux, method[admin.ConfigurationRecoveryRequest, admin.ConfigurationRecoveryResponse]{
		frame.RPCStartRecovery, readTimeout, false, startRecovery, recoveryReply})
}

func (s *Service) registerSplit(mux *rpc.Mux) {
	register(s, mux, method[admin.StartPartitionSplitRequest, admin.StartPartitionSplitResponse]{
		frame.RPCStartPartitionSplit, writeTimeout, true, s.startSplit, startSplitReply})
	register(s, mux, method[admin.ControlSplitRequest, admin.ControlSplitResponse]{
		frame.RPCControlPartitionSplit, writeTimeout, true, s.controlSplit, controlSplitReply})
	register(s, mux, method[admin.QuerySplitRequest, admin.QuerySplitResponse]{
		frame.RPCQueryPartitionSplit, readTimeout, false, s.querySplit, querySplitReply})
}

// registerBackups registers the backup RPCs. Those that access the backup store get the long
// createTimeout, even if they only read.
func (s *Service) registerBackups(mux *rpc.Mux) {
	register(s, mux, method[admin.StartBackupAppRequest, admin.StartBackupAppResponse]{
		frame.RPCStartBackupApp, createTimeout, true, s.startBackup, startBackupReply})
	register(s, mux, method[admin.QueryBackupStatusRequest, admin.QueryBackupStatusResponse]{
		frame.RPCQueryBackupStatus, createTimeout, false, s.queryBackup, queryBackupReply})
	register(s, mux, method[admin.ConfigurationAddBackupPolicyRequest, admin.ConfigurationAddBackupPolicyResponse]{
		frame.RPCAddBackupPolicy, createTimeout, true, s.addPolicy, addPolicyReply})
	register(s, mux, method[admin.ConfigurationQueryBackupPolicyRequest, admin.ConfigurationQueryBackupPolicyResponse]{
		frame.RPCQueryBackupPolicy, createTimeout, false, s.queryPolicies, policiesReply})
	register(s, mux, method[admin.ConfigurationModifyBackupPolicyRequest, admin.ConfigurationModifyBackupPolicyResponse]{
		frame.RPCModifyBackupPolicy, writeTimeout, true, s.modifyPolicy, modifyPolicyReply})
	register(s, mux, method[admin.ConfigurationRestoreRequest, admin.ConfigurationCreateAppResponse]{
		frame.RPCStartRestore, createTimeout, true, s.startRestore, createFailure})
	register(s, mux, method[admin.ConfigurationQueryRestoreRequest, admin.ConfigurationQueryRestoreResponse]{
		frame.RPCQueryRestoreStatus, readTimeout, false, s.queryRestore, queryRestoreReply})
}

func (s *Service) registerDuplications(mux *rpc.Mux) {
	register(s, mux, method[admin.DuplicationAddRequest, admin.DuplicationAddResponse]{
		frame.RPCAddDuplication, writeTimeout, true, s.addDuplication, addDuplicationReply})
	register(s, mux, method[admin.DuplicationQueryRequest, admin.DuplicationQueryResponse]{
		frame.RPCQueryDuplication, readTimeout, false, s.queryDuplication, queryDuplicationReply})
	register(s, mux, method[admin.DuplicationModifyRequest, admin.DuplicationModifyResponse]{
		frame.RPCModifyDuplication, writeTimeout, true, s.modifyDuplication, modifyDuplicationReply})
	register(s, mux, method[admin.DuplicationListRequest, admin.DuplicationListResponse]{
		frame.RPCListDuplication, readTimeout, false, s.listDuplications, listDuplicationsReply})
}

func (s *Service) registerBulkLoads(mux *rpc.Mux) {
	register(s, mux, method[admin.StartBulkLoadRequest, admin.StartBulkLoadResponse]{
		frame.RPCStartBulkLoad, writeTimeout, true, s.startBulkLoad, startBulkLoadReply})
	register(s, mux, method[admin.ControlBulkLoadRequest, admin.ControlBulkLoadResponse]{
		frame.RPCControlBulkLoad, writeTimeout, true, s.controlBulkLoad, controlBulkLoadReply})
	register(s, mux, method[admin.QueryBulkLoadRequest, admin.QueryBulkLoadResponse]{
		frame.RPCQueryBulkLoadStatus, readTimeout, false, s.queryBulkLoad, queryBulkLoadReply})
	register(s, mux, method[admin.ClearBulkLoadStateRequest, admin.ClearBulkLoadStateResponse]{
		frame.RPCClearBulkLoad, writeTimeout, true, s.clearBulkLoad, clearBulkLoadReply})
}
