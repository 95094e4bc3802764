// Package changefeed serves a shard's change feed, page by page, to consumers that the gate has admitted.
// Package kv/feed defines the page format. See docs/design/0017-changes-and-backups.md.
package changefeed

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/throttle"
)

// Follow is a request for one page of a shard's change feed. The server keeps no state between pages: the
// consumer passes the position from each response as After in its next request, which may go to a new leader.
// A zero After requests the current position.
type Follow struct {
	Who      *auth.Caller `json:"-"`
	Table    int32
	Slot     uint16 // any slot of the shard
	After    feed.Position
	MaxBytes int
	Afford   func(bytes int) bool `json:"-"` // reserves memory for the response
	// Copy requests the current records instead of changes, starting at the stored key From; see
	// shard.Shard.CopyFrom.
	Copy bool
	From []byte
	// Marked requests transaction marks along with the changes; see feed.Mark.
	Marked bool
	// Details requests old values and expiries. If Details is set and End is non-zero, only the slots in [Slot,
	// End) are returned.
	Details bool
	End     uint32
	// Oldest makes a zero After request the earliest retained position instead of the current one.
	Oldest bool
	// SinceMS, if not 0, makes a zero After request the position before the first change at or after that Unix time.
	SinceMS uint64 `json:",omitempty"`
	// Name, if not empty, is the expected table name. The request fails if the table has a different name.
	Name string
	// Filter is an optional encoded expr.Filter; see feed.Matching.
	Filter     []byte `json:",omitempty"`
	Departures bool   `json:",omitempty"`
	// PieceBytes, if non-zero, is the size at which a page is cut, even in the middle of a version. Place is
	// then the position of the last change that the consumer has already received from the version that follows
	// After.
	PieceBytes, Place int

	keepsPlaces bool // positions within a version also count changes hidden from the caller
}

// Changes is one page of the change feed. Slots is the shard's slot range after the page was read. If the
// range shrinks, the shard has split, and the consumer must follow the missing slots on the new shard.
type Changes struct {
	shard.Changes
	Slots key.Slots
	Model setting.Model
	// Filtered confirms that Follow.Filter was applied.
	Filtered bool
	// Place is the position of the page's last change within the version that follows At, or 0 if the page ends
	// with a complete version. It confirms that Follow.PieceBytes and
	// Follow.Departures were applied.
	Place *int
	// Parts is a digest that identifies which parts of the table the caller may read.
	Parts uint64 `json:"-"`
}

// clockEvery is the interval at which an empty log entry advances the clock of a shard that has consumers but
// no writes. Consumers use that clock to determine up to what time they have seen all changes.
const clockEvery = time.Second

// errFeedDenied is returned while the table denies reads. It wraps kv.ErrBusy so that consumers retry, and
// resume when reads are allowed again; kv.ErrDenied would mean that the table has no change feed. Duplication
// and archiving are not affected, because they read the shard directly. The table continues to discard old
// changes, so a consumer can lose its position if reads are denied for longer than changes.keep.
var errFeedDenied = fmt.Errorf("%w: the table denies reads; see its setting "+setting.DenyClients, kv.ErrBusy)

var errCopyTooLate = fmt.Errorf("%w: the changes made since the copy started are no longer retained", kv.ErrOutdated)

// Read returns the changes after the position f.After. If there are none, it waits until some arrive or ctx
// is done; in the latter case it returns an empty page, not an error. Only the leader serves the feed,
// because other replicas may lag.
func Read(ctx context.Context, g *gate.Gate, f Follow) (Changes, error) {
	// Other readers cannot handle gaps in the numbering.
	f.keepsPlaces = f.Details || f.PieceBytes > 0
	out, err := awaitChanges(ctx, g, f)
	if err == nil {
		err = f.narrow(&out, g.Guard().Meter(f.Who))
	}
	if err != nil {
		out = Changes{}
	}
	g.AuditChanges(f.Table, f.Who, func() logrus.Fields {
		page := logrus.Fields{"slot": f.Slot, "after_version": f.After.Version, "copy": f.Copy}
		if err == nil {
			page["slots"], page["to_version"] = out.Slots.String(), out.At.Version
		}
		return page
	}, err)
	return out, err
}

// awaitChanges implements the long poll of Read. It rechecks permissions, leadership and the table name after
// each wait, so that a change to any of them ends the poll. A new changes.keep setting takes effect only with
// the next log entry, so awaitChanges proposes an empty entry if necessary.
func awaitChanges(ctx context.Context, g *gate.Gate, f Follow) (Changes, error) {
	meter := g.Guard().Meter(f.Who)
	quotaWait, ok := meter.Admit(f.demand(), time.Now())
	if !ok {
		return Changes{}, gate.ErrQuota
	}
	tick := time.NewTicker(clockEvery)
	defer tick.Stop()
	name := f.Name
	for {
		r, visible, err := f.admit(g)
		if err != nil {
			return Changes{}, err
		}
		if name = cmp.Or(name, r.Table().Name); name != r.Table().Name {
			return Changes{}, kv.ErrUnknown // makes the consumer resolve the name again
		}
		// Get the channel before reading, so that a write between the read and the wait is not missed.
		applied := r.Applied()
		out, err := f.readThrottled(r, visible.Shows, meter, quotaWait)
		slots := r.Slots() // after the read, because the page may be incomplete for slots that a concurrent split has moved
		if errors.Is(err, kv.ErrDenied) && r.Table().Settings.Changes.Keep > 0 {
			r.PushClock(func(error) {}) // the shard retains changes starting with the next log entry
			if ctx.Err() != nil {
				return Changes{}, kv.ErrBusy
			}
		} else if err != nil || f.Copy || out.At != f.After || ctx.Err() != nil {
			// advance the clock for consumers that poll without waiting
			if f.Details && out.At == f.After && -r.ClockAhead() > clockEvery {
				r.PushClock(func(error) {})
			}
			return Changes{Changes: out, Slots: slots, Model: r.Table().Settings.Model, Parts: visible.Digest()}, err
		}
		select {
		case <-applied:
		case <-tick.C:
			r.PushClock(func(error) {})
		case <-ctx.Done():
		}
	}
}

// demand returns the amount to charge to quotas and throttles for this request. When a consumer copies a table,
// each page after the first is charged as the continuation of earlier work (gate.Resumed), not as new work.
func (f *Follow) demand() quota.Demand {
	if f.Copy && (len(f.From) > 0 || f.Slot > 0) {
		return gate.Resumed.Demand(false, 1, 0)
	}
	return gate.Fresh.Demand(false, 1, 0)
}

// A filter selects the changes that a caller is allowed to see. It is nil if the caller may see all changes.
type filter func(*feed.Change) bool

// admit checks the caller's permissions. It returns the replica to read from, and the part of the table that
// the caller may see.
func (f *Follow) admit(g *gate.Gate) (*host.Replica, gate.Visible, error) {
	r, visible, err := g.AdmitToShard(f.Who, acl.Read, f.Table, f.Slot)
	if f.After == (feed.Position{}) && !f.Copy && errors.Is(err, kv.ErrForbidden) && manages(g, f.Who, r) {
		r, err = g.AdmitToWholeShard(f.Who, acl.Metadata, f.Table, f.Slot) // the current position reveals no record data
	}
	if err == nil && r.Table().Settings.Deny.Reads {
		err = errFeedDenied
	}
	return r, visible, err
}

// readThrottled reads one page. If the consumer is copying the existing records, the read is treated as a scan:
// it is subject to the table's read limits, and counts towards the table's load.
//
// Reads of changes are not throttled. The write limits already bound the volume of changes, and a consumer that
// is delayed for too long loses its position and must copy the whole table.
func (f *Follow) readThrottled(r *host.Replica, shows filter, meter *quota.Meter, quotaWait time.Duration) (shard.Changes, error) {
	switch {
	case f.SinceMS != 0 && f.After == feed.Position{}:
		at, err := r.PositionAt(f.SinceMS, r.Table().Settings.NamedAtMS)
		return shard.Changes{At: at}, err
	case f.Oldest && f.After == feed.Position{}:
		_, err := r.ChangesAfter(f.After, 0)
		return shard.Changes{At: r.OldestPosition()}, err
	case !f.Copy && f.Details:
		return f.readShare(detailed{r}, r.Slots(), shows)
	case !f.Copy && f.Marked && r.Table().Settings.Model == setting.ModelBins:
		return f.read(marked{r}, shows)
	case !f.Copy && f.Marked: // requesting all marks would also enable millisecond expiries
		return f.read(tagged{r}, shows)
	case !f.Copy:
		return f.read(r, shows)
	case f.After.Version < r.OldestPosition().Version:
		return shard.Changes{}, errCopyTooLate
	}
	held := r.Throttle.Admit(f.demand(), false, quotaWait, throttle.MaxHold)
	f.MaxBytes = gate.PageBytes(f.MaxBytes, &held, meter)
	if !held.Free() {
		admitted := make(chan bool, 1)
		held.Hold(func() { admitted <- true }, func() { admitted <- false })
		if !<-admitted {
			return shard.Changes{}, kv.ErrBusy
		}
	}
	out, err := f.readShare(r, r.Slots(), shows)
	held.Size(len(out.Page))
	r.Load.Count(load.Scan, len(out.Page))
	return out, err
}

// source is the subset of a replica's methods that a Follow uses. Tests replace it with a fake.
type source interface {
	ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error)
	CopyFrom(at feed.Position, from []byte, maxBytes int) (shard.Changes, error)
}

// marked wraps a replica as a source of change feed pages. Its pages include transaction marks, which record the
// steps of transactions.
type marked struct{ *host.Replica }

func (m marked) ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	return m.MarkedChangesAfter(at, maxBytes)
}

// tagged is a source that tags each change with the transaction that made it.
type tagged struct{ *host.Replica }

func (t tagged) ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	return t.TaggedChangesAfter(at, maxBytes)
}

// read returns one page of changes or copied records, omitting those that the caller may not see. The
// position also advances past hidden changes, so a page can be empty even though the position has moved.
func (f *Follow) read(r source, shows filter) (shard.Changes, error) {
	if f.Copy {
		return f.copy(r, shows)
	}
	out, err := r.ChangesAfter(f.After, f.MaxBytes)
	switch {
	case err != nil || shows == nil:
	case f.keepsPlaces:
		out.Page, err = feed.Select(out.Page, shows)
	default:
		out.Page, err = feed.Filter(out.Page, shows)
	}
	return out, err
}

// copy reads a page of existing records. If the caller may see only part of the table, the shard's continuation
// key could reveal a hidden key. copy therefore returns a different continuation key: the start of the original
// key's slot, or the key just after the last visible record, whichever is later. If neither is past f.From, copy
// reads more pages until it can report progress.
func (f *Follow) copy(r source, shows filter) (shard.Changes, error) {
	for from := f.From; ; {
		out, err := r.CopyFrom(f.After, from, f.MaxBytes)
		if err != nil || shows == nil {
			return out, err
		}
		next := f.From
		out.Page, err = feed.Filter(out.Page, func(c *feed.Change) bool {
			shown := shows(c)
			if shown {
				next = append(bytes.Clone(c.Key), 0)
			}
			return shown
		})
		if err != nil || len(out.Next) == 0 {
			return out, err
		}
		if from = out.Next; bytes.Compare(from[:key.SlotLen], next) > 0 {
			next = from[:key.SlotLen]
		}
		if out.Next = next; !bytes.Equal(next, f.From) {
			return out, nil
		}
	}
}
