package duplicate

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// slowReceiver is a cluster at some release level that takes a minute for each part of a copy.
type slowReceiver struct {
	*world
	level int32
}

func (r slowReceiver) Duplicate(
	ctx context.Context, slot uint16, sender uint64, d *kv.Duplicate,
) (toolapi.Duplicated, error) {
	if d != nil && len(d.Copied.To) > 0 {
		time.Sleep(time.Minute)
	}
	out, err := r.world.Duplicate(ctx, slot, sender, d)
	out.ReleaseLevel = r.level
	return out, err
}

func TestEveryShardHearsOfReceiptsThroughoutACopy(t *testing.T) {
	inWorld(t, setting.Duplication{ID: 1}, func(t *testing.T, w *world) {
		w.connectWith(func() (remote, error) {
			return slowReceiver{w, oldestReceiver}, nil
		})
		w.fill("v")
		w.afterFirstCopy()
		require.Empty(t, w.run(150*time.Second).Error)
		heard := map[key.Slots]int{}
		for _, d := range w.received {
			if d.Track.Receipts {
				heard[d.Track.Slots]++
			}
		}
		require.Equal(t, map[key.Slots]int{key.PartitionSlots(0, 2): 3, key.PartitionSlots(1, 2): 3}, heard)
	})
}

func TestOlderReceiverIsRefused(t *testing.T) {
	inWorld(t, setting.Duplication{ID: 1}, func(t *testing.T, w *world) {
		w.connectWith(func() (remote, error) { return slowReceiver{w, oldestReceiver - 1}, nil })
		w.fill("v")
		require.Contains(t, w.run(time.Minute).Error, "below release level 14")
		require.Empty(t, w.received)
	})
}
