package redis

import (
	"bytes"
	"maps"
	"slices"
	"strconv"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
)

// This file has the commands whose writes to one key depend on another key. They run on views, as scripts do.

// composer runs such a command, and writes its reply unless it returns an error. A replyError is that of the command
// alone, whose changes are then taken back.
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
			return false, replyError("ERR COPY to another database is not supported by Arion, where each is a table of its own")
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

// composes reports whether the command has to run on views. Its planner, if it has one, is for one key.
func (c *command) composes(args [][]byte) bool {
	return c.compose != nil && (c.plan == nil || slices.ContainsFunc(c.keys(args), func(key []byte) bool { return !bytes.Equal(key, args[1]) }))
}

const errStringAndFields replyError = "ERR the key has both a string and fields, which only other kinds of clients can write"

// copyTo replaces another key by this one, with all expiries.
func (v *view) copyTo(to *view) error {
	var (
		ops    = [][]byte{object.AppendOp(nil, object.Delete, 0, 0)}
		fields = map[int64][][]byte{} // names and values, by the fields' own expiry
		keyMS  int64
	)
	v.records.Ascend(func(r namedRecord) bool {
		switch ownMS := int64(r.OwnMS); {
		case r.Over(v.env.NowMS):
		case len(r.name) == 0:
			ops, keyMS = append(ops, object.AppendOp(nil, object.SetString, expiring(ownMS), ownMS, r.Value)), ownMS
		default:
			fields[ownMS], keyMS = append(fields[ownMS], r.name, r.Value), int64(r.KeyMS)
		}
		return true
	})
	if len(ops) > 1 && len(fields) > 0 {
		return errStringAndFields
	}
	for _, ownMS := range slices.Sorted(maps.Keys(fields)) {
		ops = append(ops, object.AppendOp(nil, object.SetFields, expiring(ownMS), ownMS, fields[ownMS]...))
	}
	switch {
	case keyMS == 0: // the new key has got the table's default_ttl
		ops = append(ops, object.AppendOp(nil, object.Expire, object.Persist, 0))
	case len(fields) > 0:
		ops = append(ops, object.AppendOp(nil, object.Expire, unixMillis.flags, keyMS))
	}
	return to.write(ops...)
}
