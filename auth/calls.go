package auth

import (
	"cmp"
	"strings"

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
	Want  Rights // 0 on a table: any right
}

// Calls is what every framed call needs. docs/security.md shows the same table.
//
// A call that is missing here has the zero Need, which admits only the cluster's own servers and
// root.
var Calls = map[string]Need{
	frame.RPCGet:            {OnTable, Read},
	frame.RPCMultiGet:       {OnTable, Read},
	frame.RPCBatchGet:       {OnTable, Read},
	frame.RPCSortkeyCount:   {OnTable, Read},
	frame.RPCTTL:            {OnTable, Read},
	frame.RPCGetScanner:     {OnTable, Read},
	frame.RPCScan:           {OnTable, Read},
	frame.RPCClearScanner:   {OnTable, Read},
	frame.RPCPut:            {OnTable, Write},
	frame.RPCMultiPut:       {OnTable, Write},
	frame.RPCRemove:         {OnTable, Write},
	frame.RPCMultiRemove:    {OnTable, Write},
	frame.RPCIncr:           {OnTable, Read | Write}, // these answer what is there
	frame.RPCCheckAndSet:    {OnTable, Read | Write},
	frame.RPCCheckAndMutate: {OnTable, Read | Write},
	frame.RPCDuplicate:      {OnTable, Write},
	frame.RPCArionGet:       {OnTable, Read},
	frame.RPCArionScan:      {OnTable, Read},
	frame.RPCArionTxn:       {OnTable, Read | Write},
	frame.RPCArionWipe:      {OnTable, Write},
	frame.RPCArionChanges:   {OnTable, Read},
	frame.RPCArionDuplicate: {OnTable, Write},
	frame.RPCArionUpdate:    {OnTable, Write},
	frame.RPCArionRange:     {OnTable, Read},

	frame.RPCQueryConfig:              {OnTable, 0},
	frame.RPCArionMetas:               {OnTable, 0}, // on whichever table
	frame.RPCCreateApp:                {OnTable, Create},
	frame.RPCDropApp:                  {OnTable, Drop},
	frame.RPCRecallApp:                {OnTable, Create},
	frame.RPCRenameApp:                {OnTable, Create | Drop}, // on both names
	frame.RPCListApps:                 {OnTable, List},          // shows those on which one has it
	frame.RPCUpdateAppEnv:             {OnTable, Metadata},
	frame.RPCStartManualCompact:       {OnTable, Metadata},
	frame.RPCQueryManualCompactStatus: {OnTable, List},
	frame.RPCGetMaxReplicaCount:       {OnTable, List},
	frame.RPCSetMaxReplicaCount:       {OnTable, Metadata},
	frame.RPCGetAtomicIdempotent:      {OnTable, List},
	frame.RPCSetAtomicIdempotent:      {OnTable, Metadata},
	frame.RPCStartPartitionSplit:      {OnTable, Metadata},
	frame.RPCControlPartitionSplit:    {OnTable, Metadata},
	frame.RPCQueryPartitionSplit:      {OnTable, List},

	frame.RPCListNodes:           {OnCluster, List},
	frame.RPCClusterInfo:         {OnCluster, List},
	frame.RPCDDDDiagnose:         {OnCluster, List},
	frame.RPCControlMeta:         {OnCluster, Control},
	frame.RPCProposeBalancer:     {OnCluster, Control},
	frame.RPCStartRecovery:       {OnCluster, Control},
	frame.RPCStartBackupApp:      {OnCluster, Control | Read},
	frame.RPCQueryBackupStatus:   {OnCluster, Control},
	frame.RPCAddBackupPolicy:     {OnCluster, Control | Read},
	frame.RPCQueryBackupPolicy:   {OnCluster, Control},
	frame.RPCModifyBackupPolicy:  {OnCluster, Control | Read},
	frame.RPCStartRestore:        {OnCluster, Control | Read | Create},
	frame.RPCQueryRestoreStatus:  {OnCluster, Control},
	frame.RPCStartBulkLoad:       {OnCluster, Control | Read | Write},
	frame.RPCControlBulkLoad:     {OnCluster, Control},
	frame.RPCQueryBulkLoadStatus: {OnCluster, Control},
	frame.RPCClearBulkLoad:       {OnCluster, Control},
	frame.RPCAddDuplication:      {OnCluster, Control | Read},
	frame.RPCQueryDuplication:    {OnCluster, Control},
	frame.RPCModifyDuplication:   {OnCluster, Control | Read},
	frame.RPCListDuplication:     {OnCluster, Control},

	frame.RPCNegotiation:        {ForAll, 0},
	frame.RPCArionLogin:         {ForAll, 0},
	frame.RPCCLICall:            {ByCommand, 0},
	frame.RPCQueryDiskInfo:      {OnServer, List},
	frame.RPCQueryReplicaInfo:   {OnServer, List},
	frame.RPCQueryAppInfo:       {OnServer, List},
	frame.RPCDetectHotkey:       {OnServer, Control}, // shows keys
	frame.RPCReplicaDiskMigrate: {OnServer, Control},
	frame.RPCAddNewDisk:         {OnServer, Control},
	frame.RPCArionStatus:        {OnServer, List},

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

// commands lists the remote commands that require something other than the default, Control on the
// cluster.
var commands = map[string]Rights{
	"help": List, "server-info": List, "server-stat": List, "config-dump": List, "meta.live_percentage": List,
	"perf-counters": List, "perf-counters-by-substr": List, "perf-counters-by-prefix": List, "perf-counters-by-postfix": List,
	"replica.query-compact": List, "replica.query-app-envs": List, "replica.rates": List, "replica.duplications": List, "replica.clock": List,
	"event.list": List, "upgrade.status": List, "console.hides-contents": List, "replica.heat": List,
	"replica.compactions-waiting": List,
	"node.list":                   List, "node.drain-status": List, "node.refused": List, "repair.status": List, "balance.plan": List,
	"meta.list": List, "clock.list": List, "shard.list": List,
	// Backups take records to places that the caller names, and bring them back under other names.
	"backup.create": Control | Read, "backup.restore": Control | Read | Create,
	"backup.plans": List, "backup.restores": List, "backup.unprotected": List, "access.show": Grant, "access.change": Grant,
	"udf.put":      Metadata,
	"backup.users": Grant,
	// A load reads any folder that the servers see, and writes any table.
	"bulk_load.start": Control | Read | Write, "replica.ingest": Control | Read | Write, "bulk_load.list": List, "replica.bulk-loads": List,
}

// Command is the right on the cluster that a remote command needs. It goes by the name alone, so
// a command that needs only List must change nothing, whatever its arguments.
func Command(name string) Rights { return cmp.Or(commands[name], Control) }

// Path is the right on the cluster that an HTTP path needs; 0: none.
func Path(path string) Rights {
	switch {
	case path == "/healthz" || path == "/readyz":
		return 0 // load balancers have no name
	case path == "/" || ConsolePath(path):
		return 0 // the console asks by itself
	case strings.HasPrefix(path, "/debug/"), changes[path]:
		return Control
	}
	return List
}

// ConsolePath reports whether a path is a page of the web console or one of its calls.
func ConsolePath(path string) bool {
	return strings.HasPrefix(path, "/console/") || strings.HasPrefix(path, "/api/v1/")
}

// changes are the paths that change something.
var changes = map[string]bool{"/updateConfig": true, "/meta/app/start_compaction": true, "/meta/app/usage_scenario": true}
