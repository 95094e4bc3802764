package shard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"time"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// Copy is a checkpoint of a replica's database. It hard-links the table files, so it costs disk
// space only as compactions replace them.
//
// Writes go on while it is taken. At is read before the checkpoint and UntilMS after it, so they
// are bounds; the exact position is in the state stored in the copy.
type Copy struct {
	Dir string
	// UntilMS is a time by the clock of the shard: nothing in the copy was written later.
	UntilMS uint64
	// At says that everything up to there is in the copy.
	At feed.Position
	// Transacts is false only if the copy has no part of a transaction across hash keys.
	Transacts bool
	// Indexed is false only if the copy has no index of records.
	Indexed bool
	// IndexLevel, if Indexed, is a release level that suffices for those indexes.
	IndexLevel int32
	m          *machine
}

// behind is how long a copy waits for a replica to catch up. Another one may be faster.
const behind = 30 * time.Second

// Copy waits until this replica has applied the log up to index and then takes a checkpoint. The
// wait lets a follower serve a backup that must include all acknowledged writes. It fails with
// kv.ErrTimeout if the replica does not catch up in time. The caller must Release the copy.
func (p *Shard) Copy(ctx context.Context, index uint64) (*Copy, error) {
	late := time.After(behind)
	for applied := p.Applied(); p.AppliedIndex() < index; applied = p.Applied() {
		select {
		case <-applied:
		case <-late:
			return nil, fmt.Errorf("%w: the replica has only reached entry %d, not %d", kv.ErrTimeout, p.AppliedIndex(), index)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	k, applied := p.machine.kept.Load(), p.AppliedIndex()
	dir, err := p.machine.checkpoint()
	if err != nil {
		return nil, err
	}
	at := feed.Position{History: k.history, Version: k.base + applied}
	m := p.machine
	return &Copy{
		Dir: dir, UntilMS: p.ClockMS(), At: at, Transacts: m.locks.used.Load(),
		Indexed: applied < m.indexedBelow.Load(), IndexLevel: m.indexLevel.Load(), m: m,
	}, nil
}

// noteForCopies notes what a Copy says of its contents. It must be called before a checkpoint can have the state.
func (m *machine) noteForCopies(st apply.State) {
	m.locks.used.Store(st.Transacts)
	level := st.Indexes.ReleaseLevel()
	if level > 0 {
		m.indexLevel.Store(max(level, m.indexLevel.Load()))
		m.indexedBelow.Store(math.MaxUint64)
	} else if m.indexedBelow.Load() == math.MaxUint64 {
		m.indexedBelow.Store(st.AppliedIndex)
	}
}

// Release removes the copy.
func (c *Copy) Release() { c.m.removePin(c.Dir) }

// checkpoint writes a checkpoint of the live engine into a new pin directory. The caller removes it
// with removePin; one left by a crash is removed when the replica next opens.
func (m *machine) checkpoint() (dir string, err error) {
	dir = m.dataDir.path(m.dataDir.fresh(pinPrefix))
	h, err := m.engines.acquire()
	if err != nil {
		return "", err
	}
	defer h.Release()
	if err := h.Checkpoint(dir); err != nil {
		m.removePin(dir)
		return "", err
	}
	return dir, nil
}

// RestoreDir is where, in the directory of a replica that begins with a backup, the files of
// it are put before the replica opens for the first time.
func RestoreDir(dir string) string { return filepath.Join(dir, adoptedDir) }

// adoptRestored makes the backup in RestoreDir the replica's first engine. What replay has is
// applied on top of it first. The restored shard starts a new history with an
// empty change feed, and its versions continue above those of the backup.
func (m *machine) adoptRestored(replay Replay) error {
	if _, err := fsys.Stat(m.dataDir.path(adoptedDir)); errors.Is(err, fs.ErrNotExist) {
		return ErrBaseLost
	}
	if replay == nil {
		replay = &ReplaySteps{}
	}
	return m.beginWith(func(e engine.Engine, st apply.State) (_ apply.State, err error) {
		if st.History == uint64(m.dataDir.id.Group) {
			return st, nil // all was done before a crash; once more, and its versions would differ from its peers'
		}
		r := replayed{engine: newHandle(e, "", st.Loads), state: st, slots: m.dataDir.id.Slots, level: replay.Level}
		err = r.run(replay)
		if err == nil && replay.Expiries != (setting.RestoredExpiries{}) {
			err = r.changeExpiries(replay.Expiries)
		}
		st = r.state
		var b engine.Batch
		if apply.ForgetBulkLoad(&b, &st); err == nil && b.Len() > 0 {
			err = e.Apply(&b)
		}
		if replay.OwnVersions {
			st = st.Restored(m.dataDir.id.Group)
		} else {
			st = st.Reformed(m.dataDir.id.Group)
		}
		st.Slots, st.SplitAttempt = m.dataDir.id.Slots, 0
		st.Deferred = st.Deferred.Within(st.Slots)
		return st, err
	})
}

// Replay is what a restore applies to the files of a backup, or nil. It must be the same on every
// replica of the shard.
type Replay = *ReplaySteps

// ReplaySteps are the parts of a Replay.
type ReplaySteps struct {
	// Committed, if set, returns the transactions whose locks are rolled forward; all other locks are
	// dropped. If known is false, the backup does not say, and the restored table has to find out.
	Committed func() (ids []uint64, known bool, err error)
	// Changes, if set, passes on what is archived after a position, up to the target time.
	Changes func(after feed.Position, to Replayer) error
	// OwnVersions gives the table versions that no other restore of the backup has.
	OwnVersions bool
	// Level is the release level as which the steps are carried out; see setting.Source.
	Level int32
	// Expiries, unless it is zero, is applied last.
	Expiries setting.RestoredExpiries
}

// Replayer takes what an archive has.
type Replayer interface {
	// Take applies the changes of one version.
	Take(version uint64, batch []byte) error
	// TakeReceipt stores a feed.Receipt.
	TakeReceipt(version uint64, c *feed.Change)
	// MissReceipts notes that a transaction of some time may have come without its receipt.
	MissReceipts(ms uint64)
}

// replayed applies archived changes directly to the engine of a replica that raft has not started
// yet.
//
// The shard's state is stored only at the very end. After a crash the replay therefore starts again
// from the backup's position, over a partial result. That is harmless, because the changes carry
// whole values: repeating them in order leads to the same records.
type replayed struct {
	engine engine.Engine
	state  apply.State
	slots  key.Slots // others' changes are passed over
	level  int32
	batch  engine.Batch

	missedMS uint64 // the latest time given to MissReceipts
}

// replayBytes is the size at which a batch is applied. It bounds the memory of a restore.
const replayBytes = 1 << 20

// run finishes the transactions of the backup, and then applies the archived changes.
func (r *replayed) run(replay Replay) error {
	finished := false
	if replay.Committed != nil {
		ids, known, err := replay.Committed()
		if finished = known; err == nil && known {
			err = r.finish(ids)
		}
		if err != nil {
			return err
		}
	}
	if replay.Changes != nil {
		r.state.Deferred = r.state.Deferred.Mixed()
		if err := replay.Changes(feed.Position{History: r.state.History, Version: r.state.Version()}, r); err != nil {
			return err
		}
		apply.ForgetIndexes(&r.batch, &r.state) // what was replayed is not in them
	} else if !finished {
		return nil
	}
	apply.ForgetTransactions(&r.batch) // the locks that are left would overwrite what was replayed
	if r.missedMS > 0 {
		apply.NoteMissingReceipts(&r.batch, r.missedMS)
	}
	return r.end()
}

// Take applies the archived changes of one version, preserving their version and write times.
// Unlike package apply it maintains no secondary indexes.
func (r *replayed) Take(version uint64, batch []byte) error {
	st := &r.state
	st.AppliedIndex = max(st.AppliedIndex, version-min(version, st.Base))
	if err := r.note(batch); err != nil {
		return err
	}
	err := feed.Read(batch, func(c *feed.Change) error {
		st.ClockMS = max(st.ClockMS, c.TimeMS)
		switch {
		case c.Kind == feed.Drop || c.Kind == feed.Wipe:
			return r.clear(c)
		case !r.slots.Owns(c.Key):
		case c.Kind == feed.Put:
			r.batch.PutHeader(c.Key, record.Header{Expire: c.Expire, Exact: c.Exact, Index: version, WriteTimeMS: c.TimeMS}, c.Value)
			st.NoteKeyExpiry(&r.batch, c.Exact.KeyMS)
		case c.Kind == feed.Remove:
			r.batch.Delete(c.Key)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return r.endIfFull()
}

// note keeps the deferred rules that were in force at each point of the feed. The restored shard finishes
// those that are left at the end.
func (r *replayed) note(batch []byte) error {
	encoded, begins := feed.NoteOf(batch)
	if encoded == nil {
		return nil
	}
	rule, _, err := deferred.CutRule(encoded)
	st := &r.state
	switch st.ClockMS = max(st.ClockMS, feed.Stamp(batch)); {
	case err != nil:
		return fmt.Errorf("%w: %w", feed.ErrMalformed, err)
	case begins:
		rule.Mixed = true
		st.NoteKeyExpiry(&r.batch, rule.KeyMS)
		st.Deferred = st.Deferred.With(rule)
	default:
		st.Deferred = st.Deferred.Without(&rule)
	}
	return nil
}

// clear replays a drop or wipe by deleting the affected records at once. A live shard would only
// hide them by time and version, but the versions replayed here may come from several shards. The
// pending batch is applied first, so that the scan sees it.
func (r *replayed) clear(c *feed.Change) error {
	var gone func(k, value []byte, h record.Header) bool
	if c.Kind == feed.Drop {
		drops, _ := (*kv.Drops)(nil).With(c.Key, c.TimeMS, math.MaxUint64)
		gone = func(k, value []byte, h record.Header) bool { return row.Dropped(drops, k, value, 0, h.WriteTimeMS) }
	} else {
		rule, err := kv.DecodeWipeRule(c.Key)
		if err != nil {
			return err
		}
		if c.Origin != (feed.Origin{}) && release.RankedWipes.In(r.level) {
			rule.BeforeMS = deferred.Earlier(rule.BeforeMS, c.TimeMS)
		}
		gone = func(k, _ []byte, h record.Header) bool {
			r.state.Deferred.Resolve(k, &h, r.state.Wipes())
			_, _, sortKey, err := key.DecodeStored(k)
			return err == nil && rule.Matches(sortKey, h.WriteTimeMS)
		}
	}
	slots := key.Slots{From: max(c.Slots.From, r.slots.From), To: min(c.Slots.To, r.slots.To)}
	if err := r.end(); err != nil || !slots.Valid() {
		return err
	}
	lower, upper := slots.Bounds()
	return scanRecords(r.engine, engine.IterOptions{Lower: lower, Upper: upper, Bulk: true, Label: "restore"}, func(k, value []byte, h record.Header) error {
		if gone(k, value, h) {
			r.batch.Delete(k)
		}
		return r.endIfFull()
	})
}

// end applies the pending batch, without making it durable.
func (r *replayed) end() error {
	err := r.engine.Apply(&r.batch)
	r.batch.Reset()
	return err
}

func (r *replayed) endIfFull() error {
	if r.batch.Size() < replayBytes {
		return nil
	}
	return r.end()
}
