package changefeed

import (
	"bytes"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/shard"
)

// detailed is a source whose pages include old values and expiries.
type detailed struct{ *host.Replica }

func (d detailed) ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	return d.DetailedChangesAfter(at, maxBytes)
}

// readShare is like read, but returns only the changes in the slots that f requests, so that a worker receives
// only its share of a shard. The key.Slots argument is the slot range of the whole shard.
func (f Follow) readShare(r source, has key.Slots, shows filter) (shard.Changes, error) {
	share := key.Slots{From: uint32(f.Slot), To: f.End}
	if !share.Valid() || share.Holds(has) {
		return f.read(r, shows)
	}
	lower, upper := share.Bounds()
	if bytes.Compare(f.From, lower) < 0 {
		f.From = lower
	}
	out, err := f.read(r, shows)
	if err != nil {
		return out, err
	}
	if bytes.Compare(out.Next, upper) >= 0 {
		out.Next = nil
	}
	out.Page, err = feed.Within(out.Page, share)
	return out, err
}
