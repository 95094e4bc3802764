package gatetest

import (
	"time"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/changefeed"
)

// Follow asks for the changes of the table after a position.
func Follow(user string, after feed.Position) changefeed.Follow {
	return changefeed.Follow{Who: User(user), Table: Table, After: after, MaxBytes: 1 << 20, Afford: func(int) bool { return true }}
}

// PageOf has a put of each hash key, written at a time.
func PageOf(written time.Time, value string, hashKeys ...string) []byte {
	var w feed.Writer
	w.Reset(uint64(written.UnixMilli()))
	for _, k := range hashKeys {
		w.Put(key.AppendStored(nil, []byte(k), nil), []byte(value), 0, false)
	}
	return feed.AppendBatch(nil, 1, w.Bytes())
}

// FromPegasus duplicates a page into the table as Apache Pegasus does, and waits for the result.
func (n *Node) FromPegasus(user string, partition int32, page []byte) error {
	done := make(chan error, 1)
	n.Inbound.DuplicateFromPegasus(User(user), Table, partition, page, func(err error) { done <- err })
	return <-done
}
