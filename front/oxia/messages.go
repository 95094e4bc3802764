package oxia

import (
	"cmp"

	wire "github.com/arionkv/arion/idl/oxia"
)

const (
	// messageBytes is the most that a message of an answer has, unless it is a single item.
	// Most clients take 4 MiB.
	messageBytes = 1 << 20
	// pageBytes of records are read and sent at once. A client that merges the scans of many
	// shards leaves a few pages of each waiting here.
	pageBytes = 128 << 10
	// messageRecords is how many records are read at once.
	messageRecords = 1000
	// itemOverhead is more than the protocol adds to the texts and bytes of an item.
	itemOverhead = 80
)

// messages cuts the items of an answer into messages that clients take.
type messages[T any] struct {
	size  func(T) int
	send  func([]T) error // owns the slice
	limit int             // bytes of a message; 0 is messageBytes

	items []T
	bytes int
}

// add buffers items, and sends the buffer whenever the next item would exceed the limit. An
// oversized item gets a message of its own. The caller must flush at the end.
func (m *messages[T]) add(items ...T) error {
	for _, item := range items {
		size := m.size(item) + itemOverhead
		if m.bytes+size > cmp.Or(m.limit, messageBytes) {
			if err := m.flush(); err != nil {
				return err
			}
		}
		m.items, m.bytes = append(m.items, item), m.bytes+size
	}
	return nil
}

// flush sends what is left. No message is empty.
func (m *messages[T]) flush() error {
	if len(m.items) == 0 {
		return nil
	}
	items := m.items
	m.items, m.bytes = nil, 0
	return m.send(items)
}

func recordSize(r *wire.GetResponse) int {
	return len(r.Value) + len(r.GetKey()) + len(r.GetSecondaryIndexKey()) + len(r.Version.GetClientIdentity())
}

// sendBatch sends a batch of notifications, in pieces if it is too large for clients. Only the
// last piece has the batch's offset: a client that reconnects before it gets all of them again.
func sendBatch(b *wire.NotificationBatch, send func(*wire.NotificationBatch) error) error {
	pieces := messages[*wire.NotificationEntry]{
		size: func(n *wire.NotificationEntry) int { return len(n.GetKey()) + len(n.Value.GetKeyRangeLast()) },
		send: func(some []*wire.NotificationEntry) error {
			return send(&wire.NotificationBatch{Shard: b.Shard, Offset: b.Offset - 1, Timestamp: b.Timestamp, Notifications: some})
		},
	}
	if err := pieces.add(b.Notifications...); err != nil {
		return err
	}
	b.Notifications = pieces.items
	return send(b)
}
