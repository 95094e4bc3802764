package bulk

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Any row can cause a warning, so a strict import begins with a silent dry run.

// rehearse runs a copy of the importer, whose plan is settled and whose pass has not begun.
func (m *importer) rehearse(ctx context.Context, resumes bool) error {
	// Copying a pipe before the plan is settled would change the choice of its key.
	if err := m.spoolPipes("--strict"); err != nil {
		return err
	}
	trial := *m
	defer trial.closeCurrent()
	trial.dry, trial.bar = true, m.c.Progress("records checked")
	trial.warnings = slices.Clone(m.warnings)
	trial.state.Rejected = 0 // those of an interrupted run are dealt with
	if m.options.StoredFields != nil {
		trial.options.StoredFields = func() []string { return trial.storedFields(ctx) }
	}
	if err := trial.beginPass(ctx, resumes); err != nil {
		return err
	}
	trial.warnOfEarlierRecords(ctx)
	err := trial.readDry(ctx, 0)
	m.state.StoredFields = trial.state.StoredFields // so that the import finds the headers that were checked
	return err
}

// doubts returns the warnings that stop a strict import, once it has read all files. An empty file, the table's
// rules for expiry and the readers' notices are not among them, since they involve no guess.
func (m *importer) doubts() []string {
	m.keepWarnings()
	all := slices.Concat(m.warnings, m.planWarnings(), m.fileWarnings, m.repeats.warnings())
	if len(m.causes) > 0 {
		first := strings.TrimPrefix(m.causes[0], rejectedPrefix)
		all = append(all, fmt.Sprintf("rows would be rejected; the first of %d is in %s", m.state.Rejected, first))
	}
	return all
}
