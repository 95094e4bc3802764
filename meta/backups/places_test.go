package backups

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/skip"
)

func (n *nodes) schedule(p plan.Plan) {
	p.To, p.First = "file:x", time.Now().Unix()
	n.must(&catalog.ChangePlan{Name: p.Name, Now: p.Begin(time.Now()).Text()})
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.scheduler.Run(ctx) })
	n.t.Cleanup(func() { cancel(); running.Wait() })
	time.Sleep(10 * time.Second)
}

func TestPlanBacksUpANameThatChangedHands(t *testing.T) {
	skip.IfShort(t)
	withNodes(t, func(t *testing.T, n *nodes) {
		n.schedule(plan.Plan{Name: "nightly", Tables: []string{"a"}, Every: 1200, Keep: 1})
		first, due, before := n.ids(), n.plan(t, "nightly").Next, time.Now().UnixMilli()
		former, present := n.State().TableNamed("a").Number, n.State().TableNamed("b").Number
		n.must(&catalog.RenameTable{OldName: "a", NewName: "broken"}, &catalog.RenameTable{OldName: "b", NewName: "a"})
		time.Sleep(10 * time.Minute)

		ids := n.ids()
		require.Len(t, ids, 2, "one extra backup, which does not push out the last of the former table")
		require.Equal(t, first[0], ids[0])
		m, err := backup.Read(t.Context(), n.at, ids[1])
		require.NoError(t, err)
		require.Equal(t, present, m.Table("a").Number)
		require.Equal(t, due, n.plan(t, "nightly").Next)

		stored, err := backup.ReadCatalog(t.Context(), n.at, n.State().Settings.ClusterID)
		require.NoError(t, err)
		require.Equal(t, former, stored.Holder("a", before-1).Number)
		require.Equal(t, present, stored.Holder("a", math.MaxInt64).Number)
		require.Equal(t, "nightly", stored.Plans[0].Name)

		time.Sleep(15 * time.Minute)
		require.Equal(t, []string{first[0], n.plan(t, "nightly").Last.ID}, n.ids(), "the former table still exists")
		dropped := n.State().TableNamed("broken").ID
		n.must(&catalog.DropTable{Name: "broken", ReserveSec: 60})
		time.Sleep(20 * time.Minute)
		require.Contains(t, n.ids(), first[0], "the former table can still be recalled")
		n.must(&catalog.PurgeTables{Passed: []catalog.Passed{{TableID: dropped, Sec: 60}}})
		time.Sleep(20 * time.Minute)
		require.Len(t, n.ids(), 1)
		require.NotContains(t, ids, n.ids()[0])
	})
}

func TestPlanBacksUpATableThatBeginsToArchive(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.schedule(plan.Plan{Name: "nightly", Every: 86400})
		for _, step := range []struct {
			why, table, key, value string
			backups                int
		}{
			{"no changes are kept yet", "a", setting.ArchiveChanges, "file:x", 1},
			{"the archive begins", "a", setting.KeepChanges, "600", 2},
			{"the archive goes on", "a", setting.KeepChanges, "900", 2},
			{"there is no archive", "b", setting.KeepChanges, "600", 2},
			{"the archive is elsewhere", "b", setting.ArchiveChanges, "file:y", 2},
			{"the archive has moved here", "b", setting.ArchiveChanges, "file:x", 3},
		} {
			n.must(&catalog.UpdateEnvs{Name: step.table, Op: catalog.EnvSet, Keys: []string{step.key}, Values: []string{step.value}})
			time.Sleep(5 * time.Minute)
			require.Len(t, n.ids(), step.backups, step.why)
		}
	})
}

func TestArchiveWithoutABackupIsReported(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.must(&catalog.UpdateEnvs{Name: "a", Op: catalog.EnvSet, Keys: []string{setting.KeepChanges, setting.ArchiveChanges}, Values: []string{"600", "file:x"}})
		why := func() (all []string) {
			for _, u := range n.scheduler.Unprotected(t.Context()) {
				all = append(all, u.Table+": "+u.Why)
			}
			return all
		}
		require.Contains(t, why()[0], "or backup.dir is not mounted")
		_, _, err := n.backUp(t.Context(), "b")
		require.NoError(t, err)
		require.Equal(t, []string{"a: no backup at this location contains the table"}, why())

		_, _, err = n.backUp(t.Context(), "a")
		require.NoError(t, err)
		series := backup.Series{Table: n.State().TableNamed("a").Number}
		require.NoError(t, series.SetHead(t.Context(), n.at, backup.Head{Slots: key.AllSlots, Begin: 5, Page: 5, UntilMS: 9}))
		require.Contains(t, why()[0], "not archived", "the backup is older than the archive")
		require.NoError(t, series.SetHead(t.Context(), n.at, backup.Head{Slots: key.AllSlots, UntilMS: 9}))
		require.Empty(t, why())

		n.scheduler.o.Cluster = "another"
		require.Contains(t, why()[0], "belongs to another cluster")
	})
}

// cutNodes answers the steps of cuts, and notes them. The step named by fail fails once.
type cutNodes struct {
	*nodes
	mu    sync.Mutex
	steps []string
	cuts  []int64
	fail  string
}

func (c *cutNodes) Call(ctx context.Context, addr, name string, arg, result frame.Message) (err error) {
	q, r := arg.(*arion.BackupRequest), result.(*arion.BackupResponse)
	if q.Step == nil {
		return c.nodes.Call(ctx, addr, name, arg, result)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.steps, c.cuts = append(c.steps, *q.Step), append(c.cuts, *q.Cut)
	if *q.Step == c.fail {
		c.fail, r.Err, r.Hint = "nothing", base.ErrorCodeOf(code.Unknown), "injected"
		return nil
	}
	if *q.Step == "" {
		return c.nodes.Call(ctx, addr, name, arg, result)
	}
	if *q.Step == backup.StepPin && q.Index != leaderIndex {
		return errors.New("the checkpoint may lack a roll that came after the hold")
	}
	r.Err, r.Index = base.ErrorCodeOf(code.OK), leaderIndex-1
	r.Manifest, err = json.Marshal(backup.Held{Slots: key.AllSlots, Cut: backup.Cut{Committed: []uint64{uint64(*q.Cut)}}})
	return err
}

func TestCutBeginsAnewAfterAnyFailure(t *testing.T) {
	whole := []string{backup.StepFlush, backup.StepHold, backup.StepPin, backup.StepRelease, ""}
	for fail, failed := range map[string][]string{
		backup.StepHold: {backup.StepFlush, backup.StepHold, backup.StepRelease},
		backup.StepPin:  whole[:4], backup.StepRelease: whole[:4], "": whole,
	} {
		withNodes(t, func(t *testing.T, n *nodes) {
			n.must(&catalog.CreateTable{Name: "bank", Number: catalog.DrawNumber(), PartitionCount: 4096, ReplicaCount: 3, Placement: [][]int64{{1, 2, 3}},
				Envs: map[string]string{setting.ModelName: "bins"}}, &catalog.TableReady{TableID: 3})
			c := &cutNodes{nodes: n, fail: fail}
			n.scheduler.o.Caller = c
			m, r, err := n.backUp(t.Context(), "bank")
			require.NoError(t, err)
			require.Equal(t, slices.Concat(failed, whole), c.steps)
			last := c.cuts[len(c.cuts)-1]
			require.NotEqual(t, c.cuts[0], last)
			require.Equal(t, []uint64{uint64(last)}, m.Tables[0].Cut.Committed)
			require.Equal(t, []int{1, 1}, []int{r.Shards, r.Finished})
		})
	}
}

func TestATableThatIsCopiedAgainForItsTransactionsCountsOnce(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.scheduler.o.Caller = &cutNodes{nodes: n, fail: "nothing"}
		n.copying = func(addr string, _ *arion.BackupRequest, r *arion.BackupResponse) (err error) {
			r.Manifest, err = json.Marshal(backup.Shard{Node: addr, Slots: key.AllSlots, Transacts: true})
			return err
		}
		_, r, err := n.backUp(t.Context())
		require.NoError(t, err)
		require.Equal(t, plan.Progress{Shards: 2, Finished: 2, Done: 200, Total: 200, Sent: 400}, r.Progress)
	})
}
