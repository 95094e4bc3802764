package shard

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/engine"
)

// damageRetry is the pause between two attempts of a replica to be rid of its
// leadership.
const damageRetry = time.Second

// NoteDamage takes the result of any use of the engine. engine.ErrCorruption is damage, and so is an
// *engine.ReadError that persists; see recheckReads. Other errors are ignored.
//
// A damaged replica stops leading as soon as another one can, and reports itself as failed, so that
// the metas replace it. It goes on voting and, where nobody else can lead, serving what it can
// read: it may be the last copy.
func (p *Shard) NoteDamage(err error) {
	if failed, ok := errors.AsType[*engine.ReadError](err); ok {
		select {
		case p.failedReads <- failed:
		default: // another one is waiting
		}
	} else if errors.Is(err, engine.ErrCorruption) {
		p.setDamage(&p.machine.damage, err)
	}
}

// setDamage stores the first damage of its kind, and has the replica act on it.
func (p *Shard) setDamage(kind *atomic.Pointer[error], err error) {
	if !kind.CompareAndSwap(nil, &err) {
		return
	}
	p.log.WithError(err).Error(
		"stored data is damaged: leadership will move to another replica, and this replica will be replaced")
	notify(p.members.wake)
}

// Damage returns the first corruption error that NoteDamage has seen, or else a read that keeps failing, or nil.
// Installing a snapshot clears it.
func (p *Shard) Damage() error {
	if err := cmp.Or(p.machine.damage.Load(), p.machine.unreadable.Load()); err != nil {
		return *err
	}
	return nil
}

// Yields reports whether the replica is damaged and another one can be expected to
// serve in its place before long. A new leader does not know the others yet.
func (p *Shard) Yields() bool {
	return p.Damage() != nil && (!p.leadership.get().mine || p.members.known.Load() == nil || p.group.Successor() != 0)
}

// Reconsider makes the replica ask itself again whether it should lead.
func (p *Shard) Reconsider() { notify(p.members.wake) }

// SetUnfit marks the replica as hardly able to write, or clears the mark. It then leads only where no
// other one can.
func (p *Shard) SetUnfit(on bool) {
	p.unfit.Store(on)
	p.announceFitness()
	p.Reconsider()
}

// announceFitness keeps the others from handing leadership to a replica that would only hand it on.
func (p *Shard) announceFitness() { p.group.SetUnfit(p.unfit.Load() || p.Damage() != nil) }

// StopWithoutSpace decides whether the replica fails when its disk has no room for a committed
// entry. Otherwise it waits for room.
func (p *Shard) StopWithoutSpace(on bool) { p.machine.impatient.Store(on) }

// yield hands over what a replica leads that is damaged, or whose node cannot write.
// It returns when to try again, or nil.
func (p *Shard) yield() <-chan time.Time {
	p.announceFitness()
	if !p.group.Unfit() || !p.leadership.get().mine {
		return nil
	}
	if time.Since(p.yielded) >= damageRetry {
		p.handOver()
		p.yielded = time.Now()
	}
	return time.After(damageRetry)
}

// openDatabase opens the engine in the directory of that name. Its damage counts only while it is the live one.
func (m *machine) openDatabase(name string, mustExist bool) (engine.Engine, error) {
	dir := m.dataDir.path(name)
	damaged := func(err error) {
		if h := m.engines.live.Load(); h != nil && h.dir == dir {
			m.noteDamage(err)
		}
	}
	o := engine.Options{MustExist: mustExist, BeforeFlush: m.syncLog, Misread: m.logMisread, Damaged: damaged}
	return m.opener.Open(dir, o)
}

// markDamaged makes the replica refuse to open from now on. The entry that met the corruption would
// be applied again, and stop it in the same way.
func (p *dataDir) markDamaged(err error) error {
	return durable.ReplaceFile(p.path(damagedFile), []byte(err.Error()+"\n"))
}

// damaged is the error of a replica that was marked, or nil.
func (p *dataDir) damaged() error {
	text, err := fsys.ReadFile(p.path(damagedFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%w, as %s says: %s", engine.ErrCorruption, p.path(damagedFile), text)
}
