package ops

import (
	"slices"
	"time"

	"github.com/arionkv/arion/backup/plan"
)

// Backed describes the most recent state of a table that can be restored from backups. The zero value means
// that there is no backup.
type Backed struct {
	Plan     string // the plan that has made the backup; it may have been cancelled since
	Archived bool   // whether the change archive continues from that backup
	Age      time.Duration
	// Unknown is set if no backup was found, but not all locations could be examined.
	Unknown bool
}

// BackupOf returns the most recent backup that contains the table, under whatever name, and has all its files.
func BackupOf(now *Cluster, t *Table) (best Backed) {
	if now.Coverage == nil {
		return Backed{Unknown: true}
	}
	archiveLag, lagKnown := archiveLag(now.Nodes)
	unprotected := slices.ContainsFunc(now.Unprotected, func(u plan.Unprotected) bool {
		return u.Table == t.Name && !u.Unscanned
	})
	for _, held := range now.Coverage.Tables {
		if held.TableID != t.ID {
			continue
		}
		began, _ := plan.Began(held.Backup) // the meta leader lists only valid ids
		b := Backed{Plan: held.Plan, Age: max(now.At.Sub(began), time.Second)}
		if held.Archived && t.Archive != "" && lagKnown && !unprotected {
			b.Archived, b.Age = true, min(b.Age, archiveLag)
		}
		if best.Age == 0 || b.Age < best.Age {
			best = b
		}
	}
	best.Unknown = best.Age == 0 && now.Coverage.Incomplete
	return best
}

// lostBackups reports the plans whose last backup can no longer be restored.
func (d *doctor) lostBackups() {
	if d.now.Coverage == nil {
		return
	}
	for _, l := range d.now.Coverage.Lost {
		subject, evidence := "backups "+l.Plan, l.To+": "+l.Why
		if l.Unread {
			d.find(codeBackupUnreadable, Warning, subject, "it is not known whether its last backup can be restored",
				evidence, "backup list "+l.To)
		} else {
			d.find(codeBackupLost, Warning, subject, "its last backup cannot be restored", evidence,
				"check that the location is mounted, and make a new backup; if you deleted it on purpose, "+
					"cancel the plan")
		}
	}
}

// archiveLag returns the age of the oldest change that has not been archived, with a minimum of one second.
// The lag is known only if every live node has reported its metrics.
func archiveLag(nodes []*Node) (lag time.Duration, known bool) {
	lag = time.Second
	for _, n := range nodes {
		if n.Alive && n.Metrics.At.IsZero() {
			return 0, false
		}
		lag = max(lag, time.Duration(n.Metrics.Sum("arion_replica_archive_behind_seconds")*float64(time.Second)))
	}
	return lag, true
}
