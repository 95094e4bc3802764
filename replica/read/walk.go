package read

import (
	"bytes"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

const (
	// pageRows is the most rows fetched per crossing. A full scan batch with its
	// look-ahead fits into one page, and at some hundred nanoseconds a row a page
	// is far shorter than any time limit, which is checked between pages.
	pageRows = 1024
	// pageBytes limits the size of a page. Beyond it the cost of a call into the engine is
	// negligible next to the copying, and pooled pages would only hold more memory.
	pageBytes = 1 << 20
	// pageSlack is room for headers, key prefixes and the look-ahead row when
	// little of a request's byte limit is left.
	pageSlack = 4 << 10
	// filteredRows is the least number of records that are fetched for a filter.
	filteredRows = 64
)

// walk is the loop that answers every range, select and find. It goes through the source of its plan until a limit or
// the end, and fetches one row more than a limit allows to learn where the next page begins.
//
// These invariants hold between batches:
//
//   - Each candidate up to last has been dealt with exactly once, and walked counts them. No later one is taken.
//   - taken and hidden count different candidates, which are all among the examined ones, and examined <= walked. The
//     difference is the ignored entries, and what charge waives for a caller that goes on byLastRecord. (At the end,
//     run adds the records that the engine has counted without delivering them.)
//   - spent is kv.StopAtEnd while the budget lasts, and never returns to that value. A page that is full goes on until
//     endBefore finds a position at which its caller can continue.
//   - stop is kv.StopAtEnd until the page ends before its source does. No candidate then lies between last and next,
//     unless it is hidden. A record that has not fitted is left to the next page, and does not count as examined.
type walk struct {
	plan
	timer  timer
	watch  DropsWatch
	shards []*shard // the first is home
	home   shard    // to which the request has come
	single stream   // of a walk over records, which thus needs no allocation

	out      *rows
	batch    []candidate
	walked   int    // candidates
	examined int    // those that count; see charge
	hidden   int    // those of them that the plan conceals
	taken    int    // records that have passed
	metLive  bool   // whether or not it was taken
	last     []byte // the rank of the last candidate that was dealt with; see passOver
	shown    []byte // the same among those that the caller may see, if the plan conceals

	begun     bool      // see begin
	consuming bool      // Consume accepts the next record
	screens   bool      // no grant or wipe keeps Consume from testing records itself
	inPlace   candidate // the record of Consume
	failed    error     // of begin or Consume

	spent kv.Stop // the work or the time has run out
	// overdue says that a whole batch has passed since then without a place to end at, and that the time is up.
	overdue bool

	stop kv.Stop
	next []byte
	// nextIsHidden says that the walk has had to end at a position that the caller must not learn.
	nextIsHidden bool
}

var walks = sync.Pool{New: func() any { return new(walk) }}

// newWalk returns a walk in the shard of a view. The caller fills in the plan, calls run and answer, and then release.
func (r *Reader) newWalk(v *View) *walk {
	w := walks.Get().(*walk)
	w.timer = r.timer(v.Time)
	w.watch = v.Watch
	w.home = shard{reader: r, src: v.Engine, now: v.moment(), slots: v.Slots}
	w.shards = append(w.shards, &w.home)
	return w
}

// walkRecords makes the records of the home shard the source: those of a span, and then of further ones.
func (w *walk) walkRecords(o engine.IterOptions, span kv.Span, rest []kv.Span) {
	w.single = stream{shard: &w.home, options: o, span: span, rest: rest}
	w.source = &w.single
	w.inPlace.shard = &w.home
}

func (w *walk) release() {
	if w.source != nil {
		w.source.close()
	}
	for _, s := range w.shards {
		s.close()
	}
	clear(w.shards)
	clear(w.batch[:min(w.walked+len(w.batch), cap(w.batch))]) // or they would keep pages alive
	*w = walk{shards: w.shards[:0], batch: w.batch[:0], last: w.last[:0], shown: w.shown[:0]}
	walks.Put(w)
}

// run reads one page. See View for afford.
func (w *walk) run(afford func(bytes int) bool) error {
	w.out = newRows(&w.want, w.reverse && w.rising, afford)
	err := w.loop()
	w.out.count += w.single.counted
	w.taken += w.single.counted
	w.examined += w.single.counted
	if !w.once || !metDisk(err) || !w.hasEffects() {
		return err
	}
	w.stop = kv.StopAtDisk
	if !w.reverse {
		w.next = above(w.last)
	}
	return nil
}

// hasEffects reports whether the caller's encoder or filter may have seen a record.
func (w *walk) hasEffects() bool {
	return w.want.As != nil && w.taken > 0 || w.accepts != nil && w.metLive
}

// answer hands the page over.
func (w *walk) answer(err error) (kv.Rows, error) {
	rows, err := w.out.answer(w.stop != kv.StopAtEnd, err)
	if err == nil {
		rows.Next = w.next
		rows.Stop = w.stop
		rows.Work = w.work()
	}
	return rows, err
}

func (w *walk) loop() error {
	for {
		wasSpent, filtered := w.spent != kv.StopAtEnd, w.home.work.Filtered
		more, err := w.fetch()
		if err != nil || !more {
			return err
		}
		if w.source == &w.single && !w.filters() {
			w.out.reserve(&w.single.page)
		}
		w.matchAhead(filtered)
		if w.stop != kv.StopAtEnd { // a record that was examined in place has not fitted
			return nil
		}
		n, err := w.examineBatch()
		w.passOver(n)
		if err != nil || w.stop != kv.StopAtEnd {
			return err
		}
		w.checkBudget()
		w.overdue = wasSpent && w.timer.late()
	}
}

// examineBatch returns the number of candidates that it has dealt with.
func (w *walk) examineBatch() (int, error) {
	for i := range w.batch {
		c := &w.batch[i]
		if c.state == unfetched && w.walked+i > 0 {
			w.checkBudget() // the records of one batch of entries may be of any size
		}
		if w.full() && w.endBefore(i) {
			return i, nil
		}
		if c.state == unfetched {
			if err := w.lookUp(w.batch[i:]); err != nil {
				return i, err
			}
		}
		if err := w.examine(c); err != nil || w.stop != kv.StopAtEnd {
			return i, err
		}
	}
	return len(w.batch), nil
}

// passOver notes that the first n candidates of the batch are dealt with.
func (w *walk) passOver(n int) {
	if n > 0 {
		w.walked += n
		w.last = append(w.last[:0], w.batch[n-1].rank()...)
	}
}

// examine takes a candidate if its record is alive and passes all tests.
func (w *walk) examine(c *candidate) error {
	if w.conceals {
		if w.hides(c) {
			w.hidden++
			w.charge(c, true)
			return nil
		}
		w.shown = append(w.shown[:0], c.rank()...)
	}
	switch {
	case c.state == ignored:
		return nil
	case w.selectsEntry != nil:
		return w.examineEntry(c)
	case c.state == rejected:
		w.examined++
		return nil
	case c.state == decided:
		w.examined++
		w.take(c)
		return nil
	}
	status, err := decodeLive(c.stored, c.row, c.shard.now, &w.out.rec)
	live := status == kv.OK
	wanted := live
	if live && w.filters() {
		wanted, err = w.test(c, &w.out.rec)
	}
	if wanted {
		w.take(c)
	}
	w.charge(c, live)
	return err
}

func (w *walk) test(c *candidate, rec *kv.Record) (bool, error) {
	if !w.passesFilters(c, rec) {
		return false, nil
	}
	if w.accepts == nil {
		return true, nil
	}
	return w.accepts(c, rec)
}

// passesFilters runs the tests of the plan, except for accepts.
func (w *walk) passesFilters(c *candidate, rec *kv.Record) bool {
	if (w.keeps != nil && !w.keeps(c.stored)) || (w.shows != nil && !w.shows(c.stored, rec)) {
		return false
	}
	if c.state == matched {
		return true
	}
	c.shard.work.Filtered += w.passes * len(rec.Value)
	return w.matches == nil || w.matches(c.stored, rec.Value, rec.Expire)
}

// take adds the record at hand to the page, or ends the page if the record does not fit.
func (w *walk) take(c *candidate) {
	switch {
	case w.reducer != nil:
		w.reducer.Add(c.stored, &w.out.rec)
		if w.reducer.Full() {
			w.spent = kv.StopAtBytes
		}
	case w.strictBytes > 0 && w.out.bytesWith(c.position) > w.strictBytes:
		w.stop = kv.StopAtBytes
		w.next = bytes.Clone(c.rank())
		w.examined-- // the next page examines it
		return
	default:
		w.out.add(c.position[min(w.keyFrom, len(c.position)):])
	}
	w.taken++
}

// charge counts a record as examined. For a caller that goes on behind the last record the count begins anew as long
// as there is nothing to return, and deleted rows are free: Pegasus's storage never shows those to it.
func (w *walk) charge(c *candidate, live bool) {
	w.metLive = w.metLive || live
	if live || w.continues != byLastRecord || hasExpired(c.row, c.shard.now) {
		w.examined++
	}
	if w.taken == 0 && w.continues == byLastRecord && reached(w.maxExamined, w.examined) {
		w.examined = 0
	}
}

// hasExpired tells an expired record from one that was wiped, and from the tombstone of a duplicated
// table, which is an expired record without a value.
func hasExpired(stored []byte, now moment) bool {
	h, value, err := record.Decode(stored)
	return err == nil && h.ExpiredAt(now.sec) && len(value) > 0
}

// batchSize returns the rows that are still wanted and one to look ahead, or more if many have not been taken.
func (w *walk) batchSize() (rows, size int) {
	if w.full() && !w.conceals && w.continues != bySlot {
		return 1, pageBytes
	}
	rows = w.stillWanted()
	if w.filters() && w.source == &w.single {
		rows = max(rows, filteredRows)
	}
	rows = max(rows, 2*(w.walked-w.taken))
	if w.continues == byPosition || w.walked == w.examined {
		rows = within(w.maxExamined, w.examined, rows)
	}
	size = within(w.want.MaxBytes, w.out.bytes-pageSlack, pageBytes)
	size = within(w.maxCost/(w.passes+1), 0, size)
	size = within(w.maxRead, 0, size)
	return min(max(rows, 0)+1, pageRows), max(size, pageSlack)
}

// stillWanted estimates how many more records the page will take, capped at one batch.
func (w *walk) stillWanted() int {
	if w.expected > 0 { // beyond the expected number, the batches double
		return min(max(w.expected-w.taken, w.taken-w.expected+1), pageRows)
	}
	return within(w.want.MaxRows, w.taken, pageRows)
}

// within returns what is left of limit after used, capped at most. A limit of 0 or less means none.
func within(limit, used, most int) int {
	if limit <= 0 {
		return most
	}
	return min(most, limit-used)
}

// above returns the lowest position above the given one.
func above(position []byte) []byte { return append(bytes.Clone(position), 0) }
