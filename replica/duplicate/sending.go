package duplicate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// sending duplicates one shard to one destination. The fields above mu belong to the goroutine that
// runs it; those below are shared with the Runner and guarded by mu.
type sending struct {
	Target
	runner   *Runner
	to       remote
	receiver metaGroup // the cluster of to
	cursor   cursor
	filter   *bins.Filter // the current or the removed filter; nil sends everything
	stored   origins      // those of the stored cursor
	loaded   bool
	news     bool // something was sent since the cursor was written down
	notedAt  time.Time
	probedAt time.Time
	doubts   bool                 // the destination has reported leftovers for the current part of a copy
	places   []toolapi.Duplicated // shards that take over, in order; none = to be asked for

	settledAt   time.Time // of the last report, see track.go
	announcedAt time.Time // of the last report or announcement, see receipts.go
	reportedAt  time.Time // of the last progress that went to all shards, see progress.go
	checkedAt   time.Time // of the last check that has passed, see late.go
	receiptsMS  uint64    // when the last copy of the stored receipts began

	mu     sync.Mutex
	status ops.Duplication
	at     cursor // for Known
	noted  uint64 // UntilMS of the cursor that was written down last

	end      end
	deniedAt time.Time
}

// told returns the status for operators, with the lag as of now.
func (s *sending) told(now time.Time) ops.Duplication {
	slots := s.Source.Slots()
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.status
	d.Slots, d.BehindMS = slots, max(0, now.UnixMilli()-int64(d.UntilMS))
	d.Drained = s.end == endSent && d.State == ops.DuplicationFollows && d.Error == ""
	return d
}

// tableName returns the current name of the sending table.
func (s *sending) tableName() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status.Table
}

func (s *sending) rename(table string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Table = table
}

// end tracks the draining of a table that denies writes, as before a switchover to the other
// cluster. An empty feed is not enough, because writes admitted earlier may still be on their way
// into the log. The sender waits for letIn, makes sure that all of them are applied, and reports
// Drained only after it has then caught up once more.
type end int

const (
	endNone    end = iota // the table takes writes
	endDenied             // some may be on their way that were let in before
	endApplied            // all of those are applied
	endSent
)

// ends starts the draining when the table begins to deny writes, and resets it when writes are
// allowed again.
func (s *sending) ends(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !on {
		s.end = endNone
	} else if s.end == endNone {
		s.end, s.deniedAt = endDenied, s.runner.now()
	}
}

func (s *sending) draining() end {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.end
}

// finish advances the draining by at most one state. It is called whenever the sender has caught
// up.
func (s *sending) finish(ctx context.Context) {
	s.mu.Lock()
	at, since := s.end, s.runner.now().Sub(s.deniedAt)
	s.mu.Unlock()
	switch {
	case at == endApplied:
		s.reach(endSent)
	case at == endDenied && since > letIn && s.settled(ctx):
		s.reach(endApplied)
	}
}

// settled reports whether all writes proposed so far have reached the change feed. It pushes an
// entry through the log as a barrier, and also requires that no locks are held, because a
// transaction's writes appear only when its locks are released.
func (s *sending) settled(ctx context.Context) bool {
	if wait.Callback(ctx, s.Source.PushClock) != nil || !s.Source.Unlocked() {
		wait.Sleep(ctx, look) // or the entry itself would wake the sender at once
		return false
	}
	return wait.Callback(ctx, s.Source.PushClock) == nil
}

// reach advances the draining to e, unless ends has reset it in the meantime.
func (s *sending) reach(e end) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end == e-1 { // else the table takes writes again
		s.end = e
	}
}

// tell publishes the cursor and the result of the last step for Status and Known.
func (s *sending) tell(err error) {
	known := s.learnt()
	metas := known.metas
	if s.receiver.cluster == known.cluster && s.receiver.metas != nil {
		metas = s.receiver.metas // without those that have gone since
	}
	if len(without(metas, s.To.Metas)) == 0 {
		metas = nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Copied = s.cursor.Table != 0 && !s.cursor.Copying
	s.at, s.status.ClusterID = s.cursor, known.cluster
	s.status.Withheld = s.cursor.Filtered
	if s.status.Metas = strings.Join(metas, ","); !s.To.ToPegasus() {
		s.status.Into = s.cursor.Table
	}
	if s.status.Error = ""; s.cursor.UntilMS > 0 {
		s.status.UntilMS = s.cursor.UntilMS
	}
	switch {
	case errors.As(err, new(stoppedError)):
		s.status.State, s.status.Error = ops.DuplicationStopped, err.Error()
	case err != nil:
		s.status.Error = err.Error()
	case s.To.Paused:
		s.status.State = ops.DuplicationPaused
	case s.cursor.Copying:
		s.status.State = ops.DuplicationCopies
	default:
		s.status.State = ops.DuplicationFollows
	}
}

// known returns the version up to which changes have been delivered to the destination table with
// that number. It is 0 for any other table, during the initial copy, and if records were withheld.
func (s *sending) known(table uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cmp.Or(s.at.Table, s.at.Former) != table || s.at.Filtered {
		return 0
	}
	return s.at.delivered()
}

// oldestReceiver is the lowest release level of a destination. The previous release may still run at this level.
const oldestReceiver = 14

// ask discovers which destination shards cover the slots of this shard, unless s.places has them
// cached. The two tables may be split differently.
func (s *sending) ask(ctx context.Context) error {
	if len(s.places) > 0 {
		return nil
	}
	var places []toolapi.Duplicated // all or none: changes without a place would be left out
	slots := s.Source.Slots()
	for slot := slots.From; slot < slots.To; {
		d, err := s.to.Duplicate(ctx, uint16(slot), s.Number, nil)
		if err != nil {
			return err
		}
		if d.Table == s.Number {
			return errItself
		}
		if !s.To.ToPegasus() && d.ReleaseLevel < oldestReceiver {
			return fmt.Errorf("the destination cluster is below release level %d, so it cannot store everything that "+
				"this cluster sends: upgrade it, and the duplication resumes", oldestReceiver)
		}
		if (s.into() != 0 && d.Table != s.into()) || (len(places) > 0 && d.Table != places[0].Table) {
			return client.ErrTableReplaced
		}
		s.cursor.Returns = s.cursor.Returns || d.Known > 0
		places = append(places, d)
		slot = max(d.Slots.To, slot+1)
	}
	s.places = places
	return nil
}

// probe checks that the destination is reachable and has not been replaced, which an idle sender
// would not otherwise notice. It does so every probeEvery, and always before the last step of
// draining. Pegasus destinations are not probed.
func (s *sending) probe(ctx context.Context) error {
	last := s.draining() == endApplied
	if s.To.ToPegasus() || !last && s.runner.now().Sub(s.probedAt) < probeEvery {
		return nil
	}
	s.places = nil
	if err := s.ask(ctx); err != nil {
		return err
	}
	for i := range s.places {
		if !s.cursor.fits(&s.places[i]) {
			return errRecovered
		}
	}
	s.probedAt = s.runner.now()
	return nil
}

var errRecovered = errAnew{"a destination shard was recovered from a replica that was missing changes"}

// begin starts a duplication by recording the feed position from which changes are sent after the
// copy.
//
// The cursor is stored twice. The first write makes the shard retain deletes, and comes before the
// position is read. The second makes the position known to future leaders.
func (s *sending) begin(ctx context.Context) error {
	if err := s.note(ctx); err != nil {
		return err
	}
	now, err := s.Source.ChangesAfter(feed.Position{}, 0)
	if err != nil {
		return err
	}
	c, earlier := &s.cursor, s.cursor.At.History
	c.Recovered = c.Recovered || (earlier != 0 && earlier != now.At.History)
	table, places := uint64(pegasusTable), []remoteShard(nil)
	if !s.To.ToPegasus() {
		s.places = nil
		if err := s.ask(ctx); err != nil {
			return err
		}
		c.meet(s.places)
		if earlier == 0 && s.To.Into == 0 { // whoever sets Into has made this check
			if err := s.checkEarlierWipes(ctx); err != nil {
				return err
			}
		}
		table = s.places[0].Table
		if places, err = s.remoteShards(ctx, now.At.History); err != nil {
			return err
		}
	}
	s.checkedAt = time.Time{}
	if err := s.checkCopy(ctx); err != nil {
		return err
	}
	before := *c
	c.Table, c.Places = table, places
	c.At, c.BeganMS, c.UntilMS = now.At, now.UntilMS, now.UntilMS
	c.Copying, c.Anew, c.Former = !s.To.NoCopy || c.Anew, false, 0
	s.announcedAt, s.reportedAt = time.Time{}, time.Time{}
	if c.Copying {
		c.BeyondMS = cmp.Or(c.BeyondMS, uint64(s.runner.now().UnixMilli()))
	}
	if err = s.note(ctx); err != nil {
		*c = before // it has not begun before the next leader would know
	}
	return err
}

// copy sends the next part of the initial copy. Progress is stored only every noteEvery and at the
// end, so a new leader may send some parts again.
func (s *sending) copy(ctx context.Context) error {
	if err := s.checkCopy(ctx); err != nil {
		return err
	}
	if err := s.reportCopy(ctx); err != nil {
		return err
	}
	if err := s.announce(ctx); err != nil {
		return err
	}
	began := time.Now()
	part, err := s.nextPart(ctx)
	if err != nil {
		return err
	}
	if err := jobs.Pace(ctx, len(part.Page), began); err != nil {
		return err
	}
	err = s.send(ctx, part.Page, &part, tracking{})
	if errors.Is(err, errLeftovers) {
		return s.handleLeftovers()
	}
	if err != nil {
		return err
	}
	s.doubts = false
	if part.Last {
		return s.endCopy(ctx)
	}
	s.cursor.From, s.cursor.BeyondMS = part.To, uint64(s.runner.now().UnixMilli())
	if s.runner.now().Sub(s.notedAt) > noteEvery {
		return s.note(ctx)
	}
	return nil
}

// endCopy stores that the last part of a copy has been delivered.
func (s *sending) endCopy(ctx context.Context) error {
	c := &s.cursor
	c.Copying, c.From = false, nil
	c.First, c.Refill = false, false
	c.OwedMS, c.Had, c.BeyondMS = 0, 0, 0
	s.reportedAt = time.Time{}
	return s.note(ctx)
}

// follow sends the next page of the change feed, or waits if there is none. It returns an errAnew
// if the destination is too far behind to catch up from the feed.
//
// The time is taken before the read barrier, so an empty page proves that everything written until
// then has been sent.
func (s *sending) follow(ctx context.Context) error {
	now, applied := uint64(s.runner.now().UnixMilli()), s.Source.Applied()
	if err := wait.Callback(ctx, s.Source.ReadBarrier); err != nil {
		return err // another replica leads, and may have more
	}
	if s.cursor.UntilMS+uint64(maxBehind.Milliseconds()) < now {
		return errAnew{"no changes were sent to the destination for too long"}
	}
	s.beginTracking()
	if err := s.beginReceipts(ctx); err != nil {
		return err
	}
	out, tracked, err := s.read(now)
	if errors.Is(err, kv.ErrOutdated) {
		return errAnew{err.Error()}
	}
	if err != nil {
		return err
	}
	if tracked.settledMS == 0 {
		if err := s.announce(ctx); err != nil {
			return err
		}
	}
	caughtUp := len(out.Page) == 0
	tracked.completes = completed(out.At, tracked.unfinished)
	tracked.everywhere = caughtUp && !out.Owed && s.isReportDue()
	if err := s.send(ctx, out.Page, nil, tracked); err != nil {
		return err
	}
	if tracked.everywhere {
		s.reportedAt = s.runner.now()
	}
	s.cursor.Unfinished = tracked.unfinished
	if s.cursor.Receipts && out.UntilMS+uint64(letIn.Milliseconds()) >= s.receiptsMS && mayLackReceipts(out.Page) {
		s.cursor.Receipts = false
	}
	if tracked.settledMS > 0 {
		s.settledAt = s.runner.now()
		s.announcedAt = s.settledAt
	}
	s.cursor.At, s.cursor.UntilMS = out.At, max(s.cursor.UntilMS, out.UntilMS)
	if caughtUp && !out.Owed {
		s.cursor.UntilMS = max(s.cursor.UntilMS, now)
		s.cursor.BeyondMS = 0 // a copy of release 1.4 leaves it set
	}
	s.news = s.news || !caughtUp
	if age := s.runner.now().Sub(s.notedAt); (s.news && age > noteEvery) || age > idleNote {
		if err := s.note(ctx); err != nil {
			return err
		}
	}
	switch {
	case !caughtUp:
		return nil
	case out.Owed: // not everything has been sent
		awaitEntry(ctx, applied)
		return nil
	}
	return s.idle(ctx, applied)
}

// idle is called when everything has been sent. It waits for the next entry, or for look at most.
// The caller got applied before it read the feed, so an entry that came in between is not missed.
func (s *sending) idle(ctx context.Context, applied <-chan struct{}) error {
	if err := s.probe(ctx); err != nil {
		return err
	}
	s.tell(nil)
	s.finish(ctx)
	awaitEntry(ctx, applied)
	return nil
}

func awaitEntry(ctx context.Context, applied <-chan struct{}) {
	select {
	case <-applied:
	case <-time.After(look):
	case <-ctx.Done():
	}
}

// watch keeps the lag of a paused duplication up to date. It sends nothing. It stores the cursor at
// intervals, which keeps the shard's tombstones on.
func (s *sending) watch(ctx context.Context) error {
	if s.cursor.Table != 0 && !s.cursor.Copying {
		now := uint64(s.runner.now().UnixMilli())
		// After an error, as when the changes are gone, the lag grows from where it was.
		switch out, err := s.Source.MarkedChangesAfter(s.cursor.At, 1); {
		case err == nil && len(out.Page) == 0 && !out.Owed:
			s.cursor.At, s.cursor.UntilMS = out.At, now // the shard does not keep an old position for ever
		case err == nil:
			s.cursor.UntilMS = out.UntilMS // of the first change
		}
	}
	if s.runner.now().Sub(s.notedAt) > idleNote {
		if err := s.note(ctx); err != nil {
			return err
		}
	}
	s.tell(nil)
	wait.Sleep(ctx, pause)
	return nil
}

// request is the share of a page that goes to one destination shard.
type request struct {
	to toolapi.Duplicated
	kv.Duplicate
	check toolapi.Check // To is empty if there is nothing to search
}

func (r *request) hasCheck() bool { return len(r.check.To) > 0 || r.check.Progress != nil }

// send gives the changes of a page to the shards that take them over. part says that it is that of a
// copy.
//
// After an error some shards may have applied their share. The caller sends the whole page again.
func (s *sending) send(ctx context.Context, page []byte, part *shard.Part, tracked tracking) error {
	if len(page) == 0 && part == nil && tracked.settledMS == 0 && !tracked.everywhere {
		return nil
	}
	if s.To.ToPegasus() {
		return s.sendToPegasus(ctx, page, part != nil)
	}
	if err := s.holdIfOutdated(ctx); err != nil {
		return err
	}
	if err := s.ask(ctx); err != nil {
		return err
	}
	if s.tracks() && !s.cursor.fits(&s.places[0]) {
		return errRecovered
	}
	wrongAfter, err := s.restampAhead(ctx, page, part != nil)
	if err != nil {
		return err
	}
	requests := s.requests(part)
	own := s.Source.Slots()
	if part != nil { // all that it has: what is not in it counts as deleted
		own = key.AllSlots
	}
	err = eachLast(page, func(version uint64, c *feed.Change) error {
		if ofRecord(c) && c.TimeMS > wrongAfter {
			if part == nil {
				tracked.settledMS = 0
				unmarked(requests, wrongAfter)
				return nil // it comes again with its new time
			}
			c.TimeMS = s.cursor.BeganMS - 1 // so it does, but left out of a copy it would count as deleted
		}
		return s.route(ctx, requests, own, version, c, part != nil)
	})
	if err == nil && s.tracks() {
		err = s.track(requests, own, page, tracked)
	}
	if err != nil {
		return err
	}
	s.addProgress(requests, own, tracked.completes, tracked.everywhere)
	return s.deliver(ctx, requests)
}

// eachLast calls visit for the changes of a page, but of several writes to one record in one entry
// only for the last. They have the same time and version, so the receiver would keep the first. See
// feed.ReadLast.
func eachLast(page []byte, visit func(version uint64, c *feed.Change) error) error {
	return feed.EachBatch(page, func(version uint64, batch []byte) error {
		return feed.ReadLast(batch, func(c *feed.Change) error { return visit(version, c) })
	})
}

// requests prepares an empty request for each destination shard. During a copy, each also gets the
// intersection of the part's key range with that shard's.
func (s *sending) requests(part *shard.Part) []request {
	all := make([]request, len(s.places))
	for i, d := range s.places {
		r := &all[i]
		r.to, r.Duplicate = d, s.emptyPage(d.Slots)
		r.Track = kv.Track{On: s.tracks(), UnmarkedMS: s.cursor.MarkedMS}
		if part == nil || s.cursor.Recovered || s.cursor.Filtered {
			continue
		}
		lower, upper := d.Slots.Bounds()
		if bytes.Compare(lower, part.From) < 0 {
			lower = part.From
		}
		if bytes.Compare(upper, part.To) > 0 {
			upper = part.To
		}
		if bytes.Compare(lower, upper) < 0 {
			s.setCopyRange(r, lower, upper)
		}
	}
	return all
}

func (s *sending) emptyPage(slots key.Slots) kv.Duplicate {
	d := kv.Duplicate{Table: s.Number, Slots: slots}
	if s.Model == setting.ModelBins {
		d.Sender = kv.SenderBins
	}
	return d
}

// route adds a change to the requests of the shards that it affects, and delivers them early if one
// exceeds requestBytes. Changes that originated in the destination table are skipped, so that
// two-way duplication does not loop. A copy includes them, since a record missing from it counts as
// deleted.
func (s *sending) route(ctx context.Context, requests []request, own key.Slots, version uint64, c *feed.Change, copied bool) error {
	if err := s.noteOrigin(ctx, c); err != nil {
		return err
	}
	if (c.Origin.Table == s.cursor.Table && !copied) || isPlaceholder(c) {
		return nil
	}
	if s.Model == setting.ModelBins && c.Kind == feed.Put && len(c.Value) == 0 {
		c.Kind = feed.Remove // a tombstone in a copy: no record of this model is empty
	}
	if passes, err := s.passes(c); !passes {
		return err
	}
	if copied && s.needsOnlyKey(version, c) {
		*c = feed.Change{Kind: feed.Remove, Key: c.Key, TimeMS: placeholderMS}
	}
	if err := s.checkRelayed(ctx, c); err != nil {
		return err
	}
	full := false
	for i := range requests {
		r := &requests[i]
		r.add(own, version, c)
		full = full || len(r.Page) > requestBytes
	}
	if !full || copied { // whose parts are small
		return nil
	}
	for i := range requests {
		unmarked(requests, requests[i].LatestMS()) // the marks follow at the end of the page
	}
	err := s.deliver(ctx, requests)
	for i := range requests {
		requests[i].Page = nil
	}
	return err
}

// add appends the part of a change that lies both in own and in the slots of the request. After a
// split the feed still has earlier changes of the other half, which are for that shard to send.
func (r *request) add(own key.Slots, version uint64, c *feed.Change) {
	switch c.Kind {
	case feed.Wipe, feed.Drop:
		clipped := *c
		clipped.Slots = key.Slots{From: max(c.Slots.From, r.Slots.From, own.From), To: min(c.Slots.To, r.Slots.To, own.To)}
		if clipped.Slots.Valid() {
			r.Page = clipped.AppendTo(r.Page, version)
		}
	case feed.Put, feed.Remove:
		if own.Owns(c.Key) && r.Slots.Owns(c.Key) {
			r.Page = c.AppendTo(r.Page, version)
		}
	}
}

// deliver sends the non-empty requests concurrently and waits for all of them. If a destination
// shard has split, the cached places are dropped for the next attempt.
func (s *sending) deliver(ctx context.Context, requests []request) error {
	errs := make([]error, len(requests))
	var all panics.WaitGroup
	for i := range requests {
		if r := &requests[i]; len(r.Page) > 0 || len(r.Copied.To) > 0 || r.hasCheck() || r.Track.SettledMS > 0 {
			all.Go(func() { errs[i] = s.request(ctx, r) })
		}
	}
	all.Wait()
	err := errors.Join(errs...)
	if errors.Is(err, toolapi.ErrShardSplit) || (err != nil && !s.To.ToPegasus()) {
		s.places = nil
	}
	return err
}

// request sends one request. The receiver may need several entries to check its own records against
// a part of a copy. It then answers with the key to go on from, and the request is repeated for the
// rest of the range.
//
// Calls run concurrently, and only read the cursor.
func (s *sending) request(ctx context.Context, r *request) error {
	checks := r.hasCheck()
	if len(r.Copied.To) > 0 || !checks {
		err := s.repeat(&r.Copied.From, func() (toolapi.Duplicated, error) {
			return s.to.Duplicate(ctx, uint16(r.Slots.From), s.Number, &r.Duplicate)
		})
		if err != nil || !checks {
			return err
		}
		r.Copied = kv.Copied{}
	}
	return s.repeat(&r.check.From, func() (toolapi.Duplicated, error) {
		return s.to.DuplicateChecked(ctx, &r.Duplicate, r.check)
	})
}

// repeat makes a call until the receiver has finished the range that begins at from.
func (s *sending) repeat(from *[]byte, call func() (toolapi.Duplicated, error)) error {
	for {
		d, err := call()
		switch {
		case err != nil:
			return err
		case d.Table != s.cursor.Table:
			return client.ErrTableReplaced
		case !s.cursor.fits(&d):
			return errRecovered
		case d.Hidden:
			return errLeftovers
		case len(d.Next) == 0:
			return nil
		}
		*from = d.Next
	}
}
