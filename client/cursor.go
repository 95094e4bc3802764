package client

import (
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// Cursor is the place of a scanner, behind the last record delivered, with what
// it was asked to deliver. It is printable text and may be kept for as long as the
// table lives.
type Cursor string

// cursorFormat begins every cursor; another number is another layout.
const cursorFormat = 1

// cursorData is the content of a Cursor, which is this structure as JSON in unpadded URL-safe
// base64. Applications store cursors, so the field names here and in the nested types are a
// persistent format. No server-side state is referenced.
type cursorData struct {
	Format  int
	Table   string
	Ordered bool `json:",omitempty"`
	HashKey []byte
	Bounds  Range
	Options ScanOptions
	Slots   key.Slots // that an unordered scanner goes through
	Place   place
	Ended   bool `json:",omitempty"`
}

// Cursor gives the present place. Records that were fetched and not delivered yet
// are behind it.
func (s *Scanner) Cursor() Cursor {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := cursorData{Format: cursorFormat, Table: s.t.name, Ordered: s.ordered, HashKey: s.hashKey,
		Bounds: s.bounds, Options: s.o, Slots: s.slots, Place: s.delivered, Ended: s.ended}
	b, err := json.Marshal(d)
	if err != nil {
		panic(fmt.Sprintf("client: cursor: %v", err)) // plain data always marshals
	}
	return Cursor(base64.RawURLEncoding.EncodeToString(b))
}

// ResumeScan makes a scanner that goes on at a cursor of this table.
func (t *Table) ResumeScan(c Cursor) (*Scanner, error) {
	bad := func(err error) error { return invalid("scan", t.name, "cursor: %w", err) }
	b, err := base64.RawURLEncoding.DecodeString(string(c))
	if err != nil {
		return nil, bad(err)
	}
	var d cursorData
	if err := json.Unmarshal(b, &d); err != nil {
		return nil, bad(err)
	}
	if err := d.check(t.name); err != nil {
		return nil, bad(err)
	}
	s := &Scanner{t: t, o: d.Options, ordered: d.Ordered, hashKey: d.HashKey, bounds: d.Bounds, slots: d.Slots, ended: d.Ended}
	s.beginAt(d.Place)
	s.at.over = d.Ended
	return s, nil
}

func (d *cursorData) check(table string) error {
	switch {
	case d.Format != cursorFormat:
		return fmt.Errorf("format %d is unknown", d.Format)
	case d.Table != table:
		return fmt.Errorf("it belongs to table %q", d.Table)
	case !d.Ordered && (!d.Slots.Valid() || d.Place.Slot > d.Slots.To):
		return fmt.Errorf("slot %d of %v", d.Place.Slot, d.Slots)
	}
	if len(d.Place.After) == 0 {
		return nil
	}
	_, _, err := key.Decode(d.Place.After)
	return err
}
