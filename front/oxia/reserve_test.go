package oxia

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

func TestLargeReadsTakeTurns(t *testing.T) {
	m := newMemory(4 * reservedPages * pageBytes)
	a := m.open(func(int64) {})
	call := func(a *account) *reservation { return &reservation{account: a, weight: 1} }
	first, second, third := call(a), call(a), call(a)
	require.True(t, first.admit(pageBytes/2))
	require.True(t, second.admit(pageBytes/2))
	require.False(t, third.admit(pageBytes/2), "a connection gets half")
	require.False(t, third.admit(1), "no row overtakes a refused one")
	require.True(t, call(a).admit(100), "small reads go on")

	other := call(m.open(nil))
	require.True(t, other.admit(pageBytes/2), "so do other connections")
	other.release()

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.Equal(t, errNoMemory, third.await(ended))
	require.True(t, first.admit(2*pageBytes), "a call that holds memory never waits")
	first.release()
	require.NoError(t, third.await(t.Context()))
	require.True(t, third.admit(pageBytes/2))

	a.close()
	require.Equal(t, errNoMemory, second.await(t.Context()))
	second.release()
	require.Zero(t, m.answers.Used())
	require.Zero(t, m.bytes.Used())
}

func TestWaitingRequestsDoNotBlockTheirAnswers(t *testing.T) {
	a := newMemory(64 << 20).open(nil)
	a.add(64 << 20)
	require.True(t, (&reservation{account: a, weight: 1}).admit(16<<20))
}

// Each read is refused its memory after the first small record, and gets it a moment later.
func TestReadsThatWaitForMemoryLeaveOutNothing(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	keys, values := []string{"a", "b", "c"}, []string{"small", strings.Repeat("b", 2*unreservedBytes), "small too"}
	for i, k := range keys {
		leader.dial("root").write(only(&wire.PutRequest{Key: k, Value: []byte(values[i])}))
	}
	short := func(read func(*reader)) {
		m := newMemory(1 << 20)
		stalled := m.open(func(int64) {})
		stalled.addAnswer(1 << 20)
		stalled.stalled = stallTime
		read(&reader{
			service: other.service, ctx: context.WithValue(t.Context(), asker{}, auth.Server), shard: shardOf(gatetest.Table, 0),
			memory: &reservation{account: m.open(nil), weight: 1},
		})
		require.True(t, stalled.closed, "nobody has waited")
	}
	for first := range 2 {
		short(func(r *reader) {
			for at := first; at < len(keys); {
				found, err := r.getSome(gets(keys[at:]...))
				require.NoError(t, err)
				for _, f := range found {
					require.Equal(t, values[at], string(f.Value))
					at++
				}
			}
		})
		short(func(r *reader) {
			var got []string
			query := func(r *reader) kv.Range { return kv.Range{Span: r.between(keys[first], "", false)} }
			require.NoError(t, parts{r}.merge(query, false, func(_ *reader, row storedRow) error {
				got = append(got, string(key.AppendUnordered(nil, row.key)))
				return nil
			}))
			require.Equal(t, keys[first:], got)
		})
	}
	short(func(r *reader) {
		found, err := r.get(gets("b")[0])
		require.NoError(t, err)
		require.Equal(t, values[1], string(found.Value))
	})
}
