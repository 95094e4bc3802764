// Package archive writes the changes of shards into a store as they come, for restores to a
// point in time. The leader of a shard does it; who leads next goes on where the series ends.
//
// Each shard has a goroutine that reads the change feed, uploads a page and then updates the head
// of the series (see backup.Series). Progress is recorded only in the store. After a crash or a
// change of leader, pages may overlap; readers skip the versions that they have already seen.
package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"sync/atomic"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

const (
	// pageBytes is the approximate size of an archived object. every is the pause between uploads
	// when there is no backlog, and so roughly the span of writes that is lost if the whole cluster
	// is.
	pageBytes = 4 << 20
	every     = 5 * time.Second
	// pause follows an error.
	pause = 10 * time.Second
	// soon is the pause while a shard has not yet begun to keep its changes, or may not be read.
	soon = time.Second
)

// UnknownMS stands for the end of an archive whose head is missing or cannot be read. It is before every real time.
const UnknownMS = 1

// Source is a shard that this node leads.
type Source interface {
	ArchivedChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error)
	ChangesBegin() (cut uint64, from feed.Position)
	PushClock(done func(error))
	ReadBarrier(done func(error))
	Slots() key.Slots
}

// Target is a shard whose changes are to be archived.
type Target struct {
	Table  int64 // number
	Shard  int32
	URL    string
	Source Source
	// Dropped is set if the table has been dropped. Archiving continues until shortly after the
	// time of the drop.
	Dropped bool
	// Task, unless it is nil, is told how the work fares.
	Task *tasks.Task
}

// Runner archives the shards that a node leads. Its jobs are not paced: they do as much work as the
// clients' writes make, and changes are lost if they fall behind.
type Runner struct {
	open func(url string) (store.Store, error)
	log  *logrus.Entry
	jobs *jobs.Group[Target, *atomic.Uint64] // the Unix millisecond up to which the shard is archived
}

// New makes a Runner. When s is closed, remaining changes are left to the next leader.
func New(s *jobs.Scheduler, open func(string) (store.Store, error), log *logrus.Entry) *Runner {
	return &Runner{open: open, log: log, jobs: jobs.NewGroup[Target, *atomic.Uint64](s, jobs.Archive)}
}

// Tick sets the shards to archive. It starts a job for each new target, and cancels those of
// targets that are gone or have changed.
func (r *Runner) Tick(targets []Target) {
	wanted := map[Target]bool{}
	for _, t := range targets {
		wanted[t] = true
		until := new(atomic.Uint64)
		until.Store(UnknownMS)
		subject := fmt.Sprintf("shard %d of table number %d", t.Shard, t.Table)
		r.jobs.Start(t, subject, until, func(ctx context.Context) { r.run(ctx, t, until) }, t.Task.Report)
	}
	r.jobs.Keep(func(t Target, _ *atomic.Uint64, _ bool) bool { return wanted[t] })
}

// Oldest is the Unix millisecond up to which the changes of all shards led here are archived, 0
// if none are to be, and UnknownMS if a shard's head has not been found in the store. It leaves
// out dropped tables, whose archives stand still.
func (r *Runner) Oldest() (ms uint64) {
	for t, until := range r.jobs.All() {
		if !t.Dropped && (ms == 0 || until.Load() < ms) {
			ms = until.Load()
		}
	}
	return ms
}

// run archives a shard until ctx ends. After an error it starts again from the head in the store,
// since a put that failed may have taken effect all the same.
func (r *Runner) run(ctx context.Context, t Target, until *atomic.Uint64) {
	log := r.log.WithField("table_number", t.Table).WithField("shard", t.Shard)
	for ctx.Err() == nil {
		err := r.archive(ctx, t, until)
		if err != nil && ctx.Err() == nil && !errors.Is(err, store.ErrNotMounted) { // the next try waits for the mount
			t.Task.Report(err)
			log.WithError(err).Warn("changes are not archived because of an error; point-in-time restores cannot go past " +
				"this time until archiving resumes")
			wait.Sleep(ctx, pause)
		}
	}
}

// archive extends the series of a shard from its head on, until ctx ends or something fails.
func (r *Runner) archive(ctx context.Context, t Target, until *atomic.Uint64) error {
	at, err := r.open(t.URL)
	if err != nil {
		return err
	}
	// An idle shard starts its feed with the next entry. That must come first, or the versions before
	// it would count as lost.
	_ = wait.Callback(ctx, t.Source.PushClock)
	if err := r.awaitMount(ctx, t, at); err != nil {
		return err
	}
	if err := store.CheckKey(ctx, at, store.Mark); err != nil {
		return err
	}
	at = store.Guard(at)
	cut, begin := t.Source.ChangesBegin()
	s := backup.Series{Table: t.Table, Shard: t.Shard, History: begin.History}
	head, err := s.Head(ctx, at)
	if errors.Is(err, store.ErrNotExist) {
		head, err = backup.Head{From: cut, Begin: begin.Version, Page: begin.Version, Version: begin.Version}, nil
	}
	if err != nil {
		return err
	}
	until.Store(max(head.UntilMS, UnknownMS))
	for ctx.Err() == nil {
		out, err := r.next(ctx, t, s, &head)
		if errors.Is(err, errNotUpToDate) || errors.Is(err, kv.ErrDenied) { // if denied, changes are kept from the next entry on
			wait.Sleep(ctx, soon)
			return nil
		}
		if err != nil {
			return err
		}
		behind := len(out.Page) >= pageBytes
		if err := extend(ctx, at, s, &head, out); err != nil {
			return err
		}
		if head.Slots = t.Source.Slots(); !behind {
			noteDrop(&head, t.Dropped)
		}
		if err := s.SetHead(ctx, at, head); err != nil {
			return err
		}
		t.Task.Report(nil)
		if until.Store(out.UntilMS); !behind {
			t.rest(ctx, &head)
		}
	}
	return nil
}

// errNotUpToDate means that the replica may lack something that its shard has committed. A leader that is
// still replaying its log, or has been replaced, knows less than the stored head says. Its head would take
// back moments to which a restore was possible.
var errNotUpToDate = errors.New("the replica is not up to date")

// rest waits between two rounds without a backlog, and for good once the archive of a dropped table
// is complete. The empty entry shows up to when nothing was written. If it fails, what was written is
// archived all the same.
func (t Target) rest(ctx context.Context, head *backup.Head) {
	if t.Dropped && complete(head) {
		<-ctx.Done()
	}
	if wait.Sleep(ctx, every) {
		_ = wait.Callback(ctx, t.Source.PushClock)
	}
}

// next reads the changes behind the head. If some are gone it moves the head over the gap, from which only
// a later backup can go on.
func (r *Runner) next(ctx context.Context, t Target, s backup.Series, head *backup.Head) (shard.Changes, error) {
	if err := wait.Callback(ctx, t.Source.ReadBarrier); err != nil {
		return shard.Changes{}, errors.Join(errNotUpToDate, err)
	}
	for {
		out, err := t.Source.ArchivedChangesAfter(feed.Position{History: s.History, Version: head.Version}, pageBytes)
		_, begin := t.Source.ChangesBegin()
		if !errors.Is(err, kv.ErrOutdated) || begin.History != s.History || head.Version >= begin.Version {
			return out, err
		}
		r.log.WithField("table_number", t.Table).WithField("shard",
			t.Shard).Error("changes were deleted before they could be archived; take a new backup")
		head.Page, head.Version = begin.Version, begin.Version
	}
}

// extend uploads a page and advances head in memory, for the caller to store. Each page starts at
// the version where the previous one ended, so that a restore can detect a missing page.
func extend(ctx context.Context, at store.Store, s backup.Series, head *backup.Head, out shard.Changes) error {
	head.Version, head.UntilMS = out.At.Version, out.UntilMS
	if len(out.Page) == 0 {
		return nil
	}
	// Pages join, whatever changed nothing in between, so that a missing one is noticed.
	if err := s.Append(ctx, at, head.Page, out.At.Version, out.Page); err != nil {
		return err
	}
	head.Page = out.At.Version
	return noteLosses(head, out.Page)
}
