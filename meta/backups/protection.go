package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/ops"
)

// A table's protection is derived from what its destinations hold: the backups and archive heads in each location, and
// the positions that receiving tables have acknowledged. It does not depend on who leads a shard, or since when.

// An archiveEnd is how far the archive of a table continues from a backup.
type archiveEnd struct {
	datedReach
	savedMS int64 // when the last shard of the backup was copied
	err     error
}

// archiveEnds examines the archives that continue the given backups of one location, and returns them by table id.
// Archives that were examined recently come last, so that repeated calls cover all tables even if each times out.
func (k *Scheduler) archiveEnds(ctx context.Context, state *catalog.State, held []plan.Held) map[int32]archiveEnd {
	ends := map[int32]archiveEnd{}
	for _, maxAge := range []time.Duration{verifiedTTL, recheckAfter} {
		for _, h := range held {
			before, examined := ends[h.TableID]
			if !h.Archived || before.err != nil {
				continue
			}
			end := k.archiveEndOf(ctx, state.Table(h.TableID), h.Backup, maxAge)
			if !examined || end.err == nil || ctx.Err() == nil {
				ends[h.TableID] = end
			}
		}
	}
	return ends
}

func (k *Scheduler) archiveEndOf(
	ctx context.Context, t *catalog.Table, id string, maxAge time.Duration,
) (end archiveEnd) {
	url := t.Envs[setting.ArchiveChanges]
	at, err := k.o.Stores.Open(url)
	if err != nil {
		return archiveEnd{err: err}
	}
	m, err := k.manifest(ctx, at, url, id)
	if err != nil {
		return archiveEnd{err: err}
	}
	table := m.Numbered(t.Number)
	for _, s := range table.Shards {
		end.savedMS = max(end.savedMS, int64(s.UntilMS))
	}
	end.datedReach, end.err = k.checkedReach(ctx, at, saved{url, id, t.Number}, table, maxAge)
	if end.err == nil && end.Unscanned {
		end.err = errUnscanned
	}
	return end
}

// storedCopies returns the backup h, and the archive that continues it.
func storedCopies(h plan.Held, end archiveEnd, now time.Time) []plan.Copy {
	began, _ := plan.Began(h.Backup) // a survey lists only valid ids
	copies := []plan.Copy{{Kind: plan.ByBackup, To: h.To, Name: h.Backup, AgeSeconds: plan.Age(now.Sub(began))}}
	if !h.Archived {
		return copies
	}
	c := plan.Copy{Kind: plan.ByArchive, To: h.To, Name: h.Backup, Gap: end.Gap}
	switch {
	case backup.IsDamage(end.err) || errors.Is(end.err, backup.ErrNotArchived):
		c.Lacks = end.err.Error()
	case end.err != nil:
		c.Unknown = end.err.Error()
	default:
		until := time.UnixMilli(end.UntilMS)
		// If most of the age has passed since the examination, the archive has probably advanced.
		c.AgeSeconds, c.AtMost = plan.Age(now.Sub(until)), now.Sub(end.asOf) > max(2*recheckAfter, end.asOf.Sub(until))
		if end.UntilMS < end.savedMS {
			c.Lacks = "it has no changes after that backup yet"
		}
	}
	return append(copies, c)
}

// duplications asks the replica servers how far the duplications are, and returns the sums by their ids. A server that
// does not answer leaves a sum incomplete.
func (k *Scheduler) duplications(ctx context.Context, state *catalog.State) map[uint64]ops.DuplicationSummary {
	nodes := map[string]bool{}
	for _, t := range state.Tables() {
		if t.Status != catalog.StatusAvailable || t.Envs[setting.DuplicateTo] == "" {
			continue
		}
		for i := range t.Shards {
			// All replicas are asked, because a new leader may not have reported its election yet.
			for _, r := range t.Shards[i].Replicas {
				if k.o.Tracker.Alive(r.NodeID) {
					nodes[state.AddressOf(r.NodeID)] = true
				}
			}
		}
	}
	addrs := slices.Sorted(maps.Keys(nodes))
	reports := peer.Each(ctx, checkTimeout, addrs, func(ctx context.Context, addr string) (all []ops.Duplication) {
		if json.Unmarshal([]byte(peer.Command(ctx, k.o.Caller, addr, "replica.duplications")), &all) != nil {
			return nil
		}
		return all
	})
	return ops.SumDuplications(slices.Concat(reports...))
}

// duplicateCopy returns what the receiver of d holds. cluster is the id of this cluster.
func duplicateCopy(d setting.Duplication, sum ops.DuplicationSummary, cluster int64) plan.Copy {
	c := plan.Copy{Kind: plan.ByDuplication, To: strings.Join(d.Metas, ","), Name: d.Table}
	// A sender that has yet to read its position reports no lag.
	if sum.Whole && (sum.State != ops.DuplicationStarts || sum.Error != "") {
		c.AgeSeconds = plan.Age(time.Duration(sum.BehindMS) * time.Millisecond)
	}
	receiver := cmp.Or(sum.ClusterID, d.Cluster)
	switch {
	case len(d.Filter) > 0 || len(d.RemovedFilter) > 0 || sum.Withheld:
		c.Lacks = "a filter keeps records from it"
	case receiver == cluster:
		c.Lacks = "it is in this cluster"
	case sum.Error != "":
		c.Unknown = sum.Error
	case c.AgeSeconds == nil:
		c.Unknown = "not every shard has a leader that reports its progress"
	case !sum.Copied && sum.State != ops.DuplicationFollows:
		c.Lacks = "its full copy has not finished"
	case receiver == 0 && !d.ToPegasus():
		c.Unknown = "the receiving cluster has not identified itself"
	}
	return c
}

// protection assesses every available table. c has the backups, and ends are the archives that continue them.
func protection(
	state *catalog.State, c *plan.Coverage, ends map[int32]archiveEnd, sums map[uint64]ops.DuplicationSummary,
	now time.Time,
) (all []plan.Protection) {
	stored := map[int32][]plan.Copy{}
	for _, h := range c.Tables {
		stored[h.TableID] = append(stored[h.TableID], storedCopies(h, ends[h.TableID], now)...)
	}
	var unknown string
	if c.Incomplete {
		unknown = "not all backup locations could be examined"
	}
	for _, t := range state.Tables() {
		if t.Status != catalog.StatusAvailable {
			continue
		}
		copies := stored[t.ID]
		values, _ := setting.Parse(t.Envs) // parsed the same way as on the replica servers
		for _, d := range values.Duplicates {
			copies = append(copies, duplicateCopy(d, sums[d.ID], state.Settings.ClusterID))
		}
		all = append(all, plan.Assess(t.ID, copies, unknown))
	}
	return all
}
