// Package config holds the settings of a server: typed sections, their
// defaults, loading and validation.
//
// Viper stays inside Load; everything else sees the plain struct. A value is
// taken from the first of: overrides (command line flags), the environment
// (ARION_SECTION_KEY), the file, the default.
package config

import (
	"fmt"
	"time"
)

// Config is everything one server process can be told. The same struct serves
// both roles; a role ignores the section of the other, except Meta.Servers,
// which everybody needs.
type Config struct {
	Node     Node     `mapstructure:"node"`
	RPC      RPC      `mapstructure:"rpc"`
	Raft     Raft     `mapstructure:"raft"`
	Gossip   Gossip   `mapstructure:"gossip"`
	TLS      TLS      `mapstructure:"tls"`
	Kerberos Kerberos `mapstructure:"kerberos"`
	Meta     Meta     `mapstructure:"meta"`
	Replica  Replica  `mapstructure:"replica"`
	Backup   Backup   `mapstructure:"backup"`
	Log      Log      `mapstructure:"log"`

	given memoryParts // as they were written, if node.memory has replaced them

	sharers int // see ShareProcess
}

// Node says who this server is and where its data lives.
type Node struct {
	Dir     string `mapstructure:"dir"`     // data directory, created when missing, owned by one process at a time
	Name    string `mapstructure:"name"`    // shown in the log; empty = the rpc address
	Zone    string `mapstructure:"zone"`    // replicas of a shard are spread over zones; empty = a zone of its own
	Cluster string `mapstructure:"cluster"` // servers refuse to join a cluster of another name
	Memory  Size   `mapstructure:"memory"`  // budget of the server, divided by DivideMemory; 0 = what LoadFor derives from the machine

	SlowMonitor bool `mapstructure:"slow_monitor"` // Go's monitor thread wakes at most about once a millisecond
}

// RPC is the port that clients and other servers speak to.
type RPC struct {
	Listen           string `mapstructure:"listen"`              // host:port
	Advertise        string `mapstructure:"advertise"`           // what others are told to dial; empty = Listen
	MaxConns         int    `mapstructure:"max_conns"`           // beyond it an idle connection is closed, or else the new one
	MaxInFlight      int    `mapstructure:"max_in_flight"`       // unanswered requests per connection; beyond, reading pauses
	MaxInFlightBytes Size   `mapstructure:"max_in_flight_bytes"` // requests and unread replies held by the whole process
	ThftHostPorts    bool   `mapstructure:"thft_host_ports"`     // write the optional hp_* fields to THFT peers as well
}

// Raft configures every raft group of the process.
type Raft struct {
	Listen          string        `mapstructure:"listen"`           // empty = derived from the rpc port, see RaftAddress
	Advertise       string        `mapstructure:"advertise"`        // empty = derived
	Tick            time.Duration `mapstructure:"tick"`             // unit of the two counts below
	ElectionTicks   int           `mapstructure:"election_ticks"`   // a leader silent for one to two times this is replaced
	HeartbeatTicks  int           `mapstructure:"heartbeat_ticks"`  // between two of a leader; less than half of the above
	SyncInterval    time.Duration `mapstructure:"sync_interval"`    // of entries on replica servers; 0 = synced before they are acknowledged
	SnapshotEntries int           `mapstructure:"snapshot_entries"` // entries between log truncations
	MaxInMemLog     Size          `mapstructure:"max_in_mem_log"`   // per group; beyond it proposals answer busy
	SnapshotRate    Size          `mapstructure:"snapshot_rate"`    // bytes per second a node sends to catch others up, and as many into backups; 0 = unlimited
}

// Gossip configures the membership protocol among all nodes.
type Gossip struct {
	Listen    string `mapstructure:"listen"`    // empty = derived from the rpc port, see GossipAddress
	Advertise string `mapstructure:"advertise"` // empty = derived
}

// TLS says how this server proves itself, and whether others have to.
type TLS struct {
	Certs string `mapstructure:"certs"` // directory of the node's certificate, see auth/cert; empty = nothing is encrypted or asked
	Mode  string `mapstructure:"mode"`  // accept, send, require or only

	AnonymousPortOffset int `mapstructure:"anonymous_port_offset"` // from the rpc port to that for callers without proof; 0 = they share it

	MinVersion string `mapstructure:"min_version"` // oldest version of TLS that clients may use; empty = TLSVersion12
}

// The values of TLS.MinVersion. Servers always use TLS 1.3 with each other.
const (
	TLSVersion12 = "1.2"
	TLSVersion13 = "1.3"
)

// The values of TLS.Mode are the steps by which a running cluster is secured. Each node may
// be one step ahead of another.
const (
	TLSAccept  = "accept"  // takes both, sends plain; without certificates, it allows a server to be open
	TLSSend    = "send"    // takes both, sends encrypted
	TLSRequire = "require" // takes nothing from nodes that do not prove themselves, and asks everybody for rights
	TLSOnly    = "only"    // as require, and takes nothing plain from clients either
)

// Kerberos lets Pegasus's clients for Java and C++ prove who they are.
type Kerberos struct {
	Keytab string `mapstructure:"keytab"` // file with the keys of the service; empty = clients are told that Kerberos is off
}

// Meta tells where the meta servers are and how they judge nodes.
type Meta struct {
	Servers      []string      `mapstructure:"servers"`       // rpc addresses of all metas, the same order on every node
	SuspectAfter time.Duration `mapstructure:"suspect_after"` // a node silent for this long is listed as not alive
	ReplaceAfter time.Duration `mapstructure:"replace_after"` // its replicas are rebuilt elsewhere after this
	DropReserve  time.Duration `mapstructure:"drop_reserve"`  // a dropped table can be recalled for this long
	Join         bool          `mapstructure:"join"`          // this meta server enters a running group and never forms one

	// TrustOwners lets users without the right control manage the duplications and archives of their tables.
	TrustOwners bool `mapstructure:"trust_owners"`
	// ProtectControls makes it take the right control to weaken a table's audit, denial or throttles.
	ProtectControls bool `mapstructure:"protect_controls"`
}

// Replica configures the role that holds data.
type Replica struct {
	BlockCache      Size   `mapstructure:"block_cache"`      // read caches of blocks and rows, shared by all shards of the node
	WriteBuffer     Size   `mapstructure:"write_buffer"`     // memtables of all shards together
	BackgroundJobs  int    `mapstructure:"background_jobs"`  // RocksDB flush and compaction threads of the node
	ReadConsistency string `mapstructure:"read_consistency"` // lease or read_index
	DiskLowWater    Size   `mapstructure:"disk_low_water"`   // writes are refused while less disk is free

	DataDirs Paths  `mapstructure:"data_dirs"` // directories for replicas, one for each disk; empty = Node.Dir holds them
	LogDir   string `mapstructure:"log_dir"`   // directory for the raft log; empty = Node.Dir

	CompactionRate Size `mapstructure:"compaction_rate"` // bytes per second that all compactions may write; 0 = follows the load
	DirectGets     bool `mapstructure:"direct_gets"`     // gets may read the table files without RocksDB

	// RowCachePercent is the row cache's part of what WriteBuffer leaves of BlockCache; 0 = automatic.
	RowCachePercent int `mapstructure:"row_cache_percent"`
}

// Backup says where backups may go, and how. Meta and replica servers need the same.
type Backup struct {
	Dir     string `mapstructure:"dir"`      // below which file: targets may lie, the same directory for all servers; empty = they are forbidden
	KeyFile string `mapstructure:"key_file"` // 32 random bytes in hex, with which backups are encrypted; empty = they are not
}

// Log configures the process log, which goes to standard error.
type Log struct {
	Level  string `mapstructure:"level"`  // debug, info, warn or error
	Format string `mapstructure:"format"` // text or json
}

// The values of Replica.ReadConsistency.
const (
	ReadLease = "lease"
	ReadIndex = "read_index"
)

// The ports at which servers listen, and tools look for them, unless told otherwise.
const (
	DefaultMetaPort    = 34601
	DefaultReplicaPort = 34801
)

// Default returns the settings of a replica server on loopback. The sample
// files state each value again with its meaning; a test holds them equal.
func Default() *Config {
	return &Config{
		Node: Node{Dir: "data", Cluster: "arion", SlowMonitor: true},
		RPC: RPC{
			Listen:           fmt.Sprint("127.0.0.1:", DefaultReplicaPort),
			MaxConns:         10000,
			MaxInFlight:      1024,
			MaxInFlightBytes: 256 * MB,
		},
		Raft: Raft{
			Tick:            100 * time.Millisecond,
			ElectionTicks:   5,
			HeartbeatTicks:  2,
			SnapshotEntries: 50000,
			MaxInMemLog:     64 * MB,
			SnapshotRate:    64 * MB,
		},
		Meta: Meta{
			Servers:      []string{fmt.Sprint("127.0.0.1:", DefaultMetaPort)},
			SuspectAfter: 5 * time.Second,
			ReplaceAfter: 5 * time.Minute,
			DropReserve:  7 * 24 * time.Hour,
		},
		Replica: Replica{
			BlockCache:      256 * MB,
			WriteBuffer:     64 * MB,
			BackgroundJobs:  2,
			ReadConsistency: ReadLease,
			DiskLowWater:    512 * MB,
			DirectGets:      true,
		},
		TLS: TLS{Mode: TLSRequire, MinVersion: TLSVersion12},
		Log: Log{Level: "info", Format: "text"},
	}
}
