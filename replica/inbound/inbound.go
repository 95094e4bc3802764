// Package inbound applies the writes that other clusters duplicate into this one, after the gate has admitted
// the sender. Package replica/duplicate is the sending side. See docs/design/0019-duplication.md.
package inbound

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
)

// maxAhead is how far a timestamp from another cluster may be ahead of this node's clock. Conflicts are
// resolved by last-writer-wins, so a write from the far future would win over all others until that time.
// Such a write is rejected with kv.ErrBusy until the clocks are close enough.
const maxAhead = 10 * time.Second

// Receiver applies duplicated writes to the replicas of a node. It is safe for concurrent use.
type Receiver struct {
	gate *gate.Gate
	host *host.Host
}

// New returns a Receiver for the replicas of h.
func New(g *gate.Gate, h *host.Host) *Receiver { return &Receiver{g, h} }

// Duplicated is a shard's reply to a cluster that is duplicating into it.
type Duplicated struct {
	shard.Destination
	// Known is the version up to which the sending table has received the writes made in this shard.
	Known uint64
	Next  []byte // see kv.Outcome
	// Restored is set if the table was restored from a backup.
	Restored bool
	NowMS    uint64 // the time against which timestamps are checked; see maxAhead
	Notes    []byte // see DuplicateNotes
	Rules    []byte // see DuplicateRules
	Hidden   bool
	// ReleaseLevel is the cluster's release level, which determines what other features it supports.
	ReleaseLevel int32
}

// Duplicate applies the changes in w, which come from another cluster. It ignores the table setting that denies
// writes, so that a standby cluster can reject writes from its own clients and still be kept up to date. If w is
// nil, Duplicate only returns a description of the shard that owns the given slot.
//
// The done callback is called exactly once, possibly on the shard's goroutine. The caller must not modify w
// until then.
func (in *Receiver) Duplicate(who *auth.Caller, table int32, slot uint16, sender uint64, w *kv.Duplicate, done func(Duplicated, error)) {
	in.duplicate(who, table, slot, sender, w, func(out Duplicated, err error) {
		// a pure progress report changes no records, so it is not audited
		if w != nil && (len(w.Page) > 0 || len(w.Copied.To) > 0 || !w.Track.On) {
			in.gate.AuditDuplicate(table, who, w, err)
		}
		done(out, err)
	})
}

// duplicate is Duplicate without audit logging. A page is validated before it is proposed, so a page rejected
// here has changed nothing. It counts against the sender's quota, but the table's throttle does not apply.
func (in *Receiver) duplicate(who *auth.Caller, table int32, slot uint16, sender uint64, w *kv.Duplicate, done func(Duplicated, error)) {
	size := 0
	if w != nil {
		size = len(w.Page)
	}
	r, err := in.admit(who, table, slot, size)
	if err != nil {
		done(Duplicated{}, err)
		return
	}
	out := Duplicated{Destination: r.Destination(), Known: in.host.Known(r, sender), Restored: r.Table().Settings.Source != setting.Source{}}
	out.NowMS, out.ReleaseLevel = r.NowMS(), in.host.ReleaseLevel()
	switch now := out.NowMS; {
	case w == nil:
		done(out, nil)
		return
	case !takes(r.Table().Settings.Model, w.Sender):
		err = errOtherModel
	case w.Sender == kv.SenderBins && w.Each(checkRow) != nil:
		err = fmt.Errorf("%w: %w", kv.ErrInvalid, row.ErrMalformed)
	case r.DiskFull():
		err = kv.ErrNoSpace
	case w.LatestMS() > now+uint64(maxAhead.Milliseconds()):
		err = fmt.Errorf("%w: the sending cluster's clock is ahead by %v, but at most %v is allowed; duplication "+
			"resumes automatically once the clocks agree; see docs/operating/duplication.md", kv.ErrBusy,
			time.Duration(w.LatestMS()-now)*time.Millisecond, maxAhead)
	default:
		err = in.gate.CheckReleaseLevel(w)
	}
	if err != nil {
		in.gate.Guard().Meter(who).Refund(true, size) // the sender will retry
		done(out, err)
		return
	}
	r.Load.Count(load.MultiPut, len(w.Page))
	writePage(r, tracked(w, &out), func(o kv.Outcome, err error) {
		if err == nil && o.Status != kv.OK {
			err = kv.ErrTooManyRules
		}
		out.Next = o.Next
		done(out, err)
	})
}

// DuplicateFromPegasus atomically applies a page of puts and removes sent by Apache Pegasus. It
// fails with kv.ErrInvalid unless all keys belong to the shard that holds the partition.
func (in *Receiver) DuplicateFromPegasus(who *auth.Caller, table, partition int32, page []byte, done func(error)) {
	route := in.host.Route(table)
	if route == nil || !route.Slots(partition).Valid() {
		done(in.gate.Hidden(who))
		return
	}
	slot := uint16(route.Slots(partition).From)
	r, _, err := in.gate.AdmitToShard(who, acl.Write, table, slot)
	if err != nil {
		in.gate.AuditDuplicate(table, who, &kv.Duplicate{Page: page}, err)
		done(err)
		return
	}
	w := &kv.Duplicate{Sender: kv.SenderPegasus, Slots: r.Slots(), Page: page}
	if !w.Valid() {
		done(fmt.Errorf(
			"%w: not all records belong to partition %d; the table must have the same partition count as on Pegasus",
			kv.ErrInvalid, partition))
		return
	}
	in.Duplicate(who, table, slot, 0, w, func(_ Duplicated, err error) { done(err) })
}

var errOtherModel = fmt.Errorf("%w: the source and destination tables differ in their "+setting.ModelName,
	kv.ErrInvalid)

// takes reports whether a table with the data model m can store records that come from a sender of kind s.
func takes(m setting.Model, s kv.Sender) bool {
	return m != setting.ModelOrdered && (m == setting.ModelBins) == (s == kv.SenderBins)
}

// checkRow rejects a malformed record of model bins. If such a record were stored, the next write to it would
// report disk corruption.
func checkRow(_ uint64, c *feed.Change) error {
	if c.Kind != feed.Put || len(c.Value) == 0 { // a full copy represents deletes as empty puts
		return nil
	}
	r, err := row.Decode(c.Value)
	if err == nil && !bins.Valid(r.Bins) {
		err = row.ErrMalformed
	}
	return err
}

// admit returns the local leader for a slot and charges size bytes to the sender's quota. The
// sender needs the Write right on the whole table.
func (in *Receiver) admit(who *auth.Caller, table int32, slot uint16, size int) (*host.Replica, error) {
	r, err := in.gate.AdmitToWholeShard(who, acl.Write, table, slot)
	if err == nil && !in.gate.Guard().Meter(who).Take(true, size, time.Now()) {
		err = gate.ErrQuota
	}
	return r, err
}
