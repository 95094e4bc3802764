package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// The change feed is read by one goroutine per shard (follower.go). Each long-polls its leader and
// passes pages to Next over an unbuffered channel, so it is at most one page ahead of the consumer.
// There is no ordering between shards.
//
// Positions are tracked twice: a follower knows what it has fetched, and Changes.at records what
// the consumer has received. Only the latter goes into a cursor. Positions belong to slot ranges
// and not to shard IDs, which keeps a cursor valid when a shard splits.

// ChangeKind says what became of a record.
type ChangeKind uint8

// The kinds.
const (
	ChangePut    = ChangeKind(feed.Put)    // it was written; also by counters, conditions and a Txn
	ChangeDelete = ChangeKind(feed.Remove) // it is gone
	// ChangeDrop: all records written before a time are gone, or those of a set, which Key
	// names. It is of tables for Aerospike's clients.
	ChangeDrop = ChangeKind(feed.Drop)
	// ChangeWipe: all records of a shard that Wipes is true for are gone.
	ChangeWipe = ChangeKind(feed.Wipe)
	// ChangeExpire says that the record has reached the end of its TTL; see ChangesOptions.Details.
	ChangeExpire = ChangeKind(feed.Expired)
)

func (k ChangeKind) String() string {
	switch k {
	case ChangePut:
		return "put"
	case ChangeDelete:
		return "delete"
	case ChangeDrop:
		return "drop"
	case ChangeWipe:
		return "wipe"
	case ChangeExpire:
		return "expire"
	}
	return fmt.Sprintf("change(%d)", uint8(k))
}

// Change is what became of a record. The slices are the caller's to keep.
type Change struct {
	Kind ChangeKind
	// HashKey and SortKey name the record. In a table for Oxia's clients HashKey is its whole
	// key, in one for Aerospike's the digest.
	HashKey, SortKey []byte
	Key              []byte // as it is stored; of a drop, the set
	Value            []byte // nil where there are Bins
	// OldValue is what the record had before, if it Existed; see ChangesOptions.Details. It is nil if that is not known.
	OldValue []byte
	// Set, UserKey and Bins are what a record of a table for Aerospike's clients has. UserKey
	// is there if the client has sent it, with its type in front.
	Set, UserKey []byte
	Bins         []Bin
	Expires      time.Time // zero = never
	Existed      bool      // there was a record before; not known of a copy
	// Departed marks a put whose new value fails the filter; see ChangesOptions.Departures.
	Departed bool
	// Ends says that an atomic step ends here. It may consist of several changes, of which
	// Where may have left out some.
	Ends bool
	// Version is that of the write, among those of the Group. Of two changes of a record the one
	// with the higher version is the newer; writes that were stored together share one, and come
	// in the order of their Place, from 1 on. A copied record has the place 0. Group, version,
	// place and key name a change, however often it comes.
	Group, Version uint64
	Place          int
	Written        time.Time // by the clock of its origin; of a drop, the time before which records are gone
	// Stamp is the shard's own time of the change, which does not go back: Changes.Until and
	// restores to a point in time go by it. A copied record has the time when it was written.
	Stamp time.Time
	// Origin is the number of the table, in another cluster, that the change was duplicated
	// from; 0 if it was written here, and for a copied record.
	Origin uint64

	// Slots are those whose records a drop or a wipe is about. A record's slot begins its Key.
	Slots key.Slots
	// Wipe says which of them a wipe is about; Wipes applies it.
	Wipe Wipe
	// Transaction is shared by the changes of one Transaction (see TransactionResult.Number) or BinTxn. It is
	// 0 for any other change and for a copied record. The changes of one arrive shard by shard.
	Transaction uint64
	copied      []copied
	allSlots    key.Slots // of a drop or a wipe, if Slots are only a part of them
}

// ID names the change within its table, in at most 64 bytes. It is the same each time that the change comes to a
// consumer, also after a failover or a split. A wipe or a drop has one for each range of Slots in which it comes.
func (c *Change) ID() string { return c.idWithin(c.Slots) }

// WipeID names a wipe or a drop as a whole, however workers and splits divide its Slots. It is empty for other changes.
func (c *Change) WipeID() string {
	if !c.Slots.Valid() {
		return ""
	}
	return c.idWithin(cmp.Or(c.allSlots, c.Slots))
}

func (c *Change) idWithin(slots key.Slots) string {
	return feed.ID(feed.Position{History: c.Group, Version: c.Version}, c.Place, c.Key, slots)
}

// confine narrows a drop or a wipe to a part of its slots.
func (c *Change) confine(part key.Slots) {
	if c.Slots.Valid() && c.Slots != part {
		c.allSlots = cmp.Or(c.allSlots, c.Slots)
		c.Slots = part
	}
}

func (c *Change) concerns() key.Slots {
	return (&feed.Change{Kind: feed.Kind(c.Kind), Key: c.Key, Slots: c.Slots}).Concerns()
}

// Wipes tells whether a record that was taken over before a ChangeWipe is gone by it. written is
// that of the record's last change.
func (c *Change) Wipes(hashKey, sortKey []byte, written time.Time) bool {
	if rule := c.Wipe.rule(); c.Kind != ChangeWipe || !rule.Matches(sortKey, uint64(written.UnixMilli())) {
		return false
	}
	stored := key.AppendStored(nil, hashKey, sortKey)
	return c.Slots.Owns(stored) && !has(c.copied, stored, c.Version)
}

// Bin is a named value. Type and Value are those of Aerospike's protocol.
type Bin struct {
	Name  string
	Type  byte
	Value []byte
}

// describe decodes the stored key and value according to the table's model. It returns false for
// internal rows of an ordered table, such as sessions and index entries.
func (c *Change) describe(m setting.Model) (shown bool, err error) {
	if c.HashKey, c.SortKey, err = m.SplitKey(c.Key); err != nil {
		return false, err
	}
	switch m {
	case setting.ModelOrdered:
		ordered, record := key.RecordOf(c.Key)
		if !record {
			return false, nil
		}
		c.HashKey = key.AppendUnordered(nil, ordered)
		if c.Kind == ChangePut {
			_, c.Value, err = kv.CutStamps(c.Value)
		}
	case setting.ModelBins:
		if c.Kind != ChangePut {
			return true, nil
		}
		r, err := row.Decode(c.Value)
		if err != nil {
			return false, err
		}
		c.Set, c.UserKey, c.Value = r.Set, r.UserKey, nil
		if !bins.Each(r.Bins, func(name []byte, kind byte, value []byte) {
			c.Bins = append(c.Bins, Bin{string(name), kind, value})
		}) {
			return false, row.ErrMalformed
		}
	}
	return err == nil, err
}

// ChangesCursor is how far a follower is. It is text and may be kept; that of a follower
// who has seen nothing is empty.
type ChangesCursor string

// ChangesOptions says what to follow. The zero value is all changes from now on.
type ChangesOptions struct {
	// Cursor is where to go on.
	Cursor ChangesCursor
	// Start is where to begin without a cursor, such as StartOldest or StartAt(t). The default is StartNow.
	Start GroupStart
	// Copy begins, without a cursor, with the records as they are, each as a put. Nothing
	// is missing between them and the changes that follow.
	Copy bool
	// InOrder keeps a copy from taking a record back in time when it is resumed from a cursor. The copy then leaves out
	// the records that have been written since it began, and all their changes follow. The cursor keeps this option.
	InOrder bool
	// Details asks for Change.OldValue and for ChangeExpire, as far as the table's changes.old_values and changes.expiries
	// provide them. A cursor that was taken with details goes on with them.
	Details bool
	// Where leaves out the changes of other records.
	Where func(hashKey, sortKey []byte) bool
	// Filter, unless it is empty, has the servers leave out the changes that fail an expression, whose parameters are Args.
	// A put is judged by its new value, and a delete or an expiry by its OldValue. Without one, it comes unless its keys
	// rule it out. Wipes always come. A cursor does not keep the filter.
	Filter string
	Args   []any
	// Departures adds the puts by which a record stops passing the Filter, with Change.Departed set. Without Details
	// and the table's changes.old_values, these are all puts that replace a record and fail the filter by their value.
	Departures bool
	// Checkpoint, if set, is given the cursor when the feed has gone on without a change to deliver, at most once a second.
	// Store it, or the cursor of a filtered or idle consumer falls behind changes.keep. It runs within Next, and the cursor
	// is past all changes that Next has returned. Its error ends the feed.
	Checkpoint func(ChangesCursor) error
	// Mirror is Copy for a consumer that keeps all records that its user may read. The feed also ends with ErrChangesLost
	// when a part of the table is granted or revoked, since no change tells of those records. Set it with a Cursor, too.
	Mirror bool
}

// checkpointEvery is the least time between two calls of ChangesOptions.Checkpoint, each of which costs its user a write.
const checkpointEvery = time.Second

// Changes follows a table whose setting changes.keep says that it keeps changes. Those of
// one hash key come in their order. After a failure it goes on where it was; a follower
// that is made from a cursor goes on with the next change. Without InOrder, it may be given changes
// that were made during the initial copy although a copied record has reflected them.
//
// It belongs to one goroutine, but for Close.
type Changes struct {
	t      *Table
	o      ChangesOptions
	filter *expr.Filter
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	out    chan *changesPage

	now  *changesPage // being delivered
	at   []followed   // as delivered, in the order of slots
	last followed     // the one of at that has moved last
	done error

	checkpointed time.Time
}

// followed is a range of slots that one shard has, and how far its follower is.
type followed struct {
	Slots key.Slots
	At    feed.Position
	// Place is the last one that has been delivered of the version after At; 0 if none has.
	Place int `json:",omitempty"`
	// Copying says that there is more to copy, from a stored key on. At is where the
	// changes begin then.
	Copying bool   `json:",omitempty"`
	From    []byte `json:",omitempty"`
	// Parts is the digest of the parts of the table that a mirror has copied, and 0 for the whole table.
	Parts int64 `json:",omitempty"`

	until time.Time
}

// after returns the position just past a change of the page that begins at f.
func (f followed) after(c *Change) followed {
	if f.Copying {
		f.From = append(slices.Clone(c.Key), 0)
	} else {
		f.At.Version, f.Place = c.Version-1, c.Place
	}
	return f
}

// changesPage is what a follower has got, and where it is behind that.
type changesPage struct {
	changes []Change
	from    followed // where it begins, with the slots of next
	next    followed
	err     error
}

// changesCursor is the content of a ChangesCursor, which is this structure as JSON in unpadded
// URL-safe base64.
type changesCursor struct {
	cursorHead
	At      []followed
	Details bool `json:",omitempty"` // places count expiries too
	InOrder bool `json:",omitempty"`
}

// Changes begins to follow the table and returns once that has an effect: what is written
// afterwards is delivered. ctx is that of the follower; Close ends it, too.
func (t *Table) Changes(ctx context.Context, o ChangesOptions) (*Changes, error) {
	filter, err := feedFilter(o.Filter, o.Args, o.Departures)
	if err != nil {
		return nil, invalid(opChanges.name, t.name, "filter: %w", err)
	}
	start, err := o.start()
	if err != nil {
		return nil, invalid(opChanges.name, t.name, "%w", err)
	}
	c := &Changes{t: t, o: o, filter: filter}
	if o.Cursor != "" {
		var d changesCursor
		if err := decodeCursor(string(o.Cursor), t.name, &d); err != nil {
			return nil, invalid(opChanges.name, t.name, "cursor: %w", err)
		}
		c.at, c.o.Details = d.At, o.Details || d.Details
		c.o.InOrder = o.InOrder || d.InOrder
	} else {
		at, err := t.startOfFeed(ctx, start)
		if err != nil {
			return nil, err
		}
		c.at = followedOf(at)
	}
	c.run(ctx, o.Cursor != "" || o.InOrder)
	return c, nil
}

func (o *ChangesOptions) start() (GroupStart, error) {
	if !o.Copy && !o.Mirror {
		start := cmp.Or(o.Start, StartNow)
		return start, start.Check()
	}
	if o.Start != "" && o.Start != StartWithCopy {
		return "", fmt.Errorf("a feed cannot start both with a copy and at %.40q", o.Start)
	}
	return StartWithCopy, nil
}

// feedFilter parses the filter of a consumer. It returns nil if there is none.
func feedFilter(text string, args []any, departures bool) (*expr.Filter, error) {
	encoded, err := optionalFilter(text, args)
	if err != nil {
		return nil, err
	}
	if departures && len(encoded) == 0 {
		return nil, errors.New("the Departures option requires a filter")
	}
	return expr.DecodeFeedFilter(encoded)
}

// run starts the followers; see follower.resumed.
func (c *Changes) run(ctx context.Context, resumed bool) {
	c.out = make(chan *changesPage)
	c.ctx, c.cancel = c.t.c.untilDrain(ctx)
	for _, f := range c.at {
		c.start(&follower{c: c, followed: f, resumed: resumed})
	}
}

func (t toolTable) ChangesClock(ctx context.Context) (time.Time, error) {
	shards, err := t.startOfFeed(ctx, StartNow)
	if err != nil {
		return time.Time{}, err
	}
	return time.UnixMilli(int64(slices.MaxFunc(shards, group.ByAge).UntilMS)), nil
}

// check verifies that the ranges cover all slots in order, without gaps or overlaps.
func (d *changesCursor) check() error {
	next := uint32(0)
	for _, f := range d.At {
		if !f.Slots.Valid() || f.Slots.From != next || f.At == (feed.Position{}) {
			return fmt.Errorf("invalid entry for slots %v (expected a range that starts at slot %d)", f.Slots, next)
		}
		next = f.Slots.To
	}
	if next != key.SlotCount {
		return fmt.Errorf("the slot ranges are incomplete: they stop at slot %d", next)
	}
	return nil
}

// Cursor returns the position from which a later call of Table.Changes can resume: just past the change
// that Next has returned last. See also ChangesOptions.Checkpoint.
func (c *Changes) Cursor() ChangesCursor {
	return ChangesCursor(encodeCursor(changesCursor{cursorHead{cursorFormat, c.t.name}, c.at, c.o.Details, c.o.InOrder}))
}

// Until is the time up to which all changes have been delivered: everything that was
// written before. It goes on while nothing is written. It is zero during a copy, and
// before each shard has said something.
func (c *Changes) Until() time.Time {
	oldest := c.at[0].until
	for _, f := range c.at {
		if f.Copying {
			return time.Time{}
		}
		if f.until.Before(oldest) {
			oldest = f.until
		}
	}
	return oldest
}

// Next waits for the next change. After each page, also an empty one, it returns a Change with a
// zero Kind: Cursor and Until may have advanced then. Outages are retried without limit.
// An error is final and is returned by all later calls.
func (c *Changes) Next() (Change, error) {
	for c.done == nil {
		if c.now != nil {
			if len(c.now.changes) > 0 {
				next := c.now.changes[0]
				if c.now.changes = c.now.changes[1:]; len(c.now.changes) == 0 {
					c.deliver(c.now.next) // so that Cursor is behind it
				} else {
					c.deliver(c.now.from.after(&next))
				}
				return next, nil
			}
			c.deliver(c.now.next)
			c.now = nil
			return Change{}, nil
		}
		c.now, c.done = c.nextPage()
		if c.done == nil && len(c.now.changes) == 0 {
			c.deliver(c.now.next)
			c.done = c.checkpoint()
		}
	}
	return Change{}, c.done
}

// nextPage waits for a follower. The end of the feed takes precedence over a page that is ready.
func (c *Changes) nextPage() (*changesPage, error) {
	select {
	case p := <-c.out:
		if c.ctx.Err() == nil {
			return p, p.err
		}
	case <-c.ctx.Done():
	}
	return nil, c.t.endOfFeed(c.ctx)
}

func (c *Changes) checkpoint() error {
	if c.o.Checkpoint == nil || time.Since(c.checkpointed) < checkpointEvery {
		return nil
	}
	err := c.o.Checkpoint(c.Cursor())
	c.checkpointed = time.Now()
	return err
}

// deliver records that the consumer has received everything up to f. If the range of f has shrunk,
// its shard was split; the remaining slots get an entry of their own at the old position.
func (c *Changes) deliver(f followed) {
	i := slices.IndexFunc(c.at, func(o followed) bool { return o.Slots.From == f.Slots.From })
	rest := c.at[i]
	c.at[i], c.last = f, f
	if rest.Slots.To > f.Slots.To {
		rest.Slots.From = f.Slots.To
		c.at = slices.Insert(c.at, i+1, rest)
	}
}

// All gives the changes for a range loop, which ends with an error.
func (c *Changes) All() iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for {
			next, err := c.Next()
			if (err != nil || next.Kind != 0) && !yield(next, err) || err != nil {
				return
			}
		}
	}
}

// Close ends it and everything that it has under way.
func (c *Changes) Close() error {
	c.cancel()
	c.wg.Wait()
	return nil
}
