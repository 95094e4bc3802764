package redis

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"strconv"

	"github.com/arionkv/arion/idl/redis/glob"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

const (
	// maxPageKeys is the upper limit for a scan's COUNT option.
	maxPageKeys = 10_000
	// minPageFields is the minimum page size for HSCAN, so that a small hash is returned in one call, as in
	// Redis.
	minPageFields = 512
	// maxPages is the maximum number of pages that one SCAN call reads, which limits the number of shards it
	// contacts.
	maxPages = 16
	// maxPattern is the maximum length of a MATCH pattern. It limits the matching time per byte of a name.
	maxPattern     = 1024
	errLongPattern = "ERR a pattern may be at most 1024 bytes long"
	errStopping    = "ERR the server is stopping"
)

// scanOptions holds the parsed options of SCAN and HSCAN.
type scanOptions struct {
	pattern  []byte // nil matches all
	count    int64
	typeName []byte // nil for any
	noValues bool
}

func (o *scanOptions) parse(args [][]byte, ofFields bool) (err string) {
	o.count = 10
	for ; len(args) > 0; args = args[min(2, len(args)):] {
		for len(args) > 0 && is(args[0], "novalues") {
			if !ofFields {
				return "ERR NOVALUES option can only be used in HSCAN"
			}
			o.noValues, args = true, args[1:]
		}
		var ok bool
		switch {
		case len(args) == 0:
		case len(args) == 1:
			return errSyntax
		case is(args[0], "match") && len(args[1]) > maxPattern:
			return errLongPattern
		case is(args[0], "match"):
			o.pattern = args[1]
		case is(args[0], "type") && !ofFields:
			o.typeName = args[1]
		case !is(args[0], "count"):
			return errSyntax
		default:
			if o.count, ok = object.ParseInteger(args[1]); !ok {
				return errInteger
			}
			if o.count < 1 {
				return errSyntax
			}
		}
	}
	o.count = min(o.count, maxPageKeys)
	return ""
}

func parseCursor(arg []byte) (uint64, bool) {
	cursor, err := strconv.ParseUint(string(arg), 10, 64)
	return cursor, err == nil
}

// stageAt returns the gate.Stage that determines how rate limits treat a scan call. A call with cursor 0 is new
// work, and any other call resumes earlier work.
func stageAt(cursor uint64) gate.Stage {
	if cursor == 0 {
		return gate.Fresh
	}
	return gate.Resumed
}

// A SCAN cursor contains a slot number. It is therefore valid on every server, never expires, survives shard
// splits, and never causes a key to be returned twice. It also identifies its table.
// It fits in a signed 32-bit integer.
//
//	taggedCursor │ tableTag │ 16 bits of the slot
const taggedCursor = key.SlotCount << tableTagBits

// scanCursor returns the SCAN cursor that continues at the given slot of the pinned table.
func (s *session) scanCursor(slot uint64) uint64 {
	return taggedCursor + tableTag(s.pinned)*key.SlotCount + slot
}

func serveScan(s *session, args [][]byte) {
	cursor, ok := parseCursor(args[1])
	if !ok {
		s.out.Error(errCursor)
		return
	}
	var o scanOptions
	err := o.parse(args[2:], false)
	if err == "" {
		err = s.onOneTable(func() string { return s.scan(cursor, &o) })
	}
	if err != "" {
		s.out.Error(err)
	}
}

// scan runs one SCAN call. It either writes the reply or returns an error reply.
func (s *session) scan(cursor uint64, o *scanOptions) (err string) {
	slot, tagged := cursor, cursor/taggedCursor == 1
	if tagged {
		slot %= key.SlotCount
	}
	keys, next, err := s.matchingKeys(slot, o)
	switch {
	case err != "":
		return err
	case tagged && cursor != s.scanCursor(slot): // checked after the read, in which a leader confirmed the pinned table
		return errReplacedCursor
	case next >= key.SlotCount:
		next = 0
	default:
		next = s.scanCursor(next)
	}
	s.out.Array(2)
	s.out.String(strconv.FormatUint(next, 10))
	writeStrings(&s.out, keys)
	return ""
}

// matchingKeys returns the matching keys for one SCAN call that starts at slot, and the slot at which the
// next call continues.
func (s *session) matchingKeys(slot uint64, o *scanOptions) (keys [][]byte, next uint64, err string) {
	seen, pages := int64(0), 0
	visit := func(k listedKey) {
		seen++
		if (o.pattern == nil || glob.Match(o.pattern, k.name)) && (o.typeName == nil || is(o.typeName, typeNames[k.is])) {
			keys = append(keys, bytes.Clone(k.name))
		}
	}
	next = slot
	for next, err = range s.pages(slot, func() int { return int(o.count - seen) }, visit) {
		pages++
		if seen >= o.count || pages == maxPages {
			break
		}
	}
	return keys, next, err
}

func writeStrings(w *resp.Writer, all [][]byte) {
	w.Array(len(all))
	for _, s := range all {
		w.Bytes(s)
	}
}

// listedKey holds the name, type and expiry of a key that a scan has found.
type listedKey struct {
	name   []byte
	is     object.Type
	expire uint32 // see kv.Record
}

// pages scans the keys from the given slot onwards, and passes each key to the visit callback. The count
// callback returns the approximate number of keys for the next page. After each page, the iterator yields either
// the slot at which to continue or an error reply.
func (s *session) pages(slot uint64, count func() int, visit func(listedKey)) iter.Seq2[uint64, string] {
	return func(yield func(next uint64, err string) bool) {
		if slot >= key.SlotCount {
			return
		}
		q := &kv.Range{
			Span:   kv.Span{Lower: binary.BigEndian.AppendUint16(nil, uint16(slot)), Upper: key.StoredEnd},
			Firsts: true, MaxExamined: maxPageKeys, Want: kv.Want{NoValues: true, MaxBytes: 1 << 20},
		}
		c := route.Call{Op: load.Scan, Stage: stageAt(slot), Query: q}
		for rows, err := range q.Pages(func() (kv.Rows, error) {
			q.MaxRows = count()
			return s.readSlots(&c, visit)
		}) {
			if err != nil {
				yield(0, s.callError(&c))
				return
			}
			c.Stage = gate.Further
			next := uint64(key.SlotCount)
			if rows.Status == kv.Incomplete {
				next = uint64(binary.BigEndian.Uint16(rows.Next))
			}
			if !yield(next, "") {
				return
			}
		}
	}
}

// errNoPage means that a call did not return a page. Use callError to get the cause.
var errNoPage = errors.New("no page")

// readSlots reads one page and calls visit for each key. The Next field of the result is a slot number.
func (s *session) readSlots(c *route.Call, visit func(listedKey)) (kv.Rows, error) {
	if s.do(c) != nil || c.Status != kv.OK && len(c.Next) < key.SlotLen {
		return kv.Rows{}, errNoPage
	}
	for i := range c.Rows {
		if _, name, field, err := key.DecodeStored(c.Rows[i].Key); err == nil && len(field) == 0 {
			visit(listedKey{name, object.String, c.Rows[i].Expire})
		} else if err == nil {
			visit(listedKey{name, object.Fields, c.Rows[i].Expire})
		}
	}
	if c.Status == kv.OK {
		return kv.Rows{}, nil
	}
	next := uint64(binary.BigEndian.Uint16(c.Next))
	// pages contain whole slots, but for a user limited to part of the table, Next may be just after the last
	// key
	if n := len(c.Rows); n > 0 {
		next = max(next, uint64(binary.BigEndian.Uint16(c.Rows[n-1].Key))+1)
	}
	if next == key.SlotCount {
		return kv.Rows{}, nil
	}
	return kv.Rows{Status: kv.Incomplete, Next: binary.BigEndian.AppendUint16(nil, uint16(next))}, nil
}

// eachKey calls visit for every key in the table. It stops at the first error.
func (s *session) eachKey(visit func(name []byte) (err string)) (err string) {
	if s.stopped.Load() {
		return errStopping
	}
	for next, failed := range s.pages(0, func() int { return maxPageKeys }, func(k listedKey) {
		if err == "" {
			err = visit(k.name)
		}
	}) {
		switch {
		case failed != "" || err != "":
			return cmp.Or(failed, err)
		case next < key.SlotCount && s.stopped.Load():
			return errStopping
		}
	}
	return ""
}

func serveKeys(s *session, args [][]byte) {
	if len(args[1]) > maxPattern {
		s.out.Error(errLongPattern)
		return
	}
	var found resp.Writer
	count := 0
	visit := func(name []byte) string {
		if glob.Match(args[1], name) {
			count++
			found.Bytes(name)
		}
		if len(found.Buf) > object.MaxResults {
			return "ERR too many keys match for one reply; use SCAN"
		}
		return ""
	}
	err := s.onOneTable(func() string {
		found, count = resp.Writer{}, 0
		return s.eachKey(visit)
	})
	if err != "" {
		s.out.Error(err)
		return
	}
	s.out.Array(count)
	s.out.Buf = append(s.out.Buf, found.Buf...)
}

func serveDBSize(s *session, _ [][]byte) {
	count := int64(0)
	err := s.onOneTable(func() string {
		count = 0
		return s.eachKey(func([]byte) string {
			count++
			return ""
		})
	})
	if err != "" {
		s.out.Error(err)
	} else {
		s.out.Int(count)
	}
}

func serveFlushDB(s *session, args [][]byte) {
	if len(args) > 2 || len(args) == 2 && !is(args[1], "sync") && !is(args[1], "async") {
		s.out.Error(errSyntax)
		return
	}
	c := route.Call{Op: load.MultiRemove, Write: &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}}
	switch err := s.do(&c); {
	case err != nil:
		s.out.Error(s.errorText(err))
	case c.Status != kv.OK:
		s.out.Error(fmt.Sprintf("PARTIAL a shard could not be emptied: %v", c.Status))
	default:
		s.out.OK()
	}
}

func planHScan(q *request, args [][]byte) string {
	cursor, ok := parseCursor(args[2])
	if !ok {
		return errCursor
	}
	var o scanOptions
	if err := o.parse(args[3:], true); err != "" {
		q.failAfterLookup(args[1], object.CountFields, err)
		q.reply = func(w *resp.Writer, q *request, r result) {
			if r.Int > 0 {
				w.Error(string(q.pattern))
				return
			}
			w.Array(2)
			w.String("0")
			w.Array(0)
		}
		return ""
	}
	if q.pattern, q.reply = o.pattern, replyFieldPage; o.noValues {
		q.flags = object.NoValues
	}
	q.stage = stageAt(cursor)
	from := q.session.front.cursors.find(args[1], cursor)
	if len(from) > 0 {
		q.numbers[0] = int64(cursor)
	}
	q.do(args[1], object.ScanFields, q.flags, max(o.count, minPageFields), from)
	return ""
}

// replyFieldPage writes the reply to HSCAN. If q.numbers[0] is not 0, it is the client's cursor, which must
// belong to the table that served the read.
func replyFieldPage(w *resp.Writer, q *request, r result) {
	table := cmp.Or(q.steps[0].unit.table, q.session.pinned)
	if q.numbers[0] != 0 && !cursorFits(uint64(q.numbers[0]), table) {
		w.Error(errReplacedCursor)
		return
	}
	var page [][]byte
	for _, pair := range r.fields(r.Int-1, q.flags) {
		if q.pattern != nil && !glob.Match(q.pattern, pair[0]) {
			continue
		}
		if page = append(page, pair[0]); q.flags&object.NoValues == 0 {
			page = append(page, pair[1])
		}
	}
	cursor := uint64(0)
	if next := r.items.Next(); next.Kind == object.Text {
		cursor = q.session.front.cursors.add(table, q.steps[0].key, next.Text)
	}
	w.Array(2)
	w.String(strconv.FormatUint(cursor, 10))
	writeStrings(w, page)
}
