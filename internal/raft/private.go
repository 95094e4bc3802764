package raft

import (
	"fmt"
	"reflect"
	"sync"
	"time"
	"unsafe"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"
)

// All that this package uses of dragonboat without being offered it is here: the place
// where a replica's core takes its messages, a look at its state, the queues of the
// workers, and nine numbers. Whoever changes the version
// of dragonboat looks here; private_test.go says whether it still fits. The reasons are in
// docs/design/0015-private-parts-of-the-raft-library.md.

// handler takes a message to a replica.
type handler func(raftpb.Message) error

// intercept puts what around makes in front of the core of a replica that has been
// started, and returns the replica's term.
func intercept(h *dragonboat.NodeHost, shardID uint64, around func(state coreState, core handler) handler) (term uint64, err error) {
	user, err := h.GetNodeUser(shardID)
	if err != nil {
		return 0, err
	}
	node := reflect.ValueOf(user).Elem().FieldByName("node").Elem()
	raft := node.FieldByName("p").FieldByName("raft").Elem()
	mu := field[sync.Mutex](node, "raftMu") // held wherever the core is used
	mu.Lock()
	defer mu.Unlock()
	// The core calls itself through this field, with itself as first argument.
	handle := field[func(core unsafe.Pointer, m raftpb.Message) error](raft, "handle")
	inner, core := *handle, unsafe.Pointer(raft.UnsafeAddr())
	outer := around(newPrivateState(raft), func(m raftpb.Message) error { return inner(core, m) })
	*handle = func(_ unsafe.Pointer, m raftpb.Message) error { return outer(m) }
	return raft.FieldByName("term").Uint(), nil
}

// coreState shows a core to the handlers in front of it, while they run.
type coreState interface {
	// position is cheap; leader 0 = none known.
	position() (term, leader, commit uint64)
	// settled reports whether a leader has nothing under way, and who follows it.
	settled() (followers []uint64, ok bool)
}

// privateState implements coreState by reading dragonboat's unexported fields, so the replica's
// raft mutex must be held. position may run for every message and uses pointers that were looked
// up once. settled is rare enough for reflection.
type privateState struct {
	raft                 reflect.Value
	term, leader, commit *uint64
}

func newPrivateState(raft reflect.Value) *privateState {
	return &privateState{raft, field[uint64](raft, "term"), field[uint64](raft, "leaderID"), field[uint64](raft.FieldByName("log").Elem(), "committed")}
}

func (p *privateState) position() (term, leader, commit uint64) { return *p.term, *p.leader, *p.commit }

// settled requires that every voter has the whole log and that the leader has applied it. A
// group with a non-voting member or a leadership transfer under way never counts as settled.
func (p *privateState) settled() (followers []uint64, ok bool) {
	of := p.raft.FieldByName
	// A limit on the rate is lifted by ticks only, and keeps out the proposals that would bring them.
	if of("applied").Uint() != *p.commit || of("leaderTransferTarget").Uint() != 0 || of("nonVotings").Len() > 0 || of("rl").Elem().FieldByName("limited").Bool() {
		return nil, false
	}
	for id, member := range of("remotes").Seq2() { // the leader's own match is the end of its log
		if member.Elem().FieldByName("match").Uint() != *p.commit {
			return nil, false
		}
		if id.Uint() != *p.leader {
			followers = append(followers, id.Uint())
		}
	}
	return followers, true
}

// workQueue holds the groups that one of dragonboat's workers is to look at next.
type workQueue struct {
	mu     *sync.Mutex
	groups *map[uint64]struct{}
	wake   chan struct{}
}

func (q workQueue) add(shardID uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	(*q.groups)[shardID] = struct{}{}
}

// workers keeps dragonboat's workers from visiting groups that sleep.
type workers struct{ step, apply []workQueue }

func workersOf(h *dragonboat.NodeHost) *workers {
	engine := reflect.ValueOf(h).Elem().FieldByName("engine").Elem()
	queues := func(name string) (all []workQueue) {
		ready := engine.FieldByName(name).Elem()
		for i, wake := range *field[[]chan struct{}](ready, "channels") {
			q := ready.FieldByName("maps").Index(i).Elem()
			all = append(all, workQueue{field[sync.Mutex](q, "mu"), field[map[uint64]struct{}](q, "ready"), wake})
		}
		return all
	}
	return &workers{queues("stepWorkReady"), queues("applyWorkReady")}
}

// stepped is called in each pass of a step worker, counted from 1. One that wakes for
// work which it has done already, as happens all the time, finds its queue empty and takes
// that for "all groups": beside a thousand idle ones a put took three times as long. So the
// queue always holds a group that does not exist.
func (w *workers) stepped(worker uint64) { w.step[worker-1].add(0) }

// applied is the same for the apply worker of a group.
func (w *workers) applied(shardID uint64) { w.applier(shardID).add(0) }

func (w *workers) applier(shardID uint64) workQueue { return w.apply[shardID%uint64(len(w.apply))] }

// lookAt has the apply worker of a group look for work that it has missed: the start of a
// replica that it had not heard of, entries behind a snapshot.
func (w *workers) lookAt(shardID uint64) {
	q := w.applier(shardID)
	q.add(shardID)
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// field returns a pointer to an unexported field of an addressable struct. It panics if the field
// is missing or has another type, rather than corrupt memory. A function is only checked to be one,
// because its parameters may have types that cannot be named here.
func field[T any](of reflect.Value, name string) *T {
	f, want := of.FieldByName(name), reflect.TypeFor[T]()
	if !f.IsValid() || f.Type() != want && (f.Kind() != reflect.Func || want.Kind() != reflect.Func) {
		panic(fmt.Sprintf("dragonboat's %v has no field %s of type %v", of.Type(), name, want))
	}
	return (*T)(unsafe.Pointer(f.UnsafeAddr()))
}

// What follows are sizes that dragonboat means to be changed, but only by a file in the
// working directory of the process; hence the way through the linker.

// dragonboat keeps the entries of a replica that are not applied yet in a slice. It
// makes a new one of 512 entries, 40 KB, whenever it has run down to one entry or
// none, which in a group with little to do is after every single entry: of the
// 105 KB of garbage of a lone write on three replicas that was 85 (BenchmarkWrite in
// replica/shard).
//
//go:linkname entrySliceSize github.com/lni/dragonboat/v4/internal/raft.entrySliceSize
var entrySliceSize uint64

//go:linkname minEntrySliceSize github.com/lni/dragonboat/v4/internal/raft.minEntrySliceSize
var minEntrySliceSize uint64

// A replica that is behind, as all are after a restart, reads committed entries from
// its log in steps of this size and queues this many steps for its state machine.
// While these are applied as many again are read.
//
//go:linkname maxEntriesToApplySize github.com/lni/dragonboat/v4/internal/raft.maxEntriesToApplySize
var maxEntriesToApplySize uint64

//go:linkname taskQueueBusyCap github.com/lni/dragonboat/v4/internal/rsm.taskQueueBusyCap
var taskQueueBusyCap uint64

// A follower that is behind is sent entries in messages of this size.
//
//go:linkname maxEntrySize github.com/lni/dragonboat/v4/internal/raft.maxEntrySize
var maxEntrySize uint64

// Each replica has so many tables of proposals that nobody has been told about, each
// with a random source of 5 KB, and they are gone through at every tick.
//
//go:linkname pendingProposalShards github.com/lni/dragonboat/v4.pendingProposalShards
var pendingProposalShards uint64

// Each replica has two slices for so many proposals, and two for so many messages, that
// the step worker has not taken yet: with 2048 and 1024, 0.8 MB.
//
//go:linkname incomingProposalsMaxLen github.com/lni/dragonboat/v4.incomingProposalsMaxLen
var incomingProposalsMaxLen uint64

//go:linkname receiveQueueLen github.com/lni/dragonboat/v4.receiveQueueLen
var receiveQueueLen uint64

// So often each worker visits all of its groups, for work that it has missed.
//
//go:linkname nodeReloadInterval github.com/lni/dragonboat/v4.nodeReloadInterval
var nodeReloadInterval time.Duration

const (
	// visitAll is long, since groups that are awake are visited at each tick anyway.
	visitAll = 5 * time.Second

	// inMemEntries holds a full window of a shard's entries several times over;
	// a slice grows when a follower is sent more at once.
	inMemEntries = 32
	// inMemFree is the room below which a slice is replaced.
	inMemFree = 8

	// applyBytes and applySteps bound what a replica holds of its log while it catches
	// up with it: 2 MB, or twice applySteps of entries that are larger. With dragonboat's
	// 64 MB and 64 steps eight shards took 400 MB at a restart.
	applyBytes = 512 << 10
	applySteps = 2
	// sendBytes is what a follower far behind gets per heartbeat at least, and what
	// a leader holds of its log for each such follower.
	sendBytes = 4 << 20
	// proposalTables is enough for a proposer that is one goroutine.
	proposalTables = 1
	// queueLength: a shard has no more than a window of entries in flight, and its
	// followers as many messages, which are sent again when one is dropped. The metas
	// propose for each call that changes something.
	queueLength = 256
)

// stock is what dragonboat comes with.
var stock = [...]uint64{
	entrySliceSize, minEntrySliceSize, maxEntriesToApplySize, taskQueueBusyCap, maxEntrySize,
	pendingProposalShards, incomingProposalsMaxLen, receiveQueueLen, uint64(nodeReloadInterval.Milliseconds()),
}

func init() {
	nodeReloadInterval = visitAll
	entrySliceSize, minEntrySliceSize = inMemEntries, inMemFree
	maxEntriesToApplySize, taskQueueBusyCap = applyBytes, applySteps
	maxEntrySize = sendBytes
	pendingProposalShards = proposalTables
	incomingProposalsMaxLen, receiveQueueLen = queueLength, queueLength
}
