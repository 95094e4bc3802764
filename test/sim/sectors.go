package sim

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
)

var errBadSector = errors.New("bad sector")

// failingReads are the choices of calls that meet a bad sector. If all reads do, apply soon stops the replica.
var failingReads = map[string][]faulty.Op{
	"walks": {faulty.Next},
	"all":   {faulty.Next, faulty.Get, faulty.MultiGet},
}

// badSectors makes one server's replicas of a table unreadable. It takes the table, the role of the server, a key of
// failingReads, and for how long they fail. If that is for good, doctor must say so, and they must be replaced.
func (r *run) badSectors(t *table, a args) error {
	servers, err := r.replicasOf(t)
	if err != nil {
		return err
	}
	info, err := t.describe(r.ctx)
	if err != nil {
		return violated("serves", "%v: %v", t.place, err)
	}
	s, victim := t.site, servers[0]
	if a[1] == "follower" {
		victim = servers[1]
	}
	defer r.disturb()()
	var passed atomic.Bool
	defer passed.Store(true)
	failure := &engine.ReadError{Err: errBadSector, Persists: func() bool { return !passed.Load() }}
	dirs := durable.Glob(s.Config(victim).Node.Dir, fmt.Sprintf("%s/%d.*/db-*", identity.ShardsDir, info.ID))
	r.note("  reads fail in %v", dirs)
	for _, dir := range dirs {
		for _, op := range failingReads[a[2]] {
			undo := s.engine(victim).Add(faulty.Fault{Op: op, Dir: dir, Err: failure})
			defer undo()
		}
	}
	s.ask(r.ctx, "remote_command -l %s replica.checksum", s.Addr(victim)) // nothing else may read a follower
	if a[3] != "for-good" {
		r.sleep(a.duration(3))
		return nil
	}
	return r.awaitReplacement(s, dirs)
}

// awaitReplacement checks that doctor reports the bad sectors of some databases, and that these are given up.
func (r *run) awaitReplacement(s *site, dirs []string) error {
	inUse := func(dir string) bool {
		_, err := fsys.Stat(dir)
		return err == nil
	}
	err := r.within(noticeBound, "doctor tells", func() error {
		said := s.ask(r.ctx, "doctor --watch_for 0")
		if !said.mentions(errBadSector.Error()) && slices.ContainsFunc(dirs, inUse) {
			return fmt.Errorf("reads fail in %v, but %v", dirs, said)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return r.within(repairDelay+settleBound, "heals", func() error {
		if slices.ContainsFunc(dirs, inUse) {
			return fmt.Errorf("one of %v is unreadable and still in use", dirs)
		}
		return r.whole(s)
	})
}
