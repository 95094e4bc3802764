package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

// A split, as one replica sees it; the whole is in docs/design/0002.
//
// The parent: before the split entry is applied, the machine takes a checkpoint,
// the base. It holds exactly what lies below the entry. If the process dies in
// between, the entry comes again and finds the base made, or makes it again.
//
// The child: its replica begins with the base, moved out of the parent's
// directory, and with a log of its own. Such a replica is rooted for life.

const (
	basePrefix = "base-"
	// purgedFile holds the slot from which on records were compacted away.
	purgedFile = "PURGED"
	// adoptedDir is the first engine of a replica that begins with a base.
	adoptedDir = dbPrefix + "000001"
	// HandoverTime bounds each of the two steps for which requests wait in a split: until
	// the child is open, and until it leads. Both together usually take a tenth of a second.
	HandoverTime = 2 * time.Second
	// firstTerm is that of the first leader of a group; its members are noted in term 1.
	firstTerm = 2
)

// ErrBaseLost: a replica was to begin with a base that is not there. It must not
// begin with nothing; it has to be replaced.
var ErrBaseLost = fmt.Errorf("%w: there is no base checkpoint to start from", ErrDataLost)

// owned is an immutable record of the slots that the shard holds and of its last split, as far as
// this replica has applied the log.
type owned struct {
	slots   key.Slots
	attempt int32 // of the last split
	base    bool  // a base for the other part is durable here
	// given is what the last split took away, at cut. Zero if that was in an earlier life.
	given key.Slots
	cut   time.Time
	// last and next belong to the split that took given away, and to the one after it.
	last, next *Handover
}

func baseName(s command.Split) string { return fmt.Sprintf("%s%04x-%d", basePrefix, s.At, s.Attempt) }

// Slots are those of the shard, as far as this replica has applied the log.
func (p *Shard) Slots() key.Slots { return p.machine.owned.Load().slots }

// Drops returns the rules that hide records which were deleted in bulk but are still stored. Read
// them before reading the engine: a rule is forgotten once its records have been swept away.
func (p *Shard) Drops() *kv.Drops { return p.machine.drops.Load() }

// DropsSequence rises before other Drops are stored, and again when they are published. It is odd in between.
func (p *Shard) DropsSequence() uint64 { return p.machine.dropsSequence.Load() }

// Indexes are those of the shard, as far as this replica has applied the log.
func (p *Shard) Indexes() *kv.Indexes { return p.machine.indexes.Load() }

// Split proposes that the shard gives up its slots from a certain one on. Repeating it, also
// on another leader, does no harm. done is told when this replica has applied the
// entry or why that is not known.
func (p *Shard) Split(s command.Split, done func(error)) {
	p.propose(command.KindSplit, s.AppendTo(nil), done)
}

// announceCommit has a leader tell its followers now what is committed. Otherwise the news waits for
// the next entry, or 20 ms.
func (p *Shard) announceCommit() {
	if p.started.Load() && p.leadership.get().mine {
		p.group.Announce()
	}
}

// PrepareSplit flushes the engine while the shard keeps serving. That shortens the checkpoint at
// the split entry, during which writes wait.
func (p *Shard) PrepareSplit() error {
	h, err := p.Acquire()
	if err != nil {
		return err
	}
	defer h.Release()
	return h.Flush()
}

// HandsOver reports whether this replica leads and has just given a slot up in a split. The
// child is about to be led from the same server.
func (p *Shard) HandsOver(slot uint16) bool {
	o := p.machine.owned.Load()
	return o.given.Has(slot) && time.Since(o.cut) < HandoverTime && p.leadership.get().mine
}

// TakesOver reports whether this replica has just been made by a split, and no other one
// has led its shard.
func (p *Shard) TakesOver() bool {
	l := p.leadership.get()
	return l.term <= firstTerm && (l.mine || l.leader == 0) && time.Since(p.born) < HandoverTime && !isClosed(p.closing)
}

// LedFromSplit reports whether this replica was created by a split when it was opened, as the
// member that is meant to lead first.
func (p *Shard) LedFromSplit() bool { return !p.born.IsZero() && p.replicaID == 1 }

// Wants reports whether the split is still to be applied here.
func (p *Shard) Wants(s command.Split) bool {
	o := p.machine.owned.Load()
	return apply.State{Slots: o.slots, SplitAttempt: o.attempt}.News(s)
}

// DropBases removes the bases that nobody took of splits at end or above. The caller
// knows that these splits are over; a later one, which is at a lower slot, may be under
// way.
func (p *Shard) DropBases(end uint32) error {
	return p.machine.dropBases(func(at uint32, _ string) bool { return at >= end })
}

// Purge lets compactions drop the records in slots from end on. The caller knows that
// they are safe elsewhere.
func (p *Shard) Purge(end uint32) {
	m := p.machine
	keeps := key.Slots{From: m.dataDir.id.Slots.From, To: end}
	m.tuneMu.Lock()
	defer m.tuneMu.Unlock()
	if keeps == m.keeps {
		return
	}
	h, err := m.engines.acquire()
	if err != nil {
		return // closed
	}
	defer h.Release()
	m.keeps = keeps
	m.keepsFor.Store(&keeps)
	m.repurge(h.Engine)
}

// repurge tells e which slots to keep, if Purge has been called. The caller holds tuneMu.
func (m *machine) repurge(e engine.Engine) {
	if p, ok := e.(engine.Purger); ok && m.keeps.Valid() {
		p.Purge(m.keeps)
	}
}

// PurgePending reports whether records in slots from end on may be left: nobody has noted
// that they were compacted away.
func (p *Shard) PurgePending(end uint32) bool {
	raw, err := fsys.ReadFile(p.machine.dataDir.path(purgedFile))
	return err != nil || strings.TrimSpace(string(raw)) != strconv.Itoa(int(end))
}

// Purged notes that a compaction begun after Purge(end) has gone through everything.
func (p *Shard) Purged(end uint32) error {
	return durable.ReplaceFile(p.machine.dataDir.path(purgedFile), fmt.Appendf(nil, "%d\n", end))
}

// beforeSplit ends the run and makes the base, if entry is a split that has not
// been applied yet.
//
// A failed checkpoint is only logged. The entry is committed, so the parent has to give up the
// slots on every replica, with or without a base.
func (m *machine) beforeSplit(h *Handle, entry command.Entry) error {
	if entry.Kind != command.KindSplit {
		return nil
	}
	s, err := command.DecodeSplit(entry.Body)
	if err != nil {
		return err
	}
	if !m.applier.State().News(s) {
		return nil
	}
	if err := m.endRun(h); err != nil {
		return err
	}
	m.splits()
	start := time.Now()
	log := m.log.WithField("at_slot", s.At).WithField("attempt", s.Attempt)
	if err := m.makeBase(h, s); err != nil {
		// The other replicas go on; this one gets the new shard from them.
		log.WithError(err).Error("no base checkpoint could be created for the new shard of a split")
		return nil
	}
	log.WithField("duration", time.Since(start).String()).Info("shard is splitting; base checkpoint created")
	return nil
}

// makeBase checkpoints the engine for the child, unless that was done in an earlier
// life. Bases of earlier attempts are superseded.
func (m *machine) makeBase(h *Handle, s command.Split) error {
	name := baseName(s)
	if err := m.dropBases(func(_ uint32, other string) bool { return other != name }); err != nil {
		return err
	}
	if m.hasBase(s) {
		return nil
	}
	tmp := m.dataDir.path(name + tmpSuffix)
	if err := fsys.RemoveAll(tmp); err != nil {
		return err
	}
	err := h.Checkpoint(tmp)
	if err == nil {
		err = m.dataDir.complete(name)
	}
	if err != nil {
		return errors.Join(err, fsys.RemoveAll(tmp))
	}
	return nil
}

func (m *machine) hasBase(s command.Split) bool {
	st, err := fsys.Stat(m.dataDir.path(baseName(s)))
	return err == nil && st.IsDir()
}

// dropBases removes bases, whole or not, by the slot of their split and their name.
func (m *machine) dropBases(drop func(at uint32, name string) bool) error {
	entries, err := fsys.ReadDir(m.dataDir.dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		var at uint32
		var attempt int32
		if n, _ := fmt.Sscanf(e.Name(), basePrefix+"%x-%d", &at, &attempt); n == 2 && drop(at, e.Name()) {
			errs = append(errs, fsys.RemoveAll(m.dataDir.path(e.Name())))
		}
	}
	return errors.Join(errs...)
}

// announceDrops warns readers before the engine gets a state with other drops.
func (m *machine) announceDrops(next *kv.Drops) {
	if next != m.drops.Load() {
		m.dropsSequence.Or(1)
	}
}

// publishOwned tells readers and reports what is owned, after it has been stored.
func (m *machine) publishOwned(st apply.State) {
	m.keysExpireMS.Store(st.KeysExpireMS)
	if st.Drops != m.drops.Load() {
		m.drops.Store(st.Drops)
	}
	if m.dropsSequence.Load()%2 == 1 {
		m.dropsSequence.Add(1)
	}
	if st.Indexes != m.indexes.Load() {
		m.indexes.Store(st.Indexes)
	}
	old := m.owned.Load()
	if old != nil && old.slots == st.Slots && old.attempt == st.SplitAttempt {
		return
	}
	next := &owned{slots: st.Slots, attempt: st.SplitAttempt, next: new(Handover)}
	if st.SplitAttempt > 0 {
		next.base = m.hasBase(command.Split{At: st.Slots.To, Attempt: st.SplitAttempt})
	}
	if old != nil {
		next.given, next.cut, next.last = key.Slots{From: st.Slots.To, To: old.slots.To}, time.Now(), old.next
		if old.slots == st.Slots { // another attempt at the same split
			next.next = old.next
		}
	}
	m.owned.Store(next)
	if old != nil {
		m.changed()
	}
}

// adopt makes the base of s in the parent's directory the first engine here. A
// crash at any point is repeated from where it got to: the engine is not live
// before it has its own bookkeeping.
func (m *machine) adopt(parentDir string, s command.Split) error {
	dir := m.dataDir.path(adoptedDir)
	if _, err := fsys.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		if err := moveBase(filepath.Join(parentDir, baseName(s)), dir); err != nil {
			return err
		}
	}
	return m.beginWith(func(e engine.Engine, st apply.State) (apply.State, error) {
		var b engine.Batch
		if s.Attempt > 1 {
			// Since the first attempt the parent has built its indexes over its own slots only. One
			// that it calls ready may lack the records of this shard.
			apply.ForgetIndexes(&b, &st)
		}
		return st.Child(m.dataDir.id.Slots), e.Apply(&b)
	})
}

// beginWith makes what lies in adoptedDir the live engine, and leaves it open: after a split
// requests are waiting. first returns the state of a group that has no log yet, and may modify the
// engine.
//
// The new state is flushed before CURRENT names the engine. After a crash between the two steps,
// first is called again on its own result.
func (m *machine) beginWith(first func(engine.Engine, apply.State) (apply.State, error)) (err error) {
	e, err := m.openDatabase(adoptedDir, true)
	if err != nil {
		return err
	}
	prepared := false
	defer func() {
		if !prepared { // also if the replay of a restore panics, or the next attempt would find the database locked
			err = errors.Join(err, e.Close())
		}
	}()
	st, err := apply.Load(e, m.dataDir.id.Slots)
	storedRules := st.Deferred
	if err == nil {
		st, err = first(e, st)
	}
	if err == nil {
		var b engine.Batch
		st.Deferred.Replace(storedRules, &b)
		if st.ChangesFrom == 0 { // followers of what it was begin anew
			b.DeleteRange(apply.ChangesRange(1, math.MaxUint64))
		}
		st.AppendTo(&b)
		err = errors.Join(e.Apply(&b), e.Flush())
	}
	if err != nil {
		return err
	}
	prepared = true
	return m.install(e, adoptedDir)
}

// moveBase durably renames a database directory. It returns ErrBaseLost if there is none.
func moveBase(from, to string) error {
	err := fsys.Rename(from, to)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrBaseLost
	}
	if err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(filepath.Dir(to)), durable.SyncDir(filepath.Dir(from)))
}
