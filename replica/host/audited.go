package host

import (
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
)

// auditedTables holds the audit settings of the whole cluster. It is immutable.
type auditedTables struct {
	byID   map[int32]setting.Audited
	byName map[string]setting.Audited
}

func newAuditedTables(tables []*arion.AuditedTable) *auditedTables {
	a := &auditedTables{map[int32]setting.Audited{}, map[string]setting.Audited{}}
	for _, t := range tables {
		v, _ := setting.Parse(map[string]string{setting.AuditName: t.Audit}) // nodes with a replica warn of a bad one
		a.byID[t.TableID], a.byName[t.Name] = v.Audit, v.Audit
	}
	return a
}

// Audited returns the audit setting of a table, which need not have a replica on this node. The
// name counts only if the id is 0, for unknown: around a rename it may be out of date.
func (h *Host) Audited(id int32, name string) setting.Audited {
	switch a := h.audited.Load(); {
	case a == nil:
		return setting.AuditNone
	case id == 0:
		return a.byName[name]
	default:
		return a.byID[id]
	}
}
