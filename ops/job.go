package ops

import (
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/internal/plural"
)

// Job is one piece of work that the cluster does in the background. There is one of a
// kind for an object at a time.
type Job struct {
	Kind, Object string // split, compact, drain, backup, restore or bulk_load, and the shard, table, node or plan
	State        string
	Percent      int // done; Unknown when it is not counted
	Left         string
}

// Unknown stands for a progress that is not known.
const Unknown = -1

// Name is what the job is called by.
func (j Job) Name() string { return j.Kind + ":" + j.Object }

// String says how far the job is.
func (j Job) String() string {
	text := j.Name() + ": " + j.State
	if j.Percent != Unknown {
		text += fmt.Sprintf(", %d %%", j.Percent)
	}
	if j.Left != "" {
		text += ", left: " + j.Left
	}
	return text
}

// Splits are the jobs that divide shards.
func Splits(shards []Shard) (jobs []Job) {
	for _, s := range shards {
		if s.Splitting() {
			jobs = append(jobs, Job{Kind: "split", Object: s.Name, State: s.State, Percent: Unknown})
		}
	}
	return jobs
}

// Compaction is the job that rewrites the data of a table.
func Compaction(table string, percent int) Job {
	return Job{Kind: "compact", Object: table, State: "running", Percent: percent}
}

// WaitingCompactionsCommand asks a replica server for the compactions that lack disk space. Each line of
// the answer has the form "TABLE_ID.SHARD: why".
const WaitingCompactionsCommand = "replica.compactions-waiting"

// WaitingCompaction describes the first of some shards that such an answer names; "" if it names none.
func WaitingCompaction(answer string, shards []Shard) string {
	for line := range strings.Lines(answer) {
		name, why, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if slices.ContainsFunc(shards, func(s Shard) bool { return s.Name == name }) {
			return "shard " + name + " is waiting for disk space and will retry automatically: " + why
		}
	}
	return ""
}

// Backups are the jobs that copy tables into a store.
func Backups(plans []plan.Status) (jobs []Job) {
	for _, p := range plans {
		if p.Run == "" {
			continue
		}
		j := Job{Kind: "backup", Object: p.Name, State: "running", Percent: Unknown}
		if p.Now != nil {
			j.Percent = p.Now.Percent()
			j.Left = fmt.Sprintf("%d of %d shards", p.Now.Shards-p.Now.Finished, p.Now.Shards)
			if p.Now.Moved > 0 {
				j.Left += fmt.Sprintf("; %d copied in full, because a different replica was used than last time", p.Now.Moved)
			}
			if p.Now.Trouble != "" {
				j.Left += "; " + p.Now.Trouble
			}
		}
		jobs = append(jobs, j)
	}
	return jobs
}

// Restores returns a job for each table that is being restored. One whose backup is damaged is
// "stuck", since trying again cannot help.
func Restores(tables []plan.Restore) (jobs []Job) {
	for _, r := range tables {
		left := fmt.Sprintf("%d of %d replicas", r.Replicas-r.Opened, r.Replicas)
		if len(r.Notes) > 0 {
			left += "; " + r.Notes[0]
		}
		state := "running"
		if r.Damage != "" {
			state, left = "stuck", r.Damage
		}
		jobs = append(jobs, Job{Kind: "restore", Object: r.Table, State: state, Percent: Unknown, Left: left})
	}
	return jobs
}

// Jobs returns a job for each node that is out of service.
func (l DrainList) Jobs() (jobs []Job) {
	for _, d := range l {
		if d.Progress != "active" {
			jobs = append(jobs, Job{Kind: "drain", Object: d.Addr, State: d.Progress, Percent: Unknown, Left: d.left()})
		}
	}
	return jobs
}

// left lists what remains to be done.
func (d Drain) left() string {
	var parts []string
	add := func(count int, what string) {
		if count > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", count, what))
		}
	}
	add(d.Leaders, "leaders")
	add(d.Replicas, "replicas")
	add(d.Copies, "copies")
	add(d.Stuck, "stuck")
	if d.Needed > 0 {
		parts = append(parts, plural.Count(d.Needed, "shard")+" that cannot spare it yet")
	}
	return strings.Join(parts, ", ")
}

// ConcernsCertificate reports whether the reason for which a node is refused is its certificate. The reason travels
// as text, so these words are part of the protocol.
func ConcernsCertificate(why string) bool { return strings.Contains(why, `the certificate of "`) }
