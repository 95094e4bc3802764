package duplicate

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/command"
)

// A write that a faulty clock has stamped far in the future would win over all other writes until that time.
// The destination cluster therefore rejects it, which would block all later changes from the shard. Instead,
// the sender skips the write and makes its own shard rewrite the record with the current time. Both clusters
// then store the record with the same time, and later writes on either side win.
//
// The sender does this only while the clocks of the two clusters agree. Otherwise it cannot determine which
// clock is wrong, and a record that is given too early a time would lose to writes sent earlier. Wipes and
// truncations are never restamped, because their time determines which records they affect.

const (
	// farAhead is how far, in milliseconds, a timestamp must be ahead of a clock to be considered wrong. It
	// equals the limit that the gate accepts.
	farAhead = uint64(10 * time.Second / time.Millisecond)
	// restampKeys is the maximum number of records restamped in one log entry.
	restampKeys = 1000
)

func ofRecord(c *feed.Change) bool { return c.Kind == feed.Put || c.Kind == feed.Remove }

// restampAhead finds the changes in page whose timestamps are far in the future, and corrects the write time of
// their records. It returns a threshold: every record change in the page with a timestamp after wrongAfter has
// been corrected. The caller sets copied if the page is part of a full copy.
func (s *sending) restampAhead(ctx context.Context, page []byte, copied bool) (wrongAfter uint64, err error) {
	const none = math.MaxUint64
	now := uint64(s.runner.now().UnixMilli())
	r, own := command.Restamp{AfterMS: now + farAhead, ToMS: max(now, s.cursor.RestampedMS)}, s.Source.Slots()
	err = eachLast(page, func(_ uint64, c *feed.Change) error {
		if ofRecord(c) && c.TimeMS > r.AfterMS && own.Owns(c.Key) {
			r.Keys = append(r.Keys, c.Key)
		}
		return nil
	})
	beganAhead := copied && s.cursor.BeganMS > r.AfterMS
	if err != nil || len(r.Keys) == 0 && !beganAhead {
		return none, err
	}
	there, err := s.to.Duplicate(ctx, uint16(own.From), s.Number, nil)
	if err != nil || there.NowMS+farAhead < now || there.NowMS > now+farAhead {
		return none, err
	}
	if r.ToMS > r.AfterMS { // left over from a time when both clusters' clocks were wrong
		r.ToMS = now
	}
	if copied {
		s.cursor.BeganMS = min(s.cursor.BeganMS, r.ToMS)
	}
	// Save the corrected time, so that a new leader whose clock is slightly behind does not restamp a record with
	// an earlier time.
	s.cursor.RestampedMS = r.ToMS
	if err := s.note(ctx); err != nil {
		return none, err
	}
	for keys := range slices.Chunk(r.Keys, restampKeys) {
		some := command.Restamp{AfterMS: r.AfterMS, ToMS: r.ToMS, Keys: keys}
		if err := wait.Callback(ctx, func(done func(error)) { s.Source.Restamp(some, done) }); err != nil {
			return none, err
		}
	}
	return r.AfterMS, nil
}
