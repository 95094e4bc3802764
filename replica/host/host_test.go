package host

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/table"
)

// requests is a meta server that hands what it is asked to the test, and never answers.
type requests chan *arion.SyncRequest

func (r requests) Call(ctx context.Context, _, _ string, arg, _ frame.Message) error {
	select {
	case r <- new(*arg.(*arion.SyncRequest)):
	case <-ctx.Done():
	}
	return os.ErrDeadlineExceeded
}

// The assignments on the disk may be those of an old copy of the directory.
func TestRestartOpensNothingBeforeTheMetasAnswer(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	require.NoError(t, put(r.Shard, 1))
	nodes := []*arion.NodeEndpoint{{NodeID: 8, RaftAddress: "other:1"}}
	n.tell(func(r *arion.SyncResponse) { r.Nodes, r.Catalog, r.CatalogIndex = nodes, []byte("catalog"), 77 })
	require.NoError(t, n.Close())
	require.Nil(t, n.Route(1))
	require.ErrorIs(t, put(r.Shard, 2), kv.ErrNotLeader)

	o, asked := n.o, make(requests)
	var learned []*arion.NodeEndpoint
	o.Pool, o.Learn = asked, func(_ int64, all []*arion.NodeEndpoint) { learned = all }
	o.Publish = func(all []*arion.ReplicaReport) {
		assert.Empty(t, all, "gossip hears nothing of replicas that are only kept")
	}
	h, err := Open(o)
	require.NoError(t, err)
	defer h.Close()
	require.Equal(t, nodes, learned)
	for range 3 {
		q := <-asked
		require.Equal(t, n.obeyed, *q.Obeyed)
		require.Zero(t, q.KnownVersion, "it needs the whole answer")
		require.EqualValues(t, 77, q.CatalogCopy)
		require.Len(t, q.Replicas, 1)
		require.Equal(t, arion.ReplicaState_KEPT, q.Replicas[0].State)
		h.Poke()
	}
	require.ErrorContains(t, h.Ready(), "no meta server has answered")
	require.Empty(t, h.Failed())
	require.Nil(t, h.Rules())
}

// Without it the node could not tell that a catalog is older than its data.
func TestHostDoesNotStartWithoutKnowingWhatItObeyed(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, obeyedFile), []byte("{"), 0o600))
	_, err := Open(Options{Dir: dir})
	require.ErrorContains(t, err, obeyedFile)
}

func TestSettingsOfTheTableReachTheLog(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	for _, tc := range []struct {
		name, value    string
		feeds, expires bool
	}{
		{"changes.keep", "60", true, false},
		{"default_ttl", "3600", false, true},
		{"duplicate.to", `[{"id":1,"metas":["other:1"],"table":"t","paused":true}]`, true, false},
		{"default_ttl", "0", false, false},
	} {
		n.configure(func(c *arion.TableConfig) { c.Envs = map[string]string{tc.name: tc.value} })
		require.NoError(t, put(r.Shard, 1))
		_, err := r.ChangesAfter(feed.Position{}, 0)
		require.Equal(t, tc.feeds, err == nil, tc)

		db, err := r.Acquire()
		require.NoError(t, err)
		stored, _, err := db.Get(key.AppendStored(nil, []byte{1}, nil), nil)
		db.Release()
		require.NoError(t, err)
		header, _, err := record.Decode(stored)
		require.NoError(t, err)
		require.Equal(t, tc.expires, header.Expire > 0, tc)
	}
}

func TestUnchangedAnswerTakesNothingAway(t *testing.T) {
	h, all := returned(t)
	h.accept(&arion.SyncResponse{
		Position: &arion.CatalogPosition{}, Version: 5, ReleaseLevel: 2, Modules: map[string]string{"f.lua": ""},
		Tables: []*arion.TableConfig{{TableID: 1}}, Replicas: []*arion.ReplicaAssignment{all["present"]},
	})
	require.Len(t, h.poke, 1, "the metas wait to hear that the version has arrived")
	<-h.poke

	h.accept(&arion.SyncResponse{Unchanged: true})
	require.Empty(t, h.poke, "rounds would follow each other without a pause")
	require.EqualValues(t, 2, h.ReleaseLevel())
	require.Len(t, h.Modules(), 1)
	require.Len(t, h.Tables(), 1)
	require.ErrorContains(t, h.Ready(), "1 of 1 replicas")
}

// Callers cache what they derive from a table or from the rules, by the pointer.
func TestOnlyWhatHasChangedIsReplaced(t *testing.T) {
	h, _ := returned(t)
	tell := func(tables ...*arion.TableConfig) map[int32]*table.Table {
		h.accept(&arion.SyncResponse{Position: &arion.CatalogPosition{}, Tables: tables})
		return h.Tables()
	}
	before := tell(&arion.TableConfig{TableID: 1}, &arion.TableConfig{TableID: 2}, &arion.TableConfig{TableID: 3}, &arion.TableConfig{TableID: 4})
	rules, purged := h.Rules(), h.Throttles().Table(4)
	unreadable := map[string]string{"default_ttl": "soon"}
	after := tell(&arion.TableConfig{TableID: 1}, &arion.TableConfig{TableID: 2, Version: 1, Envs: unreadable}, &arion.TableConfig{TableID: 3, Dropped: true})
	require.Same(t, rules, h.Rules())
	require.Same(t, before[1], after[1])
	require.EqualValues(t, 1, after[2].Version)
	require.True(t, after[3].Dropped)
	require.Nil(t, after[4])
	require.NotSame(t, purged, h.Throttles().Table(4))
}

func TestEachSilenceOfTheMetasIsWarnedOfOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, logged := test.NewNullLogger()
		h := &Host{log: logrus.NewEntry(log)}
		unanswered := func(rounds int) {
			for range rounds {
				time.Sleep(syncInterval)
				h.complain(os.ErrDeadlineExceeded)
			}
		}
		unanswered(10) // the node may have started first
		for silences := range 2 {
			h.accept(&arion.SyncResponse{Unchanged: true})
			unanswered(3) // an election of the metas
			require.Len(t, logged.AllEntries(), silences)
			unanswered(10)
			require.Len(t, logged.AllEntries(), silences+1)
		}
	})
}

func TestReadinessFollowsTheLastWordOfTheMetas(t *testing.T) {
	h := &Host{log: obs.Discard(), o: Options{Dir: "/srv/node"}}
	h.complain(fmt.Errorf("sync: %w", &refusal{why: "another catalog"}))
	h.complain(os.ErrDeadlineExceeded)
	require.Regexp(t, "another catalog.*meta rebuild.*/srv/node", h.Ready())
	h.accept(&arion.SyncResponse{Unchanged: true, Hint: "its former life may still run"})
	require.EqualError(t, h.Ready(), "its former life may still run")
	h.accept(&arion.SyncResponse{Unchanged: true})
	require.NoError(t, h.Ready())

	h.o.Disk = storage.NewDisk(t.TempDir(), math.MaxInt64/2, h.log)
	require.NoError(t, h.Ready(), "reads go on")
	require.Regexp(t, "writes are refused.*replica.disk_low_water", h.Failed()[0])
}

// restless is a meta server that never answers, and has the host poked during every round.
type restless struct {
	host   *Host
	opened chan struct{} // closed when host is set
	rounds int
}

func (r *restless) Call(context.Context, string, string, frame.Message, frame.Message) error {
	<-r.opened
	r.rounds++
	r.host.Poke()
	return os.ErrDeadlineExceeded
}

func TestEndlessPokesDoNotFloodTheMetas(t *testing.T) {
	n := startNode(t)
	require.NoError(t, n.Close())
	synctest.Test(t, func(t *testing.T) {
		o, meta := n.o, &restless{opened: make(chan struct{})}
		o.Pool, o.Jobs, o.Clock = meta, nil, clock.New(clock.Options{})
		h, err := Open(o)
		require.NoError(t, err)
		meta.host = h
		close(meta.opened)
		time.Sleep(2 * time.Second)
		closing := time.Now()
		require.NoError(t, h.Close())
		require.Zero(t, time.Since(closing), "no pause is waited out, and no further round begins")
		require.InDelta(t, roundBurst+int(2*time.Second/roundGap), meta.rounds, 1)
	})
}
