package cli

import (
	"bytes"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// A computed update can lose data without an error. An action whose source is missing does nothing, while the other
// actions still run, and an expiry in the past deletes the record.

// setUpdate tells the check which update it examines.
func (f *filterCheck) setUpdate(update *expr.Update) {
	f.update, f.updated = update, update.Targets()
	for _, text := range expr.SplitList(update.String()) {
		if action, err := expr.ParseUpdate(text); err == nil {
			f.actions = append(f.actions, action)
		}
	}
}

// checkSourcesIn reports whether an action does nothing to r because it reads a field that no record has, and another
// field of r is probably meant. known lists the paths of r.
func (f *filterCheck) checkSourcesIn(ctx context.Context, r expr.Row, known []string) bool {
	for _, action := range f.actions {
		target := append(action.Targets(), expr.ExpiresPath)[0]
		for _, source := range action.Sources() {
			path := arrayPosition.ReplaceAllString(source, "[*]")
			if source == target || slices.Contains(known, path) {
				continue
			}
			meant := f.meantSource(path, known)
			if after, _ := action.Apply(r); meant == "" || !bytes.Equal(after, r.Value) {
				continue
			}
			// A rename that has finished leaves its target and no source. It is unfinished if the filter asks for
			// the similar field in a record that lacks the target.
			isSought := !slices.Contains(known, target) &&
				slices.ContainsFunc(f.terms, func(t expr.Term) bool { return t.Path == meant })
			isFinished := overlaps(f.updated, source) && !isSought && f.isInUse(ctx, target)
			if !isFinished && !f.isInUse(ctx, source) {
				f.found = append(f.found, warn.MisspeltField.Newf(
					"no record has the field %s, so %s would not be set; %s has %s", source, target, nameOf(r), meant))
				return true
			}
		}
	}
	return false
}

// meantSource returns the known path for which a missing source probably stands, or "". That is a similar name, or else
// a field that the update removes without reading it.
func (f *filterCheck) meantSource(source string, known []string) string {
	const shortest = 4
	stem := func(path string) string { return strings.TrimRight(path, "0123456789") }
	for _, path := range known {
		if max(len(source), len(path)) >= shortest && stem(source) != stem(path) && EditDistance(source, path) == 1 {
			return path
		}
	}
	if overlaps(f.updated, source) {
		return ""
	}
	for _, action := range f.actions {
		path, isRemoval := strings.CutPrefix(action.String(), "remove ")
		if isRemoval && slices.Contains(known, path) && !overlaps(f.update.Sources(), path) {
			return path
		}
	}
	return ""
}

// CountExpiring returns the number of records that an update by filter would delete, because their new expiry has
// passed by the local clock. It reads nothing if the update sets no expiry.
func (c *Run) CountExpiring(ctx context.Context, q client.Query, update *expr.Update) (n int, _ error) {
	if !strings.Contains(MaskQuoted(update.String()), "set "+expr.ExpiresPath) {
		return 0, nil
	}
	f := c.newFilterCheck(q)
	env := expr.Env{MaxValue: math.MaxInt32 / 4, Spend: func(int) bool { return true }}
	for r := range f.records(ctx, f.within(q.Where)) {
		env.NowMS = uint64(time.Now().UnixMilli())
		if result, _ := update.Run(r, env); result.Absent { // after a fault the record is unchanged
			n++
			if n == q.Limit {
				break
			}
		}
	}
	return n, f.err
}
