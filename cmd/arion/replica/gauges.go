package replica

import (
	"errors"
	"math"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/replica/archive"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/storage"
)

// registerGauges registers the node-wide metrics that alerts and the doctor command use. The metrics are
// computed on each scrape. Each lag metric reports the shard that lags the most, because a restore or a
// switchover is limited by that shard.
func (s *Server) registerGauges(reg prometheus.Registerer) error {
	gauge := func(name, help string, value func() float64) error {
		return reg.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "arion_replica_" + name, Help: help}, value))
	}
	return errors.Join(
		reg.Register(storageCollector{s}),
		reg.Register(diskCollector{s}),
		reg.Register(copyCollector{disputedCopy, s.host.Disputed}),
		reg.Register(copyCollector{keptCopy, s.host.KeptCopies}),
		reg.Register(copyCollector{corruptKeptCopy, s.host.CorruptKeptCopies}),
		reg.Register(groupCollector{s}),
		reg.Register(cutShortCollector{s}),
		reg.Register(duplicationCertCollector{s}),
		gauge("shards_asleep",
			"Number of local replicas whose shard is idle and therefore needs no raft ticks or heartbeats.",
			func() float64 { return float64(s.raft.Asleep()) }),
		gauge("shard_clock_ahead_seconds",
			"Maximum amount by which a shard's clock is ahead of this server's; records with a TTL expire this much too "+
				"early.", func() float64 {
				var most time.Duration
				s.host.Each(func(_, _ int32, r *host.Replica) { most = max(most, r.ClockAhead()) })
				return most.Seconds()
			}),
		gauge("archive_behind_seconds",
			"Time since the end of the oldest stored archive, among the shards led by this server; 0 if there is "+
				"nothing to archive, and +Inf if an archive is missing or cannot be read.", func() float64 {
				until := s.host.ArchivedUntilMS()
				switch until {
				case 0:
					return 0
				case archive.UnknownMS:
					return math.Inf(1)
				}
				return max(0, s.clock.Now().Sub(time.UnixMilli(int64(until))).Seconds())
			}),
		gauge("duplication_behind_seconds",
			"Age of the oldest change not yet applied by a destination cluster, among the shards led by this server.",
			func() float64 {
				behind := 0.0
				for _, d := range s.host.Duplications() {
					behind = max(behind, float64(d.BehindMS)/1000)
				}
				return behind
			}),
		gauge("trash_bytes", "Disk space used by removed replicas that have not been deleted yet.",
			func() float64 { return float64(s.host.TrashBytes()) }),
		gauge("raft_log_bytes", "Disk space used by the raft log.",
			func() float64 { return float64(storage.DirBytes(filepath.Join(s.host.Disk().Dir(), identity.RaftDir))) }),
		gauge("compactions_without_space",
			"Number of replicas whose last compaction was stopped to keep the disk's reserve of free space.",
			s.counting(func(r *host.Replica) bool {
				_, why := s.host.CompactionWaits(r)
				return why != nil
			})),
		gauge("changes_cut_short",
			"Number of shards led by this server whose change feed is trimmed early for lack of space.",
			s.counting((*host.Replica).ChangesCutShort)),
	)
}

// counting returns a function that counts the local replicas that satisfy the given predicate.
func (s *Server) counting(has func(*host.Replica) bool) func() float64 {
	return func() (n float64) {
		s.host.Each(func(_, _ int32, r *host.Replica) {
			if has(r) {
				n++
			}
		})
		return n
	}
}
