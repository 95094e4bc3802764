package duplicate

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/shard"
)

// lockedAtMS is the time of the lock of a world that has one.
const lockedAtMS = 1234

func (w *world) MarkedChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	return w.ChangesAfter(at, maxBytes)
}

func (*world) Receipts([]byte, int) (page, next []byte, err error) { return nil, nil, nil }

func (w *world) SettledBefore(nowMS uint64) (uint64, error) {
	if w.Unlocked() {
		return nowMS, nil
	}
	return lockedAtMS, nil
}

func TestMarksAndReportsAreSent(t *testing.T) {
	inWorld(t, setting.Duplication{ID: 1}, func(t *testing.T, w *world) {
		w.target.Model = setting.ModelBins
		record := []byte(strings.Repeat("k", 22))
		// roll returns the request that brings a write of a transaction, and the number of its marks.
		roll := func() (sent kv.Duplicate, marks int) {
			require.Empty(t, w.run(time.Minute).Error)
			w.received = nil
			w.note(func(f *feed.Writer) {
				f.Mark(record, feed.Txn{ID: 5, Step: feed.RolledForward})
				f.Put(record, []byte("row"), 0, false)
			})
			require.Empty(t, w.run(time.Minute).Error)
			for _, d := range w.received {
				if d.LatestMS() > 0 {
					sent = d
				}
			}
			require.NotEmpty(t, sent.Page)
			require.NoError(t, sent.EachMark(func([]byte, feed.Txn) error { marks++; return nil }))
			return sent, marks
		}
		after, marks := roll()
		require.Equal(t, 1, marks)
		require.Less(t, after.Track.UnmarkedMS, after.LatestMS())
		lastReport := func() uint64 { return w.received[len(w.received)-1].Track.SettledMS }
		require.Greater(t, lastReport(), after.LatestMS())

		w.locked = true
		w.run(time.Minute)
		require.EqualValues(t, lockedAtMS, lastReport())
	})
}
