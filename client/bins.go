package client

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
)

// Bins reads and writes a table of model bins. It has one connection, to any server that has a part
// of the table, and is for one goroutine. After a connection has failed, the next call makes another.
//
// Without a deadline in the context, Timeouts.Read and Timeouts.Write bound a call on one record,
// and Timeouts.Scan bounds the wait for each reply of any other call. Connecting waits for a leader for up
// to Timeouts.Meta. No request is retried.
type Bins struct {
	table    string
	timeouts Timeouts
	connect  func(context.Context) error // sets the fields below; nil once closed
	origin   *Table                      // nil for an AerospikeNode

	addr string
	nc   net.Conn // nil: none
	in   *bufio.Reader
}

// BinRecord is a record of such a table. Digest names it; BinDigest makes one.
type BinRecord struct {
	Set string
	// Key is the user key, prefixed with its type byte. It is empty if the writer sent only the
	// digest.
	Key        []byte
	Digest     []byte
	Generation uint16
	Expires    time.Time // zero = never
	Bins       []bins.Op // name, particle and value of each
}

// BinDigest is the digest of a record in a set. The first byte of the key is its type: a particle of
// an integer, a string or bytes.
func BinDigest(set string, key []byte) []byte { return aerospike.Digest(set, key) }

// Get reads a record.
func (b *Bins) Get(ctx context.Context, set string, digest []byte) (*BinRecord, error) {
	return b.get(ctx, set, digest, b.one)
}

// binCall sends a request about a record and returns the answer, also one that refuses.
type binCall func(ctx context.Context, op string, m aerospike.Message) (aerospike.Message, error)

func (b *Bins) get(ctx context.Context, set string, digest []byte, call binCall) (*BinRecord, error) {
	m := b.about(&BinRecord{Set: set, Digest: digest})
	m.Info1 = aerospike.Info1Read | aerospike.Info1GetAll
	answer, err := call(ctx, "get", m)
	if err != nil {
		return nil, err
	}
	r := binRecordOf(&answer)
	r.Set, r.Digest = set, digest
	return r, nil
}

// BinWrite says how Operate writes.
type BinWrite struct {
	TTL     time.Duration // rounded up to seconds; 0 = as the table has it, negative = for ever
	KeepTTL bool          // an existing record keeps its expiry, and TTL is ignored
	Replace bool          // bins that are not named go
	Remove  bool          // the record goes
	// IfGeneration, unless nil, is what the record must have, else ErrVersion; 0 = it must not exist.
	IfGeneration *uint16
}

// Operate carries out operations on a record, all or none, and returns what they return. It only
// reads if all of them do.
func (b *Bins) Operate(ctx context.Context, r *BinRecord, ops []bins.Op, w BinWrite) ([]bins.Op, error) {
	return b.operate(ctx, r, ops, w, b.one)
}

func (b *Bins) operate(ctx context.Context, r *BinRecord, ops []bins.Op, w BinWrite, call binCall) ([]bins.Op, error) {
	if err := b.check("operate", r, ops); err != nil {
		return nil, err
	}
	answer, err := call(ctx, "operate", b.operation(r, ops, w))
	return binRecordOf(&answer).Bins, err
}

// check refuses what the length fields of the protocol cannot express. Servers have lower limits.
func (b *Bins) check(op string, r *BinRecord, ops []bins.Op) error {
	if len(r.Digest) != aerospike.DigestLen {
		return invalid(op, b.table, "the digest has %d bytes, but must have %d; use BinDigest to compute it", len(r.Digest),
			aerospike.DigestLen)
	}
	if len(ops) > math.MaxUint16 {
		return invalid(op, b.table, "%d operations are too many for one request", len(ops))
	}
	for i := range ops {
		if n := len(ops[i].Name); n > math.MaxUint8 {
			return invalid(op, b.table, "a bin name of %d bytes is too long", n)
		}
	}
	return nil
}

// readOps are the operations that change nothing.
var readOps = []byte{bins.OpRead, bins.OpCDTRead, bins.OpExpRead, bins.OpBitsRead, bins.OpHLLRead, bins.OpTextRead, bins.OpToText}

// operation builds the request for Operate. The read and write flags are derived from ops; later
// steps recognize a write by a nonzero Info2.
func (b *Bins) operation(r *BinRecord, ops []bins.Op, w BinWrite) aerospike.Message {
	m := b.about(r)
	for _, op := range ops {
		m.Ops = aerospike.AppendOp(m.Ops, op.Code, op.Particle, op.Name, op.Value)
		switch {
		case !slices.Contains(readOps, op.Code):
			m.Info2 |= aerospike.Info2Write
		case op.Code == bins.OpRead && op.Name == "":
			m.Info1 |= aerospike.Info1Read | aerospike.Info1GetAll
		default:
			m.Info1 |= aerospike.Info1Read
		}
	}
	m.OpCount = uint16(len(ops))
	if w.Remove {
		m.Info2 |= aerospike.Info2Write | aerospike.Info2Delete
	}
	if g := w.IfGeneration; g != nil {
		m.Info2, m.Generation = m.Info2|aerospike.Info2GenerationEqual, uint32(*g)
	}
	if w.Replace {
		m.Info3 |= aerospike.Info3CreateOrReplace
	}
	switch {
	case w.KeepTTL:
		m.TTL = kv.TTLKeep
	case w.TTL < 0:
		m.TTL = kv.TTLNever
	case w.TTL > 0:
		m.TTL = uint32(min(wholeSeconds(w.TTL), math.MaxInt32))
	}
	return m
}

// Restore replaces up to 5,000 records by copies from elsewhere, with their generation and expiry.
// Those that have expired are passed over. refused has the error of each record that was not written,
// by its place. The call may be repeated.
//
// The protocol sends a TTL, which a server counts from its own clock. A record that got another
// expiry time than its own is therefore written again with a corrected TTL.
func (b *Bins) Restore(ctx context.Context, records []*BinRecord) (refused map[int]error, err error) {
	var rows []aerospike.Row
	refused = map[int]error{}
	for i, r := range records {
		if err := b.check("restore", r, r.Bins); err != nil {
			refused[i] = err
			continue
		}
		w := BinWrite{Replace: true, TTL: -1}
		if !r.Expires.IsZero() {
			if w.TTL = r.Expires.Truncate(time.Second).Sub(time.Now().Truncate(time.Second)); w.TTL < time.Second {
				continue
			}
		}
		ops := make([]bins.Op, len(r.Bins))
		for i, bin := range r.Bins {
			ops[i] = bins.Op{Code: bins.OpWrite, Particle: bin.Particle, Name: bin.Name, Value: bin.Value}
		}
		m := b.operation(r, ops, w)
		m.AddField(aerospike.FieldGeneration, binary.BigEndian.AppendUint32(nil, uint32(r.Generation)))
		rows = append(rows, aerospike.Row{Index: uint32(i), Digest: r.Digest, Message: m})
	}
	for round := 0; round < restoreRounds && len(rows) > 0 && err == nil; round++ {
		var byServer map[int]error
		stored := map[uint32]uint32{}
		byServer, err = b.batchWith(ctx, "restore", rows, func(index uint32, answer *aerospike.Message) { stored[index] = answer.TTL })
		if round > 0 {
			err = afterWrites(err)
		}
		maps.Copy(refused, byServer)
		rows = misdated(rows, records, stored)
	}
	return refused, err
}

// restoreRounds bounds how often Restore writes a record. A correction fails only if the server's
// clock reaches another second while it is under way.
const restoreRounds = 8

// misdated returns the rows whose stored expiry is not that of their record, with corrected TTLs.
func misdated(rows []aerospike.Row, records []*BinRecord, stored map[uint32]uint32) (again []aerospike.Row) {
	for _, row := range rows {
		want := records[row.Index].Expires
		if want.IsZero() || stored[row.Index] == 0 {
			continue
		}
		late := aerospike.ExpiryEpochUnix + int64(stored[row.Index]) - want.Unix()
		if ttl := max(1, int64(row.TTL)-late); ttl != int64(row.TTL) {
			row.TTL = uint32(ttl)
			again = append(again, row)
		}
	}
	return again
}

// batch returns the errors of rows by their indexes. It counts as a write if any row does.
func (b *Bins) batch(ctx context.Context, op string, rows []aerospike.Row) (refused map[int]error, err error) {
	return b.batchWith(ctx, op, rows, func(uint32, *aerospike.Message) {})
}

// batchWith is batch, and passes the answer for each row that succeeded to done.
func (b *Bins) batchWith(ctx context.Context, op string, rows []aerospike.Row, done func(index uint32, answer *aerospike.Message)) (refused map[int]error, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	m, write := aerospike.Batch(rows), slices.ContainsFunc(rows, func(r aerospike.Row) bool { return r.Info2 != 0 })
	m.Timeout = millisecondsLeft(ctx, b.timeouts.Scan)
	refused, open := map[int]error{}, make(map[uint32]bool, len(rows))
	for i := range rows {
		open[rows[i].Index] = true
	}
	err = b.stream(ctx, op, m, write, func(answer *aerospike.Message) error {
		index := answer.Timeout // see aerospike.Row
		if !open[index] {
			return b.failure(op, ErrProtocol, fmt.Errorf("unexpected reply for record %d", index), write)
		}
		delete(open, index)
		if answer.Result != aerospike.OK {
			refused[int(index)] = b.refusal(op, answer.Result, write)
			return nil
		}
		done(index, answer)
		return nil
	})
	if err == nil && len(open) > 0 {
		err = b.failure(op, ErrProtocol, fmt.Errorf("received %d replies for %d records", len(rows)-len(open), len(rows)),
			write)
	}
	return refused, err
}

// Scan calls f for the records of a set, or of all if it is empty, up to a number; 0 = all. What f
// is given is its own; it must not use b.
func (b *Bins) Scan(ctx context.Context, set string, limit int, f func(*BinRecord) error) error {
	all := make([]uint16, aerospike.Partitions)
	for p := range all {
		all[p] = uint16(p)
	}
	return b.ScanPartitions(ctx, BinScan{Partitions: all, Set: set, Limit: limit}, f)
}

// BinScan says which records ScanPartitions reads.
type BinScan struct {
	Partitions []uint16 // of the 4096 that Aerospike's protocol has
	Set        string   // empty = all
	Limit      int      // 0 = none
	PerSecond  int      // records; 0 = no limit
	Filter     []byte   // an expression as the protocol has it; nil = none
}

// ScanPartitions is Scan with more choices. It ends with ErrUnavailable if a partition was not read whole.
func (b *Bins) ScanPartitions(ctx context.Context, s BinScan, f func(*BinRecord) error) error {
	missing := false
	err := b.stream(ctx, "scan", b.scanRequest(s), false, func(answer *aerospike.Message) error {
		if answer.Result == aerospike.OK && answer.Info3&aerospike.Info3PartitionDone == 0 {
			return f(binRecordOf(answer))
		}
		missing = missing || answer.Result != aerospike.OK
		return nil
	})
	if err == nil && missing {
		return b.failure("scan", ErrUnavailable, nil, false)
	}
	return err
}

// scanSocketTimeoutMS is how long a server of Aerospike is to wait for a reader that is busy.
const scanSocketTimeoutMS = 120_000

func (b *Bins) scanRequest(s BinScan) aerospike.Message {
	var partitions []byte
	for _, p := range s.Partitions {
		partitions = binary.LittleEndian.AppendUint16(partitions, p)
	}
	m := aerospike.Message{Info1: aerospike.Info1Read, Info3: aerospike.Info3PartitionDone}
	m.AddField(aerospike.FieldNamespace, []byte(b.table))
	m.AddField(aerospike.FieldPartitions, partitions)
	m.AddField(aerospike.FieldSocketTimeout, binary.BigEndian.AppendUint32(nil, scanSocketTimeoutMS))
	m.AddField(aerospike.FieldQueryID, binary.BigEndian.AppendUint64(nil, rand.Uint64()))
	if s.Set != "" {
		m.AddField(aerospike.FieldSet, []byte(s.Set))
	}
	if s.Limit > 0 {
		m.AddField(aerospike.FieldMaxRecords, binary.BigEndian.AppendUint64(nil, uint64(s.Limit)))
	}
	if s.PerSecond > 0 {
		m.AddField(aerospike.FieldRecordsPerSec, binary.BigEndian.AppendUint32(nil, uint32(s.PerSecond)))
	}
	if s.Filter != nil {
		m.AddField(aerospike.FieldFilter, s.Filter)
	}
	return m
}

// Truncate deletes the records of a set, or of all sets if it is empty, that were last written
// before the given time; the zero time means now. It is not atomic: after IsUnknownOutcome some
// shards may have been truncated.
func (b *Bins) Truncate(ctx context.Context, set string, before time.Time) error {
	if strings.ContainsAny(set, ";\n") { // the server would take what stands before it for the set
		return invalid("truncate", b.table, "invalid set name %q: it must not contain a semicolon or line break", set)
	}
	command := fmt.Sprintf("truncate:namespace=%s;set=%s", b.table, set)
	if set == "" {
		command = "truncate-namespace:namespace=" + b.table
	}
	if !before.IsZero() {
		// The bound is inclusive. Sub saturates where UnixNano would wrap. Servers refuse times
		// up to the protocol's epoch, which is years before any record.
		const earliest = (aerospike.ExpiryEpochUnix + 1) * int64(time.Second)
		command += fmt.Sprintf(";lut=%d", max(before.Sub(time.Unix(0, 1)).Nanoseconds(), earliest))
	}
	answer, err := b.info(ctx, "truncate", command, true)
	switch {
	case err != nil || answer == "ok":
		return err
	case strings.HasPrefix(answer, fmt.Sprintf("ERROR:%d:", aerospike.Timeout)): // some shards may be done
		return b.failure("truncate", ErrTimeout, errors.New(answer), true)
	case strings.HasPrefix(answer, fmt.Sprintf("ERROR:%d:", aerospike.TableReplaced)): // perhaps half way
		return b.failure("truncate", ErrTableNotFound, ErrTableReplaced, true)
	case strings.HasPrefix(answer, fmt.Sprintf("ERROR:%d:", aerospike.OutOfSpace)): // on one server, and the others went ahead
		return b.failure("truncate", ErrServer, errors.New(answer), true)
	}
	return b.failure("truncate", ErrServer, errors.New(answer), false)
}

// Info sends one command of Aerospike's info protocol and returns the answer, which may tell of an error.
func (b *Bins) Info(ctx context.Context, command string) (string, error) {
	return b.info(ctx, "info", command, false)
}

// about returns a message with only the fields that identify r. The table is the namespace.
func (b *Bins) about(r *BinRecord) (m aerospike.Message) {
	m.AddField(aerospike.FieldNamespace, []byte(b.table))
	m.AddField(aerospike.FieldSet, []byte(r.Set))
	m.AddField(aerospike.FieldDigest, r.Digest)
	if len(r.Key) > 0 {
		m.AddField(aerospike.FieldUserKey, r.Key)
	}
	return m
}

// binRecordOf converts a reply to a record whose slices alias the reply. In a reply the TTL field
// holds an absolute expiry time, not a duration.
func binRecordOf(m *aerospike.Message) *BinRecord {
	r := &BinRecord{
		Set: string(m.Fields.Get(aerospike.FieldSet)), Key: m.Fields.Get(aerospike.FieldUserKey), Digest: m.Fields.Get(aerospike.FieldDigest),
		Generation: uint16(m.Generation),
	}
	if m.TTL > 0 {
		r.Expires = time.Unix(aerospike.ExpiryEpochUnix+int64(m.TTL), 0)
	}
	for rest := m.Ops; len(rest) > 0; {
		op, tail, ok := kv.CutOp(rest)
		if !ok {
			break
		}
		r.Bins, rest = append(r.Bins, op), tail
	}
	return r
}

func (b *Bins) failure(op string, kind, cause error, unknown bool) error {
	return &Error{Op: op, Table: b.table, Partition: -1, Node: b.addr, Kind: kind, Cause: cause, Unknown: unknown}
}

// securityOff is what Aerospike's own servers answer to a login that they do not need.
const securityOff = 52

// binKinds are the sentinels for result codes; the others are ErrInvalidArgument.
var binKinds = map[uint8]error{
	aerospike.ServerError: ErrServer, aerospike.NotFound: ErrNotFound, aerospike.OutOfSpace: ErrDiskFull, aerospike.Timeout: ErrTimeout,
	aerospike.Forbidden: ErrDisabled, aerospike.Unavailable: ErrUnavailable, aerospike.TooBig: ErrTooLarge,
	aerospike.Overload: ErrBusy, aerospike.RoleViolation: ErrDenied, aerospike.NotAuthenticated: ErrDenied, aerospike.WrongGeneration: ErrVersion,
	aerospike.KeyBusy: ErrBusy, aerospike.QuotaExceeded: ErrBusy, aerospike.UnknownNamespace: ErrTableNotFound, aerospike.NotAllowListed: ErrDenied,
	txn.Blocked: ErrConflict, txn.VersionMismatch: ErrConflict, txn.Expired: ErrTxnExpired, txn.Aborted: ErrTxnExpired, txn.TooManyWrites: ErrTooLarge,
}

// refusal converts a result code to an error, or nil for OK. Only a timeout leaves the outcome of a
// write unknown.
func (b *Bins) refusal(op string, result uint8, write bool) error {
	if result == aerospike.OK {
		return nil
	}
	if result == aerospike.TableReplaced {
		return b.failure(op, ErrTableNotFound, ErrTableReplaced, false)
	}
	kind := binKinds[result]
	if kind == nil {
		kind = ErrInvalidArgument
	}
	cause := fmt.Errorf("result %d", result)
	if result == aerospike.TooBig && write {
		cause = fmt.Errorf("%w: the record or the results exceed the limit set by the table's replica.max_value_size "+
			"(1MB by default, 8MB at most)", cause)
	}
	return b.failure(op, kind, cause, write && result == aerospike.Timeout)
}

// BinName names the record of a set whose key is a string.
func BinName(set, key string) *BinRecord {
	typed := append([]byte{bins.ParticleString}, key...)
	return &BinRecord{Set: set, Key: typed, Digest: BinDigest(set, typed)}
}

// BinAdd is the operation that adds to an integer bin; one that is absent counts as 0.
func BinAdd(bin string, n int64) bins.Op {
	return bins.Op{Code: bins.OpAdd, Particle: bins.ParticleInteger, Name: bin, Value: binary.BigEndian.AppendUint64(nil, uint64(n))}
}

// Int is the value of an integer bin, and false if there is no such bin.
func (r *BinRecord) Int(bin string) (int64, bool) {
	for _, b := range r.Bins {
		if b.Name == bin && b.Particle == bins.ParticleInteger && len(b.Value) == 8 {
			return int64(binary.BigEndian.Uint64(b.Value)), true
		}
	}
	return 0, false
}
