package ops

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// OverdueTask describes a server's recurring background task that keeps failing or is not running.
type OverdueTask struct {
	Task        string    `json:"task"`
	Subject     string    `json:"subject"`      // such as "shard 2.7"; empty for the whole server
	LastSuccess time.Time `json:"last_success"` // zero if it has not succeeded since the server started the task
	LastFailure time.Time `json:"last_failure"`
	LastError   string    `json:"last_error"`
	Effect      string    `json:"effect"`
	Advice      string    `json:"advice"`
}

// overdueTasks reports each kind of overdue task once per server, with details of the first few instances.
func (d *doctor) overdueTasks() {
	const shown = 3
	for subject, s := range d.now.servers() {
		byName := map[string][]OverdueTask{}
		for _, t := range s.Overdue {
			byName[t.Task] = append(byName[t.Task], t)
		}
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			all := byName[name]
			evidence := all[0].evidence()
			for _, t := range all[1:min(len(all), shown)] {
				evidence += "; " + t.evidence()
			}
			if len(all) > shown {
				evidence += fmt.Sprintf("; and %d more", len(all)-shown)
			}
			d.find(codeTaskOverdue, Warning, subject, "its task "+name+" is overdue: "+all[0].Effect, evidence,
				all[0].Advice)
		}
	}
}

func (t OverdueTask) evidence() string {
	text := "no attempt has finished"
	if t.LastFailure.After(t.LastSuccess) {
		text = t.LastError
	}
	if t.Subject != "" {
		text = t.Subject + ": " + text
	}
	if t.LastSuccess.IsZero() {
		return text + " (no success so far)"
	}
	return text + " (last success at " + t.LastSuccess.UTC().Format(time.RFC3339) + ")"
}
