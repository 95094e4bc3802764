package shard

import (
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

const (
	// expireRecords is the maximum number of records per expiry step, which keeps a step to a few milliseconds.
	expireRecords = 1024
	// timersLagSec is how far the position of the expiry timers may lag behind the shard clock while no timer
	// is due. The lag is limited because it holds back compactions.
	timersLagSec = 10
)

// KeepDetails configures whether the change feed records old values and expiries; see also KeepChanges.
func (p *Shard) KeepDetails(c setting.Changes) {
	var d command.Details
	if c.OldValues {
		d |= command.OldValues
	}
	if c.Expiries {
		d |= command.Expiries
	}
	if c.Keep == 0 {
		d = 0
	}
	p.details.Store(uint32(d))
}

func (p *Shard) wantedDetails() command.Details { return command.Details(p.details.Load()) }

// ReportExpiries adds expired records to the change feed, if the table is configured to report them. The
// leader calls it about once a second. It does not block, and does not wake an idle shard that has nothing to
// report.
func (p *Shard) ReportExpiries() {
	if p.wantedDetails()&command.Expiries != 0 && !p.expiring.Load() && p.timersDue() && p.expiring.CompareAndSwap(false, true) {
		p.proposeExpire()
	}
}

// DropTimers is called instead of ReportExpiries for a table that does not report expiries. If the shard still
// has expiry timers, DropTimers proposes an empty log entry. Applying any entry deletes the timers, but a shard
// that is idle or has a full disk would otherwise produce no entry.
func (p *Shard) DropTimers() {
	if p.machine.timers.Load().Run() && p.expiring.CompareAndSwap(false, true) {
		p.PushClock(func(error) { p.expiring.Store(false) }) // on failure, the next call retries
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

// proposeExpire proposes expiry steps, one at a time, until the work is done, a step fails, or disk space
// runs out.
func (p *Shard) proposeExpire() {
	if !p.hasSpaceFor(true) { // safe to stop: compactions keep expired records until they are reported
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
		case len(p.machine.timers.Load().Key) > 0: // more timers are due
			go p.proposeExpire()
		default: // pause, so that the scan leaves half of the time to clients
			time.AfterFunc(time.Since(began), p.proposeExpire)
		}
	})
}
