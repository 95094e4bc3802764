package shard

import (
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
)

// stageCounter has replicas stage load 5, which sets the record "n" to 100.
func stageCounter(t *testing.T, nodes ...*node) command.Load {
	l := command.Load{Plan: nodes[0].shard(0).LoadState().PlanLoad(5), Records: 1}
	var records, changes engine.Batch
	var row feed.Writer
	row.Reset(1)
	row.Put(recordKey("n"), []byte("100"), 0, false)
	records.PutHeader(recordKey("n"), record.Header{Index: l.Plan.Version, WriteTimeMS: 1}, []byte("100"))
	changes.Put(apply.ChangesKey(l.Plan.Version), row.Bytes())
	if l.Plan.Follow {
		l.ChangesBytes = uint64(len(row.Bytes()))
	}
	for _, n := range nodes {
		require.NoError(t, n.shard(0).Staging().Stage(func(dir string) (command.Load, error) {
			e, err := n.shard(0).Acquire()
			require.NoError(t, err)
			defer e.Release()
			return l, errors.Join(engine.WriteTable(e, filepath.Join(dir, StagedRecords), &records), engine.WriteTable(e, filepath.Join(dir, StagedChanges), &changes))
		}))
	}
	return l
}

func (c *cluster) ingest(l command.Load, staged ...int64) {
	eventually(c.t, "entry of the load", func() bool {
		_, p := c.leader(0)
		return wait.Callback(c.t.Context(), func(done func(error)) { p.Ingest(l, staged, done) }) == nil
	})
}

func (n *node) awaitCounter(want string) {
	eventually(n.c.t, "counter of "+want, func() bool {
		got, _ := peek(n.shard(0), "n")
		return got == want
	})
}

// requireCounterTime reads the record in all ways.
func requireCounterTime(t *testing.T, p *Shard, want uint64) {
	h, err := p.Acquire()
	require.NoError(t, err)
	defer h.Release()
	one, _, err := h.Get(recordKey("n"), []byte("x"))
	require.NoError(t, err)
	it, err := h.NewIter(engine.IterOptions{ValuePrefix: record.HeaderLen})
	require.NoError(t, err)
	defer it.Close()
	var many, walked engine.Page
	require.NoError(t, errors.Join(h.MultiGet([][]byte{recordKey("absent"), recordKey("n")}, &many), it.Next(1, 1, &walked)))
	for way, stored := range [][]byte{one[1:], many.Value(1), walked.Value(0)} {
		got, _, err := record.Decode(stored)
		require.NoError(t, err)
		require.Equal(t, want, got.WriteTimeMS, way)
	}
}

func TestLoadIsFedAndSurvivesACrash(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var crash atomic.Bool
		c := newCluster(t, crashing{&crash}, 1)
		n := c.nodes[0]
		p := n.open(0)
		p.KeepChanges(true)
		c.put(0, "n", "1")
		l := stageCounter(t, n)
		c.put(0, "n", "2")
		before, err := p.ChangesAfter(feed.Position{}, 0)
		require.NoError(t, err)
		c.ingest(l, 1)
		require.NoError(t, p.Staging().Prune(p.LoadState()))
		require.NoError(t, wait.Callback(t.Context(), p.PushClock))
		p.ForgetChanges(time.Hour, 1) // the load's changes have room of their own
		require.NoError(t, wait.Callback(t.Context(), p.PushClock))
		fed, err := p.ChangesAfter(before.At, 1)
		require.NoError(t, err)
		require.Equal(t, l.Plan.Version, fed.At.Version)
		require.GreaterOrEqual(t, fed.UntilMS, before.UntilMS)
		requireCounterTime(t, p, fed.UntilMS)

		crash.Store(true)
		n.kill()
		n.start()
		requireCounterTime(t, n.open(0), fed.UntilMS)
		n.awaitCounter("100")
		c.put(0, "n", "3")
		c.ingest(l, 1)
		n.awaitCounter("3")
	})
}

// While compactions are held back, the first entry of each minute or so deletes a range of old outcomes.
func TestLoadDeletesTheOutcomesThatAreDue(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		n := c.nodes[0]
		p := n.open(0)
		p.KeepChanges(true)
		p.KeepDetails(setting.Changes{Keep: time.Hour, Expiries: true})
		c.put(0, "n", "1")
		h, err := p.Acquire()
		require.NoError(t, err)
		defer h.Release()
		var b engine.Batch
		outcome := apply.OutcomeRow.Key([]byte{0, 0, 0, 1})
		b.PutHeader(outcome, record.Header{}, nil)
		require.NoError(t, h.Apply(&b))
		l := stageCounter(t, n)

		time.Sleep(2 * time.Minute)
		require.NoError(t, wait.Callback(t.Context(), func(done func(error)) { p.Ingest(l, []int64{1}, done) }))
		n.awaitCounter("100")
		_, found, err := h.Get(outcome, nil)
		require.NoError(t, err)
		require.False(t, found)
	})
}

func TestLoadHasIndexesBuiltAgain(t *testing.T) {
	declared, err := setting.ParseRecordIndexes(`[{"name":"value","paths":["$value"]}]`)
	require.NoError(t, err)
	x := declared[0].Fields
	onEngines(t, func(t *testing.T, o engine.Opener) {
		c := newCluster(t, o, 1)
		n := c.nodes[0]
		p := n.open(0)
		p.KeepChanges(true)
		p.KeepDetails(setting.Changes{Keep: time.Hour, Expiries: true}) // whose row is ingested too
		step := func(kind kv.IndexStep) {
			require.NoError(t, c.atLeader(0, func(p *Shard) error {
				_, err := do(p, &kv.Index{Slots: key.AllSlots, Do: kind, Fields: x})
				return err
			}))
		}
		hasEntry := func(value string) bool {
			h, err := p.Acquire()
			require.NoError(t, err)
			defer h.Release()
			entry, _ := x.AppendPosition(apply.AppendFieldEntry(nil, x.ID(), nil), recordKey("n"), []byte(value))
			_, found, err := h.Get(entry, nil)
			require.NoError(t, err)
			return found
		}
		c.put(0, "n", "1")
		step(kv.IndexAdd)
		step(kv.IndexBuild)
		require.True(t, hasEntry("1"))

		c.ingest(stageCounter(t, n), 1)
		require.False(t, p.Indexes().All[0].Ready)
		step(kv.IndexBuild)
		require.True(t, p.Indexes().All[0].Ready)
		require.True(t, hasEntry("100"))
		require.False(t, hasEntry("1"))
	})
}

func TestReplicaThatMissedALoadGetsASnapshot(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, "n", "1")
		away := c.nodes[2]
		away.stop()
		c.ingest(stageCounter(t, c.nodes[:2]...), 1, 2)
		for _, n := range c.nodes[:2] {
			eventually(t, "truncated log", n.shard(0).truncated)
		}
		time.Sleep(time.Second) // the entry of the load may still be queued for the server that is away
		away.start()
		away.open(0)
		away.awaitCounter("100")
		eventually(t, "equal checksums", func() bool {
			want, _ := c.nodes[0].shard(0).Checksum(t.Context())
			got, err := away.shard(0).Checksum(t.Context())
			return err == nil && got == want
		})
	})
}

func TestReplicaWithoutTheFilesStops(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.tune = func(o *Options) { o.keepLog = true }
		c.openAll(0)
		c.put(0, "n", "1")
		leader, p := c.leader(0)
		others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == leader })
		l := stageCounter(t, leader, others[0])
		require.ErrorIs(t, wait.Callback(t.Context(), func(done func(error)) { p.Ingest(l, []int64{1, 9}, done) }), kv.ErrOutdated)
		c.ingest(l, int64(leader.number+1), int64(others[0].number+1))
		eventually(t, "stop", func() bool { return errors.Is(others[1].shard(0).Failure(), ErrNotStaged) })
		others[0].awaitCounter("100")
		c.put(0, "n", "the others serve on")
	})
}
