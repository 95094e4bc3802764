package apply

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// followed carries out writes in one entry whose changes are kept.
func (r *replica) followed(sec uint32, writes ...kv.Write) []kv.Outcome {
	return r.run(entry(command.Header{StampMS: stampAt(sec), Follow: true}, writes...))
}

// changesOf lists the changes of a version, as far as people can read them.
func (r *replica) changesOf(version uint64) (all []string) {
	row, found, err := r.engine.Get(ChangesKey(version), nil)
	require.NoError(r.t, err)
	if !found {
		return nil
	}
	require.NoError(r.t, feed.Read(row, func(c *feed.Change) error {
		_, hashKey, sortKey, err := key.DecodeStored(c.Key)
		text := fmt.Sprintf("%d %s/%s=%s", c.Kind, hashKey, sortKey, c.Value)
		if c.Existed {
			text += " was"
		}
		if c.Ends {
			text += " |"
		}
		all = append(all, text)
		return err
	}))
	return all
}

func TestChanges(t *testing.T) {
	r := newReplica(t)
	r.at(now, put("h", "old", "1", 0))
	require.Zero(t, r.State().ChangesFrom)
	r.followed(now, put("h", "a", "1", now+5), put("h", "old", "2", 0), incr("h", "a", 4, 0))
	require.Equal(t, []string{"1 h/a=1 |", "1 h/old=2 was |", "1 h/a=5 was |"}, r.changesOf(2))
	r.followed(now+10, mutate("h", set("a", "6", 0), drop("old"), drop("nothing")),
		mutateIf("h", when(kv.IfExists, "nothing", "", false), set("b", "7", 0)))
	require.Equal(t, []string{"1 h/a=6", "2 h/old= was |"}, r.changesOf(3), "a had expired, and what changes nothing is no change")
	require.EqualValues(t, 2, r.State().ChangesFrom)

	bytes := r.State().ChangesBytes
	row, _, err := r.engine.Get(ChangesKey(2), nil)
	require.NoError(t, err)
	forget := func(f command.Forget) {
		r.run(f.AppendTo(command.AppendHeader(nil, command.Header{Kind: command.KindForget, StampMS: stampAt(now), Follow: true})))
	}
	forget(command.Forget{Version: 2, Bytes: uint64(len(row))})
	forget(command.Forget{Version: 1, Bytes: 1}) // of a former leader
	require.Empty(t, r.changesOf(2))
	require.NotEmpty(t, r.changesOf(3))
	require.EqualValues(t, 3, r.State().ChangesFrom)
	require.EqualValues(t, bytes-uint64(len(row)), r.State().ChangesBytes)

	r.at(now, put("h", "a", "8", 0))
	require.Empty(t, r.changesOf(3), "followed no more")
	require.Zero(t, r.State().ChangesFrom)
	require.Zero(t, r.State().ChangesBytes)
	r.followed(now, put("h", "a", "9", 0))
	require.EqualValues(t, r.State().Version(), r.State().ChangesFrom)
}

// TestVersionsGoOn: what was written last is always the newest, whatever became of the
// group.
func TestVersionsGoOn(t *testing.T) {
	st := State{AppliedIndex: 7, Base: 10, History: 1, ChangesFrom: 12, ChangesBytes: 5, Slots: key.AllSlots}
	child := st.Child(key.Slots{From: 0x8000, To: key.SlotCount})
	require.Equal(t, st.Version(), child.Version())
	require.Equal(t, []uint64{1, 12, 5}, []uint64{child.History, child.ChangesFrom, child.ChangesBytes}, "who followed the parent can go on")
	reformed := st.Reformed(2)
	require.Greater(t, reformed.Version(), st.Version())
	require.Zero(t, reformed.AppliedIndex)
	require.Equal(t, []uint64{2, 0, 0}, []uint64{reformed.History, reformed.ChangesFrom, reformed.ChangesBytes})
}

// failing is storage whose reads of records fail.
type failing struct{ engine.Engine }

func (failing) Get([]byte, []byte) ([]byte, bool, error) { return nil, false, engine.ErrCorruption }

func (failing) MultiGet([][]byte, *engine.Page) error { return engine.ErrCorruption }

func TestChangesNeedReads(t *testing.T) {
	r := newReplica(t)
	e, err := command.Decode(entry(command.Header{StampMS: stampAt(now), Follow: true}, put("h", "s", "v", 0)))
	require.NoError(t, err)
	_, err = r.Apply(failing{r.engine}, e, 1, new(engine.Batch), nil)
	require.ErrorIs(t, err, engine.ErrCorruption)
}

// Other clusters rank a write by its time in the feed, and this one by the time in its header. If the two
// differed, the same conflict could have different winners.
func TestFeedTellsTheStoredTimeOfEachWrite(t *testing.T) {
	compared := 0
	for _, write := range []func(*history) kv.Write{(*history).ofRecords, (*history).ofBins} {
		h, r := &history{Rand: rand.New(rand.NewPCG(2, 2)), ms: stampAt(now)}, newReplica(t)
		for range 400 {
			r.run(h.next(r, write))
			r.eachRow(nil, engine.InternalPrefix, func(k []byte, stored record.Header, value []byte) {
				batch, found, err := r.engine.Get(ChangesKey(stored.Index), nil)
				if require.NoError(t, err); !found || len(value) == 0 {
					return
				}
				require.NoError(t, feed.ReadLast(batch, func(c *feed.Change) error {
					if c.Kind == feed.Put && string(c.Key) == string(k) {
						require.Equal(t, stored, record.Header{Expire: c.Expire, Index: stored.Index, WriteTimeMS: c.TimeMS, Origin: record.Origin(c.Origin)}, "entry %d", h.index)
						compared++
					}
					return nil
				}))
			})
		}
	}
	require.Greater(t, compared, 500)
}

func TestForgettingChangesStaysWithinWhatIsKept(t *testing.T) {
	r := newReplica(t)
	forget := func(f command.Forget) {
		r.run(f.AppendTo(command.AppendHeader(nil, command.Header{Kind: command.KindForget, Follow: true})))
	}
	r.followed(now, put("h", "s", "v", 0))
	forget(command.Forget{Version: 2})
	require.NotEmpty(t, r.changesOf(1), "a version that was not there yet is of another history")

	forget(command.Forget{Version: 2, Bytes: 1 << 40})
	require.Empty(t, r.changesOf(1))
	require.Zero(t, r.State().ChangesBytes, "the size does not wrap around")
}

func TestRangesOfChangesHoldTheirVersions(t *testing.T) {
	versions := []uint64{1, 2, 255, 256, 257, 1 << 32, math.MaxUint64}
	for _, v := range versions {
		k := ChangesKey(v)
		got, ok := ChangesVersion(k)
		require.True(t, ok)
		require.Equal(t, v, got)
		for i, from := range versions {
			for _, to := range versions[i:] {
				lower, upper := ChangesRange(from, to)
				require.Equal(t, from <= v && v < to, string(lower) <= string(k) && string(k) < string(upper), "%d in %d to %d", v, from, to)
			}
		}
	}
	for _, k := range [][]byte{stateKey, engine.LogPrefix, append(ChangesKey(1), 0), AppendIndexEntry(nil, 1, nil, nil)} {
		_, ok := ChangesVersion(k)
		require.False(t, ok, "%q", k)
	}
}

func TestLateForgetDoesNotTurnTheFeedOn(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "a", "unnoticed", 0))
	r.do(put("h", "b", "unnoticed", 0))
	r.run(command.Forget{Version: 1}.AppendTo(command.AppendHeader(nil, command.Header{Kind: command.KindForget, Follow: true})))
	require.EqualValues(t, 3, r.State().ChangesFrom, "a follower at version 1 would miss the second put")
}
