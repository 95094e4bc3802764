package shard

import (
	"errors"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
)

// Replicas that differ do not notice: each answers by what it holds. So the leader
// puts a marker into the log now and then, each replica digests what it holds at the
// marker, and the metas compare what comes of it, see track.View.Differing.

const (
	// compareEvery is how often a shard is compared when nothing happens.
	compareEvery = 24 * time.Hour
	// compareSoon is the time from what makes a comparison worth while, such as a
	// start, to the comparison. Whoever was away catches up meanwhile.
	compareSoon = time.Minute
	// compareAgain is the least time between two comparisons: a replica that comes
	// and goes must not have everything read all the time.
	compareAgain = 10 * time.Minute
	// compareLater is how long a comparison waits for heavy writing to end. It holds on to all files of
	// its moment while compactions replace them, which can double the space of the shard.
	compareLater = time.Hour
	// A comparison gives way when it holds replaced files of more than 1/heldPart of the shard, and of
	// at least heldBytes. It is then repeated. A piece has the wider bounds, and so has a repetition unless writers are slowed.
	heldPart, heldBytes         = 10, 64 << 20
	repeatedPart, repeatedBytes = 3, 1 << 30
)

var errGaveWay = errors.New(
	"the replica comparison kept too many obsolete files on disk, and will be retried later")

// comparison is what a replica knows of the last marker.
type comparison struct {
	opened uint64    // applied when the engine was opened: markers up to there are unknown
	index  uint64    // of the marker, 0 = none since
	at     time.Time // of the marker, or of the opening
	began  time.Time // of the comparison's first marker
	sum    string    // "" = not known, or not yet
	busy   bool      // the digest is being made
	// gaveWay says that the digest was ended to free the files that it held.
	gaveWay bool
	failed  bool   // for that or any other reason
	piece   *piece // nil if the marker is for the whole shard
}

// Compare begins a comparison. Only the leader can.
func (p *Shard) Compare(done func(error)) {
	p.propose(command.KindCompare, p.markerFrom(0), done)
}

// ResumeComparison goes on with the comparison that is under way, and otherwise begins one.
func (p *Shard) ResumeComparison(done func(error)) {
	p.propose(command.KindCompare, p.markerFrom(p.machine.compared.Load().resumesAt()), done)
}

// Compared reports whether this replica has completed its part of the latest comparison.
func (p *Shard) Compared() bool {
	last := p.machine.compared.Load()
	return last.index != 0 && !last.busy && !last.failed && !last.unfinished()
}

// CompareDue reports whether this replica leads and its shard should be compared
// now. It is to be asked about once a second.
//
// A comparison is due soon after the engine was opened, after a voter has come back from a silence,
// and otherwise every compareEvery. Calls must not overlap: they update p.absence without a lock.
func (p *Shard) CompareDue(now time.Time) bool {
	if !p.leadership.get().mine || p.o.CompareRate == nil {
		p.absence = time.Time{}
		return false
	}
	if p.someoneSilent() {
		p.absence = now
	}
	last := p.machine.compared.Load()
	age := now.Sub(last.at)
	if p.figures.churning(now) {
		age -= compareLater
	}
	switch {
	case last.index == 0:
		return age >= compareSoon
	case last.gaveWay || last.unfinished() && last.failed:
		return age >= compareAgain
	case last.unfinished():
		return !last.busy
	case p.absence.After(last.began):
		return age >= compareAgain && now.Sub(p.absence) >= compareSoon
	}
	return age >= compareEvery
}

// someoneSilent reports whether a voter has not been heard of for so long that it may
// have been restarted, with whatever directory.
func (p *Shard) someoneSilent() bool {
	m := p.members.known.Load()
	if m == nil {
		return false
	}
	for _, r := range m.members {
		if !r.Voting || r.ReplicaID == int64(p.replicaID) {
			continue
		}
		if silence, _ := p.group.Silence(uint64(r.ReplicaID)); silence > 2*p.o.Raft.ElectionTimeout() {
			return true
		}
	}
	return false
}

// Comparing reports whether a digest is being made.
func (p *Shard) Comparing() bool { return p.machine.compared.Load().busy }

func (p *Shard) reportComparison(r *arion.ReplicaReport) {
	c := p.machine.compared.Load()
	r.OpenedIndex, r.MarkerIndex, r.MarkerSum = int64(c.opened), int64(c.index), c.sum
}

// compare digests what the engine holds now, in the background: a piece if the slots are valid, and otherwise
// everything. A digest that fails says nothing, but for damage.
//
// The caller has ended the run at the marker. The iterator is created before compare returns, so it
// shows the state at exactly that index while later entries are applied.
func (m *machine) compare(index uint64, slots key.Slots) {
	last, now := m.compared.Load(), time.Now()
	mine := &comparison{opened: last.opened, index: index, at: now, began: now, busy: true}
	// The time tells every replica alike that this is a repetition, whichever of them gave way before.
	repeated := last.index != 0 && now.Sub(last.at) <= compareEvery/2
	sum, options := m.newSummer(), engine.IterOptions{Reverse: !slots.Valid(), Bulk: true, Label: "comparison"}
	if slots.Valid() {
		sum.state, sum.loaded = m.applier.State(), true
		options.Lower, options.Upper = slots.Bounds()
		if mine.piece = newPiece(slots, sum.state.Slots, last.piece); !mine.piece.first {
			mine.began = last.began
		}
	}
	m.compared.Store(mine)
	if mine.piece != nil && !mine.piece.first && (mine.piece.orphaned() || m.digests.Load() >= maxDigests) {
		m.endComparison(mine, Checksum{}, errMissedPiece)
		return
	}
	h, err := m.engines.acquire()
	if err != nil {
		m.endComparison(mine, Checksum{}, err)
		return
	}
	it, err := h.NewIter(options)
	if err != nil {
		h.Release()
		m.endComparison(mine, Checksum{}, err)
		return
	}
	m.digests.Add(1)
	m.engines.wg.Go(func() {
		defer m.digests.Add(-1)
		looked, inTheWay := now, false
		goesOn := func(bytes int) bool {
			if time.Since(looked) >= time.Second {
				looked, inTheWay = time.Now(), mine.holdsTooMuch(h.Stats(), repeated)
			}
			return !inTheWay && m.goesOn(mine, bytes)
		}
		var checksum Checksum
		err := jobs.Compare.Contain(func() (err error) {
			checksum, err = m.digest(sum, it, goesOn)
			return err
		})
		if inTheWay {
			err = errGaveWay
		}
		it.Close()
		h.Release()
		m.endComparison(mine, checksum, err)
	})
}

// goesOn paces the digest of c, and reports whether it is still wanted. It hurries once a later piece waits for it.
func (m *machine) goesOn(c *comparison, bytes int) bool {
	latest := m.compared.Load()
	if latest == c {
		return pace(m.compareRate, bytes, m.engines.closing)
	}
	return latest.piece.needs(c.piece) && !isClosed(m.engines.closing)
}

// holdsTooMuch reports whether a comparison is to give way.
func (c *comparison) holdsTooMuch(stats engine.Stats, repeated bool) bool {
	if c.piece != nil || repeated && !stats.WriteDelayed {
		return stats.HeldBytes > max(stats.SizeBytes/repeatedPart, repeatedBytes)
	}
	return stats.HeldBytes > max(stats.SizeBytes/heldPart, heldBytes)
}

// endComparison publishes the result of c, unless a newer marker or a new engine has superseded it.
func (m *machine) endComparison(c *comparison, sum Checksum, err error) {
	if c.piece != nil {
		sum.Sum, err = c.piece.end(sum.Sum, err)
	}
	done := *c
	done.busy, done.sum, done.gaveWay, done.failed = false, sum.Sum, errors.Is(err, errGaveWay), err != nil
	m.compared.CompareAndSwap(c, &done)
	if errors.Is(err, errMissedPiece) && c.unfinished() {
		return // it is logged once, at the last piece
	}
	log := m.log.WithField("index", c.index)
	if c.piece != nil {
		log = log.WithField("piece", c.piece.slots)
	}
	if err != nil {
		log.WithError(err).Info("replica is skipping a comparison")
		m.noteDamage(err)
		return
	}
	log.WithFields(logrus.Fields{"records": sum.Records,
		"checksum": sum.Sum}).Debug("replica computed its digest for a comparison")
}
