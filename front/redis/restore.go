package redis

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/redis/rdb"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
)

const (
	// maxRestored is the maximum decoded size of a RESTORE payload; see rdb.ParseDump.
	maxRestored = 256 << 20
	// partBytes is the maximum size of the part of a hash that is restored in one log entry. It is measured in
	// the same way as object.MaxWork.
	partBytes = 1 << 20
	// nameRoom is the number of bytes by which a part may exceed the table's maximum value size, to make room
	// for field names. The gate's request size limit allows for this and for the key.
	nameRoom = 32 << 10

	errBusyKey = "BUSYKEY Target key name already exists."
)

// restoration holds the parsed arguments of RESTORE.
type restoration struct {
	key      []byte
	replace  bool
	expiryMS int64 // Unix milliseconds; 0 = none
}

func planRestore(q *request, args [][]byte) string {
	var r restoration
	if err := r.parse(q, args); err != "" {
		return err
	}
	t, fields, err := q.decodeDump(args[3])
	switch {
	case err != "":
		return err
	case t == rdb.String:
		r.planString(q, fields[0].Value)
		return ""
	case t != rdb.Hash:
		return fmt.Sprintf("ERR a key of type %s is not supported by Arion, which supports only strings and hashes", t)
	case len(fields) == 0:
		return "ERR Bad data format: the hash has no fields"
	}
	return r.planHash(q, fields)
}

// parse parses the arguments of RESTORE. IDLETIME and FREQ are validated but ignored, because Arion never
// evicts keys.
func (r *restoration) parse(q *request, args [][]byte) (err string) {
	r.key = args[1]
	absolute, hinted := false, false
	for rest := args[4:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case is(rest[0], "replace"):
			r.replace = true
		case is(rest[0], "absttl"):
			absolute = true
		case (is(rest[0], "idletime") || is(rest[0], "freq")) && len(rest) > 1 && !hinted:
			if err := checkEvictionHint(rest[0], rest[1]); err != "" {
				return err
			}
			hinted, rest = true, rest[1:]
		default:
			return errSyntax
		}
	}
	ttl, ok := object.ParseInteger(args[2])
	switch {
	case !ok:
		return errInteger
	case ttl < 0:
		return "ERR Invalid TTL value, must be >= 0"
	case ttl > 0 && !absolute:
		now := q.nowMS()
		ttl = now + min(ttl, math.MaxInt64-now)
	}
	r.expiryMS = ttl
	return ""
}

func checkEvictionHint(name, value []byte) (err string) {
	switch n, ok := object.ParseInteger(value); {
	case !ok:
		return errInteger
	case is(name, "idletime") && n < 0:
		return "ERR Invalid IDLETIME value, must be >= 0"
	case is(name, "freq") && (n < 0 || n > math.MaxUint8):
		return "ERR Invalid FREQ value, must be >= 0 and <= 255"
	}
	return ""
}

// decodeDump decodes a RESTORE payload within the connection's memory budget. The decoded size is not known
// in advance, so it retries with a growing limit.
func (q *request) decodeDump(payload []byte) (rdb.Type, []rdb.Field, string) {
	const growth = 4
	for held, limit := 0, growth*len(payload)+idleBuffer; ; held, limit = limit, growth*limit {
		if limit = min(limit, maxRestored); !q.session.batch.onAfford(limit - held) {
			return "", nil, "OOM " + errNoMemory.Error()
		}
		switch t, fields, err := rdb.ParseDump(payload, limit); {
		case err == nil:
			return t, fields, ""
		case errors.Is(err, rdb.ErrChecksum):
			return "", nil, "ERR DUMP payload version or checksum are wrong"
		case !errors.Is(err, rdb.ErrTooLarge):
			return "", nil, "ERR Bad data format: " + err.Error()
		case limit == maxRestored:
			return "", nil, fmt.Sprintf("ERR the key is too large for RESTORE, whose limit is %d MB", maxRestored>>20)
		}
	}
}

// expiring returns the operation flags for an expiry time in Unix milliseconds, where 0 means no expiry.
func expiring(ms int64) object.Flags {
	if ms == 0 {
		return 0
	}
	return unixMillis.flags
}

func (r *restoration) planString(q *request, value []byte) {
	flags := expiring(r.expiryMS)
	if !r.replace {
		flags |= object.IfAbsent
	}
	q.do(r.key, object.SetString, flags, r.expiryMS, value)
	q.reply = func(w *resp.Writer, _ *request, stored result) {
		if stored.Int == 1 {
			w.OK()
		} else {
			w.Error(errBusyKey)
		}
	}
}

// planHash plans the restore of a hash. The request's step writes the first part, and its reply function
// writes the remaining parts. All fields are validated in advance, because the old key has already been
// deleted by the time a later part could be rejected.
func (r *restoration) planHash(q *request, fields []rdb.Field) (err string) {
	table, failed := q.session.findTable(q.session.database)
	if failed != nil {
		return q.session.errorText(failed)
	}
	maxValue := table.Settings.MaxValueSize
	for _, f := range fields {
		switch {
		case len(f.Name) == 0 || len(r.key) == 0:
			return q.cmd.faultText(object.Unnamed)
		case len(f.Value) > maxValue || len(f.Name)+len(f.Value) > maxValue+nameRoom:
			return q.cmd.faultText(object.TooLarge)
		}
	}
	now := q.nowMS()
	h := hashParts{restoration: *r, maxBytes: min(partBytes, maxValue+nameRoom)}
	h.left = slices.DeleteFunc(fields, func(f rdb.Field) bool { return f.ExpiryMS != 0 && f.ExpiryMS <= now })
	slices.SortStableFunc(h.left, func(a, b rdb.Field) int { return cmp.Compare(a.ExpiryMS, b.ExpiryMS) })
	if r.replace {
		q.ops = object.AppendOp(q.ops, object.Delete, 0, 0)
	}
	q.ops = h.appendPart(object.AppendOp(q.ops, object.Guard, 0, object.EmptyFingerprint), 0)
	q.steps = append(q.steps, step{key: r.key, to: len(q.ops)})
	q.reply = h.finish
	return ""
}

// hashParts is the state of a hash that is being restored in several parts.
type hashParts struct {
	restoration
	left     []rdb.Field // remaining fields, sorted by expiry because each operation sets only one expiry
	maxBytes int
}

// appendPart appends the operations that write the next part of the hash to the given buffer. If the key has an
// expiry, it also appends an operation that sets the expiry, with the given condition flags.
func (h *hashParts) appendPart(ops []byte, condition object.Flags) []byte {
	var args [][]byte
	for size := 0; len(h.left) > 0; {
		f := h.left[0]
		args, size, h.left = append(args, f.Name, f.Value), size+h.cost(f), h.left[1:]
		full := len(h.left) == 0 || size+h.cost(h.left[0]) > h.maxBytes
		if full || h.left[0].ExpiryMS != f.ExpiryMS {
			ops, args = object.AppendOp(ops, object.SetFields, expiring(f.ExpiryMS), f.ExpiryMS, args...), args[:0]
		}
		if full {
			break
		}
	}
	if h.expiryMS != 0 {
		ops = object.AppendOp(ops, object.Expire, unixMillis.flags|condition, h.expiryMS)
	}
	return ops
}

func (h *hashParts) cost(f rdb.Field) int {
	return rdb.FieldCost + len(h.key) + len(f.Name) + len(f.Value)
}

// finish writes the remaining parts of the hash, and then the reply. It is the request's reply function, so
// it runs after the first operation has succeeded.
func (h *hashParts) finish(w *resp.Writer, q *request, _ result) {
	s, err := q.session, q.cmd.firstFailure(q.steps[0].unit.results)
	defer s.pin(q.steps[0].unit.table)()
	for err == "" && len(h.left) > 0 {
		// New fields inherit the key's expiry. If the key has expired in the meantime, IfEarlier removes the new
		// fields too.
		edit := &kv.Edit{HashKey: h.key, Ops: h.appendPart(nil, object.IfEarlier)}
		c := route.Call{Op: q.op, Stage: gate.Further, Write: edit}
		if s.do(&c) != nil || c.Status != kv.OK {
			err = s.callError(&c)
		} else {
			err = q.cmd.firstFailure(c.Outcome.Results)
		}
	}
	if _, cause, failed := strings.Cut(err, " "); failed {
		w.Error("PARTIAL only some of the hash's fields were restored; restore it again with REPLACE: " + cause)
	} else {
		w.OK()
	}
}

// firstFailure returns the error reply for the first failed operation in results, or "" if none failed.
func (c *command) firstFailure(results object.Results) string {
	for len(results) > 0 {
		if r := results.Next(); r.Kind == object.Failure {
			return c.faultText(r.Fault)
		}
	}
	return ""
}
