// Package needs lists the rights that each call, remote command and HTTP path requires.
package needs

import (
	"cmp"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// Scope says what the rights of a call must be held on, and which layer checks them.
type Scope uint8

// The scopes. The zero one is for what is not in the table: nobody but nodes.
const (
	ForNodes  Scope = iota // calls between servers
	ForAll                 // says nothing, and changes nothing
	OnTable                // on the table concerned, asked by who knows its name: the gate, or the meta service
	OnCluster              // asked by the meta service
	OnServer               // on the cluster, asked before the call runs
	ByCommand              // on the cluster, see Command
)

// Need is what a call needs.
type Need struct {
	Scope Scope
	Want  acl.Rights // 0 on a table: any right
}

// Calls is what every framed call needs. docs/reference/security.md shows the same table.
//
// A call that is missing here has the zero Need, which admits only the cluster's own servers and
// root.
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
	frame.RPCIncr:           {OnTable, acl.Read | acl.Write}, // these answer what is there
	frame.RPCCheckAndSet:    {OnTable, acl.Read | acl.Write},
	frame.RPCCheckAndMutate: {OnTable, acl.Read | acl.Write},
	frame.RPCDuplicate:      {OnTable, acl.Write},
	frame.RPCArionGet:       {OnTable, acl.Read},
	frame.RPCArionScan:      {OnTable, acl.Read},
	frame.RPCArionTxn:       {OnTable, acl.Read | acl.Write},
	frame.RPCArionTransact:  {OnTable, acl.Read | acl.Write}, // at most: each hash key needs only what is done with it
	frame.RPCArionOutcome:   {OnTable, acl.Write},
	frame.RPCArionWipe:      {OnTable, acl.Write},
	frame.RPCArionSelect:    {OnTable, acl.Read},
	frame.RPCArionConsumers: {OnTable, acl.Read},
	frame.RPCArionChanges:   {OnTable, acl.Read},
	frame.RPCArionDuplicate: {OnTable, acl.Write},
	frame.RPCArionUpdate:    {OnTable, acl.Write},
	frame.RPCArionRange:     {OnTable, acl.Read},

	frame.RPCQueryConfig:              {OnTable, 0},
	frame.RPCArionMetas:               {OnTable, 0}, // on whichever table
	frame.RPCCreateApp:                {OnTable, acl.Create},
	frame.RPCDropApp:                  {OnTable, acl.Drop},
	frame.RPCRecallApp:                {OnTable, acl.Create},
	frame.RPCRenameApp:                {OnTable, acl.Create | acl.Drop}, // on both names
	frame.RPCListApps:                 {OnTable, acl.List},              // shows those on which one has it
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
	frame.RPCDetectHotkey:       {OnServer, acl.Control}, // shows keys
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

// commands lists the remote commands of single servers that require something other than the default,
// Control on the cluster. The commands of the meta leader are declared with their rights in ops/metacmd.
var commands = map[string]acl.Rights{
	"help": acl.List, "server-info": acl.List, "server-stat": acl.List, "config-dump": acl.List,
	"perf-counters": acl.List, "perf-counters-by-substr": acl.List, "perf-counters-by-prefix": acl.List, "perf-counters-by-postfix": acl.List,
	"replica.query-compact": acl.List, "replica.query-app-envs": acl.List, "replica.rates": acl.List, "replica.duplications": acl.List, "replica.clock": acl.List,
	"replica.heat": acl.List, "replica.history": acl.List, "replica.history-copy": acl.List,
	"replica.compactions-waiting": acl.List, "replica.jobs": acl.List, "replica.index-use": acl.List,
	"background-tasks": acl.List,
	// A load reads any folder that the servers see, and writes any table.
	"replica.ingest": acl.Control | acl.Read | acl.Write, "replica.bulk-loads": acl.List,
}

// Command is the right on the cluster that a remote command needs. It goes by the name alone, so
// a command that needs only List must change nothing, whatever its arguments.
func Command(name string) acl.Rights { return cmp.Or(commands[name], acl.Control) }

// Path is the right on the cluster that an HTTP path needs; 0: none.
func Path(path string) acl.Rights {
	switch {
	case path == "/healthz" || path == "/readyz":
		return 0 // load balancers have no name
	case path == "/" || ConsolePath(path):
		return 0 // the console asks by itself
	case strings.HasPrefix(path, "/debug/"), changes[path]:
		return acl.Control
	}
	return acl.List
}

// ConsolePath reports whether a path is a page of the web console or one of its calls.
func ConsolePath(path string) bool {
	return strings.HasPrefix(path, "/console/") || strings.HasPrefix(path, "/api/v1/")
}

// changes are the paths that change something.
var changes = map[string]bool{"/updateConfig": true, "/meta/app/start_compaction": true, "/meta/app/usage_scenario": true}
