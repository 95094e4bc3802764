// Package duplicate sends the changes of shards to tables of other clusters. The leader of a shard
// does it; whoever leads next goes on from a cursor in the shard's own log, perhaps a little before
// the place where the last one was, which does no harm: see kv.Duplicate.
//
// There is one goroutine for each shard and destination. Its cursor says which phase it is in:
//  1. begin records the current position in the change feed and the identity of the other table.
//  2. copy sends the existing records in key order, unless the duplication is set up without a
//     copy.
//  3. follow sends the feed from the recorded position on, which covers all writes made during the
//     copy.
//
// Errors are retried from the cursor. The sender starts over with a full copy (errAnew) if the
// changes it needs are gone, if it is more than maxBehind behind, or if the other table may have
// lost data; late.go decides whether that copy is safe. It writes to one table of one cluster only;
// see receiver.go. The receiving side is in packages inbound and apply.
package duplicate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// Source is a replica that led its shard when the host last looked. *shard.Shard implements it. It
// is compared by identity, so a replica that has been reopened gets new senders.
type Source interface {
	ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error)
	MarkedChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error)
	SettledBefore(nowMS uint64) (uint64, error)
	Receipts(from []byte, maxBytes int) (page, next []byte, err error)
	CopyPart(from []byte, maxBytes int) (shard.Part, error)
	CopiedRules() ([]byte, error)
	HiddenBy(rules, from []byte) (hidden bool, next []byte, _ error)
	Sent(duplication uint64) ([]byte, error)
	NoteSent(duplication uint64, cursor []byte, done func(error))
	Received(sender, history uint64, slots key.Slots) (version uint64, _ error)
	HeardFromOthers(sender uint64) (ms uint64, _ error)
	Restamp(r command.Restamp, done func(error))
	Applied() <-chan struct{}
	PushClock(done func(error))
	ReadBarrier(done func(error))
	Destination() shard.Destination
	Slots() key.Slots
	Unlocked() bool
}

// remote is the destination table.
type remote interface {
	// Successor returns the number of the table that has the destination's name now, if that table is unused.
	// Otherwise it returns 0.
	Successor(ctx context.Context, model setting.Model) (uint64, error)
	Duplicate(ctx context.Context, slot uint16, sender uint64, changes *kv.Duplicate) (toolapi.Duplicated, error)
	DuplicateChecked(ctx context.Context, changes *kv.Duplicate, check toolapi.Check) (toolapi.Duplicated, error)
	DuplicateRules(ctx context.Context, slot uint16, rules, from []byte) (toolapi.Duplicated, error)
	DuplicateToPegasus(ctx context.Context, clusterID int8, changes []feed.Change) error
	Partitions(ctx context.Context) (int, error)
}

// Target pairs a shard with one destination. A running sender takes only Table and Ends from later
// calls of Tick.
type Target struct {
	Number uint64 // of the table
	Table  string
	Shard  int32
	Model  setting.Model
	To     setting.Duplication
	// Ends says that the table denies writes: somebody may wait for the last of them to be sent.
	Ends   bool
	Source Source
	// Latest, if set, returns the table's duplications as the node knows them now, which may be ahead of Tick.
	Latest func() []setting.Duplication
	// Task, unless it is nil, is told how the work fares.
	Task *tasks.Task
}

// id names a sending. Whenever its setting changes, another one takes over from the cursor.
type id struct {
	of      Source
	setting string
}

func (t *Target) id() id { return id{t.Source, setting.DuplicationsText([]setting.Duplication{t.To})} }

// Runner duplicates the shards that a node leads. Only the initial copy is paced: following the
// feed is as much work as the clients' writes make.
type Runner struct {
	// Env supplies the network. It may be set before the first Tick.
	Env env.Env

	editor  atomic.Pointer[Editor]
	certs   string
	now     func() time.Time
	log     *logrus.Entry
	connect func(ctx context.Context, d *setting.Duplication, known metaGroup) (remote, metaGroup, error)

	jobs *jobs.Group[id, *sending]
	done sync.WaitGroup // the goroutines of endpoints and links

	mu        sync.Mutex
	endpoints map[string]*endpoint // by endpointKey
}

// New makes a Runner. now is the node's clock, certs the directory with certificates for other clusters.
func New(s *jobs.Scheduler, now func() time.Time, certs string, log *logrus.Entry) *Runner {
	r := &Runner{certs: certs, now: now, log: log, jobs: jobs.NewGroup[id, *sending](s, jobs.Duplicate)}
	r.endpoints = map[string]*endpoint{}
	r.connect = r.table
	return r
}

// Tick sets the complete list of shards and destinations. It starts the missing senders, cancels
// the others, and closes the clients of clusters that are no longer needed.
//
// It does not wait for a cancelled sender, whose last request may therefore overlap with the first
// of its successor.
func (r *Runner) Tick(targets []Target) {
	wanted, clusters := map[id]bool{}, map[string]bool{}
	for _, t := range targets {
		i := t.id()
		wanted[i], clusters[endpointKey(&t.To)] = true, true
		s := &sending{Target: t, runner: r, status: ops.Duplication{
			Table: t.Table, Shard: t.Shard, ID: t.To.ID, To: strings.Join(t.To.Metas, ","), As: t.To.Table, State: ops.DuplicationStarts,
			UntilMS: uint64(r.now().UnixMilli()),
		}}
		s.ends(t.Ends) // before it can start
		s, _ = r.jobs.Start(i, fmt.Sprintf("shard %d of %s to %s", t.Shard, t.Table, s.status.To), s, s.run, s.report)
		s.ends(t.Ends)
		s.rename(t.Table)
	}
	r.jobs.Keep(func(i id, _ *sending, _ bool) bool { return wanted[i] })
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, e := range r.endpoints {
		e.closeIdle()
		if !clusters[name] {
			delete(r.endpoints, name)
			e.end()
		}
	}
}

// Close stops all senders and closes their connections. The next leader resumes from the stored cursors.
func (r *Runner) Close() {
	r.Tick(nil)
	r.jobs.Wait()
	r.done.Wait()
}

// Status returns the progress of each sender, in no particular order. The lag is computed at the
// time of the call, so it keeps growing while a sender hangs.
func (r *Runner) Status() []ops.Duplication {
	all := []ops.Duplication{}
	for _, s := range r.jobs.All() {
		all = append(all, s.told(r.now()))
	}
	return all
}

// Known returns the version up to which a shard's writes have reached the remote table with that
// number, or 0 if that is unknown.
//
// It serves duplication in the opposite direction. When the remote table sends a copy, a record
// that the copy lacks may have been deleted there, or may never have arrived. This version tells
// the two apart; see kv.Copied.
func (r *Runner) Known(of Source, table uint64) uint64 {
	for i, s := range r.jobs.All() {
		if i.of == of && table != 0 {
			if known := s.known(table); known > 0 {
				return known
			}
		}
	}
	return 0
}

// Needs returns for how long the shard must keep its changes for its duplications, of which it has
// clusters. That is the age of the oldest cursor stored in the log plus a margin, and at most
// maxBehind. It is maxBehind as long as some sender has not started.
func (r *Runner) Needs(of Source, clusters int) time.Duration {
	oldest := uint64(math.MaxUint64)
	for i, s := range r.jobs.All() {
		if i.of == of {
			s.mu.Lock()
			oldest = min(oldest, s.noted)
			s.mu.Unlock()
			clusters--
		}
	}
	if clusters > 0 { // about to begin
		return maxBehind
	}
	return min(r.now().Sub(time.UnixMilli(int64(oldest)))+noteMargin, maxBehind)
}

// certificate resolves the certificate name in a table's setting to a directory under below. Paths
// that lead elsewhere and server certificates are refused, or a table's owner could write to other
// tables with a server's rights.
func certificate(below, name string) (dir string, err error) {
	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("the certificate %q must be the name of a directory in %s", name, below)
	}
	dir = filepath.Join(below, name)
	store, err := cert.Open(dir)
	if err == nil && store.Self().Node {
		err = fmt.Errorf(
			"%s contains a server certificate; use `arion cert client` to create a certificate for duplication", dir)
	}
	return dir, err
}

const (
	// pageBytes is how much of the feed or of a copy one step reads. The changes of one entry are
	// never divided between pages and can be far larger, so a request is sent early once it exceeds
	// requestBytes.
	pageBytes    = 1 << 20
	requestBytes = 4 << 20
	sendTimeout  = 10 * time.Second
	// pause follows an error.
	pause = time.Second
	// stoppedRest is the ratio of the further pause after a failed check, which may scan a shard, to its duration.
	stoppedRest = 10
	// noteEvery is how often a moving cursor is stored, which bounds what a new leader sends twice.
	// idleNote is the interval while there are no changes.
	noteEvery = 5 * time.Second
	idleNote  = 10 * time.Minute
	// noteMargin is more than a cursor may be behind what is written down of it.
	noteMargin = time.Minute
	// maxBehind is how old changes may be. It is half of the time for which deletes are remembered,
	// since they may come by way of a third cluster. Whoever is behind further is sent a copy.
	maxBehind = apply.KeepDeletesMS / 2 * time.Millisecond
	// maxOwed is the age up to which tombstones are certain to exist, with a margin for clocks and for idleNote.
	maxOwed = apply.KeepDeletesMS*time.Millisecond - time.Hour
	// letIn is the assumed upper bound on the time between a write's admission by the gate and its
	// proposal to the log.
	letIn = time.Second
	// probeEvery is how often an idle sender checks that the other table is still the same one.
	probeEvery = 10 * time.Second
	// look is how often a caught-up sender notes that it is.
	look = 500 * time.Millisecond
)

var errItself = errors.New("the destination is the source table itself")

// errAnew makes the sender discard its cursor and start over with a full copy.
type errAnew struct{ why string }

func (e errAnew) Error() string { return "restarting with a full copy of the table: " + e.why }

// A stoppedError says why the sender cannot continue until an operator acts.
type stoppedError struct{ error }

func stopped(format string, args ...any) error { return stoppedError{fmt.Errorf(format, args...)} }

// run repeats step until ctx ends. No error is final, since an operator may mend the other cluster
// at any time. Status shows the latest error, and only the first of an outage is logged.
func (s *sending) run(ctx context.Context) {
	log := s.runner.log.WithFields(logrus.Fields{"table": s.Table, "shard": s.Shard, "to": s.status.To})
	failing := false
	for ctx.Err() == nil {
		began := time.Now()
		err := s.step(ctx)
		if errors.Is(err, client.ErrTableReplaced) {
			err = s.adoptSuccessor(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		late := errors.As(err, new(lateError))
		scanned := errors.Is(err, errEarlierWipe) || errors.Is(err, errLostEarlier) || errors.Is(err, errDeletesMissed)
		if late {
			err = stopped("%w; %s", err, s.afreshAdvice())
		}
		s.report(err)
		var anew errAnew
		switch {
		case err == nil:
			failing = false
			continue
		case errors.As(err, &anew):
			log.WithField("reason", anew.why).Info("restarting duplication with a full copy of the table")
			s.cursor = s.cursor.anew()
			if anew == errRecovered {
				s.cursor.distrust()
			}
			continue
		case !failing:
			log.WithError(err).Warn("cannot send changes to the destination cluster; retrying")
			failing = true
		}
		if scanned {
			wait.Sleep(ctx, stoppedRest*time.Since(began))
		} else if late {
			wait.Sleep(ctx, noteEvery) // each attempt stores the cursor
		}
		wait.Sleep(ctx, pause)
	}
}

// report shows the result of a step to operators.
func (s *sending) report(err error) {
	s.tell(err)
	s.Task.Report(err)
}

// step does one unit of work in the current phase. The cursor moves past data only after the other
// cluster has acknowledged it, so a step that fails can be repeated.
func (s *sending) step(ctx context.Context) error {
	if err := s.loadCursor(ctx); err != nil {
		return err
	}
	// A time from a clock that was ahead would hide all lag until it has come.
	s.cursor.UntilMS = min(s.cursor.UntilMS, uint64(s.runner.now().UnixMilli()))
	if s.To.Paused {
		return s.watch(ctx)
	}
	if err := s.loadFilter(); err != nil {
		return err
	}
	pinned := s.To
	pinned.Into = s.into()
	to, receiver, err := s.runner.connect(ctx, &pinned, s.learnt())
	if err != nil {
		return err
	}
	if receiver.cluster != s.receiver.cluster { // probe the table of the new cluster before using it
		s.places, s.probedAt = nil, time.Time{}
	}
	s.to, s.receiver = to, receiver
	if err := s.keepMetas(ctx); err != nil {
		return err
	}
	switch {
	case s.cursor.Table == 0:
		return s.begin(ctx)
	case pinned.Into != 0 && pinned.Into != s.cursor.Table:
		return errAnew{"the duplication has a new destination table"}
	case s.cursor.Copying:
		return s.copy(ctx)
	}
	return s.follow(ctx)
}

// loadCursor reads the stored cursor on first use. A read barrier first ensures that the previous
// leader's entries are applied.
func (s *sending) loadCursor(ctx context.Context) error {
	if s.loaded {
		return nil
	}
	if err := wait.Callback(ctx, s.Source.ReadBarrier); err != nil {
		return err
	}
	b, err := s.Source.Sent(s.To.ID)
	s.cursor, s.loaded = decodeCursor(b), err == nil
	s.stored = s.cursor.origins
	if s.cursor.Table != 0 && !s.cursor.Slots.Holds(s.Source.Slots()) {
		// A split that was tried again: meanwhile the parent has passed over the changes of this half.
		s.cursor.Copying, s.cursor.Had = true, 0
		return errAnew{"the shard inherited a cursor for a different slot range"}
	}
	if s.cursor.Copying && s.cursor.At.History != s.Source.Destination().History {
		return errAnew{"the shard was rebuilt during a full copy"}
	}
	return err
}

// note stores the cursor through the log and waits until it is applied. Only then does Needs let go
// of the changes before it. After an error the next leader may find either cursor, and both are
// safe.
func (s *sending) note(ctx context.Context) error {
	s.cursor.Slots = s.Source.Slots()
	err := wait.Callback(ctx, func(done func(error)) { s.Source.NoteSent(s.To.ID, s.cursor.encode(), done) })
	if err != nil {
		return fmt.Errorf("save duplication progress: %w", err)
	}
	s.news, s.notedAt = false, s.runner.now()
	s.stored = s.cursor.origins
	s.mu.Lock()
	s.noted = s.cursor.UntilMS
	s.mu.Unlock()
	return nil
}
