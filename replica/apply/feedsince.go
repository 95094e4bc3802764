package apply

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
)

// The rows of the change feed have timestamps, but they cannot distinguish an hour without writes from an hour whose
// changes were deleted or never recorded. The shard therefore stores the time since which its feed is complete.

var feedSinceKey = internalKey("feed since")

// FeedSince records that the feed that begins at the version From has every change made at or after the time MS.
type FeedSince struct{ From, MS uint64 }

func decodeFeedSince(value []byte) (s FeedSince, err error) {
	_, err = binary.Decode(value, binary.BigEndian, &s)
	return s, err
}

// ChangesSinceMS returns a time, in Unix milliseconds, since which the feed has every change, or 0 if none is known.
func (s State) ChangesSinceMS() uint64 {
	if s.FeedSince.From != s.ChangesFrom {
		return 0
	}
	return s.FeedSince.MS
}

// setFeedSince records that the feed lacks no change that is later than lastMissingMS.
func (o *op) setFeedSince(lastMissingMS uint64) {
	st := &o.state
	st.FeedSince = FeedSince{From: st.ChangesFrom, MS: min(lastMissingMS, o.stampMS) + 1}
	value, _ := binary.Append(nil, binary.BigEndian, st.FeedSince) // all fields have a fixed size
	o.batch.PutHeader(feedSinceKey, record.Header{}, value)
}

// keepFeedSince ends an entry. It records the time if the feed has none, or if the clock has gone back before it.
// previousMS is the shard's clock before the entry. A bulk load is skipped, because its batch must be sorted.
func (o *op) keepFeedSince(kind command.Kind, previousMS uint64) {
	if !o.has(release.FeedTimes) || o.state.ChangesFrom == 0 || kind == command.KindLoad {
		return
	}
	if since := o.state.ChangesSinceMS(); since == 0 || since > o.stampMS+1 {
		o.setFeedSince(previousMS)
	}
}
