package duplicate

import (
	"context"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// pegasusCluster checks that each request is one that Pegasus takes. After the first it has most partitions.
type pegasusCluster struct {
	*world
	t                *testing.T
	partitions, most int
}

func (p *pegasusCluster) Partitions(context.Context) (int, error) {
	defer p.lock()()
	return p.partitions, nil
}

// DuplicateToPegasus loses the records that are not of the partition of the first.
func (p *pegasusCluster) DuplicateToPegasus(_ context.Context, id int8, changes []feed.Change) error {
	defer p.lock()()
	partition := func(c feed.Change) uint64 {
		hash, _ := key.HashOf(c.Key[key.SlotLen:])
		return hash % uint64(p.partitions)
	}
	size := 0
	for _, c := range changes {
		if size += len(c.Value); partition(c) == partition(changes[0]) {
			p.there[string(c.Key)] = string(c.Value)
		}
	}
	assert.True(p.t, len(changes) == 1 || size <= pegasusBytes, "%d changes of %d bytes", len(changes), size)
	assert.EqualValues(p.t, 3, id)
	p.partitions = p.most
	return nil
}

func requireAllReachesPegasus(t *testing.T, partitions, most int, write func(*world)) {
	inWorld(t, setting.Duplication{PegasusID: 3}, func(t *testing.T, w *world) {
		p := &pegasusCluster{w, t, partitions, most}
		w.connectWith(func() (remote, error) { return p, nil })
		w.run(time.Second)
		write(w)
		require.Empty(t, w.run(time.Minute).Error)
		require.True(t, maps.Equal(w.records, w.there))
	})
}

func TestSplitOfPegasusDuringAPageLosesNothing(t *testing.T) {
	requireAllReachesPegasus(t, 2, 4, func(w *world) { w.fill("v") })
}

func TestRequestsToPegasusAreSmallAndInOrder(t *testing.T) {
	requireAllReachesPegasus(t, 1, 1, func(w *world) {
		for i, size := range []int{200 << 10, 200 << 10, 200 << 10, 1, 600 << 10, 2, 3} {
			w.put(i%2, strings.Repeat("v", size))
		}
	})
}

// slowPegasus has a thousand partitions, and takes a second for each request.
type slowPegasus struct {
	remote
	begun atomic.Int32
}

func (*slowPegasus) Partitions(context.Context) (int, error) { return 1024, nil }

func (p *slowPegasus) DuplicateToPegasus(context.Context, int8, []feed.Change) error {
	p.begun.Add(1)
	time.Sleep(time.Second)
	return nil
}

func TestPartitionsOfPegasusAreWrittenSomeAtATime(t *testing.T) {
	inWorld(t, toPegasus, func(t *testing.T, w *world) {
		p := new(slowPegasus)
		w.connectWith(func() (remote, error) { return p, nil })
		w.run(0)
		for n := range 200 {
			w.put(n, "value")
		}

		w.run(look)
		require.EqualValues(t, pegasusCalls, p.begun.Load())
		w.run(time.Second)
		require.EqualValues(t, 2*pegasusCalls, p.begun.Load())
	})
}

// A copy begins with the wipes that are still in force. Refusing those would make the remedy that
// errWipe advises fail in the same way.
func TestCopyToPegasusPassesOverEarlierWipes(t *testing.T) {
	s := &sending{Target: Target{Source: &world{slots: key.AllSlots}}, runner: &Runner{now: time.Now}}
	page := (&feed.Change{Kind: feed.Wipe, Slots: key.AllSlots}).AppendTo(nil, 1)
	page = (&feed.Change{Kind: feed.Put, Key: stored(0)}).AppendTo(page, 2)

	partitions, err := s.byPartition(page, 1, true)
	require.NoError(t, err)
	require.Len(t, partitions[0], 1)
	require.Equal(t, stored(0), partitions[0][0].Key)
}
