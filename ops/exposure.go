package ops

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/plan"
)

// Protection says what would be left of a table if its cluster were lost now.
type Protection = plan.Protection

// lateCopy is the lag beyond which an archive or a duplication is reported.
const lateCopy = time.Minute

// protection reports the tables whose copies lag, or whose protection is not fully known.
func (d *doctor) protection() {
	if d.now.Coverage == nil {
		return
	}
	var reasons []string
	tablesOf := map[string][]string{}
	for _, p := range d.now.Coverage.Protection {
		i := slices.IndexFunc(d.now.Tables, func(t Table) bool { return t.ID == p.TableID })
		if i < 0 {
			continue
		}
		name := d.now.Tables[i].Name
		for _, c := range p.Copies {
			d.laggingCopy(name, p, c)
		}
		if p.Unknown != "" && tablesOf[p.Unknown] == nil {
			reasons = append(reasons, p.Unknown)
		}
		tablesOf[p.Unknown] = append(tablesOf[p.Unknown], name)
	}
	for _, reason := range reasons {
		subject, names := "cluster", tablesOf[reason]
		if len(names) == 1 {
			subject = "table " + names[0]
		} else {
			reason += "; this concerns " + strings.Join(names, ", ")
		}
		d.find(codeProtectionUnknown, Note, subject, "it is not known how much a loss of the cluster would cost", reason,
			"table show "+names[0])
	}
}

func (d *doctor) laggingCopy(table string, p plan.Protection, c plan.Copy) {
	if c.AgeSeconds == nil || c.AtMost || c.Gap != "" || time.Duration(*c.AgeSeconds)*time.Second <= lateCopy {
		return
	}
	evidence := fmt.Sprintf("%s is %d s behind; lost with the cluster: %s", c.To, *c.AgeSeconds, p.Loss)
	switch c.Kind {
	case plan.ByArchive:
		d.find(codeArchiveLagging, Warning, "table "+table,
			"changes are not being archived, so a restore would miss the latest writes", evidence,
			"check the logs of the table's leaders, and check that the location in changes.archive is mounted on every "+
				"node and accepts writes")
	case plan.ByDuplication:
		d.find(codeDuplicationLagging, Warning, "table "+table,
			"a duplication is lagging, so the other cluster is missing recent writes", evidence,
			"dup ls; usually the other cluster is unreachable, or a write has a timestamp from a clock that was ahead")
	case plan.ByBackup: // its plan says when it is overdue
	}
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
