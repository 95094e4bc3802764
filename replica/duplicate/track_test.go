package duplicate

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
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

// upgradable is the other cluster, which refuses a kv.Track until it tracks.
type upgradable struct {
	*world
	tracks bool
}

func (u *upgradable) Duplicate(
	ctx context.Context, slot uint16, sender uint64, d *kv.Duplicate,
) (toolapi.Duplicated, error) {
	unlock := u.lock()
	tracks := u.tracks
	unlock()
	if d != nil && d.Track.On && !tracks {
		return toolapi.Duplicated{}, kv.ErrInvalid
	}
	out, err := u.world.Duplicate(ctx, slot, sender, d)
	out.Tracks = tracks
	return out, err
}

func TestMarksAreSentOnceBothClustersAreUpgraded(t *testing.T) {
	for _, senderFirst := range []bool{false, true} {
		inWorld(t, setting.Duplication{ID: 1}, func(t *testing.T, w *world) {
			there := &upgradable{world: w}
			w.target.Model = setting.ModelBins
			w.connectWith(func() (remote, error) { return there, nil })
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
			if there.tracks = !senderFirst; senderFirst {
				w.runner.SetReleaseLevel(1)
			}
			before, marks := roll()
			require.Zero(t, marks)
			require.Zero(t, before.Track)

			there.tracks = true
			w.runner.SetReleaseLevel(1)
			after, marks := roll()
			require.Equal(t, 1, marks)
			require.Greater(t, after.Track.UnmarkedMS, before.LatestMS())
			require.Less(t, after.Track.UnmarkedMS, after.LatestMS())
			lastReport := func() uint64 { return w.received[len(w.received)-1].Track.SettledMS }
			require.Greater(t, lastReport(), after.LatestMS())

			w.locked = true
			w.run(time.Minute)
			require.EqualValues(t, lockedAtMS, lastReport())

			there.tracks, w.number = false, 3 // a table of an earlier release takes the place
			replaced, _ := roll()
			require.Zero(t, replaced.Track)
		})
	}
}
