// Package needs lists the rights that each call, remote command and HTTP path requires.
package needs

import (
	"cmp"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/dryname"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// Scope specifies on which resource a caller needs the rights for an RPC, and which layer checks those rights.
type Scope uint8

// The scopes. The zero value applies to calls that are not listed in Calls, and allows only the cluster's own
// servers.
const (
	ForNodes Scope = iota // calls between servers
	ForAll                // open to everyone; the call reveals and changes nothing
	// rights on the affected table, checked by the layer that resolves its name: the gate or the meta service
	OnTable
	OnCluster // rights on the cluster, checked by the meta service
	OnServer  // rights on the cluster, checked before the call runs
	ByCommand // rights on the cluster that depend on the command; see Command
)

// Need describes the rights that a call requires.
type Need struct {
	Scope Scope
	Want  acl.Rights // with OnTable, 0 means that any right suffices
}

// Calls maps the name of each RPC to the rights that it requires. docs/reference/security.md contains the
// same table.
//
// A call that is missing here has the zero Need, which allows only the cluster's own servers and root.
var Calls = map[string]Need{
	frame.RPCGet:            {OnTable, acl.Read},
	frame.RPCMultiGet:       {OnTable, acl.Read},
	frame.RPCBatchGet:       {OnTable, acl.Read},
	frame.RPCSortkeyCount:   {OnTable, acl.Read},
	frame.RPCTTL:            {OnTable, acl.Read},
	frame.RPCGetScanner:     {OnTable, acl.Read},
	frame.RPCScan:           {OnTable, acl.Read},
	frame.RPCClearScanner:   {OnTable, acl.Read},
	frame.RPCPut:            {OnTable, acl.Write},
	frame.RPCMultiPut:       {OnTable, acl.Write},
	frame.RPCRemove:         {OnTable, acl.Write},
	frame.RPCMultiRemove:    {OnTable, acl.Write},
	frame.RPCIncr:           {OnTable, acl.Read | acl.Write}, // these writes also return stored data
	frame.RPCCheckAndSet:    {OnTable, acl.Read | acl.Write},
	frame.RPCCheckAndMutate: {OnTable, acl.Read | acl.Write},
	frame.RPCDuplicate:      {OnTable, acl.Write},
	frame.RPCArionGet:       {OnTable, acl.Read},
	frame.RPCArionScan:      {OnTable, acl.Read},
	frame.RPCArionTxn:       {OnTable, acl.Read | acl.Write},
	// at most: each hash key requires only the rights for its own operations
	frame.RPCArionTransact:  {OnTable, acl.Read | acl.Write},
	frame.RPCArionOutcome:   {OnTable, acl.Write},
	frame.RPCArionWipe:      {OnTable, acl.Write},
	frame.RPCArionSelect:    {OnTable, acl.Read},
	frame.RPCArionConsumers: {OnTable, acl.Read},
	frame.RPCArionChanges:   {OnTable, acl.Read},
	frame.RPCArionDuplicate: {OnTable, acl.Write},
	frame.RPCArionUpdate:    {OnTable, acl.Write},
	frame.RPCArionRange:     {OnTable, acl.Read},

	frame.RPCQueryConfig: {OnTable, 0},
	frame.RPCArionMetas:  {OnTable, 0}, // any right on any table suffices
	frame.RPCCreateApp:   {OnTable, acl.Create},
	frame.RPCDropApp:     {OnTable, acl.Drop},
	frame.RPCRecallApp:   {OnTable, acl.Create},
	frame.RPCRenameApp:   {OnTable, acl.Create | acl.Drop}, // required on both the old and the new name
	// returns only the tables on which the caller has this right
	frame.RPCListApps:                 {OnTable, acl.List},
	frame.RPCUpdateAppEnv:             {OnTable, acl.Metadata},
	frame.RPCStartManualCompact:       {OnTable, acl.Metadata},
	frame.RPCQueryManualCompactStatus: {OnTable, acl.List},
	frame.RPCGetMaxReplicaCount:       {OnTable, acl.List},
	frame.RPCSetMaxReplicaCount:       {OnTable, acl.Metadata},
	frame.RPCGetAtomicIdempotent:      {OnTable, acl.List},
	frame.RPCSetAtomicIdempotent:      {OnTable, acl.Metadata},
	frame.RPCStartPartitionSplit:      {OnTable, acl.Metadata},
	frame.RPCControlPartitionSplit:    {OnTable, acl.Metadata},
	frame.RPCQueryPartitionSplit:      {OnTable, acl.List},

	frame.RPCListNodes:           {OnCluster, acl.List},
	frame.RPCClusterInfo:         {OnCluster, acl.List},
	frame.RPCDDDDiagnose:         {OnCluster, acl.List},
	frame.RPCControlMeta:         {OnCluster, acl.Control},
	frame.RPCProposeBalancer:     {OnCluster, acl.Control},
	frame.RPCStartRecovery:       {OnCluster, acl.Control},
	frame.RPCStartBackupApp:      {OnCluster, acl.Control | acl.Read},
	frame.RPCQueryBackupStatus:   {OnCluster, acl.Control},
	frame.RPCAddBackupPolicy:     {OnCluster, acl.Control | acl.Read},
	frame.RPCQueryBackupPolicy:   {OnCluster, acl.Control},
	frame.RPCModifyBackupPolicy:  {OnCluster, acl.Control | acl.Read},
	frame.RPCStartRestore:        {OnCluster, acl.Control | acl.Read | acl.Create},
	frame.RPCQueryRestoreStatus:  {OnCluster, acl.Control},
	frame.RPCStartBulkLoad:       {OnCluster, acl.Control | acl.Read | acl.Write},
	frame.RPCControlBulkLoad:     {OnCluster, acl.Control},
	frame.RPCQueryBulkLoadStatus: {OnCluster, acl.Control},
	frame.RPCClearBulkLoad:       {OnCluster, acl.Control},
	frame.RPCAddDuplication:      {OnCluster, acl.Control | acl.Read},
	frame.RPCQueryDuplication:    {OnCluster, acl.Control},
	frame.RPCModifyDuplication:   {OnCluster, acl.Control | acl.Read},
	frame.RPCListDuplication:     {OnCluster, acl.Control},

	frame.RPCNegotiation:        {ForAll, 0},
	frame.RPCArionLogin:         {ForAll, 0},
	frame.RPCCLICall:            {ByCommand, 0},
	frame.RPCQueryDiskInfo:      {OnServer, acl.List},
	frame.RPCQueryReplicaInfo:   {OnServer, acl.List},
	frame.RPCQueryAppInfo:       {OnServer, acl.List},
	frame.RPCDetectHotkey:       {OnServer, acl.Control}, // the reply reveals keys
	frame.RPCReplicaDiskMigrate: {OnServer, acl.Control},
	frame.RPCAddNewDisk:         {OnServer, acl.Control},
	frame.RPCArionStatus:        {OnServer, acl.List},

	frame.RPCArionStopped:      {ForNodes, 0},
	frame.RPCArionSync:         {ForNodes, 0},
	frame.RPCArionPoke:         {ForNodes, 0},
	frame.RPCArionChangeMember: {ForNodes, 0},
	frame.RPCArionHoldings:     {ForNodes, 0},
	frame.RPCArionMetaList:     {ForNodes, 0},
	frame.RPCArionMetaLife:     {ForNodes, 0},
	frame.RPCArionClock:        {ForNodes, 0},
	frame.RPCArionBackup:       {ForNodes, 0},
	frame.RPCArionReadCursor:   {ForNodes, 0},
	frame.RPCArionFindCursor:   {ForNodes, 0},
	frame.RPCArionKeepCursors:  {ForNodes, 0},
	frame.RPCArionForward:      {ForNodes, 0},
}

// Of returns the rights that a call, or its dry run, requires.
func Of(name string) Need { return Calls[strings.TrimSuffix(name, dryname.CallSuffix)] }

// commands lists the per-server remote commands that require something other than the default, which is
// Control on the cluster. The meta leader's commands are declared with their rights in ops/metacmd.
var commands = map[string]acl.Rights{
	"help": acl.List, "server-info": acl.List, "server-stat": acl.List, "config-dump": acl.List,
	"perf-counters": acl.List, "perf-counters-by-substr": acl.List, "perf-counters-by-prefix": acl.List, "perf-counters-by-postfix": acl.List,
	"replica.query-compact": acl.List, "replica.query-app-envs": acl.List, "replica.rates": acl.List, "replica.duplications": acl.List, "replica.clock": acl.List,
	"replica.heat": acl.List, "replica.history": acl.List, "replica.history-copy": acl.List,
	"replica.compactions-waiting": acl.List, "replica.jobs": acl.List, "replica.index-use": acl.List,
	"background-tasks": acl.List,
	// A bulk load can read any directory that is accessible to the servers, and write to any table.
	"replica.ingest": acl.Control | acl.Read | acl.Write, "replica.bulk-loads": acl.List,
}

// Command returns the rights on the cluster that a remote command requires. The result depends only on the
// command's name, so a command that requires only List must not change anything, whatever its arguments.
func Command(name string) acl.Rights { return cmp.Or(commands[name], acl.Control) }

// Path returns the rights on the cluster that an HTTP path requires, or 0 if it requires none.
func Path(path string) acl.Rights {
	switch {
	case path == "/healthz" || path == "/readyz":
		return 0 // load balancers do not authenticate
	case path == "/" || ConsolePath(path):
		return 0 // the console does its own authorisation
	case strings.HasPrefix(path, "/debug/"), changes[path]:
		return acl.Control
	}
	return acl.List
}

// ConsolePath reports whether a path belongs to the web console, either as a page or as an API call.
func ConsolePath(path string) bool {
	return strings.HasPrefix(path, "/console/") || strings.HasPrefix(path, "/api/v1/")
}

// changes is the set of HTTP paths that modify state.
var changes = map[string]bool{"/updateConfig": true, "/meta/app/start_compaction": true, "/meta/app/usage_scenario": true}
