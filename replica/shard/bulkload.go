package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

// A bulk load keeps its data out of the raft log. Each replica converts the source into table files
// of its own (see Staging and package bulkload). The leader then proposes one small entry that
// describes those files, and applying the entry ingests them.
//
// A replica without the files cannot apply that entry. The log is therefore truncated past it as
// soon as possible (truncateLoad), so that new and lagging replicas receive a snapshot instead.

// ErrNotStaged stops a replica in front of the entry of a bulk load whose files it lacks. The metas
// replace it by one that begins with a snapshot.
var ErrNotStaged = errors.New("replica lacks the bulk load files that the other replicas have ingested, and must be replaced")

// loadTruncateRetry is the pause between attempts to get the entry of a load out of the log.
const loadTruncateRetry = time.Second

// LoadState returns a cached state for use with PlanLoad and LoadEnded. It is refreshed only when
// their results change, so its other fields may be stale.
func (p *Shard) LoadState() apply.State { return *p.machine.loadState.Load() }

// AwaitsBase reports whether the next entry will set the shard's first base, and so change the plan of a load.
func (p *Shard) AwaitsBase() bool { return apply.AwaitsBase(p.machine.version.Load(), p.EntryLevel()) }

// Staging is where the replica keeps the files of bulk loads.
func (p *Shard) Staging() Staging { return Staging(p.machine.dataDir.dir) }

// NewTable begins a file that the replica's engine can ingest.
func (p *Shard) NewTable(path string) (engine.TableWriter, error) {
	h, err := p.Acquire()
	if err != nil {
		return nil, err
	}
	defer h.Release()
	return h.NewTable(path)
}

// Ingest proposes the entry of a load, if the replicas that have staged it are a majority of the voters:
// the others will stop in front of it. It blocks while the engine is flushed, so that little is left to
// flush while writes wait. Repeating it does no harm.
func (p *Shard) Ingest(l command.Load, staged []int64, done func(error)) {
	switch err := p.machine.flush(); {
	case err != nil:
		done(err)
	case !p.isMajority(staged):
		done(fmt.Errorf("%w: replicas %v are not a majority of the shard", kv.ErrOutdated, staged))
	default:
		p.propose(command.KindLoad, l.AppendTo(nil), done)
	}
}

// GiveUpLoad proposes that a load is never ingested, unless it has been. Its staged files can go then.
func (p *Shard) GiveUpLoad(id uint64, done func(error)) {
	p.propose(command.KindLoad, command.Load{Plan: command.LoadPlan{ID: id}}.AppendTo(nil), done)
}

// isMajority reports whether the given replicas are more than half of the voters in the cached
// membership. It is false until the membership is known.
func (p *Shard) isMajority(replicas []int64) bool {
	known := p.members.known.Load()
	if known == nil {
		return false
	}
	lead := 0
	for _, m := range known.members {
		if m.Voting && slices.Contains(replicas, m.ReplicaID) {
			lead++
		} else if m.Voting {
			lead--
		}
	}
	return lead > 0
}

// beforeLoad prepares for an entry that ingests a bulk load, which must be a run of its own: it
// stores the pending run and sets m.ingesting. It returns ErrNotStaged unless the local files match
// the entry in plan, record count and checksum, and errMustReopen if the engine cannot ingest them.
// Other entries pass untouched.
func (m *machine) beforeLoad(h *Handle, entry command.Entry) error {
	if entry.Kind != command.KindLoad {
		return nil
	}
	l, ingests := m.applier.State().Ingests(entry)
	if !ingests {
		return nil
	}
	if err := m.endRun(h); err != nil {
		return err
	}
	staged, err := Staging(m.dataDir.dir).Staged(l.Plan)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if staged != l {
		return ErrNotStaged
	}
	if err := m.withSpace(h.Flush); err != nil { // ingesting would flush too, and a failure changes MustReopen
		return err
	}
	if h.Stats().MustReopen {
		return errMustReopen
	}
	m.ingesting = &l
	return nil
}

var errMustReopen = errors.New("the database cannot ingest files until it is reopened")

// reopen replaces the live engine, to which h refers, with a checkpoint of it. Readers finish with the old engine, so
// the replica keeps serving. reopen releases h and returns a handle of the new engine, or h itself after an error.
func (m *machine) reopen(h *Handle) (*Handle, error) {
	name := m.dataDir.fresh(dbPrefix)
	if err := m.withSpace(func() error { return h.Checkpoint(m.dataDir.path(name)) }); err != nil {
		return h, err
	}
	if err := m.switchTo(name, true); err != nil {
		return h, err
	}
	reopened, err := m.engines.acquire()
	if err != nil {
		return h, err
	}
	h.Release()
	m.log.Info("reopened the database for a bulk load, because it has had a disk error")
	return reopened, nil
}

// write gives the run to the engine. That of a load is ingested together with the staged files, so after
// a crash the records are there if and only if their entry counts as applied.
func (m *machine) write(h *Handle) error {
	l, staging := m.ingesting, Staging(m.dataDir.dir)
	if l == nil {
		return h.Apply(m.batch)
	}
	state := staging.path(l.Plan, stagedState)
	if err := fsys.RemoveAll(state); err != nil { // the engine may have a link to that of a failed attempt
		return err
	}
	puts, err := applyRangeDeletes(h, m.batch)
	if err != nil {
		return err
	}
	if err := engine.WriteTable(h, state, puts); err != nil {
		return err
	}
	h.loads.Store(m.applier.State().Loads) // before anybody can read the records
	if err := h.Ingest(append(staging.Tables(*l), state)); err != nil {
		return err
	}
	m.ingesting = nil
	m.log.WithField("records", l.Records).WithField("duration", time.Since(m.began).String()).Info("bulk load ingested")
	return nil
}

// applyRangeDeletes stores the range deletes of a load's run, which a table cannot hold, and returns the rest. Any entry
// may delete the outcomes of writes whose time is over. A crash before the ingestion does no harm: the same entry is applied
// next, and reads none of them.
func applyRangeDeletes(h *Handle, run *engine.Batch) (*engine.Batch, error) {
	var ranges, rest engine.Batch
	run.Each(func(kind engine.Kind, key, value []byte) {
		switch kind {
		case engine.KindDeleteRange:
			ranges.DeleteRange(key, value)
		case engine.KindDelete: // WriteTable refuses it
			rest.Delete(key)
		case engine.KindPut:
			rest.Put(key, value)
		}
	})
	if ranges.Len() == 0 {
		return run, nil
	}
	return &rest, h.Apply(&ranges)
}

// publishLoads updates what LoadState returns and wakes truncateLong, if the loads or the plan for
// the next one have changed.
func (m *machine) publishLoads(st apply.State) {
	if old := m.loadState.Load(); old == nil || old.Loads != st.Loads || old.PlanLoad(0) != st.PlanLoad(0) {
		m.loadState.Store(new(st))
		notify(m.loaded)
	}
}

// loadedChanges returns the size of the last bulk load's feed rows, or 0 if the load is older than
// version from. They get an allowance of their own in the feed's size limit, since they appear all
// at once and no consumer could keep up.
func (p *Shard) loadedChanges(from uint64) uint64 {
	if l := p.LoadState().Loads; l != nil && l.Version >= from {
		return l.ChangesBytes
	}
	return 0
}

// truncateLoad gets the entry of the last load out of the log, so that whoever lacks it is sent a
// snapshot. It returns when to look again, or nil.
func (p *Shard) truncateLoad() <-chan time.Time {
	st := p.LoadState()
	if st.Loads == nil || st.Loads.Version <= st.Cut || p.o.keepLog { // below the cut it was in the log of another group
		return nil
	}
	if isClosed(p.machine.done) || p.group.FirstIndex() > st.Loads.Index {
		return nil
	}
	p.group.Truncate()
	return time.After(loadTruncateRetry)
}
