package catalog

import "github.com/arionkv/arion/idl/arion/fault"

// RaiseRelease finalizes an upgrade: from now on the cluster may write what older builds cannot read. The replica servers are
// checked here, in the order of the log, so that none can go back between check and decision. The proposer checks the metas.
type RaiseRelease struct{ Level int32 }

func (c *RaiseRelease) fields(f *codec) { f.values(&c.Level) }
func (c *RaiseRelease) apply(s *State) Result {
	if c.Level <= s.Settings.ReleaseLevel {
		return refuse(fault.WrongState, "the release level is %d and can only be raised", s.Settings.ReleaseLevel)
	}
	for _, n := range s.Nodes() {
		if n.State != NodeReplaced && n.ReleaseLevel < c.Level {
			return refuse(fault.WrongState, "node %s runs %s, which only supports release level %d: upgrade it first",
				n.RPCAddress, n.Version, n.ReleaseLevel)
		}
	}
	s.Settings.ReleaseLevel = c.Level
	s.changedForAll()
	return Result{}
}
