package duplicate

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
)

// A duplication is late if it owes changes that are older than tombstones. The destination can then no longer reject a
// record that it has deleted, and the sender no longer knows what it has deleted itself. The progress of the two tables
// replaces the tombstones, provided that it is exact and that records have no other route.
//
// A late duplication therefore continues only to a destination that has no other duplication, or within a two-way pair
// that has no other. Both need unfiltered copies and unbroken histories. See docs/design/0019-duplication.md.

// A lateError is the reason why a duplication stops until the table is copied afresh.
type lateError string

func (e lateError) Error() string { return string(e) }

const (
	tooLate = "the duplication cannot tell which records were deleted over a day ago, because "

	errOtherDuplication lateError = tooLate + "a third table is or was involved"
	errFiltered         lateError = tooLate + "a filter has withheld records"
	errToPegasus        lateError = tooLate + "the destination is Apache Pegasus"
	errBrokenHistory    lateError = tooLate + "a shard was rebuilt by shard recover"
	errCopyInterrupted  lateError = tooLate + "a full copy was interrupted"
	errDeletesMissed    lateError = tooLate + "the destination has records that may or may not have been here"
)

const (
	// checkEvery is how often a late sender repeats checkAlone. It is within the margin of maxOwed.
	checkEvery = time.Minute
	// maxRelayDelay is how long a change from a third table may wait here before its own age counts. It is within the
	// margin of maxOwed too.
	maxRelayDelay = 30 * time.Minute
)

// outlastsTombstones reports whether deletes made at ms may have been forgotten. It is false if ms is 0.
func outlastsTombstones(ms uint64, now time.Time) bool {
	return ms != 0 && now.Sub(time.UnixMilli(int64(ms))) > maxOwed
}

// owedSince returns the time from which the destination may lack changes.
func (c *cursor) owedSince() uint64 { return cmp.Or(c.OwedMS, c.UntilMS) }

// isLate reports whether the current copy has to make up for deletes whose tombstones may be gone.
func (s *sending) isLate() bool {
	return s.cursor.Refill || outlastsTombstones(s.cursor.OwedMS, s.runner.now())
}

// checkCopy returns an error if a full copy must not begin or continue.
func (s *sending) checkCopy(ctx context.Context) error {
	c, now := &s.cursor, s.runner.now()
	switch {
	case c.Filtered && s.filter == nil:
		return lateError("a full copy is needed, which would send the records that the removed filter had excluded")
	case !s.isLate():
		return nil
	case c.Filtered:
		return errFiltered
	case s.To.ToPegasus():
		return errToPegasus
	case c.First: // an operator has asked for all records
		return nil
	case c.Recovered || (c.Refill && outlastsTombstones(c.OwedMS, now)):
		return errBrokenHistory
	case outlastsTombstones(c.BeyondMS, now):
		return errCopyInterrupted
	case c.Refill:
		return s.checkAlone(ctx, 0)
	}
	return s.checkAlone(ctx, c.OwedMS)
}

// checkRelayed applies the rule to a write from a third table, whose delays on the way here and in this sender add up.
// An old write that is passed on at once comes from a first copy, or its sender has applied the rule.
func (s *sending) checkRelayed(ctx context.Context, c *feed.Change) error {
	if c.Kind != feed.Put || s.cursor.First || !s.isRelayed(c) {
		return nil
	}
	now := s.runner.now()
	if now.Sub(time.UnixMilli(int64(s.cursor.owedSince()))) <= maxRelayDelay || !outlastsTombstones(c.TimeMS, now) {
		return nil
	}
	return s.checkAlone(ctx, c.TimeMS)
}

// checkAlone returns an error unless the destination has no other duplication, or forms a pair with this table that has
// no other. The oldest undelivered change was made at sinceMS.
//
// A table knows its incoming duplications only by their reports, and cannot tell a removed one from a paused one. A
// sender therefore counts if it has reported within a day before sinceMS, or later.
func (s *sending) checkAlone(ctx context.Context, sinceMS uint64) error {
	now := s.runner.now()
	if now.Sub(s.checkedAt).Abs() < checkEvery {
		return nil
	}
	if err := s.ask(ctx); err != nil {
		return err
	}
	heardHere, err := s.Source.HeardFromOthers(s.into())
	if err != nil {
		return err
	}
	counts := func(heardMS uint64) bool { return heardMS != 0 && heardMS+apply.KeepDeletesMS >= sinceMS }
	othersHere := counts(heardHere) || (s.Latest != nil && len(s.Latest()) > 1)
	for _, d := range s.places {
		there, err := s.standingAt(ctx, &d, s.cursor.At.History)
		switch paired := there.Paired || d.Known > 0; { // release 1.4 reports only Known
		case err != nil:
			return err
		case there.Onward || counts(there.HeardMS) || (paired && othersHere):
			return errOtherDuplication
		case there.Filtered:
			return errFiltered
		case there.Late && s.cursor.Refill:
			return errBrokenHistory
		case there.OldCopy && !s.cursor.Copying: // Known omits what that copy has delivered
			return errCopyInterrupted
		}
	}
	s.checkedAt = now
	return nil
}

// standingAt asks a shard of the destination about this shard, which has the given history.
func (s *sending) standingAt(
	ctx context.Context, d *toolapi.Duplicated, history uint64,
) (standing toolapi.Standing, _ error) {
	empty := s.emptyPage(d.Slots)
	query := toolapi.Progress{Slots: s.Source.Slots(), History: history}
	reply, err := s.to.DuplicateChecked(ctx, &empty, toolapi.Check{Progress: &query})
	if err != nil {
		s.places = nil // the shard may have split
	} else if len(reply.Notes) > 0 {
		err = json.Unmarshal(reply.Notes, &standing)
	}
	return standing, err
}

// Outgoing describes a shard's duplications to a sender, the table with the given number. It uses the stored cursors,
// because the shard's own senders may not have started yet.
func Outgoing(s CursorStore, all []setting.Duplication, sender uint64, now time.Time) (o toolapi.Outgoing, _ error) {
	for _, d := range all {
		stored, err := s.Sent(d.ID)
		if err != nil {
			return o, err
		}
		c := decodeCursor(stored)
		if cmp.Or(d.Into, c.Table, c.Former) != sender {
			o.Onward = true
			continue
		}
		o.Paired, o.Filtered = true, c.Filtered || len(d.Filter) > 0
		o.Late, o.OldCopy = outlastsTombstones(c.owedSince(), now), c.Copying && outlastsTombstones(c.BeganMS, now)
	}
	return o, nil
}
