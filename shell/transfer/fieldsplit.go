package transfer

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv/expr"
)

// This file splits records into cells, and encodes them for a FieldWriter's spool. A spooled row has its length in four
// bytes, followed by each cell that is present: its place and its length as varints, and its content. The place is
// doubled, and is odd if the file cannot hold the cell as text.

// fewFields is the number of fields up to which searching a document for each is faster than decoding all its members.
const fewFields = 8

// fieldCell is the value of one column in the current row. set is false if the field is missing or null.
type fieldCell struct {
	json []byte // nil in the record's own columns
	text []byte // the decoded content for a string, and the JSON text otherwise
	set  bool
}

// A fieldSplitter is the state of one call to FieldWriter.Encode.
type fieldSplitter struct {
	w *FieldWriter
	// listed and places are copies of the columns that do not depend on the documents, and of the places known so far.
	listed []fieldColumn
	places map[string]int

	document expr.Document
	members  memberReader
	cells    []fieldCell
	seen     []cellFacts // for each of cells
}

func (w *FieldWriter) newSplitter() any {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &fieldSplitter{w: w, listed: slices.Clone(w.columns[:w.listed]), places: maps.Clone(w.places)}
	s.widen(len(w.columns))
	var paths []*expr.Paths
	for _, path := range w.paths[:min(len(w.paths), fewFields)] {
		paths = append(paths, path.Paths)
	}
	expr.CompilePaths(&s.document, paths...)
	return s
}

// widen makes room for at least the given number of columns.
func (s *fieldSplitter) widen(columns int) {
	for len(s.cells) < columns {
		s.cells, s.seen = append(s.cells, fieldCell{}), append(s.seen, 0)
	}
}

// Encode implements PageWriter.
func (w *FieldWriter) Encode(dst []byte, rows []Record) (_ []byte, err error) {
	s := w.splitters.Get().(*fieldSplitter)
	defer w.splitters.Put(s)
	for i := range rows {
		if err = s.split(&rows[i]); err == nil {
			dst, err = s.appendRow(dst)
		}
		if err != nil {
			return nil, fmt.Errorf("a record with the key %.60q: %w", rows[i].HashKey, err)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, facts := range s.seen {
		w.columns[i].seen |= facts
	}
	return dst, nil
}

// split fills s.cells from a record, and adds a column for each new field.
func (s *fieldSplitter) split(r *Record) (err error) {
	w := s.w
	clear(s.cells)
	s.cells[hashKeyPlace] = fieldCell{text: r.HashKey, set: true}
	s.cells[sortKeyPlace] = fieldCell{text: r.SortKey, set: true}
	value := jsontext.Value(r.Value)
	decodes := (w.all || len(w.paths) > fewFields) && value.Kind() == '{' && value.IsValid()
	s.document.Reset(expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expire: expr.ExpireOf(r.Expires)})
	for i, path := range w.paths {
		if !decodes || !path.isMember {
			s.cells[firstFieldPlace+i] = cellOfJSON(s.document.Extract(path.Paths, 0))
		}
	}
	if w.all {
		s.setExpiry(r)
	}
	if w.all && !decodes {
		s.cells[valuePlace] = fieldCell{text: r.Value, set: true}
	}
	if decodes {
		err = s.members.each(bytes.TrimSpace(r.Value), s.setMember)
	}
	for i := 0; i < len(s.listed) && err == nil; i++ {
		if s.listed[i].given != "" && s.cells[i].set {
			s.cells[i].text, err = s.listed[i].convert(s.cells[i].text)
		}
	}
	return err
}

// setExpiry fills the cells for the expiry of r and for its marks.
func (s *fieldSplitter) setExpiry(r *Record) {
	setTime := func(place int, t time.Time) {
		s.cells[place] = fieldCell{text: appendMarkTime(nil, t), set: !t.IsZero()}
	}
	setTime(expiresPlace, r.Expires.Truncate(time.Second))
	setTime(hashExpiresPlace, r.hashTimes().Key)
	setTime(fieldExpiresPlace, r.hashTimes().Field)
	if r.Permanent {
		s.cells[permanentPlace] = cellOfJSON([]byte("true"))
	}
}

func (s *fieldSplitter) setMember(name string, value []byte) (err error) {
	at, exists := s.places[name]
	switch {
	case !s.w.all && (!exists || !s.w.paths[at-firstFieldPlace].isMember):
		return nil
	case !exists:
		if at, err = s.w.placeOfMember(name); err != nil {
			return err
		}
		s.places[name] = at
		s.widen(at + 1)
	}
	s.cells[at] = cellOfJSON(value)
	return nil
}

// cellOfJSON returns the cell for valid JSON, or for nil.
func cellOfJSON(value []byte) fieldCell {
	switch {
	case len(value) == 0 || value[0] == 'n':
		return fieldCell{json: value}
	case value[0] == '"' && bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value):
		return fieldCell{json: value, text: value[1 : len(value)-1], set: true}
	case value[0] != '"' && value[0] != '{' && value[0] != '[':
		return fieldCell{json: value, text: value, set: true}
	}
	text, err := decodeJSON(value, false)
	if err != nil { // a string with an unpaired surrogate is exported with its escapes
		text = value
	}
	return fieldCell{json: value, text: text, set: true}
}

// appendRow appends s.cells as a row of the spool, and notes what their columns contain.
func (s *fieldSplitter) appendRow(dst []byte) (_ []byte, err error) {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	for i := range s.cells {
		c, place := &s.cells[i], uint64(2*i)
		if c.set {
			facts := s.w.factsOf(c)
			s.seen[i] |= facts
			if facts&needsEncoding != 0 {
				place++
			}
		}
		content := c.text
		if s.w.format == JSONL {
			if content, err = c.asJSON(); err != nil {
				return nil, err
			}
		}
		if c.set || len(content) > 0 {
			dst = append(binary.AppendUvarint(binary.AppendUvarint(dst, place), uint64(len(content))), content...)
		}
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst, nil
}

// spooledCell is a cell of a spooled row.
type spooledCell struct {
	content        []byte
	present, asB64 bool
}

// decodeRow fills cells, which has an element for each place, from a spooled row without its length.
func decodeRow(cells []spooledCell, row []byte) {
	clear(cells)
	for len(row) > 0 {
		place, n := binary.Uvarint(row)
		size, m := binary.Uvarint(row[n:])
		cells[place/2] = spooledCell{content: row[n+m:][:size], present: true, asB64: place%2 == 1}
		row = row[n+m:][size:]
	}
}
