package redis

import (
	"cmp"
	"context"
	"strconv"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// A table swap can map the session's database number to a different table at any time. A single call simply
// uses whichever table currently has the number. A command that needs several calls pins the table instead,
// and restarts if the table is replaced before anything has been written.

const errReplaced replyError = "ERR this database number now refers to another table; nothing was applied"

const (
	errReplacedCursor = "ERR invalid cursor: this database number now refers to another table; scan again from 0"

	// tableTries is the maximum number of attempts at a command whose table keeps being replaced.
	tableTries = 4
)

func (s *session) table() route.TableRef { return route.WithSetting(setting.RedisDatabase, s.database) }

// findTable returns the table that has the given Redis database number.
func (s *session) findTable(database string) (*route.Description, error) {
	ctx, cancel := context.WithTimeout(context.Background(), findTimeout)
	defer cancel()
	return s.front.o.Router.FindTable(ctx, s.who, route.WithSetting(setting.RedisDatabase, database))
}

// selectedTable returns the table of the session's database.
func (s *session) selectedTable() (t *route.Description, err error) {
	if s.selected == nil {
		if t, err = s.findTable(s.database); err != nil {
			return nil, err
		}
		s.selected = t
	}
	return s.selected, nil
}

// address sets the caller and the table of c from the session.
func (s *session) address(c *route.Call) {
	c.Who, c.Peer = s.who, s.peer
	c.Table = s.table()
	c.OnlyTable(s.pinned)
}

// do runs c on the session's table on behalf of the session's client.
func (s *session) do(c *route.Call) error {
	s.address(c)
	return s.front.o.Router.Do(context.Background(), c)
}

// pin restricts the session's calls to the table with the given ID, until unpin is called. Calls that would
// reach a different table fail with errReplaced. An ID of 0 leaves the current pin unchanged.
func (s *session) pin(table int32) (unpin func()) {
	former := s.pinned
	s.pinned = cmp.Or(table, former)
	if table != 0 && s.selected != nil && s.selected.ID != table {
		s.selected = nil
	}
	return func() { s.pinned = former }
}

// servePinTable handles CLIENT PIN-TABLE, which pins the connection to the table with the given table number.
// Arion's shell uses it to keep a long-running job on one table. The pin lasts until SELECT or RESET.
func servePinTable(s *session, args [][]byte) {
	number, err := strconv.ParseInt(string(args[2]), 10, 64)
	switch {
	case err != nil:
		s.out.Error(errInteger)
		return
	case s.txn.open || len(s.txn.watches.keys) > 0:
		s.out.Error("ERR CLIENT PIN-TABLE is not allowed after WATCH or MULTI")
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), findTimeout)
	defer cancel()
	t, err := s.front.o.Router.FindNumbered(ctx, s.who, s.table(), number)
	if err != nil {
		s.out.Error(s.errorText(err))
		return
	}
	s.pinned, s.selected = t.ID, t
	s.out.OK()
}

// onOneTable runs the given function with the session pinned to its current table, and returns the function's
// error reply or "". If the function fails with errReplaced, it is retried on the new table. There is no retry
// if the session was already pinned before the call.
func (s *session) onOneTable(command func() (failure string)) (failure string) {
	if s.pinned != 0 {
		return command()
	}
	for range tableTries {
		t, err := s.selectedTable()
		if err != nil {
			return s.errorText(err)
		}
		unpin := s.pin(t.ID)
		failure = command()
		unpin()
		if failure != string(errReplaced) {
			break
		}
		s.selected = nil
	}
	return failure
}

// runOnOneTable is like onOneTable, but for the units of a command or EXEC that runs key by key.
func (b *batch) runOnOneTable(run func()) {
	failure := b.s.onOneTable(func() (failure string) {
		for _, u := range b.units {
			u.err = ""
		}
		run()
		for _, u := range b.units {
			switch {
			case u.err == string(errReplaced):
				failure = u.err
			case u.call.Op.Write() && (u.err == "" || u.unknown):
				return "" // a write may have been applied, so do not retry; the replies show which keys succeeded
			}
		}
		return failure
	})
	if failure != "" {
		b.fail(replyError(failure))
	}
}

// tableTagBits is the number of bits in a tableTag.
const tableTagBits = 14

// tableTag returns the low bits of a table ID. Scan cursors include them to detect that the table was
// replaced.
func tableTag(table int32) uint64 { return uint64(table) % (1 << tableTagBits) }
