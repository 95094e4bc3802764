package duplicate

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
)

// A long outage during a full copy can make a deleted record return. Tables A and B duplicate to each other:
//
//  1. A's full copy delivers a record to B. The record is newer than the version that A's cursor has reached.
//  2. An outage separates the clusters, and a client deletes the record in B.
//  3. The outage lasts longer than B's tombstone.
//  4. B cannot distinguish the deleted record from one that has yet to arrive. A's copy would therefore bring the
//     record back, and B's duplication would never delete it in A.
//
// Both duplications therefore stop if one has an old copy while the other is late. Neither condition alone does harm.
// The stop is stored, or removing one duplication would let the other write to the table that the operator keeps.

var errCopyInterrupted = stopped("an outage or pause of about a day has interrupted a full copy, so records "+
	"that were deleted since cannot be told from undelivered ones; %s", copyAfresh)

// compareEvery is how often a copy asks for the opposite duplication's Lateness. It is within the margin of maxOwed.
const compareEvery = time.Minute

// outlastsTombstones reports whether deletes made at ms may have been forgotten. It is false if ms is 0.
func outlastsTombstones(ms uint64, now time.Time) bool {
	return ms != 0 && now.Sub(time.UnixMilli(int64(ms))) > maxOwed
}

func (c *cursor) lateness(now time.Time) toolapi.Lateness {
	return toolapi.Lateness{
		Late:    outlastsTombstones(cmp.Or(c.OwedMS, c.UntilMS), now),
		OldCopy: outlastsTombstones(c.BeyondMS, now),
	}
}

// passCopies clears BeyondMS once the feed has been sent as far as the copies went. It reports whether it did so.
func (c *cursor) passCopies() bool {
	if c.BeyondMS == 0 || c.At.Version < c.Beyond {
		return false
	}
	c.BeyondMS, c.Beyond = 0, 0
	return true
}

// Lateness reports whether a shard's duplication to the table with the given number, if there is one, is further
// behind than tombstones last. It uses the stored cursor, because the sender may not have started yet.
func Lateness(s CursorStore, all []setting.Duplication, table uint64, now time.Time) (toolapi.Lateness, error) {
	for _, d := range all {
		stored, err := s.Sent(d.ID)
		if c := decodeCursor(stored); err != nil || cmp.Or(c.Table, c.Former) == table {
			return c.lateness(now), err
		}
	}
	return toolapi.Lateness{}, nil
}

// checkOpposite returns errCopyInterrupted if the copy must not continue.
func (s *sending) checkOpposite(ctx context.Context) error {
	now := s.runner.now()
	own := s.cursor.lateness(now)
	if own == (toolapi.Lateness{}) || s.To.ToPegasus() || now.Sub(s.comparedAt) < compareEvery {
		return nil
	}
	if err := s.ask(ctx); err != nil {
		return err
	}
	for _, d := range s.places {
		other, err := s.standingAt(ctx, &d)
		if err != nil {
			s.places = nil // the shard may have split
			return err
		}
		if s.cursor.Interrupted {
			return errCopyInterrupted // only after the request, which notices a new destination table
		}
		if (own.OldCopy && other.Late) || (own.Late && other.OldCopy) {
			s.cursor.Interrupted = true
			err := s.note(ctx)
			s.cursor.Interrupted = err == nil
			return cmp.Or(err, errCopyInterrupted)
		}
	}
	s.comparedAt = now
	return nil
}

// standingAt asks a shard of the destination about this shard.
func (s *sending) standingAt(ctx context.Context, d *toolapi.Duplicated) (standing toolapi.Standing, _ error) {
	empty := s.emptyPage(d.Slots)
	query := toolapi.Progress{Slots: s.Source.Slots(), History: s.cursor.At.History}
	reply, err := s.to.DuplicateChecked(ctx, &empty, toolapi.Check{Progress: &query})
	if err == nil && len(reply.Notes) > 0 {
		err = json.Unmarshal(reply.Notes, &standing)
	}
	return standing, err
}
