package httpapi

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"sync"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gateway"
)

// Pages are encoded to JSON by hand, because reflection would cost more than reading the records. Each record
// has the same members as recordJSON.

// pageEnd holds the JSON members that follow the records in a page.
type pageEnd struct {
	// Cursor is the position of the next page. It is omitted on the last page.
	Cursor string `json:"cursor,omitempty"`
	workJSON
}

var pageBuffers = sync.Pool{New: func() any { return new([answerReserve]byte) }}

// writePage writes a page of records as JSON. A large page is streamed in chunks, to avoid holding a second
// copy in memory.
func (r *request) writePage(records []query.Record, keysOnly bool, end pageEnd) {
	buffer := pageBuffers.Get().(*[answerReserve]byte)
	defer pageBuffers.Put(buffer)
	b := buffer[:0]
	b = append(b, `{"records":[`...)
	now, s := r.nowSec(), &stream{w: r.w, status: http.StatusOK}
	for i := range records {
		b = s.spill(b)
		if s.broken {
			return
		}
		if i > 0 {
			b = append(b, ',')
		}
		b = r.form.appendRecord(s, b, &records[i], keysOnly, now)
	}
	b = append(end.appendTo(append(b, ']')), "}\n"...)
	if s.begun {
		s.send(b)
	} else {
		listen.SendWhole(r.w, r.http, func() { writeBody(r.w, http.StatusOK, "application/json", b) })
	}
}

func (e pageEnd) appendTo(b []byte) []byte {
	if e.Cursor != "" {
		b = form{}.appendMember(b, `,"cursor`, []byte(e.Cursor))
	}
	if e.Index != "" {
		b = form{}.appendMember(b, `,"index`, []byte(e.Index))
	}
	if e.Examined != nil {
		b = strconv.AppendInt(append(b, `,"examined":`...), *e.Examined, 10)
	}
	return b
}

func (f form) appendRecord(s *stream, b []byte, record *query.Record, keysOnly bool, now uint32) []byte {
	b = f.appendMember(b, `{"hash_key`, record.HashKey)
	b = f.appendMember(b, `,"sort_key`, record.SortKey)
	switch {
	case keysOnly:
	case f.isDocument(record.Value):
		b = append(append(b, `,"document":`...), record.Value...)
	case len(record.Value) > answerReserve/2 && !f.base64 && utf8.Valid(record.Value):
		b = appendLongText(s, append(b, `,"value":`...), record.Value)
	default:
		b = f.appendMember(b, `,"value`, record.Value)
	}
	if record.Version != 0 {
		b = strconv.AppendUint(append(b, `,"version":"`...), record.Version, 10)
		b = append(b, '"')
	}
	if left := gateway.SecondsLeft(&record.Record, now); left != nil {
		b = strconv.AppendUint(append(b, `,"ttl":`...), uint64(*left), 10)
	}
	return append(b, '}')
}

// appendMember appends a record's key or value to b as a JSON member, either as text or in base64. The string
// argument is the JSON text that precedes the content, up to the end of the member's name but without the
// closing quote.
func (f form) appendMember(b []byte, opening string, content []byte) []byte {
	b = append(b, opening...)
	if !f.base64 && utf8.Valid(content) {
		b, _ = jsontext.AppendQuote(append(b, `":`...), content) // cannot fail: content is valid UTF-8
		return b
	}
	b = base64.StdEncoding.AppendEncode(append(b, `_base64":"`...), content)
	return append(b, '"')
}
