package shard

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/memdisk"
)

// fullDisks is a shard of three replicas whose engines and logs can run out of space.
type fullDisks struct {
	*cluster
	disk  *memdisk.Disk
	plans [3]faulty.Plan
	// ranked lists the nodes, beginning with the first leader, which leads in term.
	ranked []*node
	term   uint64
}

func newFullDisks(t *testing.T) *fullDisks {
	root := filepath.Dir(t.TempDir())
	f := &fullDisks{disk: memdisk.New(root, 1)}
	t.Cleanup(fsys.Mount(root, f.disk))
	f.cluster = newCluster(t, mem.Opener{}, 3)
	f.tune = func(o *Options) { o.Opener = faulty.Opener{Base: o.Opener, Plan: &f.plans[o.Assignment.ReplicaID-1]} }
	t.Cleanup(f.freeSpace)
	f.openAll(0)
	f.put(0, "k", "1")
	leader, p := f.leader(0)
	f.term = p.leadership.get().term
	f.ranked = slices.Concat(f.nodes[leader.number:], f.nodes[:leader.number])
	return f
}

// reportFull does what a server does below its low-water mark.
func (f *fullDisks) reportFull(nodes ...*node) {
	for _, n := range nodes {
		n.shard(0).group.SetSpace(raft.SpaceSpent)
		n.host.SetUnfit(true)
	}
	time.Sleep(time.Second)
}

// failFlush makes engines reject writes, as RocksDB does after a flush has run out of space or quota.
func (f *fullDisks) failFlush(nodes ...*node) {
	for _, n := range nodes {
		f.plans[n.number].Add(faulty.Fault{Op: faulty.Apply, Err: engine.ErrNoSpace})
	}
}

func (f *fullDisks) failLog(err error, nodes ...*node) {
	f.disk.Inject(func(_, path string) *memdisk.Fault {
		for _, n := range nodes {
			if strings.HasPrefix(path, filepath.Join(n.dir, "raft")) {
				return &memdisk.Fault{Err: err}
			}
		}
		return nil
	})
}

func (f *fullDisks) freeSpace() {
	f.disk.Inject(nil)
	for i := range f.plans {
		f.plans[i].Clear()
	}
}

// timeOut sends a write to the first leader, and requires its outcome to be unknown.
func (f *fullDisks) timeOut(w kv.Write) {
	_, err := do(f.ranked[0].shard(0), w)
	require.ErrorIs(f.t, err, kv.ErrTimeout)
}

func (f *fullDisks) requireNoReads() {
	for _, n := range f.nodes {
		_, err := get(n.shard(0), "k")
		require.Contains(f.t, []error{kv.ErrTimeout, kv.ErrNotLeader}, kv.Class(err))
	}
}

func (f *fullDisks) awaitRead(want string) {
	eventually(f.t, "read", func() bool {
		_, p := f.leader(0)
		got, err := get(p, "k")
		require.True(f.t, err != nil || got == want, "read %q instead of %q", got, want)
		return err == nil
	})
}

func TestReadsContinueWhileOneReplicaCanApply(t *testing.T) {
	for name, c := range map[string]struct{ stuck, full int }{
		"the leader's flush fails on full disks": {stuck: 1, full: 3},
		"two flushes fail on full disks":         {stuck: 2, full: 3},
		"two flushes fail, one disk has room":    {stuck: 2, full: 2},
		"two replicas exceed their quotas":       {stuck: 2}, // free space does not reveal a quota
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(t *testing.T) {
				f := newFullDisks(t)
				f.reportFull(f.ranked[:c.full]...)
				f.failFlush(f.ranked[:c.stuck]...)
				f.timeOut(putOf("k", "2"))
				f.awaitRead("2")

				leader, p := f.leader(0)
				require.Contains(t, f.ranked[c.stuck:], leader)
				if c.stuck == 2 { // two healthy candidates could split the vote
					require.Equal(t, f.term+1, p.leadership.get().term, "a stuck replica was elected first")
				}
				for n := range 20 {
					_, err := do(p, putOf("k", strconv.Itoa(n)))
					require.NoError(t, err)
					time.Sleep(time.Second)
					got, err := get(p, "k")
					require.NoError(t, err)
					require.Equal(t, strconv.Itoa(n), got)
				}
			})
		})
	}
}

// The leader has applied every acknowledged write, and still must not serve reads. It would report the record as
// expired, although a committed write has extended the record's life.
func TestReadsWaitWhileNoReplicaCanApply(t *testing.T) {
	virtual(t, func(t *testing.T) {
		f := newFullDisks(t)
		p := f.ranked[0].shard(0)
		expiry := p.NowSec() + 5
		_, err := do(p, &kv.Put{Key: recordKey("k"), Value: []byte("1"), Expire: expiry})
		require.NoError(t, err)
		f.reportFull(f.nodes...)
		f.failFlush(f.nodes...)
		f.timeOut(&kv.Add{Key: recordKey("k"), Delta: 1, Expire: expiry + 3600})
		require.Greater(t, p.NowSec(), expiry)
		f.requireNoReads()
		require.Equal(t, f.term, p.leadership.get().term, "an election cannot help")

		f.freeSpace()
		f.awaitRead("2")
	})
}

func TestReadsNeedAMajorityOfWritableLogs(t *testing.T) {
	for _, lack := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		virtual(t, func(t *testing.T) {
			f := newFullDisks(t)
			f.reportFull(f.nodes...)
			f.failLog(lack, f.ranked[0])
			f.timeOut(putOf("k", "2"))
			f.awaitRead("2")

			leader, p := f.leader(0)
			f.failLog(lack, f.ranked[0], leader)
			_, err := do(p, putOf("k", "2"))
			require.ErrorIs(t, err, kv.ErrTimeout)
			f.requireNoReads()

			f.freeSpace()
			f.awaitRead("2")
		})
	}
}
