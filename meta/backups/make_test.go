package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// nodes are three replica servers, n1 to n3, with the tables a and b. n1 leads, and copies take no time.
type nodes struct {
	*bench
	t         *testing.T
	scheduler *Scheduler
	// copying sees each request for a copy, and may change the answer. It may be nil.
	copying func(addr string, q *arion.BackupRequest, r *arion.BackupResponse) error
	apart   string // a node with a directory of its own, which has the same name as that of the others
}

const leaderIndex = 77

// withNodes runs a test in virtual time.
func withNodes(t *testing.T, test func(*testing.T, *nodes)) {
	synctest.Test(t, func(t *testing.T) {
		stores := store.Options{Dir: t.TempDir()}
		at, err := stores.Open("file:x")
		require.NoError(t, err)
		n := &nodes{bench: &bench{&group{state: catalog.New()}, at}, t: t}
		n.scheduler = New(Options{Group: n.group, Caller: n, Tracker: track.New(time.Hour, time.Now), Stores: stores, Log: obs.Discard(), Now: time.Now})
		n.scheduler.o.Tasks = new(tasks.Board)
		for id := int64(1); id <= 3; id++ {
			n.must(&catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: fmt.Sprint("n", id)}})
		}
		for i, name := range []string{"a", "b"} {
			n.must(&catalog.CreateTable{Name: name, Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 3, Placement: [][]int64{{1, 2, 3}}},
				&catalog.TableReady{TableID: int32(i + 1)})
		}
		test(t, n)
	})
}

// must changes the catalog, and has the nodes report all that it has.
func (n *nodes) must(commands ...catalog.Command) {
	for _, c := range commands {
		r, _ := n.Propose(n.t.Context(), c)
		assert.Equal(n.t, fault.OK, r.Code, r.Hint)
	}
	for id := int64(1); id <= 3; id++ {
		q := &arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: id}}
		for _, t := range n.State().Tables() {
			for i := range t.Shards {
				q.Replicas = append(q.Replicas, &arion.ReplicaReport{TableID: t.ID, Shard: int32(i), ReplicaID: id, Term: 1, LeaderReplicaID: 1, State: arion.ReplicaState_SERVING})
			}
		}
		n.scheduler.o.Tracker.Synced(q)
	}
}

func (n *nodes) Call(ctx context.Context, addr, _ string, arg, result frame.Message) error {
	q, r := arg.(*arion.BackupRequest), result.(*arion.BackupResponse)
	r.Err = base.ErrorCodeOf(code.OK)
	switch {
	case q.Probe != "" && addr == n.apart:
		r.Err, r.Hint = base.ErrorCodeOf(code.ObjectNotFound), "no such file"
	case q.Probe != "":
		at, err := n.scheduler.o.Stores.Open(q.URL)
		if err != nil {
			return err
		}
		return at.Remove(ctx, q.Probe)
	case q.Backup == "" && addr == "n1":
		r.Index = leaderIndex
	default:
		assert.EqualValues(n.t, leaderIndex, q.Index, "a copy has all that was acknowledged before it")
		p := n.State().Shard(q.TableID, q.Shard)
		r.Manifest, _ = json.Marshal(backup.Shard{Number: q.Shard, Node: addr, Slots: key.Slots{From: p.Slots.From, To: cmp.Or(p.SplitAt, p.Slots.To)}})
		r.DoneBytes, r.TotalBytes, r.SentBytes = 100, 100, 100
		if n.copying != nil {
			return n.copying(addr, q, r)
		}
	}
	return nil
}

func (n *nodes) backUp(ctx context.Context, tables ...string) (*backup.Manifest, *run, error) {
	time.Sleep(time.Second) // for an id of its own
	r := new(run)
	m, err := n.scheduler.make(ctx, plan.Plan{Name: "p", To: "file:x", Tables: tables}.Begin(time.Now()), r)
	return m, r, err
}

func (n *nodes) ids() []string {
	ids, err := backup.IDs(n.t.Context(), n.at)
	require.NoError(n.t, err)
	return ids
}

// failOn makes copies fail on these nodes.
func (n *nodes) failOn(addrs ...string) {
	n.copying = func(addr string, _ *arion.BackupRequest, r *arion.BackupResponse) error {
		if slices.Contains(addrs, addr) {
			r.Err, r.Hint = base.ErrorCodeOf(code.Corruption), "bad block"
		}
		return nil
	}
}

// The files of the replica that was copied last are in the store already, so it is copied again, unless it fails.
func TestWhichReplicaIsCopied(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		for i, step := range []struct {
			failing []string
			want    string
		}{
			{nil, "n2|n3"}, {[]string{"n3"}, "n2"}, {nil, "n2"}, {[]string{"n2", "n3"}, "n1"}, {nil, "n1"}, {[]string{"n1"}, "n2|n3"},
		} {
			n.failOn(step.failing...)
			m, _, err := n.backUp(t.Context(), "a")
			require.NoError(t, err, "step %d", i)
			require.Regexp(t, step.want, m.Tables[0].Shards[0].Node, "step %d", i)
		}
	})
}

func TestBackupThatFailsLeavesNoManifest(t *testing.T) {
	answer := func(manifest any) func(*nodes) {
		return func(n *nodes) {
			n.copying = func(_ string, _ *arion.BackupRequest, r *arion.BackupResponse) (err error) {
				r.Manifest, err = json.Marshal(manifest)
				return err
			}
		}
	}
	for why, spoil := range map[string]func(*nodes){
		"bad block":       func(n *nodes) { n.failOn("n1", "n2", "n3") },
		"n2 do not share": func(n *nodes) { n.apart = "n2" },
		"it has no leader": func(n *nodes) {
			n.scheduler.o.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 1}})
		},
		"cannot unmarshal":       answer("nonsense"),
		"no shard covers slot 0": answer(backup.Shard{Slots: key.Slots{From: 7, To: key.SlotCount}}),
		"no shard covers slot 7": answer(backup.Shard{Slots: key.Slots{To: 7}}),
		"is missing from the store": answer(backup.Shard{Slots: key.Slots{To: key.SlotCount},
			Files: []backup.File{{Name: "f", SHA256: strings.Repeat("ab", 32)}}}),
	} {
		withNodes(t, func(t *testing.T, n *nodes) {
			spoil(n)
			_, _, err := n.backUp(t.Context())
			require.ErrorContains(t, err, why)
			require.Empty(t, n.ids())
			probes, err := n.at.List(t.Context(), probeDir)
			require.NoError(t, err)
			require.Empty(t, probes)
		})
	}
}

func TestDirectoryThatIsNotSharedIsNotClaimed(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.apart = "n2"
		_, _, err := n.backUp(t.Context())
		require.ErrorContains(t, err, "backup.dir must be the same mounted directory")
		owner, err := backup.Owner(t.Context(), n.at)
		require.NoError(t, err)
		require.Empty(t, owner, "or a replica server on that machine would archive to it")
	})
}

func TestProgressAfterANodeDiedHalfWay(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		first := ""
		n.copying = func(addr string, _ *arion.BackupRequest, r *arion.BackupResponse) error {
			if addr == first {
				return errors.New("connection refused")
			}
			if first == "" {
				first, r.Manifest, r.DoneBytes, r.SentBytes = addr, nil, 40, 40
			}
			return nil
		}
		_, r, err := n.backUp(t.Context(), "a")
		require.NoError(t, err)
		require.Equal(t, []int64{100, 100, 140}, []int64{r.Done, r.Total, r.Sent})
		require.Equal(t, r.Shards, r.Finished)
	})
}

func TestSplitDuringABackup(t *testing.T) {
	split := []catalog.Command{
		&catalog.SplitShard{TableID: 1}, &catalog.CutShard{TableID: 1},
		&catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1, 2, 3}}, &catalog.ChildReady{TableID: 1},
	}
	for name, arrange := range map[string]func(*nodes){
		"after the parent was copied": func(n *nodes) {
			n.copying = func(string, *arion.BackupRequest, *arion.BackupResponse) error {
				n.copying = nil
				n.must(split...)
				return nil
			}
		},
		"before there is a child": func(n *nodes) {
			n.must(split[:2]...)
			time.AfterFunc(10*time.Second, func() { n.must(split[2:]...) })
		},
	} {
		withNodes(t, func(t *testing.T, n *nodes) {
			arrange(n)
			m, _, err := n.backUp(t.Context(), "a")
			require.NoError(t, err, name)
			require.Len(t, m.Tables[0].Shards, 2, name)
			for i, s := range m.Tables[0].Shards {
				require.Equal(t, n.State().Shard(1, int32(i)).Slots, s.Slots, name)
			}
		})
	}
}

func TestDroppedTableSpoilsNoOthers(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.copying = func(_ string, _ *arion.BackupRequest, _ *arion.BackupResponse) error {
			n.must(&catalog.DropTable{Name: "a", SuccessIfNotExist: true})
			return nil
		}
		m, r, err := n.backUp(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{"a"}, r.missing)
		require.Len(t, m.Tables, 1)
		require.NotNil(t, m.Table("b"))
	})
}

// runSlowly begins a backup of a plan whose copies take a minute, and returns in the middle of it.
func (n *nodes) runSlowly(p plan.Plan) plan.Plan {
	began := time.Now()
	n.copying = func(_ string, _ *arion.BackupRequest, r *arion.BackupResponse) error {
		if time.Since(began) < time.Minute {
			r.Manifest = nil
		}
		return nil
	}
	p.Name, p.To = "p", "file:x"
	p = p.Begin(began)
	n.must(&catalog.ChangePlan{Name: p.Name, Now: p.Text()})
	go n.scheduler.Run(n.t.Context())
	time.Sleep(30 * time.Second)
	return p
}

func TestPlanThatChangesDuringItsBackupEnds(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		was := n.runSlowly(plan.Plan{})
		now := was
		now.Keep = 7
		n.must(&catalog.ChangePlan{Name: "p", Was: was.Text(), Now: now.Text()})
		time.Sleep(time.Minute)
		p := n.plan(t, "p")
		require.Equal(t, []any{"", was.Run, 7}, []any{p.Run, p.Last.ID, p.Keep})
	})
}

func TestCancelledPlanStaysAway(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.must(&catalog.ChangePlan{Name: "p", Was: n.runSlowly(plan.Plan{}).Text()})
		time.Sleep(time.Minute)
		require.Empty(t, n.State().Plans())
		require.Empty(t, n.ids())
	})
}

func TestBackupThatIsBeingRestoredIsNotRetired(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		first := n.runSlowly(plan.Plan{Every: 100, First: time.Now().Unix(), Keep: 1}).Run
		from := setting.Source{URL: "file:x", Backup: first, Table: "a"}
		n.must(&catalog.CreateTable{Name: "c", Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 1, Placement: [][]int64{{1}},
			Envs: map[string]string{setting.RestoredFrom: from.String()}})
		time.Sleep(200 * time.Second)
		require.Equal(t, []string{first, n.plan(t, "p").Last.ID}, n.ids())
		n.must(&catalog.TableReady{TableID: 3})
		time.Sleep(100 * time.Second)
		require.Equal(t, []string{n.plan(t, "p").Last.ID}, n.ids())
	})
}

// lossy loses the answer to one call, after the node has carried it out.
type lossy struct {
	*nodes
	left atomic.Int64 // calls until then
}

func (l *lossy) Call(ctx context.Context, addr, name string, arg, result frame.Message) error {
	if err := l.nodes.Call(ctx, addr, name, arg, result); l.left.Add(-1) != 0 {
		return err
	}
	return io.ErrUnexpectedEOF
}

func TestNoSingleLostAnswerFailsABackup(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		network := &lossy{nodes: n}
		n.scheduler.o.Caller = network
		for call := int64(1); network.left.Load() <= 0; call++ {
			network.left.Store(call)
			m, r, err := n.backUp(t.Context())
			require.NoError(t, err, "call %d", call)
			require.Len(t, m.Tables, 2)
			require.Equal(t, []int64{200, 200, 200}, []int64{r.Done, r.Total, r.Sent}, "call %d", call)
		}
	})
}

func TestUsersAreOnlyInABackupOfAllTables(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.must(&catalog.ChangeAccess{Change: acl.Change{Do: acl.DoGrant, User: "ann", Role: "reader", Tables: "*"}})
		for _, tables := range [][]string{nil, {"a", "b"}} {
			m, _, err := n.backUp(t.Context(), tables...)
			require.NoError(t, err)
			require.Equal(t, tables == nil, strings.Contains(m.Rules, "ann"))
		}
	})
}

func TestPlaceBelongsToOneClusterWhateverItsName(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		for _, id := range []int64{7, 8, 7} {
			n.state, _ = catalog.New().Apply(1, &catalog.BeginEra{Number: 1, ClusterID: id})
			_, err := n.scheduler.Check(t.Context(), "file:x")
			require.Equal(t, id == 7, err == nil)
		}
	})
}

func TestReplicaOnItsWayOutIsNotCopied(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 2})
		chosen, _, err := n.scheduler.choose(t.Context(), 1, 0, "n2", nil)
		require.NoError(t, err)
		require.Equal(t, "n3", chosen)
	})
}

// Another replica has other files, so changing to it uploads the whole shard. That is worth it after
// four unanswered calls in a row, but not for a network that drops some now and then.
func TestCopyMovesOnlyAfterFourLostCallsInARow(t *testing.T) {
	for answers, want := range map[string]string{"xxx": "n2", "xxx.xxx.xxx": "n2", ".xxxx": "n3"} {
		withNodes(t, func(t *testing.T, n *nodes) {
			script := strings.NewReader(answers) // x is lost, and a dot is not finished yet
			n.copying = func(_ string, _ *arion.BackupRequest, r *arion.BackupResponse) error {
				switch next, _ := script.ReadByte(); next {
				case 'x':
					return io.ErrUnexpectedEOF
				case '.':
					r.Manifest = nil
				}
				return nil
			}
			r := new(run)
			s, err := n.scheduler.shard(t.Context(), plan.Plan{Run: "id"}, r, &backup.Table{ID: 1}, 0, "n2")
			require.NoError(t, err)
			require.Equal(t, want, s.Node, answers)
			require.Equal(t, want != "n2", r.Moved == 1, "the operator is told why it takes longer")
		})
	}
}

// Shards that were cut finer during the backup may not fit the partitions that it began with.
func TestManifestHasThePartitionCountOfItsEnd(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.copying = func(string, *arion.BackupRequest, *arion.BackupResponse) error {
			n.must(&catalog.DoublePartitions{Name: "a", Count: 8})
			return nil
		}
		m, _, err := n.backUp(t.Context(), "a")
		require.NoError(t, err)
		require.EqualValues(t, 8, m.Tables[0].Partitions)
	})
}

// A split that hangs must fail the backup, not keep its plan busy for ever.
func TestBackupGivesUpOnAChildThatNeverComes(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.must(&catalog.SplitShard{TableID: 1}, &catalog.CutShard{TableID: 1})
		_, _, err := n.backUp(t.Context(), "a")
		require.ErrorContains(t, err, "no shard covers slot 32768")
		require.Empty(t, n.ids())
	})
}

// An operator may drop the very table that cannot be copied.
func TestTableThatIsDroppedInTheMiddleOfItsCopyIsOnlyMissing(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.copying = func(_ string, q *arion.BackupRequest, r *arion.BackupResponse) error {
			if q.TableID == 1 {
				n.must(&catalog.DropTable{Name: "a", SuccessIfNotExist: true})
				r.Err = base.ErrorCodeOf(code.ObjectNotFound)
			}
			return nil
		}
		m, r, err := n.backUp(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{"a"}, r.missing)
		require.NotNil(t, m.Table("b"))
	})
}

// boastful are nodes that confirm everything, and do nothing.
type boastful struct{}

func (boastful) Call(_ context.Context, _, _ string, _, result frame.Message) error {
	result.(*arion.BackupResponse).Err = base.ErrorCodeOf(code.OK)
	return nil
}

// A node may see a mirror of the store, from which its own writes never come back.
func TestProbeMustBeSeenToDisappear(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.scheduler.o.Caller = boastful{}
		_, err := n.scheduler.Check(t.Context(), "file:x")
		require.ErrorContains(t, err, "is still visible")
	})
}
