package admin

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/ops/metacmd"
)

// scanWait is how long PlanRestore waits, for all tables together, while the meta leader looks for gaps in
// long archives. That only makes a restore fail early: the replicas notice every gap themselves.
const scanWait = 10 * time.Second

// scanDeadline leaves at least half of the caller's time for the rest of the plan.
func scanDeadline(ctx context.Context) time.Time {
	wait := scanWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	return time.Now().Add(wait)
}

// ask sets the preview of a table. If its archive matters and is too long for one command, ask has it
// scanned, and asks again.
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
		if p.preview.Unscanned && !scan.Unscanned { // the store is too slow even for the command's own look
			p.preview.Reach = scan
		}
		return err
	}
}

// needsArchive reports whether the restore replays the archive, or shows which moments it offers.
func (r *restore) needsArchive() bool { return r.timed() || r.DryRun }

// noteArchive says what is not known of a table's archive.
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
