package catalog

import (
	"strconv"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
)

// noteNewNames records the time in the setting NamedAt of each table that c has just given another name. r is the
// result of c.
func (s *State) noteNewNames(c Command, r Result, unixMS int64) {
	if !release.NamingTimes.In(s.Settings.ReleaseLevel) {
		return
	}
	var ids []int32
	switch c := c.(type) {
	case *SwapTables:
		ids = c.IDs[:]
	case *RenameTable, *RecallTable:
		ids = []int32{r.TableID}
	}
	for _, id := range ids {
		if s.Table(id).Name == s.before.Table(id).Name {
			continue
		}
		t := s.editTable(id)
		if t.Envs == nil {
			t.Envs = map[string]string{}
		}
		t.Envs[setting.NamedAt] = strconv.FormatInt(unixMS, 10)
	}
}
