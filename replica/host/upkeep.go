package host

import (
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/bulkload"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/duplicate"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/recount"
	"github.com/arionkv/arion/replica/throttle"
	"github.com/arionkv/arion/replica/upkeep"
)

// maintain does what open replicas need about once a second: figures, shares of rates and background
// work. It needs no answer from the metas.
func (h *Host) maintain(now time.Time) {
	serving := h.serving.Load().replicas
	replicas, requests := make([]*upkeep.Replica, 0, len(serving)), 0.0
	overloaded := false
	for _, r := range serving {
		r.Load.Examined.Store(r.Reads.Examined.Load())
		r.Load.ReadCost.Store(r.Reads.Cost.Load())
		r.Load.Tick(now)
		rates := r.Load.Rates(now)
		replicas, requests = append(replicas, r.upkeep), requests+rates.Reads()+rates.Writes()
		overloaded = overloaded || rates.ShedReads+rates.ShedWrites > 0
	}
	h.o.Jobs.SetOverloaded(overloaded)
	h.o.Jobs.SetClientRate(requests)
	h.work.Tick(replicas, now)
	h.share(serving)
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
	reportLoad(report, r)
	report.Space = spaceReport(r)
	if r.Leading() {
		reportProgress(report, r.Progress())
	}
	status := h.work.Compactions.Status(r.upkeep.ID)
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
func (h *Host) ArchivedUntilMS() uint64 { return h.work.Archives.Oldest() }

// Duplications returns the progress of duplication for the shards led here.
func (h *Host) Duplications() []ops.Duplication { return h.work.Duplicates.Status() }

// SetDuplicationEditor calls duplicate.Runner.SetEditor.
func (h *Host) SetDuplicationEditor(edit duplicate.Editor) { h.work.Duplicates.SetEditor(edit) }

// BulkLoads is the runner of bulk loads.
func (h *Host) BulkLoads() *bulkload.Runner { return h.work.BulkLoads }

// Known returns the version up to which r's writes have been duplicated to the remote table with
// that number, or 0 if unknown.
func (h *Host) Known(r *Replica, table uint64) uint64 { return h.work.Duplicates.Known(r.Shard, table) }

// Recounts is the runner that corrects the record counts of sets.
func (h *Host) Recounts() *recount.Runner { return h.work.Recounts }

// Compactions is the runner of manual compactions.
func (h *Host) Compactions() *compact.Runner { return h.work.Compactions }

// CompactionWaits is upkeep.Work.CompactionWaits.
func (h *Host) CompactionWaits(r *Replica) (requested bool, why error) {
	return h.work.CompactionWaits(r.upkeep)
}

// Jobs is the scheduler of the node's background work.
func (h *Host) Jobs() *jobs.Scheduler { return h.o.Jobs }

// Tasks records how the node's background work fares. It may be nil.
func (h *Host) Tasks() *tasks.Board { return h.o.Tasks }
