package shard

import (
	"cmp"
	"fmt"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
)

// maxStartAheadMS is how far a consumer's start time may be ahead of the leader's clock. Such a consumer starts now,
// because its own clock is probably fast.
const maxStartAheadMS = 5000

// PositionAt returns the position before the first change whose stamp is at or after a time in Unix milliseconds. It
// fails with kv.ErrOutdated if the feed may lack changes since then, with kv.ErrInvalid if the time is in the future,
// and with kv.ErrDenied if the table keeps no changes.
//
// namedAtMS is when the table got its name, or 0. Earlier changes under that name may have been made to another table.
func (p *Shard) PositionAt(ms, namedAtMS uint64) (feed.Position, error) {
	k := p.machine.kept.Load()
	now, err := p.ChangesAfter(feed.Position{}, 0)
	if err != nil {
		return feed.Position{}, err
	}
	if nowMS := max(now.UntilMS, p.o.Clock.UnixMS(time.Now())); ms > nowMS+maxStartAheadMS {
		return feed.Position{}, fmt.Errorf("%w: the start time %s is in the future; the server's time is %s",
			kv.ErrInvalid, timeText(ms), timeText(nowMS))
	}
	if ms < namedAtMS {
		return feed.Position{}, fmt.Errorf("%w: the table was swapped or renamed, and has had its name only since %s, "+
			"not since %s; start at a later time, or with a copy", kv.ErrOutdated, timeText(namedAtMS), timeText(ms))
	}
	at := now.At
	at.Version, err = p.versionBefore(ms, k, now)
	if after := p.machine.kept.Load(); after.from != k.from || after.history != k.history {
		return p.PositionAt(ms, namedAtMS) // rows were deleted during the search
	}
	return at, err
}

// versionBefore searches the rows from k.from up to now by bisection. Most versions have no row.
func (p *Shard) versionBefore(ms uint64, k *kept, now Changes) (uint64, error) {
	low, high := max(k.from, 1), now.At.Version+1 // rows below low are earlier than ms, and rows from high on are not
	if sinceMS := cmp.Or(k.sinceMS, now.UntilMS+1); ms < sinceMS {
		version, oldestMS, err := p.firstChange(low, high)
		if err != nil {
			return 0, err
		}
		if version < high { // a missing change cannot be later than a retained one
			sinceMS = min(sinceMS, oldestMS+1)
		}
		if ms < sinceMS {
			return 0, fmt.Errorf("%w: a shard retains its changes only since %s, not since %s; "+
				"start at a later time, or at the oldest change", kv.ErrOutdated, timeText(sinceMS), timeText(ms))
		}
	}
	for low < high {
		middle := low + (high-low)/2
		switch version, stampMS, err := p.firstChange(middle, high); {
		case err != nil:
			return 0, err
		case version < high && stampMS < ms:
			low = version + 1
		default:
			high = middle
		}
	}
	return low - 1, nil
}

// firstChange returns the version and the stamp of the first row in [from, to). The version is to if there is none.
func (p *Shard) firstChange(from, to uint64) (version, stampMS uint64, err error) {
	if from >= to {
		return to, 0, nil
	}
	version = to
	err = p.eachChange(from, to, func(found uint64, batch []byte) bool {
		version, stampMS = found, feed.Stamp(batch)
		return false
	})
	return version, stampMS, err
}

func timeText(ms uint64) string { return time.UnixMilli(int64(ms)).UTC().Format(time.RFC3339Nano) }
