// Package changefeed serves the pages of a shard's change feed to consumers whom the gate admits. Package kv/feed has
// their format. See docs/design/0017-changes-and-backups.md.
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
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/throttle"
)

// Follow asks for one page of a shard's change feed. The server keeps no state between pages: the
// consumer passes the position of one answer as After of its next request, and may do so at a new
// leader. The zero After asks for the current position.
type Follow struct {
	Who      *auth.Caller `json:"-"`
	Table    int32
	Slot     uint16 // one that the shard has
	After    feed.Position
	MaxBytes int
	Afford   func(bytes int) bool `json:"-"` // takes memory for the answer
	// Copy asks for the records as they are, from the stored key From on; see
	// shard.Shard.CopyFrom.
	Copy bool
	From []byte
	// Marked asks for the marks of transactions; see feed.Mark.
	Marked bool
	// Details asks for old values and expiries. With it, an End other than 0 asks only for the slots from Slot to below End.
	Details bool
	End     uint32
	// Oldest has the zero After ask for the earliest position that is kept.
	Oldest bool
	// Name, unless it is empty, is the name that the table must have.
	Name string
	// Filter, unless it is empty, is an encoded expr.Filter; see feed.Matching.
	Filter     []byte `json:",omitempty"`
	Departures bool   `json:",omitempty"`
	// PieceBytes, unless 0, is the size beyond which a page of changes ends even within a version. Place is then the
	// last change that the consumer has of the version behind After.
	PieceBytes, Place int

	keepsPlaces bool // places count the changes that the caller may not see
}

// Changes is one page of the feed. Slots are those that the shard held after the page was read. A
// consumer that sees them shrink has met a split, and must follow the missing slots at the new
// shard.
type Changes struct {
	shard.Changes
	Slots key.Slots
	Model setting.Model
	// Filtered confirms Follow.Filter, which a server of an earlier release would overlook.
	Filtered bool
	// Place is the page's last change of the version behind At, or 0. It is nil from a server that knows neither
	// Follow.PieceBytes nor Follow.Departures.
	Place *int
	// Parts is the digest of the parts of the table that the caller may read.
	Parts uint64 `json:"-"`
}

// clockEvery is how often an empty entry advances the clock of a shard that is followed while nobody
// writes. By that clock a consumer knows up to what time it has seen everything.
const clockEvery = time.Second

// errFeedDenied makes a consumer try again, so that it resumes when the denial is lifted. kv.ErrDenied
// would tell it that the table keeps no changes. Duplication and archives are not affected: they read
// their shard directly. The table goes on discarding old changes meanwhile, so a denial that outlasts
// changes.keep can cost a consumer its position.
var errFeedDenied = fmt.Errorf("%w: the table denies reads; see its setting "+setting.DenyClients, kv.ErrBusy)

var errCopyTooLate = fmt.Errorf("%w: the changes made since the copy started are no longer retained", kv.ErrOutdated)

// Read returns the changes after a position. If there are none it waits for some until ctx is
// done, which is no error. Only the leader answers, because another replica may be behind.
func Read(ctx context.Context, g *gate.Gate, f Follow) (Changes, error) {
	// An older server would take such a place for a later one, and an older client knows no gaps.
	f.keepsPlaces = (f.Details || f.PieceBytes > 0) && release.ExactChanges.In(g.ReleaseLevel())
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

// awaitChanges checks rights, leadership and the table's name anew after each wait, so a long poll outlasts none.
// The shard learns of changes.keep only with a log entry; if it has not yet, an empty one is made.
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
			return Changes{}, kv.ErrUnknown // the consumer looks the name up again
		}
		// Taken before the read, so that a write between the read and the wait is not missed.
		applied := r.Applied()
		out, err := f.readThrottled(r, visible.Shows, meter, quotaWait)
		slots := r.Slots() // after it: what a split gave away meanwhile is not all there
		if errors.Is(err, kv.ErrDenied) && r.Table().Settings.Changes.Keep > 0 {
			r.PushClock(func(error) {}) // they are kept from the next entry on
			if ctx.Err() != nil {
				return Changes{}, kv.ErrBusy
			}
		} else if err != nil || f.Copy || out.At != f.After || ctx.Err() != nil {
			if f.Details && out.At == f.After && -r.ClockAhead() > clockEvery { // for a consumer that does not wait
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

// demand returns what f asks of the limits. A copy has begun once it is past its first page.
func (f *Follow) demand() quota.Demand {
	if f.Copy && (len(f.From) > 0 || f.Slot > 0) {
		return gate.Resumed.Demand(false, 1, 0)
	}
	return gate.Fresh.Demand(false, 1, 0)
}

// filter selects the changes that a caller may see. It is nil for a caller who may see all.
type filter func(*feed.Change) bool

// admit returns the replica that f is to read, and what its caller may see.
func (f *Follow) admit(g *gate.Gate) (*host.Replica, gate.Visible, error) {
	r, visible, err := g.AdmitToShard(f.Who, acl.Read, f.Table, f.Slot)
	if f.After == (feed.Position{}) && !f.Copy && errors.Is(err, kv.ErrForbidden) && manages(g, f.Who, r) {
		r, err = g.AdmitToWholeShard(f.Who, acl.Metadata, f.Table, f.Slot) // a position shows no record
	}
	if err == nil && r.Table().Settings.Deny.Reads {
		err = errFeedDenied
	}
	return r, visible, err
}

// readThrottled treats a page of a copy as the scan that it is: the table's limits on reads apply,
// and it is counted. Changes are exempt. The limits on writes bound them already, and a consumer
// that is held back too long loses its position and must copy everything.
func (f *Follow) readThrottled(r *host.Replica, shows filter, meter *quota.Meter, quotaWait time.Duration) (shard.Changes, error) {
	switch {
	case f.Oldest && f.After == feed.Position{}:
		_, err := r.ChangesAfter(f.After, 0)
		return shard.Changes{At: r.OldestPosition()}, err
	case !f.Copy && f.Details:
		return f.readShare(detailed{r}, r.Slots(), shows)
	case !f.Copy && f.Marked && r.Table().Settings.Model == setting.ModelBins:
		return f.read(marked{r}, shows)
	case !f.Copy && f.Marked: // all marks would come with exact expiries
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

// source is the part of a replica that a Follow reads. Tests substitute their own pages.
type source interface {
	ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error)
	CopyFrom(at feed.Position, from []byte, maxBytes int) (shard.Changes, error)
}

// marked is a source whose changes have the marks of transactions.
type marked struct{ *host.Replica }

func (m marked) ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	return m.MarkedChangesAfter(at, maxBytes)
}

// tagged is a source whose changes tell which transaction has made them.
type tagged struct{ *host.Replica }

func (t tagged) ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	return t.TaggedChangesAfter(at, maxBytes)
}

// read returns one page of changes or copied records, reduced to what the caller may see. The
// position advances past hidden changes too, so the page can be empty although there is progress.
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

// copy reads a page of existing records. For a caller who may see only part of the table, the
// shard's continuation key could reveal a hidden key. It is replaced by the start of its slot or by
// the key after the last visible record, whichever is later. If neither is past f.From, copy reads
// further pages until it can report progress.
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
