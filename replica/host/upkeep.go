package host

import (
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/archive"
	"github.com/arionkv/arion/replica/bulkload"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/duplicate"
	"github.com/arionkv/arion/replica/index"
	"github.com/arionkv/arion/replica/sweep"
	"github.com/arionkv/arion/replica/table"
	"github.com/arionkv/arion/replica/throttle"
)

// targets are what the runners of background work are to be busy with. Each is given its
// whole list in every round, and stops what is not on it any more.
type targets struct {
	compactions []compact.Target
	sweeps      []sweep.Target
	archives    []archive.Target
	duplicates  []duplicate.Target
	loads       []bulkload.Target
	indexes     []index.Target
}

// maintain does what open replicas need about once a second: figures, shares of
// rates, engine settings, compactions and comparisons.
//
// It needs no answer from the metas. Whether a replica leads is only sampled, so a runner may go on
// until the next round after leadership has moved, at the same time as that of the new leader.
func (h *Host) maintain(now time.Time) {
	serving := h.serving.Load().replicas
	all := targets{compactions: make([]compact.Target, 0, len(serving))}
	for _, r := range serving {
		r.Load.Tick(now)
		t := r.Table()
		if t == nil {
			continue // heard of with the next answer
		}
		if !t.Dropped { // the records of a dropped table stay as they are
			h.maintainReplica(r, t, &all)
		}
		if r.Leading() {
			h.maintainLeader(r, t, &all)
		}
	}
	h.o.Compactions.Tick(all.compactions)
	h.o.Sweeps.Tick(all.sweeps, now)
	h.o.Archives.Tick(all.archives)
	h.o.Duplicates.SetReleaseLevel(h.ReleaseLevel())
	h.o.Duplicates.Tick(all.duplicates)
	h.o.BulkLoads.Tick(all.loads)
	h.o.Indexes.Tick(all.indexes)
	h.share(serving)
	h.compare(serving, now)
}

// maintainReplica is the work that each replica does on its own files.
func (h *Host) maintainReplica(r *Replica, t *table.Table, all *targets) {
	if err := r.Tune(h.tuning(r, t)); err != nil {
		h.log.WithError(err).WithField("shard", r.Name()).Warn("storage settings of the table are not in force")
	}
	if l := t.Settings.BulkLoad; l.ID != 0 {
		all.loads = append(all.loads, bulkload.Target{Group: r.Group(), Replica: r.ReplicaID(), Load: l, MaxValueSize: t.Settings.MaxValueSize, Shard: r, Disk: r.disk})
	}
	all.compactions = append(all.compactions, compact.Target{
		ID: compact.ID{Table: r.id.table, Shard: r.id.shard}, Dir: r.dir, Schedule: compactionOf(r, &t.Settings), Compact: h.compactor(r),
	})
}

// maintainLeader is the work that is done once for a shard: it goes through the log, or
// out of the cluster.
func (h *Host) maintainLeader(r *Replica, t *table.Table, all *targets) {
	changes := t.Settings.Changes
	if changes.Keep > 0 && changes.Archive != "" { // also the last ones of a dropped table
		all.archives = append(all.archives, archive.Target{Table: t.Number, Shard: r.id.shard, URL: changes.Archive, Source: r.Shard, Dropped: t.Dropped})
	}
	if t.Dropped {
		return
	}
	r.PushClockForExpiry()
	// A duplication that is behind extends the time for which changes are kept, and an archive does
	// not. The size limit holds in any case.
	if n := len(t.Settings.Duplicates); n > 0 {
		all.duplicates = append(all.duplicates, duplicateTargets(r, t)...)
		r.ForgetChanges(max(changes.Keep, h.o.Duplicates.Needs(r.Shard, n)), changes.MaxBytes)
	} else if changes.Keep > 0 {
		r.ForgetChanges(changes.Keep, changes.MaxBytes)
	}
	if t.Settings.Model == setting.ModelBins {
		all.indexes = append(all.indexes, index.Target{Shard: r.Shard, Want: t.Settings.Indexes})
	}
	rules := t.Settings.RulesAt(int64(r.NowSec()) + key.EpochUnix)
	if (!rules.None() || r.Drops() != nil) && t.Settings.Model != setting.ModelOrdered {
		all.sweeps = append(all.sweeps, sweepTarget(r, rules, t.Settings.Model))
	}
}

// duplicateTargets returns one target per destination. A running bulk load adds records even though
// writes are denied, so the duplication must not report itself drained until that is over.
func duplicateTargets(r *Replica, t *table.Table) (all []duplicate.Target) {
	for _, d := range t.Settings.Duplicates {
		all = append(all, duplicate.Target{
			Number: uint64(t.Number), Table: t.Name, Shard: r.id.shard, Model: t.Settings.Model, To: d,
			Ends: t.Settings.Deny.Writes && !t.Settings.BulkLoad.Running(), Source: r.Shard,
		})
	}
	return all
}

func sweepTarget(r *Replica, rules *setting.Rules, model setting.Model) sweep.Target {
	return sweep.Target{
		Table: r.id.table, Shard: r.id.shard, Rules: rules, Drops: r.Drops(), Model: model,
		Acquire: func() (sweep.View, error) { return r.Acquire() },
		Barrier: r.ReadBarrier, Sweep: r.Sweep, NowSec: r.NowSec,
	}
}

// held counts the partitions of a table that this node leads and follows.
type held struct{ leaders, followers int }

// share tells each table's throttle what fraction of the table's traffic this node should expect.
// For ordinary requests that is the fraction of partitions led here. Backup requests go to
// followers, so theirs is the fraction of all followers held here, unless the table has only one
// replica.
func (h *Host) share(serving map[shardID]*Replica) {
	count := map[int32]held{}
	for id, r := range serving {
		n := count[id.table]
		if r.Leading() {
			n.leaders += r.partitions()
		} else {
			n.followers += r.partitions()
		}
		count[id.table] = n
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, n := range count {
		t := h.tables[id]
		if t == nil || t.PartitionCount <= 0 {
			continue
		}
		partitions := float64(t.PartitionCount)
		backups := float64(n.followers) / (partitions * float64(max(t.ReplicaCount-1, 1)))
		if t.ReplicaCount <= 1 {
			backups = float64(n.leaders) / partitions
		}
		h.o.Throttles.Table(id).SetShares(float64(n.leaders)/partitions, backups)
	}
}

// partitions is how many of the table's partitions the shard holds.
func (r *Replica) partitions() int {
	t := r.Table()
	if t == nil {
		return 1
	}
	s := r.Slots()
	return max(1, int(uint64(s.To-s.From)*uint64(t.PartitionCount)/key.SlotCount))
}

// FirstPartition returns the partition of the shard's first slot. It represents the shard to tools
// that know only partitions.
func (r *Replica) FirstPartition() int32 {
	t := r.Table()
	if t == nil {
		return 0
	}
	return key.PartitionAt(uint16(r.made.From), t.PartitionCount)
}

// describe is the replica's report with what the host knows of it.
func (h *Host) describe(r *Replica) *arion.ReplicaReport {
	report := r.Report()
	if r.Leading() {
		report.WritesPerSec, report.BusySlot = int32(r.Load.Rates(time.Now()).Writes()), int32(r.Load.Heat.Middle())
	}
	status := h.o.Compactions.Status(compact.ID{Table: r.id.table, Shard: r.id.shard})
	report.CompactionState = compactionStates[status.State]
	if !status.Began.IsZero() {
		report.CompactedUnixSec = status.Began.Unix()
	}
	return report
}

var compactionStates = map[compact.State]arion.CompactionState{
	compact.Idle:     arion.CompactionState_IDLE,
	compact.Queued:   arion.CompactionState_QUEUED,
	compact.Running:  arion.CompactionState_RUNNING,
	compact.Finished: arion.CompactionState_FINISHED,
}

// Throttles holds back the requests of the tables.
func (h *Host) Throttles() *throttle.Registry { return h.o.Throttles }

// ArchivedUntilMS is up to when the changes of all shards led here are archived, see
// archive.Runner.Oldest.
func (h *Host) ArchivedUntilMS() uint64 { return h.o.Archives.Oldest() }

// Duplications returns the progress of duplication for the shards led here.
func (h *Host) Duplications() []ops.Duplication { return h.o.Duplicates.Status() }

// BulkLoads is the runner of bulk loads.
func (h *Host) BulkLoads() *bulkload.Runner { return h.o.BulkLoads }

// Known returns the version up to which r's writes have been duplicated to the remote table with
// that number, or 0 if unknown.
func (h *Host) Known(r *Replica, table uint64) uint64 { return h.o.Duplicates.Known(r.Shard, table) }

// Compactions is the runner of manual compactions.
func (h *Host) Compactions() *compact.Runner { return h.o.Compactions }
