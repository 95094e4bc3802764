package duplicate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
)

// A value is the moment of its write. It is negative if the filter excludes it, and 0 for an absent record.
type value int

func (v value) moment() int { return int(max(v, -v)) }

type write struct {
	key     string
	expires time.Time // zero if never
}

// contents are the records of a table, by key.
type contents map[string]value

// A removal is a delete or a wipe of the keys with a prefix.
type removal struct {
	prefix string
	moment int
	wipe   bool
}

// A watchedTable is one table, under whatever name.
type watchedTable struct {
	site   *historySite
	id     int32
	number uint64
	name   string // empty while it is dropped
	envs   map[string]string
	sends  []*duplication

	records contents
	past    []pastContents
	changed map[string]int // the moment at which each record was last seen to change
	lost    map[value]int  // the moment at which each former value was seen to go
	// permitted are the values that may have reached the table.
	permitted map[value]bool
	// requested are the values that a first copy may have brought, directly or not, with the last moment of that copy.
	requested map[value]int
	// senders are the tables that have ever been duplicated to it.
	senders map[*watchedTable]bool
	// removals are those that may have reached the table, with the latest moment at which they may have arrived.
	removals  map[*removal]int
	protected bool
}

func (t *watchedTable) String() string { return fmt.Sprintf("%s.%s(%d)", t.site.name, t.name, t.id) }

type duplication struct {
	from      *watchedTable
	there     *historySite
	to        setting.Duplication
	added     int
	removed   bool
	installs  int             // identifies the receiving cluster
	receivers []*watchedTable // the tables that it may write to

	filtered      bool
	filterRemoved int

	follows  bool
	followed int // the moment at which it was first seen to have delivered everything
	carried  map[*removal]*watchedTable
	filled   *watchedTable // the receiver whose first copy has ended
}

func (d *duplication) passes(v value) bool {
	return !d.filtered || v > 0 || (d.filterRemoved > 0 && v.moment() > d.filterRemoved)
}

// holder returns the table that has the name of the receiver, or nil.
func (d *duplication) holder() *watchedTable { return d.there.named(d.to.Table) }

func (h *history) inOrder() []*duplication {
	return slices.SortedFunc(maps.Values(h.duplications), func(a, b *duplication) int { return a.added - b.added })
}

// listTables learns the names, settings and duplications of all tables.
func (h *history) listTables() {
	for _, s := range h.sites {
		listed, err := s.admin.ListTables(h.t.Context(), admin.StatusAvailable)
		require.NoError(h.t, err)
		for _, t := range s.live() {
			if !slices.ContainsFunc(listed, func(l admin.Table) bool { return l.ID == t.id }) {
				h.violated("loss", "%v is gone", t)
			}
		}
		for _, l := range listed {
			i := slices.IndexFunc(s.tables, func(t *watchedTable) bool { return t.id == l.ID })
			if i < 0 {
				i = len(s.tables)
				s.tables = append(s.tables, h.watch(s, l))
			}
			s.tables[i].name, s.tables[i].envs = l.Name, l.Envs
			h.listDuplication(s.tables[i])
		}
	}
	h.noteReceivers()
}

// noteReceivers learns which tables the duplications may adopt now.
func (h *history) noteReceivers() {
	for _, d := range h.duplications {
		t := d.holder()
		if t == nil || d.removed || slices.Contains(d.receivers, t) {
			continue
		}
		unused := t.envs[setting.RestoredFrom] == "" && d.installs == t.site.installs
		for _, v := range t.records {
			unused = unused && h.mayBeGone(t, v, 0)
		}
		if unused || d.added == h.stepBegan || (d.to.Into == 0 && d.followed == 0) {
			d.receivers, t.senders[d.from] = append(d.receivers, t), true
		}
	}
}

func (h *history) watch(s *historySite, l admin.Table) *watchedTable {
	routing, err := toolapi.Of(s.client).QueryRouting(h.t.Context(), l.Name)
	require.NoError(h.t, err)
	return &watchedTable{
		site: s, id: l.ID, number: uint64(*routing.TableNumber), records: contents{}, changed: map[string]int{},
		lost: map[value]int{}, permitted: map[value]bool{}, removals: map[*removal]int{},
		senders: map[*watchedTable]bool{}, requested: map[value]int{},
	}
}

func (h *history) listDuplication(t *watchedTable) {
	text := t.envs[setting.DuplicateTo]
	for id, d := range h.duplications {
		if d.from == t && !strings.Contains(text, fmt.Sprintf(`"id":%d,`, id)) {
			d.removed = true
		}
	}
	t.sends = nil
	if text == "" {
		return
	}
	all, err := setting.ParseDuplications(text)
	require.NoError(h.t, err)
	for _, to := range all {
		if h.duplications[to.ID] == nil {
			i := slices.IndexFunc(h.sites, func(s *historySite) bool { return s.Metas()[0] == to.Metas[0] })
			there := h.sites[i]
			h.duplications[to.ID] = &duplication{
				from: t, added: h.stepBegan, filtered: len(to.Filter) > 0, carried: map[*removal]*watchedTable{},
				there: there, installs: there.installs,
			}
		}
		h.duplications[to.ID].to = to
		t.sends = append(t.sends, h.duplications[to.ID])
	}
}

// written notes that the writer sets a record, or deletes it.
func (h *history) written(t *watchedTable, key string, v value, ttl time.Duration) {
	if v == 0 {
		t.removals[&removal{prefix: key, moment: h.moment}] = h.moment
		h.noteReceivers() // the table may be empty until the next write
		return            // the next reading shows the effect
	}
	h.writes[v] = &write{key: key}
	if ttl > 0 {
		h.writes[v].expires = h.now().Add(ttl)
	}
	t.permitted[v] = true
	h.change(t, key, v)
}

func (h *history) change(t *watchedTable, key string, v value) {
	if old := t.records[key]; old != 0 {
		t.lost[old] = h.moment
	}
	t.records[key], t.changed[key] = v, h.moment
	if v == 0 {
		delete(t.records, key)
	}
	t.past = append(t.past, pastContents{h.readingUpTo(h.now()), h.now(), maps.Clone(t.records)})
}

// readingUpTo returns when the last reading of all tables up to a time began, or zero if there was none.
func (h *history) readingUpTo(limit time.Time) time.Time {
	for _, began := range slices.Backward(h.readings) {
		if !began.After(limit) {
			return began
		}
	}
	return time.Time{}
}

func unlessAbsent(err error) error {
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return err
}

func (h *history) read(t *watchedTable) contents {
	found := contents{}
	t.site.Eventually(fmt.Sprint("the records of ", t), func() error { return h.readInto(found, t) })
	return found
}

func (h *history) readInto(found contents, t *watchedTable) error {
	clear(found)
	ctx := h.t.Context()
	if h.model == "records" {
		page, err := t.site.client.Table(t.name).Query(ctx, client.Query{Scan: true})
		for _, r := range page.Records {
			n, err := strconv.Atoi(string(r.Value))
			require.NoError(h.t, err)
			found[string(r.SortKey)] = value(n)
		}
		return err
	}
	return t.site.withBins(t.name, func(b *client.Bins) error {
		for _, key := range recordKeys {
			r, err := b.Get(ctx, key[:1], client.BinName(key[:1], key).Digest)
			if err == nil {
				n, _ := r.Int("n") // a missing bin counts as a missing record
				found[key] = value(n)
			} else if !errors.Is(err, client.ErrNotFound) {
				return err
			}
		}
		return nil
	})
}

// spread notes what the duplications may have carried by now. A wipe is carried only by those that existed when it
// reached their sender. An earlier delete may be carried, as a tombstone in the first copy.
func (h *history) spread() {
	h.next()
	for range h.duplications { // once for each link of a chain
		for _, d := range h.duplications {
			for _, to := range d.receivers {
				for v := range d.from.permitted {
					if !d.passes(v) {
						continue
					}
					to.permitted[v], to.requested[v] = true, max(to.requested[v], d.from.requested[v])
					if d.filled != to && d.from.records[h.writes[v].key] == v {
						to.requested[v] = h.moment
					}
				}
				for r, arrived := range d.from.removals {
					if d.carried[r] != to && (!r.wipe || arrived >= d.added) {
						to.removals[r] = h.moment
					}
				}
			}
		}
	}
}

// readTables checks why records have appeared and disappeared.
func (h *history) readTables() {
	h.spread()
	defer func(began time.Time) { h.readings = append(h.readings, began) }(h.now())
	for _, s := range h.sites {
		for _, t := range s.live() {
			h.readTable(t)
		}
	}
	maps.DeleteFunc(h.duplications, func(_ uint64, d *duplication) bool { return d.removed })
}

func (h *history) readTable(t *watchedTable) {
	found := h.read(t)
	if !maps.Equal(found, t.records) {
		h.note("    %v has %v", t, found)
	}
	for _, key := range recordKeys {
		if before, now := t.records[key], found[key]; before != now {
			h.checkChange(t, key, before, now)
			h.change(t, key, now)
		}
	}
}

func (h *history) checkChange(t *watchedTable, key string, before, now value) {
	switch {
	case now.moment() < before.moment() && !h.mayBeGone(t, before, 0):
		h.violated("loss", "%v has lost %s = %d", t, key, before)
	case now == 0:
	case !t.permitted[now] || h.writes[now].key != key:
		h.violated("leak", "%v has received %s = %d", t, key, now)
	case t.lost[now] > t.requested[now]: // only a copy that an operator has asked for sends a record again
		h.violated("resurrection", "%v has got %s = %d back", t, key, now)
	}
}

// mayBeGone reports whether a TTL, a delete, or a wipe that arrived after a moment explains the absence of v.
func (h *history) mayBeGone(t *watchedTable, v value, wipesAfter int) bool {
	key := h.writes[v].key
	for r, arrived := range t.removals {
		if r.moment > v.moment() && strings.HasPrefix(key, r.prefix) && (!r.wipe || arrived >= wipesAfter) {
			return true
		}
	}
	for later := range t.permitted {
		if later.moment() >= v.moment() && h.writes[later].key == key && h.hasExpired(later) {
			return true
		}
	}
	return false
}

// hasExpired needs no margin, because time passes in multiples of eight hours.
func (h *history) hasExpired(v value) bool {
	return !h.writes[v].expires.IsZero() && h.now().After(h.writes[v].expires)
}

// checkDeliveries returns an error if a duplication is still starting, or follows but has not delivered everything, or
// follows although its receiver is gone.
func (h *history) checkDeliveries() (pending error) {
	for _, d := range h.inOrder() {
		to := d.holder()
		d.follows = false
		intended := slices.Contains(d.receivers, to) && (d.to.Into == 0 || d.to.Into == to.number)
		if d.from.name == "" || d.to.Paused {
			continue
		}
		all, err := d.from.site.admin.Duplications(h.t.Context(), d.from.name)
		require.NoError(h.t, err)
		s := all[slices.Index(d.from.sends, d)]
		follows := s.State == "follows" && (s.Trouble == "" || strings.HasPrefix(s.Trouble, "the copy is incomplete"))
		switch {
		case !intended && follows:
			pending = fmt.Errorf("the duplication of %v follows, although its receiver is gone", d.from)
		case !intended:
		case s.State == "stopped":
			h.note("    %v to %v is stopped: %.130s", d.from, to, s.Trouble)
			h.counts["stopped"]++
			pending = errors.Join(pending, h.checkStop(d, s.Trouble))
		case !follows:
			pending = fmt.Errorf("the duplication of %v neither follows nor stops: %+v", d.from, s)
		default:
			pending = errors.Join(pending, h.checkDelivery(d, to))
		}
	}
	return pending
}

// checkStop returns an error if a duplication to the right table has stopped for a reason that cannot apply.
func (h *history) checkStop(d *duplication, reason string) error {
	to, replaced, late := d.holder(), len(d.receivers) > 1, h.skipped >= day
	back := slices.IndexFunc(to.sends, func(back *duplication) bool { return slices.Contains(back.receivers, d.from) })
	filtered := d.filtered || (back >= 0 && to.sends[back].filtered)
	third := to.hasOtherThan(d.from) || (back >= 0 && d.from.hasOtherThan(to))
	for words, possible := range map[string]bool{
		"was wiped or truncated earlier":   d.followed == 0 && h.wiped,
		"before the duplication was added": len(to.records) > 0,
		"a third table is or was involved": late && third,
		"a filter has withheld records":    (late || replaced) && filtered,
		"may or may not have been here":    late && len(d.from.senders) > 0,
		"a full copy was interrupted":      late && (third || back >= 0 || len(d.from.senders) > 0),
		"the removed filter had excluded":  d.filterRemoved > 0,
		"has passed to another table":      replaced,
		"now points to cluster":            d.installs != d.there.installs,
	} {
		if possible && strings.Contains(reason, words) {
			return nil
		}
	}
	return fmt.Errorf("the duplication of %v has stopped needlessly: %s", d.from, reason)
}

// hasOtherThan reports whether t duplicates to a table other than peer, or has ever received from one.
func (t *watchedTable) hasOtherThan(peer *watchedTable) bool {
	for sender := range t.senders {
		if sender != peer {
			return true
		}
	}
	elsewhere := func(d *duplication) bool { return !slices.Equal(d.receivers, []*watchedTable{peer}) }
	return t.envs[setting.RestoredFrom] != "" || len(t.sends) > 1 || slices.ContainsFunc(t.sends, elsewhere)
}

func (h *history) checkDelivery(d *duplication, to *watchedTable) error {
	for _, key := range recordKeys {
		sent, has := d.from.records[key], to.records[key]
		replaced := func(v value) bool { return h.writes[v].key == key && v.moment() > sent.moment() }
		switch {
		case sent == has:
		case sent == 0:
			deleted := d.from.changed[key]
			if d.from.lost[has] > 0 && deleted > d.added && to.changed[key] < deleted && h.wasDeleted(d, has) {
				return fmt.Errorf("%v still has %s = %d, which %v has deleted", to, key, has, d.from)
			}
		case !d.passes(sent), has.moment() > sent.moment(), h.mayBeGone(to, sent, d.added):
		case !slices.ContainsFunc(slices.Collect(maps.Keys(to.lost)), replaced):
			return fmt.Errorf("%v lacks %s = %d of %v", to, key, sent, d.from)
		}
	}
	h.counts["follows"]++
	d.follows, d.filled = true, to
	if d.followed == 0 {
		d.followed = h.moment
	}
	for r := range d.from.removals {
		d.carried[r] = to
	}
	return nil
}

// wasDeleted reports whether a delete or wipe of v reached the sender while the duplication existed.
func (h *history) wasDeleted(d *duplication, v value) bool {
	for later := range d.from.lost {
		// The filter has withheld the last write, and its expiry has left no record to delete.
		replaced := h.writes[later].key == h.writes[v].key && later.moment() > v.moment()
		if replaced && !d.passes(later) && h.hasExpired(later) {
			return false
		}
	}
	for r, arrived := range d.from.removals {
		if arrived > d.added && r.moment > v.moment() && strings.HasPrefix(h.writes[v].key, r.prefix) {
			return true
		}
	}
	return false
}
