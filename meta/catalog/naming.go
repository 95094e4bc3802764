package catalog

import (
	"strconv"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
)

// noteNewNames records the time in the setting NamedAt of each table that c has just given another name. r is the
// result of c. If c frees a name, the dropped tables of that name get the time too: they may be recalled under it, but
// lack the changes that were made under it in the meantime.
func (s *State) noteNewNames(c Command, r Result, unixMS int64) {
	if !release.NamingTimes.In(s.Settings.ReleaseLevel) {
		return
	}
	var ids []int32
	switch c := c.(type) {
	case *SwapTables:
		ids = c.IDs[:]
	case *RenameTable:
		ids = append(s.before.droppedTablesNamed(c.OldName), r.TableID)
	case *DropTable:
		if r.TableID != 0 {
			ids = s.before.droppedTablesNamed(c.Name)
		}
	case *RecallTable:
		ids = []int32{r.TableID}
	}
	for _, id := range ids {
		if t := s.Table(id); t.Live() && t.Name == s.before.Table(id).Name {
			continue
		}
		t := s.editTable(id)
		if t.Envs == nil {
			t.Envs = map[string]string{}
		}
		t.Envs[setting.NamedAt] = strconv.FormatInt(unixMS, 10)
	}
}

func (s *State) droppedTablesNamed(name string) (ids []int32) {
	for _, t := range s.tables {
		if !t.Live() && t.Name == name {
			ids = append(ids, t.ID)
		}
	}
	return ids
}
