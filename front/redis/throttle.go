package redis

import (
	"strings"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
)

// limited reports whether a throttle or a quota applies to the session's commands.
func (s *session) limited() bool {
	t, err := s.selectedTable()
	return err == nil && t.Settings.Throttling != (setting.Throttling{}) || s.guard.Meter(s.who) != nil
}

// runWith runs the units of one command or EXEC key by key, without a transaction, using runSome to execute
// each group of units.
func (b *batch) runWith(runSome func(*batch, []*unit) (resultBytes int)) {
	if len(b.units) < 2 {
		b.runGroups(b.units, runSome)
		return
	}
	b.runOnOneTable(func() { b.runCountingOnce(runSome) })
}

// runCountingOnce runs the units of a multi-key command. If a throttle or a quota applies, the first unit
// runs alone, and the others run only if it was admitted. The command is then counted once and is never
// partially rejected.
func (b *batch) runCountingOnce(runSome func(*batch, []*unit) (resultBytes int)) {
	if !b.s.limited() {
		b.runGroups(b.units, runSome)
		return
	}
	first := b.units[0]
	runSome(b, b.units[:1])
	if strings.HasPrefix(first.err, b.s.errorText(kv.ErrBusy)) {
		b.fail(replyError(first.err))
		return
	}
	for _, u := range b.units { // including the first unit, because a read may be repeated
		u.call.Stage = gate.Further
	}
	b.runGroups(b.units[1:], runSome)
}
