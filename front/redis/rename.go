package redis

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
)

// This file implements commands such as RENAME and COPY, whose writes to one key depend on another key. Like
// scripts, they run on views.

// A composer runs a command on views, which are local copies of the command's keys. It either writes the reply
// or returns an error. If the error is a replyError, only this command fails, and its changes are rolled back.
type composer func(s *session, vs views, args [][]byte, w *resp.Writer) error

func composeRename(_ *session, vs views, args [][]byte, w *resp.Writer) error {
	_, err := rename(vs.of(args[1]), vs.of(args[2]), true)
	if err == nil {
		w.OK()
	}
	return err
}

func composeRenameNX(_ *session, vs views, args [][]byte, w *resp.Writer) error {
	done, err := rename(vs.of(args[1]), vs.of(args[2]), false)
	if err == nil {
		writeBool(w, done)
	}
	return err
}

func rename(from, to *view, replace bool) (done bool, err error) {
	switch {
	case !from.exists():
		return false, replyError("ERR no such key")
	case from == to || !replace && to.exists():
		return false, nil
	}
	if err := from.copyTo(to); err != nil {
		return false, err
	}
	return true, from.write(object.AppendOp(nil, object.Delete, 0, 0))
}

func composeCopy(s *session, vs views, args [][]byte, w *resp.Writer) error {
	replace, err := s.copyOptions(args[3:])
	if err != nil {
		return err
	}
	from, to := vs.of(args[1]), vs.of(args[2])
	if from == to {
		return replyError("ERR source and destination objects are the same")
	}
	copies := from.exists() && (replace || !to.exists())
	if copies {
		if err := from.copyTo(to); err != nil {
			return err
		}
	}
	writeBool(w, copies)
	return nil
}

func (s *session) copyOptions(args [][]byte) (replace bool, err error) {
	for ; len(args) > 0; args = args[1:] {
		if is(args[0], "replace") {
			replace = true
			continue
		}
		if !is(args[0], "db") || len(args) == 1 {
			return false, replyError(errSyntax)
		}
		args = args[1:]
		switch database, ok := object.ParseInteger(args[0]); {
		case !ok:
			return false, replyError(errInteger)
		case strconv.FormatInt(database, 10) != s.database:
			return false,
				replyError("ERR COPY to another database is not supported by Arion, because each database is a separate table")
		}
	}
	return replace, nil
}

func composeMSetNX(_ *session, vs views, args [][]byte, w *resp.Writer) error {
	if len(args)%2 == 0 {
		return replyError(errArity("msetnx"))
	}
	pairs := slices.Collect(slices.Chunk(args[1:], 2))
	if slices.ContainsFunc(pairs, func(pair [][]byte) bool { return vs.of(pair[0]).exists() }) {
		w.Int(0)
		return nil
	}
	for _, pair := range pairs {
		if err := vs.of(pair[0]).write(object.AppendOp(nil, object.SetString, 0, 0, pair[1])); err != nil {
			return err
		}
	}
	w.Int(1)
	return nil
}

// composes reports whether the command must run on views for these arguments. If the command also has a
// planner, that planner handles only the case of a single key.
func (c *command) composes(args [][]byte) bool {
	return c.compose != nil && (c.plan == nil || slices.ContainsFunc(c.keys(args), func(key []byte) bool { return !bytes.Equal(key, args[1]) }))
}

const errStringAndFields replyError = "ERR the key has both a string value and hash fields, so it was written by " +
	"a non-Redis client"

// copyTo overwrites the key of the destination view with the contents of v, including all expiry times. The key
// of v must exist.
func (v *view) copyTo(to *view) error {
	var records []namedRecord
	if v.remote != nil {
		return errKeyTooLarge
	}
	_ = v.records.Walk(nil, true, func(name []byte, r object.Record) bool { // reading a local copy cannot fail
		if !r.Over(v.env.NowMS) {
			records = append(records, namedRecord{name, r})
		}
		return true
	})
	remove := object.AppendOp(nil, object.Delete, 0, 0)
	switch first, ownMS := records[0], int64(records[0].OwnMS); {
	case len(first.name) > 0:
		if err := to.write(remove); err != nil {
			return err
		}
		return to.writeFields(records)
	case len(records) > 1:
		return errStringAndFields
	default:
		return to.write(remove, object.AppendOp(nil, object.SetString, expiring(ownMS), ownMS, first.Value), expiryOp(ownMS, object.IfAbsent))
	}
}

// expiryOp returns an operation that sets a key's expiry to atMS if condition holds. If atMS is 0, the
// operation instead removes any expiry that the table's default_ttl has added.
func expiryOp(atMS int64, condition object.Flags) []byte {
	if atMS == 0 {
		return object.AppendOp(nil, object.Expire, object.Persist, 0)
	}
	return object.AppendOp(nil, object.Expire, unixMillis.flags|condition, atMS)
}

// writeFields writes fields to an empty key. Setting a key's expiry rewrites all of its fields, so the expiry
// is set right after the first field, and the remaining fields inherit it. The field with the latest expiry
// is written first.
func (v *view) writeFields(fields []namedRecord) error {
	// 0 (no expiry) wraps around and sorts first
	slices.SortStableFunc(fields, func(a, b namedRecord) int { return cmp.Compare(b.OwnMS-1, a.OwnMS-1) })
	keyMS := int64(fields[0].KeyMS)
	var ops, args [][]byte
	for i, f := range fields {
		if args = append(args, f.name, f.Value); i == 0 || i == len(fields)-1 || fields[i+1].OwnMS != f.OwnMS {
			ops, args = append(ops, object.AppendOp(nil, object.SetFields, expiring(int64(f.OwnMS)), int64(f.OwnMS), args...)), args[:0]
		}
		if i == 0 {
			ops = append(ops, expiryOp(keyMS, 0))
		}
	}
	// If the expiry has already passed, the last operation removes the remaining fields too.
	return v.write(append(ops, expiryOp(keyMS, object.IfEarlier))...)
}
