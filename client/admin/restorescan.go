package admin

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/ops/metacmd"
)

// scanWait is the total time, across all tables, for which PlanRestore waits while the meta leader checks
// long archives for gaps. The check only serves to make a restore fail early: the replicas detect every gap
// during the restore anyway.
const scanWait = 10 * time.Second

// scanDeadline returns the deadline for checking archives. It leaves at least half of the caller's time for
// the rest of the planning.
func scanDeadline(ctx context.Context) time.Time {
	wait := scanWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	return time.Now().Add(wait)
}

// ask fetches the preview of a table. If the restore needs the table's archive and the archive is too long to
// check in one command, ask requests a scan of it and then fetches the preview again.
func (r *restore) ask(ctx context.Context, p *pick) (err error) {
	p.preview, err = Call(ctx, r.a, metacmd.BackupCheck, r.arguments(p)...)
	if err != nil || !p.preview.Unscanned || !r.needsArchive() {
		return err
	}
	for {
		scan, err := Call(ctx, r.a, metacmd.BackupScan, r.From, p.backup.ID, p.Name, orDash("until", p.untilMS))
		if err != nil {
			return err
		}
		if scan.Unscanned && time.Now().Before(r.scanUntil) {
			r.a.say("%s: %d %% of the archive has been checked for gaps", p.Name, scan.ScannedPercent)
			continue
		}
		if scan.Gap != "" && scan.UntilMS < p.untilMS {
			return &Refusal{Code: fault.Invalid, Text: "changes are archived up to " + momentText(scan.UntilMS) + ", not to " + momentText(p.untilMS) + "; " + scan.Gap}
		}
		p.preview, err = Call(ctx, r.a, metacmd.BackupCheck, r.arguments(p)...)
		if p.preview.Unscanned && !scan.Unscanned { // the store is too slow for backup.check to inspect the archive itself
			p.preview.Reach = scan
		}
		return err
	}
}

// needsArchive reports whether the restore replays the archive, or is a dry run that shows which times can be
// restored.
func (r *restore) needsArchive() bool { return r.timed() || r.DryRun }

// noteArchive adds a note if a table's archive could not be read or has only been partly checked.
func (r *restore) noteArchive(p *pick) {
	switch {
	case p.preview.Unread:
		r.note("cannot determine how far the changes of %s are archived: %s", p.Name, p.preview.Gap)
	case p.preview.Unscanned && r.needsArchive():
		r.note("only %d %% of the archive of %s has been checked for gaps so far, and the restore fails if there is a "+
			"gap; repeat with --dry-run later to check more",
			p.preview.ScannedPercent, p.Name)
	}
}
