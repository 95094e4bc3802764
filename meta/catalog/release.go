package catalog

import "github.com/arionkv/arion/idl/arion/fault"

// RaiseRelease finalizes an upgrade: from now on the cluster may write what older builds cannot read. The replica servers are
// checked here, in the order of the log, so that none can go back between check and decision. The proposer checks the metas.
type RaiseRelease struct{ Level int32 }

func (c *RaiseRelease) fields(f *codec)       { f.values(&c.Level) }
func (c *RaiseRelease) apply(s *State) Result { return (&RaiseReleaseWithout{Level: c.Level}).apply(s) }

// RaiseReleaseWithout is RaiseRelease for a cluster that has dead nodes of an older build. RegisterNode rejects those
// nodes if they return without an upgrade.
type RaiseReleaseWithout struct {
	Level int32
	// Dead maps the id of each ignored node to its life. A node that has registered again since is not ignored.
	Dead map[int64]int64
}

func (c *RaiseReleaseWithout) fields(f *codec) {
	f.values(&c.Level)
	pairs(f, &c.Dead, 2, plain)
}

func (c *RaiseReleaseWithout) apply(s *State) Result {
	if c.Level <= s.Settings.ReleaseLevel {
		return refuse(fault.WrongState, "the release level is %d and can only be raised", s.Settings.ReleaseLevel)
	}
	for _, n := range s.Nodes() {
		if life, dead := c.Dead[n.ID]; dead && life == n.Position.Life {
			continue
		}
		if n.State != NodeReplaced && n.ReleaseLevel < c.Level {
			return refuse(fault.WrongState, "node %s runs %s, which only supports release level %d: upgrade it first",
				n.RPCAddress, n.Version, n.ReleaseLevel)
		}
	}
	s.Settings.ReleaseLevel = c.Level
	s.changedForAll()
	return Result{}
}

// AllowedBelowMinimum reports whether c may be proposed while the cluster's release level is below release.Minimum.
// These commands record which servers exist, or repair the catalog, and so can be needed to raise the level.
func AllowedBelowMinimum(c Command) bool {
	switch c := c.(type) {
	case *WithEvents:
		return AllowedBelowMinimum(c.Command)
	case *RaiseRelease, *RaiseReleaseWithout, *BeginEra, *NameCluster, *RegisterNode, *NotePositions,
		*RecordMeta, *AddMeta, *SetMeta, *ReformMetas, *ReplaceCatalog, *SkipEntry:
		return true
	}
	return false
}
