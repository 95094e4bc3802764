package shard

import (
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

const (
	// expireRecords keeps a step to a few milliseconds.
	expireRecords = 1024
	// timersLagSec is how far the timers may fall behind the shard's clock while none is due. They hold compactions back.
	timersLagSec = 10
)

// KeepDetails is KeepChanges for old values and expiries. Call it after SetReleaseLevel.
func (p *Shard) KeepDetails(c setting.Changes) {
	var d command.Details
	if c.OldValues {
		d |= command.OldValues
	}
	if c.Expiries {
		d |= command.Expiries
	}
	if c.Keep == 0 || !release.ChangeDetails.In(p.releaseLevel.Load()) {
		d = 0
	}
	p.details.Store(uint32(d))
}

func (p *Shard) wantedDetails() command.Details { return command.Details(p.details.Load()) }

// ReportExpiries has the records that have expired put into the feed, if the table asks for that. The leader calls it
// about once a second. It does not wait, and lets an idle shard sleep.
func (p *Shard) ReportExpiries() {
	if p.wantedDetails()&command.Expiries != 0 && !p.expiring.Load() && p.timersDue() && p.expiring.CompareAndSwap(false, true) {
		p.proposeExpire()
	}
}

// DropTimers is ReportExpiries for a table that asks for no reports. Any entry deletes the timers that are left, but
// an idle shard or a full disk has no entries.
func (p *Shard) DropTimers() {
	if p.machine.timers.Load().Run() && p.expiring.CompareAndSwap(false, true) {
		p.PushClock(func(error) { p.expiring.Store(false) }) // the next call tries again
	}
}

func (p *Shard) timersDue() bool {
	t := p.machine.timers.Load()
	if !t.Run() || p.machine.kept.Load().from == 0 || len(t.Search) > 0 || t.Sec+timersLagSec < record.SecondsAt(p.ClockMS()) {
		return true
	}
	rows := t.Due(p.NowSec())
	if rows.Empty() {
		return false
	}
	h, err := p.Acquire()
	if err != nil {
		return false
	}
	defer h.Release()
	due := false
	p.NoteDamage(scanRecords(h, engine.IterOptions{Lower: rows.Lower, Upper: rows.Upper, Label: "timers"}, func(_, _ []byte, _ record.Header) error {
		due = true
		return errEnough
	}))
	return due
}

// proposeExpire proposes steps, one at a time, until nothing is left, or one fails or lacks space.
func (p *Shard) proposeExpire() {
	if !p.hasSpaceFor(true) { // compactions keep expired records until they are reported
		p.expiring.Store(false)
		return
	}
	step := command.Expire{GoneFrom: p.Made().To, Records: expireRecords}
	if keeps := p.machine.keepsFor.Load(); keeps != nil {
		step.GoneFrom = keeps.To
	}
	began := time.Now()
	p.proposeForOutcome(command.KindExpire, step.AppendTo(nil), func(out kv.Outcome, err error) {
		switch {
		case err != nil || out.Status != kv.Incomplete:
			p.expiring.Store(false)
		case len(p.machine.timers.Load().Key) > 0: // more are due
			go p.proposeExpire()
		default: // the search leaves half of the time to clients
			time.AfterFunc(time.Since(began), p.proposeExpire)
		}
	})
}
