package oxia

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
)

func TestLargeItemsGoAlone(t *testing.T) {
	var sent [][]int
	m := messages[int]{size: func(kb int) int { return kb << 10 }, send: func(items []int) error {
		sent = append(sent, items)
		return nil
	}}
	require.NoError(t, m.add(3000, 1, 900, 3500, 2))
	require.NoError(t, m.flush())
	require.NoError(t, m.flush())
	require.Equal(t, [][]int{{3000}, {1, 900}, {3500}, {2}}, sent)
}

func TestLargeNotificationsGoInPieces(t *testing.T) {
	for entries, want := range map[int][]int64{0: {9}, 10: {9}, 2500: {8, 8, 9}} {
		b := &wire.NotificationBatch{Offset: 9}
		for range entries {
			b.Notifications = append(b.Notifications, &wire.NotificationEntry{Key: new(strings.Repeat("k", 1000)), Value: &wire.Notification{}})
		}
		var offsets []int64
		require.NoError(t, sendBatch(b, func(piece *wire.NotificationBatch) error {
			require.LessOrEqual(t, proto.Size(piece), messageBytes)
			offsets, entries = append(offsets, piece.Offset), entries-len(piece.Notifications)
			return nil
		}))
		require.Equal(t, want, offsets)
		require.Zero(t, entries)
	}
}
