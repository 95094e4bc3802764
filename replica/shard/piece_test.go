package shard

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
)

const testPieces = 8

// inPieces returns a leader with records in each of testPieces.
func inPieces(t *testing.T) *solo {
	s := reporting(t)
	s.members.known.Store(&membership{})
	s.o.CompareRate = unlimited{}
	s.figures.stats.SizeBytes = testPieces * pieceBytes
	for i := range 100 {
		s.write(putOf(strconv.Itoa(i), "v"))
	}
	return s
}

// mark applies a write, and the marker of the piece that begins at a slot.
func (s *solo) mark(from uint32) {
	s.update(s.entryOf(incrOf("n")), s.entry(command.KindCompare, s.markerFrom(from)))
	require.NoError(s.t, s.halted)
}

func (s *solo) markAll() {
	for i := range uint32(testPieces) {
		s.mark(i * key.SlotCount / testPieces)
		time.Sleep(time.Second)
	}
}

func (s *solo) digested() *comparison {
	s.machine.engines.wg.Wait()
	return s.machine.compared.Load()
}

// finishComparison does what the leader's upkeep would, and returns the number of markers.
func (s *solo) finishComparison() (markers int) {
	for ; s.digested().sum == ""; markers++ {
		require.True(s.t, s.CompareDue(time.Now()))
		s.mark(s.digested().resumesAt())
	}
	require.False(s.t, s.CompareDue(time.Now().Add(compareAgain)))
	return markers
}

func TestPiecesShowADifferenceInAnyOfThem(t *testing.T) {
	sumWithout := func(name string) (sum string) {
		synctest.Test(t, func(t *testing.T) {
			s := inPieces(t)
			var b engine.Batch
			b.Delete(recordKey(name))
			require.NoError(t, s.live().Apply(&b))
			time.Sleep(compareSoon)
			require.Equal(t, testPieces, s.finishComparison())
			sum = s.digested().sum
		})
		return sum
	}
	sound := sumWithout("absent")
	require.Equal(t, sound, sumWithout("absent too"))
	for i := range 16 {
		require.NotEqual(t, sound, sumWithout(strconv.Itoa(i)))
	}
}

func TestASlowReplicaGivesTheSameSumOrNone(t *testing.T) {
	sumWith := func(fault faulty.Fault) (sum string) {
		synctest.Test(t, func(t *testing.T) {
			s := inPieces(t)
			fault.Op, fault.Times = faulty.Next, 1
			s.faults.Add(fault)
			s.markAll()
			sum = s.digested().sum
			require.False(t, s.Comparing())
		})
		return sum
	}
	sound := sumWith(faulty.Fault{Delay: time.Millisecond})
	require.NotEmpty(t, sound)
	require.Equal(t, sound, sumWith(faulty.Fault{Delay: 2500 * time.Millisecond}))
	require.Empty(t, sumWith(faulty.Fault{Delay: time.Minute}), "it would pin the files of too many moments")
	require.Empty(t, sumWith(faulty.Fault{Err: errInjected}))
}

// hoarding is an engine whose iterators keep more replaced files than any comparison may.
type hoarding struct{ engine.Engine }

func (hoarding) Stats() engine.Stats { return engine.Stats{HeldBytes: 2 * repeatedBytes} }

func TestComparisonResumesAtThePieceThatGaveWay(t *testing.T) {
	sumAfter := func(givesWay bool) (sum string) {
		synctest.Test(t, func(t *testing.T) {
			s := inPieces(t)
			s.mark(0)
			second := s.digested().resumesAt()
			if givesWay {
				s.live().Engine = hoarding{s.live().Engine}
				s.faults.Add(faulty.Fault{Op: faulty.Next, Times: 1, Delay: time.Second})
			}
			if s.mark(second); givesWay {
				require.Equal(t, second, s.digested().resumesAt())
				require.False(t, s.CompareDue(time.Now()))
				require.True(t, s.CompareDue(time.Now().Add(compareAgain)))
			}
			s.mark(second)
			require.Equal(t, testPieces-2, s.finishComparison())
			sum = s.digested().sum
		})
		return sum
	}
	require.Equal(t, sumAfter(false), sumAfter(true))
}

func TestALeaderThatHasMissedAPieceBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := inPieces(t)
		s.mark(key.SlotCount / 2)
		require.False(t, s.CompareDue(time.Now()))
		time.Sleep(compareAgain)
		require.Equal(t, testPieces, s.finishComparison())
	})
}
