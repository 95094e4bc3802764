package sim

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
)

var errBadSector = errors.New("bad sector")

// passingFault is long enough for a replica to count as damaged.
const passingFault = 8 * time.Second

// failingReads are the choices of calls that meet a bad sector. If all reads do, apply soon stops the replica.
var failingReads = map[string][]faulty.Op{
	"walks": {faulty.Next},
	"all":   {faulty.Next, faulty.Get, faulty.MultiGet},
}

// badSectors makes one server's replicas of a table unreadable. It takes the table, the role of the server, a key of
// failingReads, and for how long they fail. If that is for good, doctor must say so, and they must be replaced.
// The role "both" is the leader, beside a follower whose fault passes.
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
	dirs, undo := r.failReads(s, victim, info.ID, failingReads[a[2]]...)
	defer undo()
	r.readReplicas(s, victim)
	if a[1] == "both" {
		_, pass := r.failReads(s, servers[1], info.ID, faulty.Next)
		r.readReplicas(s, servers[1])
		r.sleep(passingFault)
		pass()
	}
	if a[3] != "for-good" {
		r.sleep(a.duration(3))
		return nil
	}
	return r.awaitReplacement(s, dirs)
}

// failReads makes calls fail in the databases that a server has of a table now, until undo is called.
func (r *run) failReads(s *site, server string, table int32, calls ...faulty.Op) (dirs []string, undo func()) {
	var passed atomic.Bool
	failure := &engine.ReadError{Err: errBadSector, Persists: func() bool { return !passed.Load() }}
	dirs = durable.Glob(s.Config(server).Node.Dir, fmt.Sprintf("%s/%d.*/db-*", identity.ShardsDir, table))
	r.note("  reads fail in %v", dirs)
	var faults []func()
	for _, dir := range dirs {
		for _, op := range calls {
			faults = append(faults, s.engine(server).Add(faulty.Fault{Op: op, Dir: dir, Err: failure}))
		}
	}
	return dirs, func() {
		for _, remove := range faults {
			remove()
		}
		passed.Store(true)
	}
}

// readReplicas has a server meet its bad sectors. Nothing else may read a follower.
func (r *run) readReplicas(s *site, server string) {
	s.ask(r.ctx, "remote_command -l %s replica.checksum", s.Addr(server))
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
