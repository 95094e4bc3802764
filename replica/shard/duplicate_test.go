package shard

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/record"
)

func changesOf(t *testing.T, page []byte) (all []feed.Change) {
	_, err := feed.Filter(page, func(c *feed.Change) bool {
		all = append(all, *c)
		return false
	})
	require.NoError(t, err)
	return all
}

// The receiver takes a key that lies in the range of a part, and not in its page, for absent.
func TestPartsTileTheSlotsOfTheShard(t *testing.T) {
	s := newSolo(t)
	var want []string
	for i := range 30 {
		name := fmt.Sprint("k", i)
		if s.write(putOf(name, name)); owner(name) == 0 {
			want = append(want, name)
		}
	}
	s.update(s.entry(command.KindSplit, firstSplit.AppendTo(nil)))
	lower, upper := key.Slots{To: half}.Bounds()
	for _, size := range []int{1, 100, 1 << 20} {
		var got []string
		last := Part{To: lower}
		for !last.Last {
			part, err := s.CopyPart(last.To, size)
			require.NoError(t, err)
			require.Equal(t, last.To, part.From)
			require.Less(t, len(part.Page), size+50, "more than one record too much")
			for _, c := range changesOf(t, part.Page) {
				require.True(t, bytes.Compare(part.From, c.Key) <= 0 && bytes.Compare(c.Key, part.To) < 0)
				got = append(got, string(c.Value))
			}
			last = part
		}
		require.Equal(t, upper, last.To)
		require.ElementsMatch(t, want, got)
	}
}

func TestFirstPartTellsWhatWasWiped(t *testing.T) {
	s := newSolo(t)
	s.write(putOf("wiped", "1"), &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}}, putOf("later", "2"))
	first, err := s.CopyPart(nil, 1<<20)
	require.NoError(t, err)
	got := changesOf(t, first.Page)
	require.Len(t, got, 2)
	require.Equal(t, feed.Wipe, got[0].Kind)
	require.Equal(t, recordKey("later"), got[1].Key)
	next, err := s.CopyPart(recordKey("later"), 1<<20)
	require.NoError(t, err)
	require.Equal(t, got[1:], changesOf(t, next.Page))
}

// What expired before the duplication began may be gone on some replicas, so none sends it.
func TestCopyHasWhatEndedSinceTheDuplicationBegan(t *testing.T) {
	s := newSolo(t)
	s.follows(1, 2)
	s.write(s.expiring("before", 1), s.expiring("since", 15), putOf("deleted", "v"))
	s.stampMS += 10_000
	s.NoteSent(7, []byte("begun"), func(error) {})
	s.commitQueued()
	s.stampMS += 10_000
	s.write(&kv.Remove{Key: recordKey("deleted")})
	part, err := s.CopyPart(nil, 1<<20)
	require.NoError(t, err)
	var keys [][]byte
	for _, c := range changesOf(t, part.Page) {
		require.True(t, record.Header{Expire: c.Expire}.ExpiredAt(record.SecondsAt(s.ClockMS())))
		keys = append(keys, c.Key)
	}
	require.ElementsMatch(t, [][]byte{recordKey("since"), recordKey("deleted")}, keys)
}

func TestPartReadDuringASplitIsRefused(t *testing.T) {
	s := newSolo(t)
	s.faults.Add(faulty.Fault{Op: faulty.NewIter, Times: 1, Hook: func() { s.update(s.entry(command.KindSplit, firstSplit.AppendTo(nil))) }})
	_, err := s.CopyPart(nil, 1<<20)
	require.ErrorIs(t, err, kv.ErrBusy)
}

func TestCursorsOfDuplicationsTravelWithASnapshot(t *testing.T) {
	s, next := newSolo(t), newSolo(t)
	s.follows(1, 2)
	for i, cursor := range []string{"old", "forgotten", "new", ""} {
		s.NoteSent(uint64(1+i%2), []byte(cursor), func(err error) { require.NoError(t, err) })
	}
	s.commitQueued()
	require.NoError(t, next.takeSnapshotOf(s))
	for id, want := range map[uint64]string{1: "new", 2: "", 3: ""} {
		got, err := next.Sent(id)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
}

func TestUnlockedOnlyWhenCertain(t *testing.T) {
	s := newSolo(t)
	s.write(putOf("k", "v"))
	for _, op := range []faulty.Op{faulty.NewIter, faulty.Next} {
		s.faults.Add(faulty.Fault{Op: op, Times: 1, Err: errInjected})
		require.False(t, s.Unlocked(), op)
		require.True(t, s.Unlocked())
	}
	var b engine.Batch
	upperHalf, _ := apply.LockRow.Bounds(key.Slots{From: half, To: key.SlotCount})
	b.PutHeader(append(upperHalf, make([]byte, kv.DigestLen)...), record.Header{}, nil)
	require.NoError(t, s.live().Apply(&b))
	require.False(t, s.Unlocked())
	s.update(s.entry(command.KindSplit, firstSplit.AppendTo(nil)))
	require.True(t, s.Unlocked(), "the lock is the child's now")
	s.kill()
	require.False(t, s.Unlocked())
}
