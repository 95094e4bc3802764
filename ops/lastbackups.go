package ops

import (
	"slices"
	"time"

	"github.com/arionkv/arion/backup/plan"
)

// A LastBackup is the newest backup of a table in one location, or a plan that has failed to make one.
type LastBackup struct {
	Plan, To string
	Began    time.Time // zero if the plan has no intact backup of the table
	Error    string    // of the plan's last attempt
}

// LastBackups returns the intact backups of the table with the given id, whatever it was called then, and the plans
// for its present name whose last attempt has failed.
func LastBackups(plans []plan.Status, coverage plan.Coverage, id int32, name string) (all []LastBackup) {
	for _, held := range coverage.Tables {
		if held.TableID == id {
			began, _ := plan.Began(held.Backup) // the meta leader lists only valid ids
			all = append(all, LastBackup{Plan: held.Plan, To: held.To, Began: began})
		}
	}
	for _, p := range plans {
		if !p.Failed() || (len(p.Tables) > 0 && !slices.Contains(p.Tables, name)) {
			continue
		}
		if i := slices.IndexFunc(all, func(b LastBackup) bool { return b.Plan == p.Name }); i >= 0 {
			all[i].Error = p.Last.Error
		} else {
			all = append(all, LastBackup{Plan: p.Name, To: p.To, Error: p.Last.Error})
		}
	}
	return all
}
