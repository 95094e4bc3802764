package shard

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/invariant"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/gaps"
)

// The state machine applies committed entries in runs. For each run it
//  1. lets the Applier add the writes of every entry to one batch,
//  2. adds the shard's state, including the applied index, and writes the batch atomically,
//  3. publishes the new state to other goroutines, and
//  4. answers the writes that this replica proposed.
//
// A run ends with the last entry that raft handed over, at maxRunBytes, and wherever the engine
// must show the state at one exact index: before a split, after a comparison marker or a skipped
// entry, and on both sides of a bulk load or a KindClockBack entry.
//
// A stored run is visible but not yet durable. After a crash the engine is back at its last flush,
// with the matching applied index, and raft replays the entries that follow.

// maxRunBytes is the size of a batch after which a run ends. A replica that
// catches up gets thousands of entries at once.
const maxRunBytes = 4 << 20

// maxIdleBatch is the largest batch that a shard keeps between runs. Runs that start with a larger
// entry borrow a batch from largeBatches.
const maxIdleBatch = 256 << 10

// maxIdleOutcomes is the same for outcomes; it is the most writes of an entry.
const maxIdleOutcomes = 1 << 10

var largeBatches = sync.Pool{New: func() any { return &engine.Batch{} }}

// machine is the raft.Machine of a shard; snapshot.go has the half that deals with snapshots. Raft calls
// Apply, Checkpoint and Install one at a time, and the other methods beside them.
type machine struct {
	dataDir *dataDir
	engines *engines
	opener  engine.Opener
	syncLog func()                            // before the engine makes writes durable
	logEnd  func() (index uint64, known bool) // for checkUpdate; nil until raft runs the machine
	id      apply.Identity
	known   *apply.Known
	limiter Pacer
	metrics *Metrics
	log     *logrus.Entry
	// answer is proposer.applied. It takes the outcomes of an entry proposed here.
	answer func(sequence uint64, outcomes []kv.Outcome, run runTimes)
	ended  func() // after the answers of a run
	// proposer is the local proposer's id. Only entries that carry it are answered.
	proposer uint64
	// failure is set by fail. Apply and Sync do nothing but return it from then on.
	failure   atomic.Pointer[error]
	markOnce  sync.Once               // Apply and Sync may meet corruption at the same time
	impatient atomic.Bool             // see Shard.StopWithoutSpace
	skip      atomic.Pointer[[]int64] // see Shard.Skip

	// The state of the current run, used only by the calls that raft serialises.
	applier  *apply.Applier
	batch    *engine.Batch
	small    engine.Batch // what batch is, unless the run is large
	mine     []answered
	outcomes []kv.Outcome // of mine
	began    time.Time    // of the run
	// clockSec is what the engine clockOf was last told.
	clockSec uint32
	clockOf  engine.Engine

	// stagingMu keeps the directories of received snapshots from being removed while they are installed.
	stagingMu sync.Mutex

	// tuneMu is also held while the live engine is replaced, so that the new engine cannot miss a
	// concurrent change of settings.
	tuneMu sync.Mutex
	tuned  setting.Tuning
	keeps  key.Slots // guarded by tuneMu, see Shard.Purge
	// keepsFor is keeps for readers without the lock, or nil before the first Purge.
	keepsFor atomic.Pointer[key.Slots]

	damage      atomic.Pointer[error] // see Shard.NoteDamage
	unreadable  atomic.Pointer[error] // see Shard.recheckReads
	noteDamage  func(error)
	yields      func() bool // see Shard.Yields
	compared    atomic.Pointer[comparison]
	compareRate Pacer
	marker      uint64       // of the run, 0 = none
	marked      key.Slots    // the piece that it names, if any
	digests     atomic.Int32 // under way
	// indexedBelow is the first entry from which on the shard has had no index of records; see noteForCopies.
	indexedBelow atomic.Uint64
	// indexLevel is the highest release level that an index has needed since the replica was opened.
	indexLevel atomic.Int32

	// The state as of the last stored run. Any goroutine may read it; see publish.
	applied   atomic.Uint64
	version   atomic.Uint64 // the last of that entry, which may have several
	clockMS   atomic.Uint64
	told      applied
	owned     atomic.Pointer[owned]
	drops     atomic.Pointer[kv.Drops]
	indexes   atomic.Pointer[kv.Indexes]
	loadState atomic.Pointer[apply.State]
	kept      atomic.Pointer[kept]
	timers    atomic.Pointer[apply.Timers]
	rules     atomic.Pointer[deferred.Rules]
	locks     lockTable
	swept     sweptRules
	recent    recent
	counts    counts
	// dropsSequence lets readers notice that the engine is ahead of drops; see Shard.DropsSequence.
	dropsSequence atomic.Uint64
	keysExpireMS  atomic.Uint64 // see apply.State.KeysExpireMS
	// splits and changed are told before and after a split is applied. They must not block.
	splits, changed func()
	loaded          chan struct{} // see Shard.truncateLoad
	// pending tells that the run holds entries which the engine does not.
	pending bool
	// ingesting is the entry of the run, if that ingests a bulk load.
	ingesting *command.Load

	closing sync.Once
	stop    <-chan struct{}
	done    chan struct{} // closed by Close
	// closed is told after done was closed. It must not block.
	closed func()

	growth   growth
	largeRun largeRun
}

// answered holds the outcomes of a locally proposed entry until its run is stored. They alias
// machine.outcomes.
type answered struct {
	sequence uint64
	outcomes []kv.Outcome
}

var _ raft.Machine = (*machine)(nil)

// openEngine opens the live engine before raft starts.
func (m *machine) openEngine() error {
	switch {
	case m.engines.live.Load() != nil:
		return nil // see beginWith
	case m.dataDir.live == "":
		return m.switchTo(m.dataDir.fresh(dbPrefix), false)
	}
	return m.switchTo(m.dataDir.live, true)
}

// use makes e, whose state is st, the live engine. After an error nothing has changed.
func (m *machine) use(e engine.Engine, name string, st apply.State) error {
	if st.History == 0 { // nothing was applied
		st.History = uint64(m.dataDir.id.Group)
	}
	applier := apply.New(m.id, st)
	err := applier.LoadTransactions(e)
	if err == nil && name != m.dataDir.live {
		err = m.dataDir.setLive(name)
	}
	if err != nil {
		return err
	}
	e, m.applier = deferred.Over(gaps.Over(e), st.Deferred, st.Wipes()), applier
	m.applier.Remember(m.known)
	m.applier.OnLargeRun(m.largeRun.begin)
	m.applier.OnHugeRun(m.largeRun.beginHuge)
	m.recent.reset()
	m.noteForCopies(st)
	m.setClock(e, st)
	m.retractChanges(st)
	m.announceDrops(st.Drops)
	m.tuneMu.Lock()
	m.retune(e)
	m.repurge(e)
	m.replaceEngine(e, name, st)
	m.tuneMu.Unlock()
	m.compared.Store(&comparison{opened: st.AppliedIndex, at: time.Now()})
	m.publish(st)
	return nil
}

// retune gives a new engine the settings of the replica. It serves without them
// too, so a failure is no reason to stop.
func (m *machine) retune(e engine.Engine) {
	tuner, ok := e.(engine.Tuner)
	if !ok || m.tuned == (setting.Tuning{}) {
		return
	}
	if err := tuner.Tune(m.tuned); err != nil {
		m.log.WithError(err).Warn("cannot tune the engine; it keeps its default settings")
	}
}

// tune changes the settings of the live engine and of its successors.
func (m *machine) tune(t setting.Tuning) error {
	m.tuneMu.Lock()
	defer m.tuneMu.Unlock()
	if t == m.tuned {
		return nil
	}
	h, err := m.engines.acquire()
	if err != nil {
		return err
	}
	defer h.Release()
	if tuner, ok := h.Engine.(engine.Tuner); ok {
		if err := tuner.Tune(t); err != nil {
			return err
		}
	}
	m.tuned = t
	return nil
}

// setClock tells e before which second compactions may drop expired records. The call is skipped if
// neither the second nor the engine has changed.
func (m *machine) setClock(e engine.Engine, st apply.State) {
	if sec := st.PurgeSec(); sec != m.clockSec || m.clockOf != e {
		e.SetClock(sec)
		m.clockSec, m.clockOf = sec, e
	}
}

// publish makes st visible to other goroutines. The engine must already hold the matching data.
func (m *machine) publish(st apply.State) {
	// In this order: whoever knows of an entry knows what it did to the shard.
	m.publishOwned(st)
	m.publishChanges(st)
	m.publishLoads(st)
	m.swept.publish(st)
	m.locks.publish(m.applier.TakeTransactionNews())
	m.version.Store(st.Version())
	m.applied.Store(st.AppliedIndex)
	m.rules.Store(st.Deferred) // whoever finds a rule ended finds all its changes in the feed
	m.clockMS.Store(st.ClockMS)
	m.told.tell()
}

// Open implements raft.Machine. The engine is open already.
func (m *machine) Open(stop <-chan struct{}) { m.stop = stop }

// Applied returns the applied index stored in the engine, after which raft resumes. The engine has no
// write-ahead log, so after a crash this is the index of its last flush.
func (m *machine) Applied() uint64 { return m.applied.Load() }

// Apply applies committed entries. Outcomes go to the proposer through m.answer, run by run.
func (m *machine) Apply(entries []raft.Command) error {
	if err := m.failed(); err != nil {
		return err
	}
	var before apply.State
	if invariant.On {
		before = m.applier.State()
	}
	if err := m.update(entries); err != nil {
		return m.fail(err)
	}
	if invariant.On {
		m.checkUpdate(before, entries)
	}
	return nil
}

// update applies entries in runs.
//
// A panic is turned into an error, so that it stops this replica and not the whole server.
func (m *machine) update(entries []raft.Command) (err error) {
	h, err := m.engines.acquire()
	if err != nil {
		return err
	}
	defer func() { h.Release() }()
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("apply after entry %d: %v", m.applied.Load(), r)
		}
	}()
	for i := range entries {
		if m.batch.Len() == 0 {
			m.began = time.Now()
			m.beginRun(len(entries[i].Cmd))
		}
		err := m.applyEntry(h, entries[i])
		if errors.Is(err, errMustReopen) {
			if h, err = m.reopen(h); err == nil {
				err = m.applyEntry(h, entries[i])
			}
		}
		if err != nil {
			return err
		}
		if m.batch.Size() >= maxRunBytes || i == len(entries)-1 || m.marker != 0 || m.ingesting != nil {
			if err := m.endRun(h); err != nil {
				return err
			}
		}
	}
	return nil
}

// beginRun picks the batch of a run whose first entry has so many bytes.
func (m *machine) beginRun(bytes int) {
	if bytes >= maxIdleBatch && m.batch == &m.small {
		m.batch = largeBatches.Get().(*engine.Batch)
	}
}

// endBatch empties the batch and lets go of a large one. A node has hundreds of shards, and each
// would otherwise keep the memory of its largest run.
func (m *machine) endBatch() {
	m.largeRun.end()
	size := m.batch.Size()
	m.batch.Reset()
	switch {
	case m.batch != &m.small:
		largeBatches.Put(m.batch)
		m.batch = &m.small
	case size > maxIdleBatch:
		m.small = engine.Batch{}
	}
}

// applyEntry adds one entry to the run, ending the run before or after it where its kind requires
// that. Any error is fatal for the replica. A write that is merely rejected, by a failed condition
// for example, is an outcome and not an error.
func (m *machine) applyEntry(h *Handle, e raft.Command) error {
	env, entry, err := decodeEntry(e.Cmd)
	if err != nil && m.skips(e.Index) {
		return m.passOver(h, e.Index)
	}
	if err != nil {
		return m.stuck(h, e, err)
	}
	if err := cmp.Or(m.beforeSplit(h, entry), m.beforeLoad(h, entry)); err != nil {
		return fmt.Errorf("entry %d: %w", e.Index, err)
	}
	back := m.setsClockBack(entry)
	if back {
		if err := m.deleteExpired(h, entry.Level); err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
	}
	first := len(m.outcomes)
	if m.outcomes, err = m.applier.Apply(h.stored, entry, e.Index, m.batch, m.outcomes); err != nil {
		return fmt.Errorf("entry %d: %w", e.Index, err)
	}
	m.pending = true
	if entry.Kind == command.KindCompare {
		m.marker = e.Index
		m.marked, _ = command.DecodePiece(entry.Body) // decodeEntry has checked it
	}
	if env.proposer == m.proposer {
		m.mine = append(m.mine, answered{env.sequence, m.outcomes[first:]})
	} else { // nobody here waits for them
		clear(m.outcomes[first:])
		m.outcomes = m.outcomes[:first]
	}
	if back {
		return m.endRun(h) // compactions must know before there are records to live by the new clock
	}
	return nil
}

// fail records and returns the reason for which raft is to stop the replica. Corruption is also
// recorded on disk, so that the replica is not reopened only to fail on the same entry.
func (m *machine) fail(reason error) error {
	m.failure.CompareAndSwap(nil, &reason)
	if errors.Is(reason, engine.ErrCorruption) {
		m.markOnce.Do(func() {
			if err := m.dataDir.markDamaged(reason); err != nil {
				m.log.WithError(err).Error("cannot record that the replica is damaged")
			}
		})
	}
	return reason
}

// failed returns the first reason that was given to fail, or nil.
func (m *machine) failed() error {
	if err := m.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// endRun gives the batch to the engine, then answers its writes.
//
// The answers come last, so that a client which has its acknowledgement finds the write, and the
// state that goes with it, in any later read.
func (m *machine) endRun(h *Handle) error {
	if !m.pending {
		return nil
	}
	m.applier.AppendState(m.batch)
	m.noteForCopies(m.applier.State())
	m.retractChanges(m.applier.State())
	m.announceDrops(m.applier.State().Drops)
	owned, changed := m.applier.State().Slots, m.applier.TakeChangedSlots()
	written := m.applier.TakeWritten(m.recent.asked.Load())
	m.recent.note(owned, changed, written, storing)
	if err := m.storeNoted(h); err != nil {
		return err
	}
	m.recent.note(owned, changed, written, m.recent.now())
	m.growth.add(h, m.batch.Size())
	m.pending = false
	if m.marker != 0 { // before anybody hears that it is applied
		m.compare(m.marker, m.marked)
		m.marker = 0
	}
	st := m.applier.State()
	m.setClock(h.Engine, st)
	m.publish(st)
	m.endBatch()
	run := runTimes{began: m.began, stored: time.Now()}
	m.answerMine(run)
	m.metrics.applyTime.Observe(run.stored.Sub(run.began).Seconds())
	return nil
}

// answerMine passes the outcomes of a stored run to the proposer. It then clears them, so that an
// idle shard does not hold on to the values that they refer to.
func (m *machine) answerMine(run runTimes) {
	for i := range m.mine {
		m.answer(m.mine[i].sequence, m.mine[i].outcomes, run)
	}
	if len(m.mine) > 0 {
		m.ended()
	}
	clear(m.mine)
	clear(m.outcomes)
	m.mine, m.outcomes = m.mine[:0], m.outcomes[:0]
	if cap(m.outcomes) > maxIdleOutcomes {
		m.outcomes = nil
	}
}

// store writes the run to the engine.
func (m *machine) store(h *Handle) error {
	write := func() error { return m.write(h) }
	st := m.applier.State()
	if err := m.withSpace(func() error { return h.view.Switch(st.Deferred, st.Wipes(), write) }); err != nil {
		return fmt.Errorf("entries up to %d: %w", st.AppliedIndex, err)
	}
	return nil
}

// withSpace repeats write while the disk is full, and so blocks the shard, until there is space or
// raft stops. The entries are committed, so they cannot be refused any more.
func (m *machine) withSpace(write func() error) error {
	for {
		err := write()
		if !errors.Is(err, engine.ErrNoSpace) || m.impatient.Load() {
			return err
		}
		m.log.WithError(err).Error("disk is full; the shard is waiting for space")
		select {
		case <-m.stop:
			return err
		case <-time.After(spaceRetry):
		}
	}
}

// Sync makes everything applied durable. Raft truncates its log on the strength of it, so it never
// succeeds once the replica has failed.
func (m *machine) Sync() error {
	if err := m.failed(); err != nil {
		return err
	}
	if err := m.flush(); err != nil {
		return m.fail(fmt.Errorf("flush: %w", err))
	}
	return nil
}

// flush makes the live engine durable. Like store, it retries while the disk is full.
func (m *machine) flush() error {
	h, err := m.engines.acquire()
	if err != nil {
		return err
	}
	defer h.Release()
	return m.withSpace(h.Flush)
}

// switchTo opens the database of that name and makes it the live engine.
func (m *machine) switchTo(name string, mustExist bool) error {
	e, err := m.openDatabase(name, mustExist)
	if err != nil {
		return err
	}
	return m.install(e, name)
}

// install makes e, which is open in the directory of that name, the live engine, or closes it. CURRENT
// changes only after its state has been read, so an unusable database leaves the old one in place.
func (m *machine) install(e engine.Engine, name string) error {
	st, err := apply.Load(e, m.dataDir.id.Slots)
	if err == nil {
		err = m.use(e, name, st)
	}
	if err != nil {
		return errors.Join(err, e.Close())
	}
	return nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Close closes the engine, waiting a moment for its readers. raft calls it, and so
// does whoever could not start the replica.
func (m *machine) Close() error {
	m.closing.Do(func() {
		m.engines.close()
		close(m.done)
		m.closed()
	})
	return nil
}
