// Package host keeps the replicas of one node: it learns from the meta leader
// which ones it should hold, opens and closes them, and reports what it has.
//
// The node pulls its whole desired state with SYNC, every second and whenever a
// meta server pokes it. Pulling makes every lost message harmless: the next
// round carries everything again.
//
// One goroutine runs these rounds (Host.round):
//  1. It checks the disk and the raft log, and collects a report from each replica.
//  2. It gives the reports to gossip and to the meta leader (metalink.go).
//  3. It saves the answer to disk before acting on it (obeyed.go).
//  4. It starts workers that open, close or discard replicas (slot.go).
//  5. It advances splits (split.go) and tells package upkeep which replicas to work on.
//
// Requests do not wait for any of this. Package gate finds replicas in an immutable routing table
// (route.go), which is replaced whenever a replica or a table changes.
//
// The host is conservative with data. After a start it opens nothing until a meta leader has
// answered. A replica that is merely missing from the assignments is kept. Only one that the
// catalog explicitly declares gone is moved to the trash, and deleted a day later or when the disk
// runs low (package storage).
package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/time/rate"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/machine"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/bulkload"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/restore"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/table"
	"github.com/arionkv/arion/replica/throttle"
	"github.com/arionkv/arion/replica/upkeep"
)

const (
	// syncInterval is how often the node reports and asks while nothing happens.
	syncInterval = time.Second
	// After roundBurst rounds in quick succession, rounds are at least roundGap apart. Each costs the
	// meta leader a round trip to its followers, so a replica that reports changes without end must
	// not be able to start them as fast as the network allows.
	roundBurst = 100
	roundGap   = 20 * time.Millisecond
	// maxOpening bounds replicas opened at once: opening is disk-bound, and a
	// restart with hundreds of shards must not open them one by one either.
	maxOpening = 8
	// maxClosing bounds replicas closed at once when the node stops. It is larger because a leader
	// mostly waits for its successor, and for a whole second if that one is stopping too.
	maxClosing = 128
	// reopenDelay is the pause after a replica failed to open.
	reopenDelay = 5 * time.Second
)

// OpenFunc opens the replica of an assignment with its data in dir. replay is nil unless the table is restored to a
// point in time. Several calls run at once, but never two for the same shard.
type OpenFunc func(a *arion.ReplicaAssignment, dir string, replay shard.Replay, hooks Hooks) (*shard.Shard, error)

// Hooks are the host's values for the shard.Options of the same names.
type Hooks struct{ Changed, Configure func(*shard.Shard) }

// Options of a Host. All fields are needed.
type Options struct {
	Dir      string // of the node
	Endpoint *arion.NodeEndpoint
	Metas    []string // rpc addresses of the meta servers
	Pool     caller
	Open     OpenFunc
	// Clock is the node's clock. Each SYNC compares it with that of the cluster.
	Clock *clock.Clock
	// RemoveLog frees the raft log of a replica that is gone for good.
	RemoveLog func(group, replicaID int64) error
	// LogEnd tells how far the log of a closed replica goes.
	LogEnd func(group, replicaID int64) (shard.LogEnd, error)
	// CommitAll makes the whole log of a closed replica count as committed.
	CommitAll func(group, replicaID int64) error
	Life      Life
	// Members tells who belongs to a raft group, by the log of a replica that lies here.
	Members func(group, replicaID uint64) (raft.Members, error)
	// Cluster is the name of the cluster that the node belongs to.
	Cluster string
	// Learn is told the random number of the cluster, and the endpoints of all nodes,
	// after each change of the catalog.
	Learn func(clusterID int64, nodes []*arion.NodeEndpoint)
	// Publish hands the current reports to gossip.
	Publish func([]*arion.ReplicaReport)
	// Usage and Links measure the processors and the network for each SYNC; nil = not measured.
	Usage func() arion.NodeUsage
	Links func() []*arion.PeerLink
	// Scans holds the open scans of all shards of the node.
	Scans *read.ContextTable
	// Disk is the disk of the raft log. While it is full, all writes are refused.
	Disk *storage.Disk
	// Layout has the disks for replicas; nil = only Dir.
	Layout *disks.Layout
	// Troubles are checked in every round. Each returns a reason why the node should not lead, or
	// nil. SetUnfit is called with true when the first reason appears, and with false when the last
	// has gone.
	Troubles []func() error
	SetUnfit func(bool)
	// Throttles is given the rate limits of the tables. Close leaves it open: the server must
	// release the requests that it holds back before it closes the host.
	Throttles *throttle.Registry
	// Jobs schedules the background work, and Close closes it; nil = one without limits on rates.
	Jobs *jobs.Scheduler
	// The rest is passed on; see upkeep.Options and restore.Restorer.
	Env         env.Env
	Stores      store.Options
	Engines     engine.Opener
	OpenForeign func(dir string) (engine.Foreign, error)
	ReadTable   bulkload.ReadTable
	Log         *logrus.Entry
	// Tasks records how background work fares. It may be nil.
	Tasks *tasks.Board
}

// Host owns the replicas of a node.
//
// Its methods are safe for concurrent use.
type Host struct {
	// Set has the disks for replicas.
	storage.Set
	work     *upkeep.Work
	restorer *restore.Restorer

	level releaseLevel

	o    Options
	log  *logrus.Entry
	link metaLink
	poke chan struct{}
	// unfit is the value last passed to Options.SetUnfit. Only the sync loop uses it.
	unfit      bool
	diskEvents diskEvents

	// serving is replaced as a whole; requests read it without a lock.
	serving atomic.Pointer[serving]
	rules   atomic.Pointer[acl.Rules]
	modules atomic.Pointer[map[string]string]
	audited atomic.Pointer[auditedTables]
	cluster atomic.Int64 // see ClusterID

	// mu guards the fields from slots to lastSplit, and those of every slot. "This life" below
	// means since the process started.
	mu       sync.Mutex
	slots    map[ref]*slot
	tasks    []task  // that wait for openQueue
	demanded []int32 // tables that clients ask for, sorted
	tables   map[int32]*table.Table
	obeyed   arion.CatalogPosition // newest that is on the disk
	version  int64                 // of the desired state applied in this life
	synced   bool                  // a meta leader has answered in this life
	refused  string                // why the last one was not obeyed, or did not want to be; "" = it was
	notice   string                // why the metas give the node nothing yet
	lagging  string                // why they say that its replicas have not caught up since the start
	started  bool                  // the node has been ready in this life
	expelled bool                  // it was because another process has this node's place
	noted    bool                  // that the metas know this life
	copied   int64                 // index of the copy of the catalog that is kept here
	lastSync time.Time
	// silent is set when the metas have not answered for several rounds.
	silent    bool
	failure   error     // of the last SYNC that got no answer
	lastSplit time.Time // when a replica here was last prepared for a split

	openQueue chan struct{} // semaphore of maxOpening
	moves     chan struct{} // wakes runMoves

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup // sync loop and open/close workers
}

// shardID names a shard inside the cluster.
type shardID struct{ table, shard int32 }

func (g shardID) String() string { return fmt.Sprintf("%d.%d", g.table, g.shard) }

// Replica is an open replica together with the newest view of its table.
//
// Holding a Replica does not keep it open. Once the host has closed it, requests are refused.
type Replica struct {
	*shard.Shard
	// Reads answers its reads.
	Reads *read.Reader
	// Load counts its requests, and TableLoad those of all replicas of its table on this node.
	Load      *load.Load
	TableLoad *load.Table
	// Throttle is the account of its table on this node.
	Throttle      *throttle.Table
	id            shardID
	made          key.Slots // that the shard was made with
	recovered     bool      // the shard was formed anew from one replica
	dir           string
	disk, logDisk *storage.Disk
	table         atomic.Pointer[table.Table]
	// handedOver is the slot from which on the metas have seen other shards take over; 0 = none.
	handedOver atomic.Uint32
	upkeep     *upkeep.Replica
	// nodeUnfit and diskUnfit are what the shard was last told about its node and its disk. Only the
	// sync loop uses them.
	nodeUnfit, diskUnfit bool
}

// Clock returns the node's clock.
func (h *Host) Clock() *clock.Clock { return h.o.Clock }

// Name is that of the shard: 2.7, the id of the table and its number.
func (r *Replica) Name() string { return r.id.String() }

// ID returns the id of the table and the number of the shard.
func (r *Replica) ID() (table, shard int32) { return r.id.table, r.id.shard }

// Dir is where its data lies.
func (r *Replica) Dir() string { return r.dir }

// Table returns the newest view of the replica's table, or nil if the host had none when the
// replica was opened and has received none since.
func (r *Replica) Table() *table.Table { return r.table.Load() }

// Leading reports whether the replica leads its shard, as far as it knows.
func (r *Replica) Leading() bool {
	_, _, leads := r.Leader()
	return leads
}

// Open starts the sync loop. It does not wait for a meta server: a node that
// starts first must not fail, it just has nothing to serve yet.
//
// It fails if obeyed.json is unreadable, since the node could then not recognize an outdated
// catalog. A damaged copy of the catalog is only logged, because the metas send a new one.
func Open(o Options) (*Host, error) {
	before, err := ReadObeyed(o.Dir)
	if err != nil {
		return nil, err
	}
	_, copied, err := readCopy(o.Dir)
	if err != nil {
		o.Log.WithError(err).Warn("cannot read the local copy of the catalog")
	}
	if o.Layout == nil {
		o.Layout = disks.Single(o.Dir)
	}
	if o.Jobs == nil {
		o.Jobs = jobs.New(jobs.Options{})
	}
	ctx, cancel := context.WithCancel(context.Background())
	h := &Host{
		o: o, log: o.Log, ctx: ctx, cancel: cancel,
		link:      newMetaLink(o),
		poke:      make(chan struct{}, 1),
		slots:     map[ref]*slot{},
		obeyed:    before.Position,
		copied:    copied,
		tables:    map[int32]*table.Table{},
		openQueue: make(chan struct{}, maxOpening),
		moves:     make(chan struct{}, 1),
		level:     releaseLevel{asked: make(chan struct{})},
	}
	h.serving.Store(&serving{})
	h.cluster.Store(before.Position.ClusterID)
	h.Set = storage.Set{Dir: o.Dir, Layout: o.Layout, LogDisk: o.Disk, RemoveLog: o.RemoveLog, Changed: h.rescan, Active: h.activeOn, Log: o.Log}
	h.TrashTask = o.Tasks.Task(tasks.Trash, "")
	h.OpenDisks(ctx)
	h.restorer = &restore.Restorer{Stores: o.Stores, Engines: o.Engines, OpenForeign: o.OpenForeign, Log: o.Log}
	h.work = upkeep.New(upkeep.Options{
		Jobs: o.Jobs, Env: o.Env, Dir: o.Dir, Now: o.Clock.Now, LogDisk: o.Disk, Engines: o.Engines, Stores: o.Stores, ReadTable: o.ReadTable, Log: o.Log,
		Tasks: o.Tasks,
	})
	if err := errors.Join(h.ForgetUnrecognised(), h.find()); err != nil {
		return nil, err
	}
	if len(h.slots) > 0 {
		o.Learn(before.Position.ClusterID, before.Nodes)
	}
	h.learnPeers(before.Nodes)
	h.wg.Go(h.keepInTouch)
	h.wg.Go(h.run)
	h.wg.Go(h.Watch)
	h.wg.Go(h.runMoves)
	return h, nil
}

// Poke makes the host ask for its desired state now. It never blocks.
func (h *Host) Poke() {
	select {
	case h.poke <- struct{}{}:
	default: // a round is already due
	}
}

// Ready is nil once a meta leader has answered and every replica assigned to the
// node is open, or has failed to: one damaged replica, which the metas replace
// after a while, must not keep the others from being used.
//
// The first time, the replicas must also have caught up with their leaders, so that a rolling restart
// waits for that. Later lags do not count, or a busy cluster would lose its servers from load balancers.
func (h *Host) Ready() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.readyLocked()
}

func (h *Host) readyLocked() error {
	if h.refused != "" {
		return h.refusalLocked()
	}
	if !h.synced {
		return unanswered(h.failure)
	}
	if h.notice != "" {
		return errors.New(h.notice)
	}
	waiting, wanted := 0, 0
	for _, s := range h.slots {
		if s.wanted {
			wanted++
			if s.replica == nil && s.err == nil {
				waiting++
			}
		}
	}
	if waiting > 0 {
		return fmt.Errorf("%d of %d replicas are not open", waiting, wanted)
	}
	if !h.started && h.lagging != "" {
		return errors.New(h.lagging)
	}
	h.started = true
	return nil
}

// Failed returns notes for operators on problems that do not make the node unready: replicas that
// are damaged or do not open, replicas that are neither assigned nor given up, silent meta servers
// and a full disk. With a full disk the node can still be read from.
func (h *Host) Failed() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	failed := h.DiskNotes()
	if h.silent {
		failed = append(failed,
			"the meta servers are not responding: do not restart this server, because it cannot open its replicas without them")
	}
	if h.o.Disk != nil && h.o.Disk.Full() {
		failed = append(failed, fmt.Sprintf("writes are refused: %v; replica.disk_low_water is %v", h.o.Disk.Trouble(), config.Size(h.o.Disk.LowWater())))
	}
	for _, s := range h.slots {
		err := s.err
		switch {
		case s.replica != nil:
			err = s.replica.Damage()
		case !s.wanted && !s.gone && !s.removed && h.synced:
			err = errKept
		}
		if err != nil && (s.wanted || err == errKept) {
			failed = append(failed, fmt.Sprintf("replica %d of %v: %v", s.assignment.ReplicaID, s.id, err))
		}
	}
	slices.Sort(failed)
	return failed
}

// Disk is the watch over the disk of the raft log, which is the node's only one by default.
func (h *Host) Disk() *storage.Disk { return h.o.Disk }

// Tables returns the tables the node has heard of, by id.
func (h *Host) Tables() map[int32]*table.Table {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.tables)
}

// Each calls f for every open replica, in no particular order and without holding a lock. It skips
// dropped tables, whose names may have been reused. r.Table() may be nil.
func (h *Host) Each(f func(tableID, shard int32, r *Replica)) {
	for id, r := range h.serving.Load().replicas {
		if t := r.Table(); t == nil || !t.Dropped {
			f(id.table, id.shard, r)
		}
	}
}

// run is the sync loop. Pokes that arrive during a round are merged into one further round.
func (h *Host) run() {
	rounds := rate.NewLimiter(rate.Every(roundGap), roundBurst)
	for {
		h.round()
		if !wait.Sleep(h.ctx, max(h.rest(), rounds.Reserve().Delay())) {
			return
		}
		select {
		case <-h.ctx.Done():
			return
		case <-time.After(min(syncInterval, h.o.Clock.Pause())):
		case <-h.poke:
		}
	}
}

// rest returns the minimum pause between rounds, which grows with the queued tasks. Every replica
// that opens triggers a round and every round reports all replicas, so without it a start with many
// shards would spend its time reporting.
func (h *Host) rest() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return min(time.Duration(len(h.tasks))*time.Millisecond, syncInterval/4)
}

// round reports, asks, and moves towards the answer.
//
// If the metas do not answer, the round still works towards the last known assignments, so that a
// replica which has failed is reopened.
func (h *Host) round() {
	task := h.o.Tasks.Task(tasks.Sync, "")
	h.MeasureDisks()
	h.watchDisks()
	h.judge()
	h.judgeReplicas()
	reports := h.Reports()
	h.o.Publish(slices.DeleteFunc(slices.Clone(reports), func(r *arion.ReplicaReport) bool { return r.State == arion.ReplicaState_KEPT }))
	resp, err := h.link.sync(h.ctx, h.request(reports))
	if err == nil {
		h.diskEvents.pending = nil
		err = h.obey(resp)
	}
	task.Report(err)
	h.level.endWait()
	if err != nil && h.ctx.Err() == nil {
		h.complain(err)
		h.converge()
	}
	h.noteLife()
	h.split()
	h.maintain(time.Now())
}

// complain handles a round without a usable answer. A refusal makes the node unready. Silence does
// not, since the shards serve without the metas; it is logged once, after more than three
// intervals. Before the first answer, each mistake in the settings is logged.
func (h *Host) complain(err error) {
	if refused, ok := errors.AsType[*refusal](err); ok {
		h.refuse(refused)
		return
	}
	if why, ok := errors.AsType[belowMinimum](err); ok {
		h.awaitLevel(why)
		return
	}
	h.mu.Lock()
	first := h.synced && time.Since(h.lastSync) > 3*syncInterval && !h.silent
	h.silent = h.silent || first
	news := h.noteFailureLocked(err)
	h.mu.Unlock()
	if news {
		h.log.Warn(unanswered(err))
	}
	if first {
		h.log.WithError(err).Warn("meta servers are not responding; serving continues with the last known assignments " +
			"and rights; do not restart this server until one responds")
	}
}

// request builds the SYNC of a round. KnownVersion is the desired state that this process has in
// memory, and is 0 after a start, so that the first answer is complete. Obeyed comes from the disk
// and lets the metas check that their catalog is not older than the node's data.
func (h *Host) request(reports []*arion.ReplicaReport) *arion.SyncRequest {
	h.mu.Lock()
	defer h.mu.Unlock()
	capacity, available := h.Room()
	return &arion.SyncRequest{
		Node:         h.o.Endpoint,
		KnownVersion: h.version,
		Replicas:     reports,
		Disk:         &arion.DiskStat{CapacityBytes: capacity, AvailableBytes: available, Processors: int32(machine.Processors())},
		Usage:        h.usage(),
		Obeyed:       new(h.obeyed),
		ClusterName:  h.o.Cluster,
		Lives:        h.o.Life.reported(),
		Log:          int64(h.o.Life.Log()),
		CatalogCopy:  h.copied,
		Starting:     !h.started && h.readyLocked() != nil,
		Events:       h.diskEvents.pending,
	}
}

// accept records the desired state of an answer.
//
// It opens and closes nothing; converge does. An answer marked Unchanged leaves tables and
// assignments as they are, but may still declare replicas gone.
func (h *Host) accept(resp *arion.SyncResponse) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.synced, h.refused, h.expelled, h.silent, h.lastSync = true, "", false, false, time.Now()
	if resp.Hint != "" && resp.Hint != h.notice {
		h.log.WithField("dir", h.o.Dir).Warn("this node has no assignments yet: " + resp.Hint)
	}
	h.notice, h.demanded, h.lagging = resp.Hint, resp.Demanded, resp.CatchingUp
	for _, r := range resp.Gone {
		if s := h.slots[ref{r.Group, r.ReplicaID}]; s != nil && !s.gone {
			h.removeLocked(s)
		}
	}
	if resp.Unchanged {
		if resp.Position != nil && resp.Position.ClusterID != h.ClusterID() { // another catalog has the same version
			h.version = 0
			h.Poke()
		}
		return
	}
	if resp.Version != h.version {
		h.Poke() // whoever made the change waits to hear that it is known here
	}
	h.version = resp.Version
	h.cluster.Store(resp.Position.ClusterID)
	h.level.set(resp.ReleaseLevel)
	h.acceptRules(resp.Rules)
	h.modules.Store(new(resp.Modules))
	h.audited.Store(newAuditedTables(resp.Audited))
	h.o.Learn(resp.Position.ClusterID, resp.Nodes)
	h.acceptTablesLocked(resp.Tables)
	h.acceptAssignmentsLocked(resp.Replicas)
	h.publishLocked()
}

// acceptRules installs new access rules. If they cannot be parsed, the previous ones stay in force.
func (h *Host) acceptRules(text string) {
	if old := h.rules.Load(); old != nil && text == old.Text() {
		return // callers keep what the same ones say
	}
	rules, err := acl.ParseRules(text)
	if err != nil {
		h.log.WithError(err).Error("cannot read the new users and grants; the previous ones remain in effect")
		return
	}
	h.rules.Store(rules)
}

// Rules returns the access rules, or nil until a meta server has answered. The pointer stays the
// same as long as their text does.
func (h *Host) Rules() *acl.Rules { return h.rules.Load() }

// Modules are the sources of user-defined functions, by file name. Do not change them.
func (h *Host) Modules() map[string]string {
	if m := h.modules.Load(); m != nil {
		return *m
	}
	return nil
}

// acceptTablesLocked replaces the set of known tables and passes their settings on to the throttles
// and the open replicas. Settings are parsed again only for tables that have changed.
func (h *Host) acceptTablesLocked(configs []*arion.TableConfig) {
	tables := make(map[int32]*table.Table, len(configs))
	for _, c := range configs {
		old := h.tables[c.TableID]
		if old != nil && old.Version == c.Version && old.Dropped == c.Dropped && old.Name == c.Name {
			tables[c.TableID] = old
			continue
		}
		t, err := table.New(c)
		if err != nil {
			h.log.WithError(err).Warn("table has settings (envs) that this server does not support")
		}
		tables[c.TableID] = t
		h.o.Throttles.Table(c.TableID).Update(t.Settings.Throttling)
	}
	h.tables = tables
	h.o.Throttles.Forget(func(id int32) bool { return tables[id] != nil })
	for _, s := range h.slots {
		if t := tables[s.id.table]; t != nil && s.replica != nil {
			s.replica.use(t, h.ReleaseLevel())
		}
	}
}

// configure applies the settings that a shard stamps into log entries. Duplication reads the change feed, so it turns
// the feed on even without changes.keep.
func configure(p *shard.Shard, t *table.Table, releaseLevel int32) {
	p.SetReleaseLevel(releaseLevel)
	p.SetDefaultTTL(t.Settings.DefaultTTL)
	p.KeepChanges(t.Settings.Changes.Keep > 0 || len(t.Settings.Duplicates) > 0)
	p.KeepDetails(t.Settings.Changes)
}

// hooks returns the Hooks for a replica of the given table.
func (h *Host) hooks(tableID int32) Hooks {
	return Hooks{Changed: func(*shard.Shard) { h.Poke() }, Configure: func(p *shard.Shard) {
		h.mu.Lock()
		defer h.mu.Unlock()
		if t := h.tables[tableID]; t != nil {
			configure(p, t, h.ReleaseLevel())
		}
	}}
}

// use configures the shard, and then publishes t.
func (r *Replica) use(t *table.Table, releaseLevel int32) {
	configure(r.Shard, t, releaseLevel)
	// After a recovery, the table's own groups cannot be told from those of its backup.
	saved := t.Settings.Source.Table
	r.HideRestoredGroups(saved != "" && saved != t.Name && !r.recovered)
	r.table.Store(t) // last: writes are let in from now on
}

// Reports describes every replica the node holds, open or not.
func (h *Host) Reports() []*arion.ReplicaReport {
	h.mu.Lock()
	defer h.mu.Unlock()
	reports := make([]*arion.ReplicaReport, 0, len(h.slots))
	for _, s := range h.slots {
		reports = append(reports, h.report(s))
	}
	return reports
}

// Close stops the loop and closes every replica: leaders are handed over first
// so that clients wait for an election as rarely as possible.
//
// The background jobs stop before the replicas, which they read from and propose to. Tasks that
// are still queued are abandoned; the next start derives them again from the assignments.
func (h *Host) Close() error {
	h.cancel()
	h.wg.Wait()
	h.work.Close()
	h.serving.Store(&serving{})
	return h.closeAll()
}

// Scans returns the open scans of all shards of the node, also of those that have left it.
func (h *Host) Scans() *read.ContextTable { return h.o.Scans }
