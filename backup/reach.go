package backup

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
)

const (
	// maxLosses bounds a head, which is written every few seconds.
	maxLosses = 32
	// sameLossMS is the window within which equal losses in different shards are attributed to one
	// command.
	sameLossMS = 5000
)

// Note records a mass deletion, and forgets the oldest one if there would be more than maxLosses.
func (h *Head) Note(l plan.Loss) {
	h.Losses = append(h.Losses[max(0, len(h.Losses)+1-maxLosses):], l)
}

// Reach says how far archived changes go on from a backup of the table. Pages are looked at by
// their names only. Errors wrap ErrNotArchived if they lead nowhere.
//
// A gap in the archive after at least one usable page is not an error. That page is read, UntilMS
// is lowered to just before its last change, and Gap says what is missing.
func (t *Table) Reach(ctx context.Context, at store.Store) (plan.Reach, error) {
	return t.Scan(ctx, at, Scan{})
}

// Scan is Reach with limits on the search for gaps.
func (t *Table) Scan(ctx context.Context, at store.Store, o Scan) (plan.Reach, error) {
	all, err := seriesOf(ctx, at, t.Number)
	if err != nil {
		return plan.Reach{}, err
	}
	r := plan.Reach{UntilMS: math.MaxInt64, Losses: lossesOf(all)}
	o.Progress = cmp.Or(o.Progress, new(ScanProgress))
	var scans []*seriesScan
	for i := range t.Shards {
		s := &t.Shards[i]
		line, untilMS, err := s.since(all)
		if err != nil {
			return plan.Reach{}, fmt.Errorf("table %s: %w", t.Name, err)
		}
		r.UntilMS = min(r.UntilMS, int64(untilMS))
		if s.recoveredAfter(all, untilMS) {
			r.Gap = fmt.Sprintf(
				"shard %d was recovered after this backup, so later changes can only be restored from a newer backup", s.Number)
		}
		for _, a := range line {
			if dropped := int64(a.DroppedMS); dropped != 0 {
				r.DroppedMS = min(cmp.Or(r.DroppedMS, dropped), dropped)
			}
			r.Transactions = r.Transactions || a.Transactions
			scans = append(scans, &seriesScan{archived: a, cursor: o.Progress.cursorIn(a, s.At.Version)})
		}
	}
	if err := o.run(ctx, at, scans); err != nil {
		return plan.Reach{}, fmt.Errorf("table %s: %w", t.Name, err)
	}
	for _, s := range scans {
		if s.gap != nil {
			r.UntilMS, r.Gap = min(r.UntilMS, int64(s.cursor.stampMS)-1), s.gap.Error()
		}
		r.Unscanned = r.Unscanned || !s.finished
	}
	if r.Unscanned {
		r.ScannedPercent = o.Progress.Percent()
	}
	// A shard whose archive is behind may have had the same command earlier.
	r.Losses = slices.DeleteFunc(r.Losses, func(l plan.Loss) bool { return l.UnixMS-1 > r.UntilMS })
	return r, nil
}

// recoveredAfter reports whether slots of the shard are archived beyond untilMS in another history,
// which a backup of this one cannot be rolled forward with.
func (s *Shard) recoveredAfter(all []archived, untilMS uint64) bool {
	return slices.ContainsFunc(all, func(a archived) bool {
		return a.History != s.At.History && a.UntilMS > untilMS+1 && s.Slots.Has(uint16(a.Slots.From))
	})
}

// lastStamp returns the time of the last change in a page. The following page may begin in the same
// millisecond, so the page is complete only up to the one before.
func lastStamp(ctx context.Context, at store.Store, page string) (ms uint64, err error) {
	content, err := readSummed(ctx, at, page)
	if err != nil {
		return 0, err
	}
	_, err = visitPage(page, content, 0, math.MaxUint64, func(_ uint64, batch []byte) error {
		ms = feed.Stamp(batch)
		return nil
	})
	return ms, err
}

// lossesOf merges the losses of all series in order of time. A command that affected several shards
// is listed once, with its earliest time.
func lossesOf(all []archived) (out []plan.Loss) {
	for _, a := range all {
		out = append(out, a.Losses...)
	}
	slices.SortFunc(out, func(a, b plan.Loss) int { return cmp.Compare(a.UnixMS, b.UnixMS) })
	told := map[string]int64{}
	return slices.DeleteFunc(out, func(l plan.Loss) bool {
		if at, ok := told[l.What]; ok && l.UnixMS-at < sameLossMS {
			return true
		}
		told[l.What] = l.UnixMS
		return false
	})
}
