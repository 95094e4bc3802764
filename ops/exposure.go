package ops

import (
	"slices"
	"time"
)

// Backed describes the most recent state of a table that can be restored from backups. The zero value means
// that there is no backup.
type Backed struct {
	Plan     string // the plan whose last complete backup contains the table
	Archived bool   // whether the change archive continues from that backup
	Age      time.Duration
}

// BackupOf returns the most recent backup of a table, based on the backup plans and the table's current name.
func BackupOf(now *Cluster, t *Table) (best Backed) {
	archiveLag, lagKnown := archiveLag(now.Nodes)
	unprotected := false
	for _, u := range now.Unprotected {
		unprotected = unprotected || u.Table == t.Name && !u.Unscanned
	}
	for _, p := range now.Backups {
		began := time.Unix(p.Last.Whole, 0)
		covers := len(p.Tables) == 0 || slices.Contains(p.Tables, t.Name) && !slices.Contains(p.Last.Missing, t.Name)
		if p.Last.Whole == 0 || !covers || began.Before(t.Created) {
			continue
		}
		b := Backed{Plan: p.Name, Age: max(now.At.Sub(began), time.Second)}
		if t.Archive == p.To && lagKnown && !unprotected {
			b.Archived, b.Age = true, min(b.Age, archiveLag)
		}
		if best.Plan == "" || b.Age < best.Age {
			best = b
		}
	}
	return best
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
