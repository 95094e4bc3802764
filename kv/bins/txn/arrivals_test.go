package txn

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

var lowHalf, highHalf = key.PartitionSlots(0, 2), key.PartitionSlots(1, 2)

func secondMS(sec uint64) uint64 { return (key.EpochUnix + sec) * 1000 }

func takeNote(t *testing.T, a *Arrivals, shard key.Slots, name []byte, value uint64) {
	require.NoError(t, a.Take(shard, name, binary.BigEndian.AppendUint64(nil, value)))
}

func TestLayoutOfNotes(t *testing.T) {
	const sender = "\x00\x00\x00\x00\x00\x00\x00\x07"
	require.Equal(t, "b"+sender+"\x00\x00\x00\x00\x00\x00\x80\x00", string(UnmarkedNote(7, lowHalf)))
	require.Equal(t, "s"+sender+"\x00\x00\x80\x00\x00\x01\x00\x00", string(SettledNote(7, highHalf)))
	require.Equal(t, "t\x00\x00\x00\x09"+sender+"\x00\x00\x00\x00\x00\x00\x00\x08\x02key",
		string(MarkNote(7, []byte("key"), feed.Txn{ID: 8, Step: feed.RolledForward, Deadline: 9})))
	require.ErrorIs(t, new(Arrivals).Take(lowHalf, []byte("t"), make([]byte, 8)), ErrMalformed)
}

func TestArrivalsSayWhenTheyCannotTell(t *testing.T) {
	var a Arrivals
	reason := func(now uint64) error {
		_, _, err := a.Marks(secondMS(now))
		return err
	}
	require.ErrorIs(t, reason(1000), ErrNoNotes)
	takeNote(t, &a, lowHalf, UnmarkedNote(7, lowHalf), secondMS(995))
	takeNote(t, &a, lowHalf, SettledNote(7, key.AllSlots), secondMS(1100))
	require.ErrorIs(t, reason(1100), ErrNotReported, "a note counts only for the slots of its shard")
	takeNote(t, &a, highHalf, SettledNote(7, highHalf), secondMS(1000))
	require.ErrorIs(t, reason(1100), ErrUnmarked)
	takeNote(t, &a, highHalf, SettledNote(7, key.AllSlots), secondMS(1006))
	require.NoError(t, reason(1100))
	require.ErrorIs(t, reason(1007+KeepSettledSec), ErrNotReported)
	takeNote(t, &a, lowHalf, UnmarkedNote(8, lowHalf), 1)
	require.ErrorIs(t, reason(1100), ErrNotReported, "a second sender")
}

func TestArrivalsFindWhatIsTorn(t *testing.T) {
	x, y := strings.Repeat("x", 22), strings.Repeat("y", 22)
	type step struct {
		feed.Step
		stored string
	}
	lockX, lockY, rollX, rollY := step{feed.Locked, x}, step{feed.Locked, y}, step{feed.RolledForward, x}, step{feed.RolledForward, y}
	commit := step{feed.Committed, strings.Repeat("m", 22)}
	for name, c := range map[string]struct {
		deadline uint32
		steps    []step
		want     []Torn
	}{
		"whole":                       {1010, []step{rollX, lockX, lockY, commit, rollY}, nil},
		"nothing has taken effect":    {1010, []step{lockX, lockY, commit}, nil},
		"rolled back":                 {1010, []step{lockX, {feed.RolledBack, x}}, nil},
		"a lock is left":              {1010, []step{lockX, lockY, commit, rollX}, []Torn{{1, []string{x}, []string{y}, true}}},
		"a shard has sent nothing":    {1010, []step{lockX, commit, rollX}, []Torn{{1, []string{x}, nil, false}}},
		"the commit has not arrived":  {1010, []step{rollX, rollY}, []Torn{{1, []string{x, y}, nil, false}}},
		"clocks may differ":           {990, []step{commit, rollX}, []Torn{{1, []string{x}, nil, false}}},
		"its other write was refused": {989, []step{commit, rollX}, nil},
	} {
		var a Arrivals
		takeNote(t, &a, key.AllSlots, SettledNote(7, key.AllSlots), secondMS(1000))
		from, to, err := a.Marks(secondMS(1000))
		require.NoError(t, err)
		for _, s := range c.steps {
			note := MarkNote(7, []byte(s.stored), feed.Txn{ID: 1, Step: s.Step, Deadline: c.deadline})
			require.True(t, string(from) <= string(note) && string(note) < string(to), name)
			takeNote(t, &a, key.AllSlots, note, 2)
		}
		require.Equal(t, c.want, a.Torn(), name)
	}
}
