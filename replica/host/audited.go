package host

import (
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
)

// AuditedTable is what every node knows of a table with the setting "audit".
type AuditedTable struct {
	Name  string
	Audit setting.Audited
}

// auditedTables holds those of the whole cluster. It is immutable.
type auditedTables struct {
	byID   map[int32]AuditedTable
	byName map[string]AuditedTable
}

func newAuditedTables(tables []*arion.AuditedTable) *auditedTables {
	a := &auditedTables{map[int32]AuditedTable{}, map[string]AuditedTable{}}
	for _, t := range tables {
		v, _ := setting.Parse(map[string]string{setting.AuditName: t.Audit}) // nodes with a replica warn of a bad one
		a.byID[t.TableID] = AuditedTable{t.Name, v.Audit}
		a.byName[t.Name] = a.byID[t.TableID]
	}
	return a
}

// Audited finds a table, which need not have a replica on this node; zero if it is not audited. The
// name counts only if the id is 0, for unknown: around a rename it may be out of date.
func (h *Host) Audited(id int32, name string) AuditedTable {
	switch a := h.audited.Load(); {
	case a == nil:
		return AuditedTable{}
	case id == 0:
		return a.byName[name]
	default:
		return a.byID[id]
	}
}
