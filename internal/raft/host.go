package raft

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/fnv"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/raft/wal"
)

// Options of a Host. All that do not say otherwise are needed.
type Options struct {
	// Dir is the raft directory; it belongs to this host alone.
	Dir string
	// Cluster is the cluster's name: hosts of another one are not talked to.
	Cluster string
	// NodeID names this host in memberships. 0 = it is named by Address.
	NodeID int64
	// Address is where peers reach this host; Listen is where it listens, empty
	// = Address.
	Address, Listen string

	// Tick is raft's unit of time, and the counts are in ticks. A leader silent for one to two times ElectionTicks is replaced.
	Tick                          time.Duration
	ElectionTicks, HeartbeatTicks int
	// Sleep lets idle groups go without ticks and heartbeats. Requests to the NodeHost then
	// need timeouts of half a second at least, and may end a second or two late.
	Sleep bool
	// Workers is the number of goroutines that step the groups and write the log,
	// which they share.
	Workers int
	// SyncInterval, if not 0, acknowledges entries before they are synced, which
	// happens so often; see wal.Options.
	SyncInterval time.Duration
	// MaxInMemLogBytes bounds the entries of one replica that are not applied
	// yet. Beyond, proposals are refused.
	MaxInMemLogBytes uint64

	// Accept ends TLS for peers; nil: none may begin with it. Dial begins it; nil: plain.
	Accept, Dial *tls.Config
	// PlainToo takes plain connections beside those with TLS, while a cluster moves over.
	PlainToo bool

	Log        *logrus.Entry
	Registerer prometheus.Registerer // may be nil
	Nodes      *admission.Nodes      // some connections are kept for them; may be nil

	// Env supplies the network and the clock; the zero value is the real machine.
	Env env.Env
	// Fault is for tests.
	Fault Fault
	files config.IFS // for tests; nil = the disk
}

const (
	// maxQueueBytes bounds the entries waiting to be sent on one connection, and
	// those received and not yet handled by one replica. What does not fit is
	// dropped and sent again.
	maxQueueBytes = 64 << 20
	// leaseMarginTicks: a lease ends this much before an election timeout. A
	// follower may count its timeout two ticks short, one is for the drift.
	leaseMarginTicks = 3
	// holdMarginTicks: promises to a leader outlast its lease by one tick.
	holdMarginTicks = 2
	minElectionTick = leaseMarginTicks + 1
	// idleElections is how many election timeouts without work a group stays awake. Waking
	// costs nothing; this only spares groups that are used now and then both kinds of upkeep.
	idleElections = 4
	// slowTick is the longest that dragonboat's own tick becomes for the sake of sleep.
	slowTick = 500 * time.Millisecond
	// closeWait bounds Close; dragonboat may wait for a stuck state machine.
	closeWait = 20 * time.Second
)

// Worker counts of dragonboat. Its defaults are for machines with dozens of
// cores: 16 appliers, 48 snapshot workers. A group goes to the applier of its number
// modulo their count, which must be odd: the first shards of all tables end in the same bits.
const (
	commitWorkers   = 1 // unused: commits are not notified
	applyWorkers    = 7 // a blocked apply holds up every seventh shard
	snapshotWorkers = 8 // also the limit of snapshots streamed at once
	closeWorkers    = 4
)

// Host is one dragonboat NodeHost.
//
// It is safe for concurrent use. Three durations derive from Options.ElectionTicks, and lease reads
// depend on their order:
//
//	ElectionTicks - 3  a leader's lease (Lease)
//	ElectionTicks - 2  a follower withholds its vote after an acknowledgement (guard)
//	ElectionTicks      the shortest election timeout
type Host struct {
	o         Options
	log       *logrus.Entry
	book      *AddressBook
	hub       *hub
	guard     *guard
	validator *validator
	sleepers  *sleepers
	// refusals are noted in one place, whoever refuses.
	refusals *refusals
	failed   failed
	syncs    syncs
	delays   *delays
	nh       *dragonboat.NodeHost
	wal      atomic.Pointer[wal.Store] // nil until dragonboat has opened it
	self     Target
	close    sync.Once
	err      error // of Close

	closing    chan struct{} // ends background
	background sync.WaitGroup

	workers   *workers // set before the first replica starts
	registry  *registry
	transport *transport
}

// Open recovers the log in o.Dir, or creates one, and starts listening. It starts no replica. Call
// obs.InstallRaftLogger before. A log that is corrupt, or missing from a directory that was used
// before, gives wal.ErrDamaged.
//
// The directory is marked as used only at the end, so a first start that crashes can be repeated.
func Open(o Options) (*Host, error) {
	o, err := o.checked()
	if err != nil {
		return nil, err
	}
	if err := checkWorkingDir(); err != nil {
		return nil, err
	}
	started, err := prepareDir(o.Dir, o.Workers)
	if err != nil {
		return nil, fmt.Errorf("raft directory: %w", err)
	}
	h := &Host{
		o: o, log: o.Log, hub: newHub(), self: o.self(), delays: newDelays(time.Now),
		closing: make(chan struct{}), sleepers: newSleepers(o.HeartbeatTicks, o.ElectionTicks),
	}
	if h.book, err = OpenAddressBook(o.Dir); err != nil {
		return nil, err
	}
	if err := checkOwner(o.Dir, h.self, h.book); err != nil {
		return nil, err
	}
	if err := h.book.Set(map[Target]string{h.self: o.Address}); err != nil {
		return nil, err
	}
	h.registry = newRegistry(h.book)
	if err := h.start(started); err != nil {
		return nil, err
	}
	if !started {
		if err := writeSettings(o.Dir, settings{Started: true}); err != nil {
			return nil, errors.Join(err, h.Close())
		}
	}
	return h, nil
}

// checked validates the options and returns them with defaults filled in and Dir made absolute.
func (o Options) checked() (Options, error) {
	o.Listen = cmp.Or(o.Listen, o.Address)
	if o.files == nil {
		o.files = filesAt(o.Dir)
	}
	switch {
	case !validAddress(o.Address):
		return o, fmt.Errorf("raft address %q is no host:port", o.Address)
	case !validAddress(o.Listen):
		return o, fmt.Errorf("raft listen address %q is no host:port", o.Listen)
	case o.Tick < time.Millisecond:
		return o, fmt.Errorf("raft tick %v is shorter than 1 ms", o.Tick)
	case o.HeartbeatTicks < 1 || o.Workers < 1 || o.MaxInMemLogBytes == 0:
		return o, fmt.Errorf("raft with %d heartbeat ticks, %d workers and %d bytes of log in memory: none may be 0",
			o.HeartbeatTicks, o.Workers, o.MaxInMemLogBytes)
	case o.ElectionTicks < minElectionTick || o.ElectionTicks <= 2*o.HeartbeatTicks:
		return o, fmt.Errorf("%d election ticks are too few: at least %d, and more than twice the %d heartbeat ticks",
			o.ElectionTicks, minElectionTick, o.HeartbeatTicks)
	}
	dir, err := filepath.Abs(o.Dir)
	o.Dir = dir
	return o, err
}

// idleTicks is after how many ticks without work a leader wants to sleep, 0 = never.
func (o Options) idleTicks() int {
	if !o.Sleep {
		return 0
	}
	return idleElections * o.ElectionTicks
}

// requestTick is dragonboat's own tick. It visits every group, asleep or not, and is
// left with the timeouts of requests; the ticks of raft come from pacer.
func (o Options) requestTick() time.Duration {
	if !o.Sleep {
		return o.Tick
	}
	return min(slowTick, time.Duration(o.ElectionTicks)*o.Tick)
}

func (o Options) self() Target {
	if o.NodeID != 0 {
		return NodeTarget(o.NodeID)
	}
	return AddressTarget(o.Address)
}

// deploymentID separates clusters on the wire and in the directory. 0 would mean
// none.
func (o Options) deploymentID() uint64 {
	f := fnv.New64a()
	f.Write([]byte(o.Cluster))
	return f.Sum64() | 1
}

// start creates the NodeHost, which opens the log and starts the transport through the factories in
// nodeHostConfig. Ticks and messages can therefore arrive before it returns. They find no replica
// at the validator and none among the sleepers.
func (h *Host) start(started bool) (err error) {
	m := newMetrics(h.o.Registerer)
	hold := time.Duration(h.o.ElectionTicks-holdMarginTicks) * h.o.Tick
	h.guard = newGuard(hold, h.o.Env.Now)
	h.guard.short.end = h.LogEnd
	h.validator = newValidator()
	h.validator.end = h.LogEnd
	h.refusals = newRefusals(m.refused, h.log)
	t := &transport{
		env: h.o.Env, listen: h.o.Listen, deployment: h.o.deploymentID(), guard: h.guard, validator: h.validator, refusals: h.refusals,
		fault: h.o.Fault, metrics: m, log: h.log,
		tlsIn: h.o.Accept, tlsOut: h.o.Dial, plain: h.o.Accept == nil || h.o.PlainToo,
		tick: h.o.Tick, registry: h.registry, sleepers: h.sleepers, healthy: h.healthy, portLimits: newPortLimits(h.o.Nodes),
	}
	h.transport = t
	defer func() { // dragonboat panics on what it cannot read
		if r := recover(); r != nil {
			err = fmt.Errorf("raft log in %s: dragonboat gave up: %v", h.o.Dir, r)
		}
	}()
	nh, err := dragonboat.NewNodeHost(h.nodeHostConfig(started, t, m))
	if err == nil && nh == nil { // it swallows its own panics
		err = errors.New("dragonboat gave up, its last log line says why")
	}
	if err != nil {
		return fmt.Errorf("raft log in %s: %w", h.o.Dir, err)
	}
	h.nh, h.workers = nh, workersOf(nh)
	registerLog(h.o.Registerer, h.wal.Load(), h.delays)
	h.background.Go(h.watchLog)
	return nil
}

func (h *Host) nodeHostConfig(started bool, t *transport, m *metrics) config.NodeHostConfig {
	logOptions := wal.Options{MustExist: started, SyncInterval: h.o.SyncInterval, OnSync: m.synced, Log: h.log}
	return config.NodeHostConfig{
		DeploymentID:        h.o.deploymentID(),
		NodeHostID:          string(h.self),
		NodeHostDir:         h.o.Dir,
		RTTMillisecond:      uint64(h.o.requestTick().Milliseconds()),
		RaftAddress:         h.o.Address,
		ListenAddress:       h.o.Listen,
		RaftEventListener:   h.hub,
		SystemEventListener: h.hub,
		MaxSendQueueSize:    maxQueueBytes,
		MaxReceiveQueueSize: maxQueueBytes,
		Expert: config.ExpertConfig{
			LogDB:        config.LogDBConfig{Shards: 1}, // recorded by dragonboat, and must not change
			LogDBFactory: logFactory{logOptions, &h.wal, h.delays, func(worker uint64) { h.workers.stepped(worker) }},
			Engine: config.EngineConfig{
				ExecShards: uint64(h.o.Workers), CommitShards: commitWorkers, ApplyShards: applyWorkers,
				SnapshotShards: snapshotWorkers, CloseShards: closeWorkers,
			},
			FS:                  syncingFS{snapshotFS{h.o.files, h.log, &h.failed}, &h.syncs},
			TransportFactory:    transportFactory{t},
			NodeRegistryFactory: h.registry,
		},
	}
}

// NodeHost returns dragonboat's side, for what this package does not wrap.
func (h *Host) NodeHost() *dragonboat.NodeHost { return h.nh }

// Self is the target of this host.
func (h *Host) Self() Target { return h.self }

// Address is where peers reach this host.
func (h *Host) Address() string { return h.o.Address }

// Tick is raft's unit of time.
func (h *Host) Tick() time.Duration { return h.o.Tick }

// ElectionTimeout is how long followers of a silent leader wait at least.
func (h *Host) ElectionTimeout() time.Duration {
	return time.Duration(h.o.ElectionTicks) * h.o.Tick
}

// Lease is how long a successful ReadIndex proves that there is no other leader. It counts from the
// moment at which the ReadIndex was requested, since followers may have made their promise at any
// time after that. See guard.
func (h *Host) Lease() time.Duration {
	return time.Duration(h.o.ElectionTicks-leaseMarginTicks) * h.o.Tick
}

// Env is the environment of this host. Leases must be measured by its clock.
func (h *Host) Env() env.Env { return h.o.Env }

// Silence returns how long ago a member answered a heartbeat or pulse of this host, and
// whether it said that it can write. It tells something only while this host leads
// the shard.
func (h *Host) Silence(shardID, replicaID uint64) (_ time.Duration, fit bool) {
	silence, fit := h.guard.silence(shardID, replicaID)
	// Rounded up, so that of a beat and an answer within one tick the answer counts.
	if ticks, ok := h.sleepers.silence(shardID, replicaID); ok && time.Duration(ticks+1)*h.o.Tick < silence {
		return time.Duration(ticks) * h.o.Tick, true // a host that cannot write sends no pulses
	}
	return silence, fit
}

// SetCluster tells the random number of the cluster that this host belongs to. From
// then on hosts of another one are refused, also if it has the same name.
func (h *Host) SetCluster(id int64) { h.transport.cluster.Store(uint64(id)) }

// SetUnfit marks this host as unable to write, or clears the mark. Replicas on an unfit host take
// over leadership only if no other does for a while. Existing leaders are not affected; their owner
// has to transfer leadership.
func (h *Host) SetUnfit(on bool) { h.guard.unfit.Store(on) }

// Unfit reports what SetUnfit was told.
func (h *Host) Unfit() bool { return h.guard.unfit.Load() }

// SetGroupUnfit is SetUnfit for this host's replica of one group.
func (h *Host) SetGroupUnfit(shardID uint64, on bool) {
	if on {
		h.guard.unfitGroups.Store(shardID, nil)
	} else {
		h.guard.unfitGroups.Delete(shardID)
	}
}

// GroupUnfit reports whether the host, or its replica of a group, is marked as unable to write.
func (h *Host) GroupUnfit(shardID uint64) bool { return h.guard.isUnfit(shardID) }

// healthy reports whether this host may send pulses on behalf of its sleeping replicas. It may not
// if the log or the step workers are stalled, since the replicas could not send heartbeats either.
// Nor may an unfit host, since only real heartbeat responses carry that flag.
func (h *Host) healthy() bool {
	return !h.Unfit() && h.delays.pending() < time.Duration(h.o.HeartbeatTicks)*h.o.Tick && h.delays.pause() < 3*h.o.requestTick()
}

// Asleep is the number of replicas here that sleep.
func (h *Host) Asleep() int { return h.sleepers.count() }

// SetAddresses records where nodes listen for raft, by node id.
func (h *Host) SetAddresses(byNode map[int64]string) error {
	addrs := make(map[Target]string, len(byNode))
	for id, a := range byNode {
		if t := NodeTarget(id); t != h.self {
			addrs[t] = a
		}
	}
	return h.book.Set(addrs)
}

// Targets translates members written as "n<hex node id>" or "host:port" for
// dragonboat. Literal addresses are entered into the address book.
func (h *Host) Targets(members map[uint64]string) (map[uint64]string, error) {
	targets := make(map[uint64]string, len(members))
	literal := map[Target]string{}
	for id, m := range members {
		t, err := ParseTarget(m)
		if err != nil {
			return nil, err
		}
		targets[id] = string(t)
		if t == AddressTarget(m) {
			literal[t] = m
		}
	}
	return targets, h.book.Set(literal)
}

// WithholdVotes keeps this host from taking part in elections until it is let go of.
// Its replicas follow a leader meanwhile.
func (h *Host) WithholdVotes(on bool) { h.guard.withheld.Store(on) }

// Subscribe sets the receiver of a replica's events, before it is started.
func (h *Host) Subscribe(shardID, replicaID uint64, e Events) { h.hub.set(shardID, replicaID, e) }

// Unsubscribe ends the events of a replica. One call may still be running.
func (h *Host) Unsubscribe(shardID, replicaID uint64) { h.hub.drop(shardID, replicaID) }

// HasReplica reports whether the raft log holds this replica.
func (h *Host) HasReplica(shardID, replicaID uint64) bool {
	return h.nh.HasNodeInfo(shardID, replicaID)
}

// LogEnd is the index of the last entry in the log of a replica. Not known if the log
// holds nothing of the replica.
func (h *Host) LogEnd(shardID, replicaID uint64) (index uint64, known bool) {
	return h.wal.Load().LastIndex(shardID, replicaID)
}

// LogPosition returns the durable position of the log, counted in bytes since its creation. It
// decreases only if the directory is replaced by an older copy.
func (h *Host) LogPosition() uint64 { return h.wal.Load().Durable() }

// shrunkFile is an upper bound on the size of a snapshot file after dragonboat has shrunk it, which
// it does once an on-disk state machine has restored from it.
const shrunkFile = snapshotHeaderLen + 100

// DataNeeded returns the lowest applied index that a replica's on-disk state machine must have for
// the replica to start, or 0 if there is no such bound. Neither the log nor a snapshot file can
// supply what is missing below it, and dragonboat would panic.
func (h *Host) DataNeeded(shardID, replicaID uint64) uint64 {
	ss, err := h.wal.Load().GetSnapshot(shardID, replicaID)
	if err != nil || raftpb.IsEmptySnapshot(ss) {
		return 0
	}
	if file, err := h.o.files.Stat(ss.Filepath); !ss.Dummy && (err != nil || file.Size() > shrunkFile) {
		return 0 // a snapshot that has arrived and not been taken
	}
	return ss.OnDiskIndex
}

// LogShort tells that a leader counts on entries which the log of a local replica
// has lost, and does not send them again. The replica should be replaced.
func (h *Host) LogShort(shardID, replicaID uint64) bool {
	return h.guard.short.stuck(shardID, replicaID)
}

// SyncLog returns once all applied entries are durable in the log. A state machine must not become
// durable ahead of the log, or a power failure would leave it with entries that the log lacks.
// Without a SyncInterval there is nothing to do.
func (h *Host) SyncLog() {
	if h.o.SyncInterval != 0 {
		_ = h.wal.Load().Sync() // the log has failed then, and the process stops
	}
}

// Close stops all replicas and the host. It is idempotent and returns after at
// most closeWait; replicas should have been closed before.
func (h *Host) Close() error {
	h.close.Do(func() { h.err = h.stop() })
	return h.err
}

// stop ends our own goroutines first, since campaigns deliver messages to dragonboat. If it
// times out, dragonboat is still closing in the background and may hold the directory's lock.
func (h *Host) stop() error {
	late := time.After(closeWait)
	close(h.closing)
	h.background.Wait()
	done := make(chan error, 1)
	go func() {
		defer func() {
			if r := recover(); r != nil {
				done <- fmt.Errorf("close raft: %v", r)
			}
		}()
		h.nh.Close()
		done <- nil
	}()
	select {
	case err := <-done:
		return err
	case <-late:
		return fmt.Errorf("close raft: not finished after %v", closeWait)
	}
}
