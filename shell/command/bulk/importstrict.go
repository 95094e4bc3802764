package bulk

import (
	"context"
	"slices"

	"github.com/arionkv/arion/shell/warn"
)

// A strict import must not write anything if there is a warning, and any row can cause one. It therefore
// starts with a silent dry run.

// strictDryRun performs the dry run of a strict import on a copy of m. It must be called after settlePlan and
// before beginPass.
func (m *importer) strictDryRun(ctx context.Context, resumes bool) error {
	// Spool pipes only now: doing so before the plan is made would change the choice of key.
	if err := m.spoolPipes("--strict"); err != nil {
		return err
	}
	trial := *m
	defer trial.closeCurrent()
	trial.dry, trial.bar = true, m.c.Progress("records checked")
	trial.warnings = slices.Clone(m.warnings)
	trial.state.Rejected = 0 // ignore the rejects of an interrupted run, which were already reported
	if m.options.StoredFields != nil {
		trial.options.StoredFields = func() []string { return trial.storedFields(ctx) }
	}
	if err := trial.beginPass(ctx, resumes); err != nil {
		return err
	}
	trial.warnOfEarlierRecords(ctx)
	err := trial.readDry(ctx, 0)
	m.state.StoredFields = trial.state.StoredFields // so that the real import detects the same headers
	return err
}

// strictWarnings returns the warnings that stop an import in strict mode. It must be called after all files have
// been read. It omits messages that involve no guess by the importer: warnings about an empty file, warnings
// about the table's expiry rules, and the notices from transfer.NoticesOf.
func (m *importer) strictWarnings() []warn.Warning {
	m.keepWarnings()
	all := slices.Concat(m.warnings, m.planWarnings(), m.fileWarnings, m.repeats.warnings())
	if len(m.causes) > 0 {
		all = append(all, warn.RejectedRows.With(m.state.Rejected, m.causes[0]))
	}
	return all
}
