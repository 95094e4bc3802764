package aerospike

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/arionkv/arion/front/aerospike/ael"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/gate"
)

const (
	// maxRows limits the commands in one batch. Rows are executed in groups, so a larger batch
	// takes longer but needs no more memory for commands and answers.
	maxRows = 1_000_000
	// rowsAtOnce is the most rows in flight together. Their answers stay in memory until the whole
	// group has finished.
	rowsAtOnce = 500
	// frameBytes is about the size of a frame with several answers.
	frameBytes = 128 << 10
)

// batch serves a batch request, whose rows succeed or fail independently. Rows are parsed, executed
// and answered in groups bounded by rowsAtOnce and groupBytes. A malformed row closes the
// connection, by which time earlier groups have been executed.
func (s *session) batch(m *aerospike.Message) error {
	rows := m.Fields.Get(aerospike.FieldBatch)
	if rows == nil {
		rows = m.Fields.Get(aerospike.FieldBatchWithSet)
	}
	var left uint32
	if len(rows) >= batchHead {
		left = binary.BigEndian.Uint32(rows)
	}
	switch {
	case left == 0:
		s.last(aerospike.Parameter)
		return nil
	case left > maxRows:
		s.last(aerospike.BatchTooLarge)
		return nil
	}
	r := rowReader{rest: rows[batchHead:], filter: m.Fields.Get(aerospike.FieldFilter), details: m.DetailLevel()}
	if m.Fields.Get(aerospike.FieldQueryText) != nil {
		s.last(s.fail(aerospike.Parameter, misplacedQueryText))
		return nil
	}
	if code := s.checkFilter(r.filter); code != aerospike.OK {
		s.last(code)
		return nil
	}
	var commands []*command
	for left > 0 {
		commands = commands[:0]
		for full := s.owed.Load() + groupBytes; left > 0 && len(commands) < rowsAtOnce && s.owed.Load() < full; left-- {
			c := s.front.newCommand(s)
			commands = append(commands, c)
			if !r.next(c) {
				return aerospike.ErrMessage
			}
		}
		for rest := commands; len(rest) > 0; {
			n := independent(rest)
			s.runFor(m, rest[:n], time.Now())
			rest = rest[n:]
		}
		if err := s.sendRows(commands); err != nil {
			return err
		}
	}
	s.last(aerospike.OK)
	return nil
}

// checkFilter validates the filter of a whole batch, if it has one.
func (s *session) checkFilter(filter []byte) uint8 {
	if filter == nil {
		return aerospike.OK
	}
	defer s.hold()()
	defer s.settle()
	filter, err := s.compiler(ael.Filter).Expression(filter)
	if err == nil {
		err = s.affordRequest(new(aerospike.Message), filter)
	}
	if err != nil {
		return s.fail(textFailure(err))
	}
	if _, err := bins.NewClientFilter(filter); err != nil {
		return s.fail(aerospike.Parameter, invalidExpression(err))
	}
	return aerospike.OK
}

// independent returns the length of the longest prefix of commands that may run concurrently. Reads
// bypass the log, so the prefix must not have both a read and a write of the same record.
//
// It also gives the prefix's writes to the same record a line, which keeps their order. Costly patterns in a line
// would hold up the shard, so among them a second write to a record ends the prefix instead.
func independent(commands []*command) int {
	if !slices.ContainsFunc(commands, (*command).writes) {
		return len(commands)
	}
	mayBeCostly := slices.ContainsFunc(commands, func(c *command) bool {
		return c.writes() && (c.filter != nil || slices.ContainsFunc(c.ops, bins.MayHavePatterns))
	})
	latest := map[[aerospike.DigestLen]byte]*command{}
	for i, c := range commands {
		if len(c.answer) > 0 { // refused, perhaps before its digest was read
			continue
		}
		digest := [aerospike.DigestLen]byte(c.digest)
		if earlier := latest[digest]; earlier != nil && (earlier.writes() || c.writes()) {
			if earlier.writes() != c.writes() || mayBeCostly {
				return i
			}
			if earlier.line == nil {
				earlier.line = new(gate.Line)
			}
			c.line = earlier.line
		}
		latest[digest] = c
	}
	return len(commands)
}

// sendRows appends the answers to the output, flushing about every frameBytes, and releases the
// commands. The last frame stays buffered.
func (s *session) sendRows(commands []*command) error {
	defer s.hold()() // the other answers wait behind the first frame
	begin := s.beginFrame()
	for _, c := range commands {
		s.out = append(s.out, c.answer...)
		s.tally(c).countRow(c)
		s.front.release(c)
		if len(s.out) >= frameBytes { // with what earlier groups have left there
			s.endFrame(begin)
			if err := s.flush(); err != nil {
				return err
			}
			begin = s.beginFrame()
		}
	}
	s.endFrame(begin)
	return nil
}

// rowReader takes the commands of a batch apart:
//
//	head of the batch:  number of rows u32 │ flags u8
//	row:  index u32 │ digest, 20 bytes │ kind u8 │ what kind says │ fields u16 │ operations u16 │ fields │ operations
type rowReader struct {
	rest   []byte
	filter []byte // for rows that have none
	last   aerospike.Message

	details aerospike.DetailLevel // the level of the whole batch, which applies to each row
}

const (
	batchHead = 4 + 1
	rowHead   = 4 + aerospike.DigestLen + 1
)

// What follows the kind of a row, in this order.
const (
	rowRepeats       = 0x01 // nothing: all but index and digest is as in the row before
	rowHasInfos      = 0x02 // info 1 to 3, else info 1 alone
	rowHasInfo4      = 0x10
	rowHasGeneration = 0x04 // u16
	rowHasTTL        = 0x08 // u32
)

// next parses the next row into c. It returns false if the framing is broken. A row that is well
// framed but invalid returns true, with its error already in c.answer.
func (r *rowReader) next(c *command) bool {
	if len(r.rest) < rowHead {
		return false
	}
	c.index = binary.BigEndian.Uint32(r.rest)
	digest, kind := r.rest[4:4+aerospike.DigestLen], r.rest[rowHead-1]
	r.rest = r.rest[rowHead:]
	if kind&rowRepeats == 0 && !r.message(kind) {
		return false
	}
	c.request = r.last
	c.request.RaiseDetailLevel(r.details)
	filter := r.last.Fields.Get(aerospike.FieldFilter)
	if filter == nil {
		filter = r.filter
	}
	if code := c.read(digest, filter); code != aerospike.OK {
		c.refuse(code)
	}
	return true
}

// message parses the part of a row after its kind byte into r.last, where later rows with
// rowRepeats find it. It returns false if the row is truncated or malformed.
func (r *rowReader) message(kind byte) bool {
	size := 1
	for _, part := range [...]struct{ bit, bytes byte }{{rowHasInfos, 2}, {rowHasInfo4, 1}, {rowHasGeneration, 2}, {rowHasTTL, 4}} {
		if kind&part.bit != 0 {
			size += int(part.bytes)
		}
	}
	if len(r.rest) < size+4 {
		return false
	}
	head := r.rest[:size]
	take := func(n int) (v uint32) {
		for ; n > 0; n, head = n-1, head[1:] {
			v = v<<8 | uint32(head[0])
		}
		return v
	}
	m := aerospike.Message{Info1: byte(take(1))}
	if kind&rowHasInfos != 0 {
		m.Info2, m.Info3 = byte(take(1)), byte(take(1))
	}
	if kind&rowHasInfo4 != 0 {
		m.Info4 = byte(take(1))
	}
	if kind&rowHasGeneration != 0 {
		m.Generation = take(2)
	}
	if kind&rowHasTTL != 0 {
		m.TTL = take(4)
	}
	m.FieldCount, m.OpCount = binary.BigEndian.Uint16(r.rest[size:]), binary.BigEndian.Uint16(r.rest[size+2:])
	m.FieldCount = max(m.FieldCount, 1) // older clients do not count the namespace
	var err error
	m.Fields, m.Ops, r.rest, err = aerospike.ParseParts(r.rest[size+4:], m.FieldCount, m.OpCount)
	r.last = m
	return err == nil
}
