package shard

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine/mem"
)

func doInOrder(p *Shard, writes ...kv.Write) []error {
	var wg sync.WaitGroup
	errs, sequence := make([]error, len(writes)), make([]Submission, len(writes))
	for i, w := range writes {
		wg.Add(1)
		sequence[i] = Submission{Write: w, Done: func(_ kv.Outcome, err error) {
			errs[i] = err
			wg.Done()
		}}
	}
	p.SubmitInOrder(sequence, overload.Ticket{})
	wg.Wait()
	return errs
}

func withLeader(t *testing.T, test func(*testing.T, *cluster, *Shard)) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.openAll(0)
		c.put(0, "k", "0")
		_, p := c.leader(0)
		test(t, c, p)
	})
}

func TestASequenceIsAppliedInOrder(t *testing.T) {
	withLeader(t, func(t *testing.T, _ *cluster, p *Shard) {
		require.Equal(t, make([]error, 4), doInOrder(p, incrOf("k"), putOf("k", "10"), putOf("other", "v"), incrOf("k")))
		value, err := get(p, "k")
		require.NoError(t, err)
		require.Equal(t, "11", value)
	})
}

func TestThePostponedEndOfASequenceIsRefused(t *testing.T) {
	withLeader(t, func(t *testing.T, c *cluster, p *Shard) {
		c.put(0, "large", strings.Repeat("v", 1<<20))
		var read kv.Write = &kv.Txn{HashKey: []byte("large"), Then: []kv.Mutation{{Kind: kv.KindGet}}}
		errs := doInOrder(p, slices.Repeat([]kv.Write{read}, 30)...)
		applied := slices.Index(errs, ErrOutOfTurn)
		require.Positive(t, applied)
		require.Equal(t, slices.Concat(make([]error, applied), slices.Repeat([]error{ErrOutOfTurn}, 30-applied)), errs)
	})
}

func TestWithAFeedASequenceEndsBeforeARepeatedKey(t *testing.T) {
	withLeader(t, func(t *testing.T, _ *cluster, p *Shard) {
		p.KeepChanges(true)
		errs := doInOrder(p, putOf("a", "1"), putOf("b", "1"), putOf("a", "2"), putOf("c", "1"))
		require.Equal(t, []error{nil, nil, ErrOutOfTurn, ErrOutOfTurn}, errs)
	})
}

func TestASplitDoesNotTearASequence(t *testing.T) {
	withLeader(t, func(t *testing.T, _ *cluster, p *Shard) {
		var writes []kv.Write
		for i := range 20 {
			writes = append(writes, putOf(strconv.Itoa(i), "v"))
		}
		refused, split := slices.Repeat([]error{ErrOutOfTurn}, len(writes)), make(chan error, 1)
		p.Split(command.Split{At: key.SlotCount / 2, Attempt: 1}, func(err error) { split <- err })
		require.Equal(t, refused, doInOrder(p, writes...))
		require.NoError(t, <-split)
		require.Equal(t, refused, doInOrder(p, writes...))

		kept := slices.DeleteFunc(writes, func(w kv.Write) bool {
			slot, _ := w.Place().Slot()
			return !p.Slots().Has(slot)
		})
		require.NotEmpty(t, kept)
		require.Equal(t, make([]error, len(kept)), doInOrder(p, kept...))
	})
}

func TestQueueKeepsASequenceTogether(t *testing.T) {
	q, owned := newQueue(6, time.Second), func() bool { return true }
	q.open()
	head, next := write{kind: command.KindWrites, size: 10}, write{kind: command.KindWrites, size: 10, follows: true}
	sequence := []write{head, next, next, next}
	require.NoError(t, q.putAll(sequence, owned))
	require.Equal(t, errBusy, q.putAll(sequence, owned))
	require.NoError(t, q.put(head))
	require.Equal(t, sequence, takeInTime(t, q, 2, 15))
	require.Equal(t, 1, q.size())
}
