package catalog

import (
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
)

// SkipEntry orders the replicas of a shard to skip a log entry that they cannot apply. It goes
// through the catalog so that all of them skip the same entry, and it stays there because a replica
// that is added later may receive the same log.
type SkipEntry struct {
	TableID, Shard int32
	Index          int64
}

// maxSkips bounds Shard.Skip.
const maxSkips = 64

func (c *SkipEntry) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.Index) }
func (c *SkipEntry) apply(s *State) Result {
	p := s.Shard(c.TableID, c.Shard)
	switch {
	case p == nil || c.Index <= 0:
		return refuse(fault.NotFound, "log entry %d of shard %d.%d does not exist", c.Index, c.TableID, c.Shard)
	case slices.Contains(p.Skip, c.Index):
		return Result{TableID: c.TableID}
	case len(p.Skip) >= maxSkips:
		return refuse(fault.WrongState, "shard %d.%d already skips %d log entries, which is the limit", c.TableID, c.Shard,
			maxSkips)
	}
	t := s.editTable(c.TableID)
	p = &t.Shards[c.Shard]
	p.Skip = append(slices.Clone(p.Skip), c.Index)
	s.changed(t)
	return Result{TableID: t.ID}
}
