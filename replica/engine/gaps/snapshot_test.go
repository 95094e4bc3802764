package gaps

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

type meteredSnapshot struct {
	engine.Snapshot
	m *metered
}

func (m *metered) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	s, err := m.Engine.NewSnapshot(o)
	return meteredSnapshot{s, m}, err
}

func (s meteredSnapshot) NewIter(o engine.IterOptions) (engine.Iter, error) {
	s.m.entries.Add(int64(len(o.Skip)))
	it, err := s.Snapshot.NewIter(o)
	return meteredIter{it, s.m}, err
}

func (f *fixture) snapshot() engine.Snapshot {
	s, err := f.NewSnapshot(engine.SnapshotOptions{Direct: true})
	require.NoError(f.t, err)
	return s
}

func TestASnapshotIgnoresLaterGaps(t *testing.T) {
	f := newFixture(t)
	f.put(f, 0, 2000, 0)
	f.remove(f, 0, 1000)
	f.Wait()
	s := f.snapshot()
	defer s.Close()
	f.remove(f, 1000, 2000)
	require.Zero(t, f.cost(false, 1, 0))
	require.Len(t, live(t, s, kv.SpanOf(hashKey, nil), false, f.sec, 2000), 1000)
}

func TestTheHeadOfAnIndexStaysCheap(t *testing.T) {
	const jobs, polls = 20_000, 500
	entryOf := func(n int) []byte { return fmt.Appendf(bytes.Clone(engine.FieldIndexPrefix), "12345678open%08d", n) }
	rnd := rand.New(rand.NewPCG(1, 2))
	for name, placeOf := range map[string]func(int) int{
		"in order":  func(n int) int { return jobs + n },
		"scattered": func(int) int { return rnd.IntN(jobs) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			poll := func() []string {
				defer f.Wait()
				s := f.snapshot()
				defer s.Close()
				return live(t, s, kv.Span{Lower: engine.FieldIndexPrefix, Upper: engine.IndexesEnd}, false, f.sec, 1)
			}
			var b engine.Batch
			for n := range jobs {
				b.PutHeader(entryOf(n), record.Header{Expire: f.sec - 10}, nil)
				if n < jobs/2 {
					b.Delete(entryOf(n))
				}
			}
			require.NoError(t, f.below.Apply(&b)) // as before a restart, so that only the poll starts a survey
			require.Empty(t, poll())
			require.GreaterOrEqual(t, int(f.below.entries.Swap(0)), jobs)
			for n := range polls {
				entry := entryOf(placeOf(n))
				b.Reset()
				b.PutHeader(entry, record.Header{}, nil)
				require.NoError(t, f.Apply(&b))
				require.Equal(t, []string{string(entry)}, poll())
				b.Reset()
				b.Delete(entry)
				require.NoError(t, f.Apply(&b))
			}
			require.Less(t, int(f.below.entries.Load())/polls, 50)
		})
	}
}

func TestTheFirstPollOfAnIndexIsCheap(t *testing.T) {
	const jobs, waiting = 20_000, 10
	entryOf := func(state string, n int) []byte {
		return fmt.Appendf(bytes.Clone(engine.FieldIndexPrefix), "12345678%s%08d", state, n)
	}
	f := newFixture(t)
	var b engine.Batch
	for n := range jobs {
		b.Reset()
		b.Delete(entryOf("draft", n))
		b.PutHeader(entryOf("queued", n), record.Header{}, nil)
		if n >= waiting {
			b.Delete(entryOf("queued", n-waiting))
			b.PutHeader(entryOf("finished", n-waiting), record.Header{}, nil)
		}
		require.NoError(t, f.Apply(&b))
		f.Wait()
	}
	s := f.snapshot()
	defer s.Close()
	queued := live(t, s, kv.Span{Lower: entryOf("queued", 0), Upper: entryOf("queued", jobs)}, false, f.sec, jobs)
	require.Len(t, queued, waiting)
	require.Less(t, int(f.below.entries.Load()), jobs/10)
}

// interrupted runs a function just before its first snapshot.
type interrupted struct {
	engine.Engine
	first func()
}

func (e interrupted) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	e.first()
	return e.Engine.NewSnapshot(o)
}

func TestAGapThatIsEvictedMeanwhileHidesNothingFromASnapshot(t *testing.T) {
	f := newFixture(t)
	f.put(f, 0, 1000, 0)
	f.remove(f, 0, 1000)
	f.Wait()
	all := kv.SpanOf(hashKey, nil)
	f.below.Engine = interrupted{f.below.Engine, sync.OnceFunc(func() {
		require.False(t, f.index.empty())
		for _, g := range f.index.touching(all) {
			f.index.lose(g)
		}
		f.put(f, 500, 501, 0)
	})}
	s := f.snapshot()
	defer s.Close()
	require.Len(t, live(t, s, all, false, f.sec, 10), 1)
}
