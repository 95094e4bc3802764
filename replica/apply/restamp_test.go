package apply

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
)

// After a restamp both tables have the same records, and later writes of the other one win, although
// the clock of the first is still ahead.
func TestRestampedWritesRankAlike(t *testing.T) {
	c := newClusters(t, 0, 2)
	a, b, there, back := c.tables[0], c.tables[1], c.senders[0], c.senders[1]
	c.run(a, command.KindWrites, nil, put("deleted", "", "old", 0), put("kept", "", "old", 0))
	c.copy(there)
	c.copy(back)
	stored := func(hashKey string) []byte { return key.AppendStored(nil, []byte(hashKey), nil) }

	const hour = 3600_000
	c.nowMS += hour
	c.run(a, command.KindWrites, nil, put("put", "", "ahead", 0), put("both", "", "ahead", 0), &kv.Remove{Key: stored("deleted")})
	c.nowMS -= hour - 1000
	there.at = a.State().Version() // the sender leaves these out
	r := command.Restamp{AfterMS: c.nowMS + 10_000, ToMS: c.nowMS, Keys: [][]byte{stored("put"), stored("both"), stored("deleted"), stored("kept")}}
	c.run(a, command.KindRestamp, r.AppendTo(nil))

	batch, _, err := a.engine.Get(ChangesKey(a.State().Version()), nil)
	require.NoError(t, err)
	var kinds []feed.Kind
	require.NoError(t, feed.Read(batch, func(change *feed.Change) error {
		require.Equal(t, r.ToMS, change.TimeMS)
		kinds = append(kinds, change.Kind)
		return nil
	}))
	require.Equal(t, []feed.Kind{feed.Put, feed.Put, feed.Remove}, kinds, "a record with a right time is left alone")

	c.nowMS += 1000
	c.run(b, command.KindWrites, nil, put("both", "", "later", 0))
	for _, s := range c.senders {
		for s.at < s.from.State().Version() {
			c.step(s)
		}
	}
	const end = now + 7200
	require.Len(t, a.records(end, false), 3)
	require.Equal(t, a.records(end, false), b.records(end, false))
	require.Contains(t, slices.Collect(maps.Values(a.records(end, false))), "later until 0")
	require.Equal(t, a.records(end, true), c.twins[a].records(end, true))
}
