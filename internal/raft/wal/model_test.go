package wal

import (
	"errors"
	"fmt"
	"maps"
	"math/rand"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

// model is the dumb twin of a store: everything in maps.
type model map[proto.ID]*modelReplica

type modelReplica struct {
	state     proto.State
	snapshot  proto.Snapshot
	bootstrap *proto.Bootstrap
	entries   map[uint64]proto.Entry
	// removed is the index up to which entries were removed.
	last, removed uint64
	// safeCommit is the least that a crash leaves of commit.
	safeCommit uint64
}

func (m model) at(id proto.ID) *modelReplica {
	if m[id] == nil {
		m[id] = &modelReplica{entries: map[uint64]proto.Entry{}}
	}
	return m[id]
}

// own is at, for who changes the replica: clones of the model keep it as it was.
func (m model) own(id proto.ID) *modelReplica {
	r := *m.at(id)
	r.entries = maps.Clone(r.entries)
	m[id] = &r
	return &r
}

func (r *modelReplica) apply(u proto.Update) {
	if u.Snapshot.Index > r.snapshot.Index {
		r.snapshot, r.last, r.removed = u.Snapshot, u.Snapshot.Index, u.Snapshot.Index
		clear(r.entries)
	}
	for _, e := range u.EntriesToSave {
		for i := range r.entries {
			if i >= e.Index {
				delete(r.entries, i)
			}
		}
		r.entries[e.Index], r.last = e, e.Index
	}
	if u.State != (proto.State{}) {
		r.state = u.State
	}
}

// check compares a store with the model. After a crash the commit index may be
// older, and removed entries may be back.
func (m model) check(s *Store, crashed bool) error {
	for id, r := range m {
		if err := r.check(s, id, crashed); err != nil {
			return fmt.Errorf("%s: %w", name(id), err)
		}
	}
	for _, id := range s.Replicas() {
		if m[id] == nil {
			return fmt.Errorf("%s was removed", name(id))
		}
	}
	return s.verifyLive()
}

func (r *modelReplica) check(s *Store, id proto.ID, crashed bool) error {
	got, _ := s.Describe(id.ShardID, id.ReplicaID)
	if !reflect.DeepEqual(got.Bootstrap, r.bootstrap) {
		return fmt.Errorf("bootstrap %v, want %v", got.Bootstrap, r.bootstrap)
	}
	if !reflect.DeepEqual(got.Snapshot, r.snapshot) {
		return fmt.Errorf("snapshot %v, want %v", got.Snapshot, r.snapshot)
	}
	least := r.state.Commit
	if crashed {
		least = max(r.safeCommit, r.snapshot.Index)
	}
	if st := got.State; st.Term != r.state.Term || st.Vote != r.state.Vote || st.Commit < least || st.Commit > r.state.Commit {
		return fmt.Errorf("state %v, want %v and at least %d", st, r.state, least)
	}
	if got.Last != r.last || got.Compacted > r.removed {
		return fmt.Errorf("entries after %d up to %d, want after %d up to %d", got.Compacted, got.Last, r.removed, r.last)
	}
	return r.checkEntries(s, id)
}

func (r *modelReplica) checkEntries(s *Store, id proto.ID) error {
	ents, err := s.Entries(id.ShardID, id.ReplicaID, r.removed+1, r.last+100, 1<<40)
	if err != nil || len(ents) != int(r.last-r.removed) {
		return fmt.Errorf("%d entries read from %d, %w, want %d", len(ents), r.removed+1, err, r.last-r.removed)
	}
	for i, e := range ents {
		if want := r.entries[r.removed+1+uint64(i)]; !reflect.DeepEqual(e, want) {
			return fmt.Errorf("entry %v, want %v", e, want)
		}
	}
	return nil
}

// verifyLive compares the counters of live bytes with the indexes.
func (s *Store) verifyLive() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	live := map[*segment]int64{}
	for _, r := range s.replicas {
		next := r.compacted + 1
		for i := range r.pages {
			p := &r.pages[i]
			live[p.seg] += p.bytes
			if p.first <= r.compacted || p.next > r.last+1 || p.bytes <= 0 {
				return fmt.Errorf("%v: page of %d to %d with %d bytes, the log is from %d to %d", r.id, p.first, p.next-1, p.bytes, r.compacted+1, r.last)
			}
			if p.first < next || p.next <= p.first || len(p.offs) != len(p.starts) || len(p.offs) == 0 {
				return fmt.Errorf("%v: pages out of order", r.id)
			}
			if !slices.Contains(s.segs, p.seg) {
				return fmt.Errorf("%v: page in a freed segment", r.id)
			}
			next = p.next
		}
	}
	for _, g := range s.segs {
		if g.live != live[g] {
			return fmt.Errorf("segment %x: %d bytes live, counted %d", g.seq, live[g], g.live)
		}
	}
	return nil
}

// actor makes random changes that raft could make, to a store and the model.
type actor struct {
	rnd   *rand.Rand
	m     model
	ids   []proto.ID
	large bool // entries
}

func newActor(seed int64, replicas int) *actor {
	a := &actor{rnd: rand.New(rand.NewSource(seed)), m: model{}}
	for i := range replicas {
		a.ids = append(a.ids, key(uint64(1)<<32|uint64(i), uint64(i%3+1)))
	}
	return a
}

func (a *actor) id() proto.ID { return a.ids[a.rnd.Intn(len(a.ids))] }

func (a *actor) entries(first, term uint64, n int) (ents []proto.Entry) {
	for i := range n {
		size := a.rnd.Intn(300)
		if a.rnd.Intn(50) == 0 {
			size = a.rnd.Intn(20000)
		}
		if a.large && a.rnd.Intn(100) == 0 {
			size = a.rnd.Intn(300000)
		}
		e := proto.Entry{Term: term, Index: first + uint64(i), Kind: proto.EntryCommand}
		if size > 0 {
			e.Cmd = make([]byte, size)
			a.rnd.Read(e.Cmd)
		}
		ents = append(ents, e)
	}
	return ents
}

// update makes one for a replica.
func (a *actor) update(id proto.ID) proto.Update {
	r := a.m.at(id)
	u := proto.Update{ShardID: id.ShardID, ReplicaID: id.ReplicaID, State: r.state}
	if u.Term == 0 {
		u.Term = 1
	}
	last := r.last
	switch k := a.rnd.Intn(20); {
	case k == 0: // election
		u.Term += uint64(a.rnd.Intn(3) + 1)
		u.Vote = uint64(a.rnd.Intn(3) + 1)
	case k == 1 && last > 0: // a snapshot from the leader
		u.Snapshot = proto.Snapshot{Index: max(last, r.snapshot.Index) + uint64(a.rnd.Intn(100)+1), Term: u.Term, Received: true}
		last = u.Snapshot.Index
		u.Commit = last
	case k < 4: // commit only
	default:
		first := last + 1
		if a.rnd.Intn(6) == 0 && last > u.Commit { // a new leader overwrites
			first = u.Commit + 1 + uint64(a.rnd.Int63n(int64(last-u.Commit)))
			u.Term++
		}
		u.EntriesToSave = a.entries(first, u.Term, a.rnd.Intn(30)+1)
		last = first + uint64(len(u.EntriesToSave)) - 1
	}
	if u.Commit < last && a.rnd.Intn(3) > 0 {
		u.Commit += uint64(a.rnd.Int63n(int64(last-u.Commit) + 1))
	}
	return u
}

// step does one thing to both. It returns what saved it, for a crash in between.
func (a *actor) step(s *Store) error {
	id := a.id()
	r := a.m.own(id)
	switch a.rnd.Intn(16) {
	case 0:
		b := proto.Bootstrap{Members: map[uint64]proto.Target{1: proto.NodeTarget(a.rnd.Int63())}}
		r.bootstrap = &b
		return s.SaveBootstrapInfo(id.ShardID, id.ReplicaID, b)
	case 1: // a snapshot of its own
		if r.state.Commit <= r.snapshot.Index || r.state.Commit > r.last {
			return nil
		}
		r.snapshot = proto.Snapshot{Index: r.state.Commit, Term: r.state.Term, Members: proto.Members{Voting: map[uint64]proto.Target{1: "n1", 2: "n2"}}}
		a.synced(id)
		return s.SaveSnapshots([]proto.Update{{ShardID: id.ShardID, ReplicaID: id.ReplicaID, Snapshot: r.snapshot}})
	case 2, 3:
		if r.snapshot.Index <= r.removed {
			return nil
		}
		r.removed = min(r.last, r.removed+1+uint64(a.rnd.Int63n(int64(r.snapshot.Index-r.removed))))
		for i := range r.entries {
			if i <= r.removed {
				delete(r.entries, i)
			}
		}
		return s.RemoveEntriesTo(id.ShardID, id.ReplicaID, r.removed)
	case 4:
		if a.rnd.Intn(20) > 0 {
			return nil
		}
		delete(a.m, id)
		return s.RemoveNodeData(id.ShardID, id.ReplicaID)
	case 5:
		return a.move(s)
	}
	ids := map[proto.ID]bool{id: true}
	for range a.rnd.Intn(4) {
		ids[a.id()] = true
	}
	var updates []proto.Update
	for _, id := range a.ids { // in an order that the seed decides
		if ids[id] {
			updates = append(updates, a.update(id))
		}
	}
	for _, u := range updates {
		r := a.m.own(key(u.ShardID, u.ReplicaID))
		must := len(u.EntriesToSave) > 0 || u.Term != r.state.Term || u.Vote != r.state.Vote || u.Snapshot.Index > 0
		r.apply(u)
		if must {
			a.synced(key(u.ShardID, u.ReplicaID))
		}
	}
	return s.SaveRaftState(updates)
}

// move empties any segment, needed or not.
func (a *actor) move(s *Store) error {
	s.mu.Lock()
	g := s.segs[a.rnd.Intn(len(s.segs))]
	full := g != s.cur
	s.mu.Unlock()
	if !full {
		return nil
	}
	if err := s.empty(g); err != nil && !errors.Is(err, errNotNow) {
		return err
	}
	return nil
}

func (a *actor) synced(id proto.ID) {
	r := a.m.at(id)
	r.safeCommit = r.state.Commit
}

func testStore(t testing.TB, d disk, mustExist bool) *Store {
	t.Helper()
	s, err := Open(Options{Dir: "test", MustExist: mustExist, disk: d, maxSegment: 256 << 10})
	require.NoError(t, err)
	return s
}

// What is saved is found, before and after a restart.
func TestModel(t *testing.T) {
	for seed := range int64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			a := newActor(seed, 1+int(seed)*2)
			a.large = seed%2 == 1
			d := newMemDisk()
			s := testStore(t, d, false)
			for range 800 {
				require.NoError(t, a.step(s))
				switch a.rnd.Intn(100) {
				case 0:
					require.NoError(t, s.Close())
					s = testStore(t, d, true)
					require.NoError(t, a.m.check(s, false))
				case 1, 2, 3:
					require.NoError(t, a.m.check(s, false))
				}
			}
			require.NoError(t, s.Close())
			require.NoError(t, s.Close(), "twice")
		})
	}
}

// What was acknowledged survives a loss of power, whatever the disk had written
// of the rest. What was being saved is there or not, never a part of it.
func TestCrash(t *testing.T) {
	for seed := range int64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			a := newActor(1000+seed, 1+2*int(seed))
			d := newMemDisk()
			s := testStore(t, d, false)
			for range 40 {
				var crashed atomic.Pointer[memDisk]
				var before, after model
				rnd, d0 := rand.New(rand.NewSource(a.rnd.Int63())), d
				d.armed(a.rnd.Intn(40), func() { crashed.Store(d0.crashLocked(rnd)) })
				for n := a.rnd.Intn(60) + 1; n > 0 && crashed.Load() == nil; n-- {
					before = maps.Clone(a.m)
					require.NoError(t, a.step(s))
					after = a.m
				}
				d.disarmed()
				image := crashed.Load()
				if image == nil {
					image, before = d.crash(a.rnd), after
				}
				require.NoError(t, s.Close())
				d = image
				s = testStore(t, d, true)
				if err := after.check(s, true); err == nil {
					a.m = after
				} else {
					require.NoError(t, before.check(s, true), "nor is it as after: %v", err)
					a.m = before
				}
				a.adopt(s)
			}
			require.NoError(t, s.Close())
		})
	}
}

// adopt makes the model what the store has found again.
func (a *actor) adopt(s *Store) {
	for id, r := range a.m {
		if st, known := s.Describe(id.ShardID, id.ReplicaID); known {
			r.state.Commit = st.State.Commit
			r.safeCommit = r.state.Commit
		}
	}
}
