package redis

import (
	"cmp"
	"context"
	"strconv"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// A swap can give the session's database to another table at any time. A single call follows the database. A command
// that takes several calls pins the table instead, and begins again if the table is replaced before any write.

const errReplaced replyError = "ERR this database now refers to a different table; nothing was applied"

const (
	errReplacedCursor = "ERR invalid cursor: this database now refers to a different table; scan again from 0"

	// tableTries bounds the tables on which one command is tried.
	tableTries = 4
)

func (s *session) table() route.TableRef { return route.WithSetting(setting.RedisDatabase, s.database) }

// findTable returns the table that has a database number.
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

// address makes c a call of the session's client on its table.
func (s *session) address(c *route.Call) {
	c.Who, c.Peer = s.who, s.peer
	c.Table = s.table()
	c.OnlyTable(s.pinned)
}

// do addresses a call and runs it.
func (s *session) do(c *route.Call) error {
	s.address(c)
	return s.front.o.Router.Do(context.Background(), c)
}

// pin makes the session's calls fail with errReplaced rather than reach another table. The id 0 changes nothing.
func (s *session) pin(table int32) (unpin func()) {
	former := s.pinned
	s.pinned = cmp.Or(table, former)
	if table != 0 && s.selected != nil && s.selected.ID != table {
		s.selected = nil
	}
	return func() { s.pinned = former }
}

// servePinTable serves CLIENT PIN-TABLE, by which Arion's shell keeps a job with the table that has a number. The pin
// lasts until SELECT or RESET.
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

// onOneTable runs a command with its table pinned, and returns its error reply or "". After errReplaced it runs the
// command again on the new table, unless the caller had pinned the former one.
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

// runOnOneTable is onOneTable for the units of one command or EXEC that runs key by key.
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
				return "" // it cannot be repeated, so the replies tell which part was applied
			}
		}
		return failure
	})
	if failure != "" {
		b.fail(replyError(failure))
	}
}

// tableTagBits is the size of a tableTag.
const tableTagBits = 14

// tableTag is what the cursor of a scan has of its table's id.
func tableTag(table int32) uint64 { return uint64(table) % (1 << tableTagBits) }
