package api

import (
	"cmp"
	"context"
	"strconv"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// Compaction describes a manual compaction.
type Compaction struct {
	TriggerUnixSec *int64 // nil means now
	Bottommost     bool   // rewrite the last level too
	MaxRunning     int32  // concurrent compactions per node; 0 keeps the table's limit
}

// Compactable returns the named table, or an error if it is unavailable or manual compaction is disabled for
// it.
func Compactable(state *catalog.State, name string) (*catalog.Table, error) {
	t, err := AvailableTable(state, name)
	if err != nil {
		return nil, err
	}
	if v, _ := setting.Parse(t.Envs); v.Compaction.Disabled {
		return nil,
			fault.Errorf(fault.Disabled, "manual compaction is disabled by the table's setting %s", setting.CompactDisabled)
	}
	return t, nil
}

// StartCompaction requests a manual compaction of every replica of t, which must have been returned by
// Compactable. The request is stored in the table's settings, so a node that is down compacts its replicas
// when it returns. All settings except the concurrency limit are always written, so that none is inherited
// from an earlier compaction.
func (s *Service) StartCompaction(ctx context.Context, t *catalog.Table, c Compaction) error {
	trigger := *cmp.Or(c.TriggerUnixSec, new(s.Now().Unix()))
	if c.MaxRunning < 0 {
		return invalid("max_running_count must not be negative")
	}
	if trigger <= 0 {
		return invalid("trigger_time must be a positive Unix time in seconds")
	}
	cmd := &catalog.UpdateEnvs{Name: t.Name, Op: catalog.EnvSet}
	set := func(key, value string) { cmd.Keys, cmd.Values = append(cmd.Keys, key), append(cmd.Values, value) }
	set(setting.CompactOnceLevel, "-1")
	if c.MaxRunning > 0 {
		set(setting.CompactMaxRunning, strconv.Itoa(int(c.MaxRunning)))
	}
	set(setting.CompactOnceBottom, map[bool]string{false: "skip", true: "force"}[c.Bottommost])
	set(setting.CompactOnce, strconv.FormatInt(trigger, 10))
	noteDefaultTTL(t, cmd, s.Now().Unix())
	_, err := s.changeTable(ctx, t.Name, t.ID, cmd)
	return err
}

// CompactionProgress counts the replicas of t that have been compacted since the latest request. It relies on
// the nodes' reports, so a replica on a node that is down counts as not done. Once this server has seen the
// compaction finish, it keeps reporting it as finished, even if replicas later fail or are rebuilt.
func (s *Service) CompactionProgress(t *catalog.Table) (done, all int, err error) {
	trigger, _ := strconv.ParseInt(t.Envs[setting.CompactOnce], 10, 64)
	if trigger <= 0 {
		return 0, 0, fault.Errorf(fault.WrongState, "no manual compaction has been started on the table")
	}
	for i := range t.Shards {
		for _, r := range t.Shards[i].Replicas {
			all++
			if report := s.Tracker.Report(r.NodeID, t.ID, int32(i), r.ID); report != nil && report.CompactedUnixSec >= trigger {
				done++
			}
		}
	}
	if done == all {
		s.compacted.Store(t.ID, trigger)
	} else if finished, _ := s.compacted.Load(t.ID); finished == trigger {
		done = all
	}
	return done, all, nil
}
