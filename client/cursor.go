package client

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// Cursor is the place of a scanner, behind the last record delivered, with what
// it was asked to deliver. It is printable text and may be kept for as long as the
// table lives.
//
// Whoever can edit a Cursor chooses what is read. Give untrusted callers a Scanner.PageToken instead.
type Cursor string

// cursorFormat begins every cursor; another number is another layout.
const cursorFormat = 1

// cursorHead is what the cursors of scanners and of change feeds begin with.
type cursorHead struct {
	Format int
	Table  string
}

// cursorContent is a structure that embeds cursorHead. Cursors come back from applications, so check
// must reject whatever the code that resumes from one could not cope with.
type cursorContent interface {
	belongsTo(table string) error
	check() error
}

func (h *cursorHead) belongsTo(table string) error {
	switch {
	case h.Format != cursorFormat:
		return fmt.Errorf("unknown format %d", h.Format)
	case h.Table != table:
		return fmt.Errorf("the cursor belongs to table %q", h.Table)
	}
	return nil
}

func encodeCursor(d any) string {
	b, _ := json.Marshal(d) // cannot fail for integers, strings and bytes
	return base64.RawURLEncoding.EncodeToString(b)
}

func decodeCursor(text, table string, d cursorContent) error {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = json.Unmarshal(b, d)
	}
	return cmp.Or(err, d.belongsTo(table), d.check())
}

// cursorData is the content of a Cursor, which is this structure as JSON in unpadded URL-safe
// base64. Applications store cursors, so the field names here and in the nested types are a
// persistent format. No server-side state is referenced.
type cursorData struct {
	cursorHead
	// Ordered is not set for a reverse scan, so that a client that knows none rejects its cursor.
	Ordered bool `json:",omitempty"`
	HashKey []byte
	Bounds  Range
	Options ScanOptions
	Slots   key.Slots // that an unordered scanner goes through
	Place   place
	Ended   bool  `json:",omitempty"`
	Number  int64 `json:",omitempty"` // of the table, see pin
	// Where is the encoded filter of Scanner.Where.
	Where []byte `json:",omitempty"`
	// Terms is set if the results of Where would differ below release.Terms, and the scan follows the current rules.
	Terms      bool           `json:",omitempty"`
	Now        int64          `json:",omitempty"`
	TokenTable query.TableTag `json:",omitempty"`
	TokenNow   int64          `json:",omitempty"`
}

// Cursor gives the present place. Records that were fetched and not delivered yet
// are behind it.
func (s *Scanner) Cursor() Cursor {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Cursor(encodeCursor(s.cursorLocked()))
}

func (s *Scanner) cursorLocked() cursorData {
	return cursorData{cursorHead: cursorHead{cursorFormat, s.t.name}, Ordered: s.ordered && !s.o.Reverse, HashKey: s.hashKey,
		Bounds: s.bounds, Options: s.o, Slots: s.slots, Place: s.delivered, Ended: s.ended,
		Number: s.t.pin.number.Load(), Where: s.where.Encoded(), Terms: s.where.DependsOnFormer() && !s.former,
		Now: s.now, TokenTable: s.token.Table, TokenNow: s.token.Now}
}

func (d *cursorData) decode(c Cursor, table string) error {
	err := decodeCursor(string(c), table, d)
	for _, f := range []*Filter{&d.Bounds.Filter, &d.Options.SortKeys, &d.Options.HashKeys} {
		if f.Type == NoFilter { // a stored cursor may have a pattern that its scan ignored
			f.Pattern = nil
		}
	}
	return err
}

// ResumeScan makes a scanner that goes on at a cursor of this table, with the cursor's range and filters.
func (t *Table) ResumeScan(c Cursor) (*Scanner, error) {
	var d cursorData
	if err := d.decode(c, t.name); err != nil {
		return nil, invalid("scan", t.name, "cursor: %w", err)
	}
	return t.scannerAt(&d), nil
}

// Resume is Table.ResumeScan for a cursor that must agree with s. Its hash key, filters, direction and partition must
// be those of s, as far as s has any. The bounds of s replace the cursor's, and must include its place, so that a bound
// such as the present time may move between pages. The new scanner delivers values and expiry times if s does.
func (s *Scanner) Resume(c Cursor) (*Scanner, error) {
	var d cursorData
	if err := d.decode(c, s.t.name); err != nil {
		return nil, invalid("scan", s.t.name, "cursor: %w", err)
	}
	if err := s.checkArguments(); err != nil {
		return nil, err
	}
	if what := d.conflictWith(s); what != "" {
		return nil, invalid("scan", s.t.name, "the cursor comes from a scan with a different %s", what)
	}
	if !d.moveBounds(&s.bounds) {
		return nil, invalid("scan", s.t.name,
			"the cursor comes from a scan of a different range, and its position is outside the requested range")
	}
	if s.bounds.Filter.Type != NoFilter { // an older client's cursor lacks it
		d.Bounds.Filter = s.bounds.Filter
	}
	d.Options.NoValue, d.Options.Expiry = s.o.NoValue, s.o.Expiry
	d.Options.SameWhere = s.o.SameWhere
	return s.siblingAt(&d), nil
}

// siblingAt is Table.scannerAt with the filter of s, if that has one.
func (s *Scanner) siblingAt(d *cursorData) *Scanner {
	other := s.origin.scannerAt(d)
	if s.where == nil {
		return other
	}
	other.whereOfCursor = s.whereOfCursor
	if !isSameFilter(d.Where, s.where) {
		other.where, other.former = s.where, s.former
		other.now = cmp.Or(d.TokenNow, s.now)
	}
	return other
}

// isSameFilter reports whether a cursor's encoded filter has the same text as f. The scan then continues with the
// cursor's filter, which keeps the rules and the now() of the time when the scan began.
func isSameFilter(ofCursor []byte, f *expr.Filter) bool {
	return bytes.Equal(ofCursor, f.Encoded()) || bytes.Equal(ofCursor, f.EncodedUntimed())
}

// conflictWith names something that s asks for and the cursor does not, or returns "".
func (d *cursorData) conflictWith(s *Scanner) string {
	differs := func(asked, held Filter) bool {
		return asked.Type != NoFilter && (asked.Type != held.Type || !bytes.Equal(asked.Pattern, held.Pattern))
	}
	switch {
	case s.ordered && (!d.ordered() || !bytes.Equal(s.hashKey, d.HashKey)):
		return "hash key"
	case differs(s.o.SortKeys, d.Options.SortKeys), differs(s.o.HashKeys, d.Options.HashKeys),
		differs(s.bounds.Filter, d.Bounds.Filter) && d.Bounds.Filter.Type != NoFilter,
		s.where != nil && len(d.Where) > 0 && !isSameFilter(d.Where, s.where):
		return "filter"
	case s.o.Reverse && !d.Options.Reverse:
		return "direction"
	case !s.ordered && s.slots != key.AllSlots && s.slots != d.Slots:
		return "partition"
	}
	return ""
}

// moveBounds takes the bounds that r has, and reports whether the cursor's place lies within them.
func (d *cursorData) moveBounds(r *Range) bool {
	if len(r.Start) > 0 {
		d.Bounds.Start, d.Bounds.StartExclusive = r.Start, r.StartExclusive
	}
	if len(r.Stop) > 0 {
		d.Bounds.Stop, d.Bounds.StopInclusive = r.Stop, r.StopInclusive
	}
	if len(d.Place.After) == 0 {
		return true
	}
	within := r.sortKeys()
	_, sortKey, err := key.Decode(d.Place.After)
	return err == nil && within.Has(sortKey)
}

func (t *Table) scannerAt(d *cursorData) *Scanner {
	s := &Scanner{t: t.pinnedTo(d.Number).forResumedRead(), origin: t, o: d.Options,
		ordered: d.ordered(), hashKey: d.HashKey, bounds: d.Bounds, slots: d.Slots, ended: d.Ended}
	s.where, _ = expr.DecodeFilter(d.Where) // check has tested it
	s.whereOfCursor = s.where != nil
	s.former = s.where.DependsOnFormer() && !d.Terms
	s.now, s.token = cmp.Or(d.Now, d.TokenNow), query.Origin{Table: d.TokenTable, Now: d.TokenNow}
	s.beginAt(d.Place)
	s.at.over = d.Ended
	return s
}

func (d *cursorData) ordered() bool { return d.Ordered || d.Options.Reverse && len(d.HashKey) > 0 }

func (d *cursorData) check() error {
	if !d.ordered() && (!d.Slots.Valid() || d.Place.Slot > d.Slots.To) {
		return fmt.Errorf("invalid position: slot %d in the range %v", d.Place.Slot, d.Slots)
	}
	if _, err := expr.DecodeFilter(d.Where); err != nil {
		return err
	}
	if len(d.Place.After) == 0 {
		return nil
	}
	_, _, err := key.Decode(d.Place.After)
	return err
}
