package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/changefeed"
	"github.com/arionkv/arion/replica/route"
)

// A change feed request reads one page from each shard until the response is full, starting with the shard
// that is furthest behind. If there are no changes, it polls the shards again. The server keeps no state
// between requests.

const (
	defaultChanges, maxChanges = 100, 10_000
	defaultWaitSec, maxWaitSec = 5, 15
	// maxChangesBytes is the size at which a response is full. bytesPerChange is the estimated size of a
	// change, which is used to convert the requested number of changes to a page size.
	maxChangesBytes = 4 << 20
	bytesPerChange  = 512
	// The pause between polling rounds starts at firstRoundPause and doubles up to lastRoundPause.
	firstRoundPause, lastRoundPause = 20 * time.Millisecond, 320 * time.Millisecond
)

// feedRequest is the state of a request to one of a table's change feed endpoints.
type feedRequest struct {
	*request
	id         int32 // table ID
	start      group.Start
	limit      int
	waitEnd    time.Time
	filter     *expr.Filter
	departures bool
	lost       bool // the worker reports that changes were lost
	failure    string

	cursor   feedCursor // position after the last entry in changes
	changes  []changeJSON
	bytes    int       // total size of changes
	silent   []string  // servers to which a call has timed out
	lookedUp time.Time // time of the last table lookup on the meta servers
}

type feedMethod func(*feedRequest, context.Context) error

// onFeed wraps a method of feedRequest as an endpoint. The endpoint looks up the table and parses the
// parameters and the body before it calls serve.
func onFeed(serve feedMethod, params ...string) endpoint {
	return endpoint{params: params, serve: func(r *request, ctx context.Context) error {
		t, err := r.router.FindTable(ctx, r.who, route.Named(r.table))
		if err != nil {
			return fromGate(err)
		}
		f := &feedRequest{request: r, start: group.StartNow, changes: []changeJSON{}}
		if err := f.parseParams(); err != nil {
			return err
		}
		if err := f.parseBody(); err != nil {
			return err
		}
		return f.serveOn(ctx, t, serve)
	}}
}

// serveOn serves the request from table t. If the table's name has been reassigned to a different table in the
// meantime, serveOn restarts the request on the new table.
func (r *feedRequest) serveOn(ctx context.Context, t *route.Description, serve feedMethod) error {
	const tries = 3
	for range tries {
		if t.Settings.Model != setting.ModelRecords {
			return errInvalid.because(
				"the HTTP change feed only supports tables with the \"records\" data model, but %q uses another model", r.table)
		}
		attempt := *r
		attempt.id = t.ID
		err := serve(&attempt, ctx)
		replaced, ok := errors.AsType[replacedError](err)
		if !ok {
			return err
		}
		t = replaced.by
	}
	return errUnavailable.because("%v; try again", replacedError{})
}

func (r *feedRequest) parseParams() error {
	limit, err := r.params.integer("limit", defaultChanges, 1, maxChanges)
	if err != nil {
		return err
	}
	waitSec, err := r.params.integer("wait", defaultWaitSec, 0, maxWaitSec)
	if err != nil {
		return err
	}
	r.limit, r.waitEnd = int(limit), time.Now().Add(time.Duration(waitSec)*time.Second)
	if err := r.parseFilter(); err != nil {
		return err
	}
	if r.params.has("start") {
		r.start = group.Start(r.params["start"])
	}
	return fromFeed(r.start.Check())
}

func (r *feedRequest) parseFilter() error {
	encoded, err := encode(r.params.expression("where", "args"), expr.ParseFilter)
	if err != nil {
		return err
	}
	if r.filter, err = expr.DecodeFeedFilter(encoded); err != nil {
		return errInvalid.because("where: %v", err)
	}
	r.departures, err = r.params.flag("departures")
	if r.departures && r.filter == nil {
		return errInvalid.because("the \"departures\" parameter requires the \"where\" parameter")
	}
	return err
}

// follow returns changes to a consumer that stores its own cursor, as opposed to a member of a consumer
// group.
func (r *feedRequest) follow(ctx context.Context) (err error) {
	if r.cursor.Ranges == nil {
		if r.cursor.Ranges, err = r.startOfFeed(ctx); err != nil {
			return err
		}
	}
	if err := r.await(ctx, r.waitEnd); err != nil {
		return err
	}
	answer := r.answer()
	answer.Until = timeOfMS(r.cursor.Ranges.UntilMS())
	writeList(r.w, http.StatusOK, &answer, &answer.Changes)
	return nil
}

func (r *feedRequest) startOfFeed(ctx context.Context) (group.Ranges, error) {
	return group.RangesFrom(r.start, func(slot uint32) (group.Range, error) {
		return retryUnavailable(ctx, func() (group.Range, error) { return r.shardAt(ctx, slot, r.start) })
	})
}

// shardAt returns a slot range together with the feed position that corresponds to start. The range begins at the
// given slot and ends where that slot's shard ends.
func (r *feedRequest) shardAt(ctx context.Context, slot uint32, start group.Start) (group.Range, error) {
	page, err := r.fetch(ctx, &group.Range{Slots: key.Slots{From: slot, To: key.SlotCount}}, start)
	return group.Range{Slots: page.Slots, At: page.At}, err
}

// fetch reads one page of changes for the given slot range. If the range spans several shards, the page covers
// only the slots in the first shard. start is the meaning of the zero position.
func (r *feedRequest) fetch(ctx context.Context, at *group.Range, start group.Start) (changefeed.Changes, error) {
	size := min(max(r.limit, defaultChanges)*bytesPerChange, maxChangesBytes)
	a, err := r.callLeader(ctx, at.Slots.From, &feedCall{Follow: &changefeed.Follow{
		Table: r.id, Name: r.table, Slot: uint16(at.Slots.From), End: at.Slots.To, After: at.At, Place: at.Place,
		Copy: at.Copying, From: at.From, Filter: r.filter.Encoded(), Departures: r.departures,
		MaxBytes: size, PieceBytes: maxChangesBytes, Details: true,
		Oldest: start == group.StartOldest, SinceMS: start.SinceMS(),
	}})
	a.Changes.Slots = key.Slots{From: at.Slots.From, To: min(at.Slots.To, a.Changes.Slots.To)}
	if err == nil && !a.Changes.Slots.Valid() {
		err = errUnavailable.because("the shard is being split; try again")
	}
	return a.Changes, err
}

// await polls the shards until it has at least one change or the given deadline has passed.
func (r *feedRequest) await(ctx context.Context, end time.Time) error {
	backoff := retry.Backoff{Min: firstRoundPause, Max: lastRoundPause}
	for {
		err := r.round(ctx)
		switch {
		case len(r.changes) > 0:
			return nil // a persistent error will recur on the next request
		case err != nil && !isUnavailable(err), !time.Now().Before(end):
			return err
		}
		r.giveBack()
		if !wait.Sleep(ctx, min(backoff.Next(), time.Until(end))) {
			return err
		}
	}
}

// round reads changes from each shard once. An unavailable shard does not block the others; its error is
// returned at the end.
func (r *feedRequest) round(ctx context.Context) (failed error) {
	reads := r.cursor.Ranges.Reads(func(slot uint32) (group.Range, error) {
		// Gossip may not show a recent split yet, but it never shows a split that did not happen. The leader
		// therefore only has to be asked if the cursor has a boundary that gossip lacks.
		known := r.router.ShardAt(r.id, uint16(slot)).Slots
		if slices.ContainsFunc(r.cursor.Ranges, func(o group.Range) bool { return slot < o.Slots.From && o.Slots.From < known.To }) {
			return r.shardAt(ctx, slot, group.StartNow)
		}
		return group.Range{Slots: known}, nil
	})
	slices.SortStableFunc(reads, group.ByAge)
	for _, at := range reads {
		for at.Slots.Valid() && !r.full() {
			page, err := r.fetch(ctx, &at, group.StartNow)
			if isUnavailable(err) {
				failed = err
				break
			}
			if err == nil {
				err = r.take(at, &page)
			}
			if err != nil {
				return err
			}
			at.Slots.From = page.Slots.To // after a split, another shard owns the remaining slots
		}
	}
	return failed
}

func (r *feedRequest) full() bool { return len(r.changes) >= r.limit || r.bytes >= maxChangesBytes }

var errAnswerFull = errors.New("the answer is full")

// take adds as many changes from the given page as fit in the response, and advances the cursor past them.
//
// For a worker in a consumer group, the response ends after a wipe (a bulk deletion), and later changes are sent
// only once the worker has committed the wipe. An uncommitted wipe could be delivered again, in different parts
// and with different IDs. The repeated wipe would undo the later changes, and the worker would not reapply those
// changes because it has already processed them.
func (r *feedRequest) take(at group.Range, page *changefeed.Changes) error {
	at.Slots = page.Slots
	afterWipe := false
	err := feed.EachBatch(page.Page, func(version uint64, batch []byte) error {
		place := 0
		return feed.Read(batch, func(c *feed.Change) error {
			if afterWipe {
				return errAnswerFull
			}
			taken := len(r.changes)
			if !at.Copying {
				place += 1 + c.Skipped
			}
			if err := r.add(c, at.Slots, feed.Position{History: at.At.History, Version: version}, place); err != nil {
				return err
			}
			afterWipe = c.Kind == feed.Wipe && r.cursor.Group != "" && len(r.changes) > taken
			if at.Copying {
				at.From = append(slices.Clone(c.Key), 0)
			} else {
				at.At.Version, at.Place, at.UntilMS = version-1, place, min(feed.Stamp(batch), page.UntilMS)
			}
			return nil
		})
	})
	switch {
	case errors.Is(err, errAnswerFull):
		err = nil
	case err != nil:
	case at.Copying:
		at.Copying, at.From = len(page.Next) > 0, page.Next
	default:
		at.At, at.UntilMS = page.At, page.UntilMS
		at.Place = *cmp.Or(page.Place, new(0))
	}
	r.cursor.Ranges = r.cursor.Ranges.Advance(at)
	return err
}

// add appends change c to the response. It reports the change only for those of the given slots in which the
// consumer's cursor has not passed the change yet.
func (r *feedRequest) add(c *feed.Change, within key.Slots, at feed.Position, place int) error {
	if r.full() {
		return errAnswerFull
	}
	parts := r.cursor.Ranges.Pending(nil, group.Overlap(c.Concerns(), within), at.Version, place)
	size := len(parts) * (bytesPerChange + len(c.Key) + len(c.Value) + len(c.Old))
	// doubled for the JSON encoding; capped so that even the smallest server can send any change
	if !r.afford(min(2*size, maxBody)) {
		return errUnavailable.because("the server has no memory available for the response; try again")
	}
	r.bytes += size
	for _, slots := range parts {
		shown, err := changeJSONOf(c, slots, at, place, r.form)
		if err != nil {
			return err
		}
		shown.Departed = r.departures && feed.Departs(c, r.filter)
		r.changes = append(r.changes, shown)
	}
	return nil
}
