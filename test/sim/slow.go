package sim

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/replica/engine/faulty"
)

// The faults here make work slow that takes no time otherwise. The detail of each is the time for one
// piece of work. A delay ends with its fault at the latest, so a long one stands for being stuck.

// The files whose syncs can be slow.
var (
	logSegment       = regexp.MustCompile(`/([0-9a-f]{16}\.log|spare-[^/]*)$`) // an open file keeps its first name
	arrivingSnapshot = regexp.MustCompile(`/db[^/]*\.tmp/[^/]+$`)
)

// vary draws the time for one piece of work. Short times differ much, so that one piece can overtake another.
func vary(mean time.Duration) time.Duration {
	if mean >= time.Second {
		return mean
	}
	return time.Duration(rand.ExpFloat64() * float64(mean))
}

func slowLog(s strike) func() error { return s.slowSyncs(logSegment) }

func slowSnapshots(s strike) func() error { return s.slowSyncs(arrivingSnapshot) }

func slowApply(s strike) func() error {
	ctx, end := context.WithCancel(s.run.ctx)
	for _, name := range s.victims {
		undo := s.engine(name).Add(faulty.Fault{Op: faulty.Apply, Hook: func() { sleep(ctx, vary(args{s.detail}.duration(0))) }})
		context.AfterFunc(ctx, undo)
		s.delays.add(delay{ctx, name, nil, args{s.detail}.duration(0)})
	}
	return func() error {
		end()
		return nil
	}
}

func (s strike) slowSyncs(files *regexp.Regexp) func() error {
	ctx, end := context.WithCancel(s.run.ctx)
	for _, name := range s.victims {
		s.delays.add(delay{ctx, name, files, args{s.detail}.duration(0)})
		s.Disk(name).DelaySyncs(func(path string) { s.delays.spend(name, path) })
	}
	return func() error {
		end()
		return nil
	}
}

// A delay slows the syncs of some files of a server, until ctx ends. Without files it stands for a slow apply.
type delay struct {
	ctx    context.Context
	server string
	files  *regexp.Regexp
	length time.Duration
}

// delays are those of a site. The zero value has none.
type delays struct {
	mu  sync.Mutex
	all []delay
}

func (ds *delays) add(d delay) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	ds.all = append(ds.all, d)
}

// affect reports whether a delay of seconds is in force on a server.
func (ds *delays) affect(server string) bool {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return slices.ContainsFunc(ds.all, func(d delay) bool {
		return d.server == server && d.length >= time.Second && d.ctx.Err() == nil
	})
}

// spend sleeps for as long as the sync of a file takes.
func (ds *delays) spend(server, path string) {
	ds.mu.Lock()
	ds.all = slices.DeleteFunc(ds.all, func(d delay) bool { return d.ctx.Err() != nil })
	all := slices.Clone(ds.all)
	ds.mu.Unlock()
	for _, d := range all {
		if d.server == server && d.files != nil && d.files.MatchString(filepath.ToSlash(path)) && !holdsLock() {
			sleep(d.ctx, vary(d.length))
		}
	}
}

// holdsLock reports whether the name of a calling function says that a mutex is held, as when the log
// switches segments. A sleep would then never end: virtual time stands still while others wait for a mutex.
func holdsLock() bool {
	callers := make([]uintptr, 32)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for more := true; more; {
		var frame runtime.Frame
		if frame, more = frames.Next(); strings.HasSuffix(frame.Function, "Locked") {
			return true
		}
	}
	return false
}
