package apply

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/test/seed"
)

const beforeRevision, fromRevision = int32(release.RevisedTimeKeys - 1), int32(release.RevisedTimeKeys)

func (r *replica) runAtLevel(level int32, writes ...kv.Write) {
	r.run(entry(command.Header{Kind: command.KindWrites, StampMS: stampAt(now), Level: level}, writes...))
}

// Only the first of these values is a time before release.Terms.
var revisedTimes = []string{"2031-03-02T10:00Z", "never", "2031-03-02 10:00:00 +0100 CET", "2031-03-02T10:00Z[UTC]"}

func putTime(i int, at string) kv.Write {
	return put("h", fmt.Sprint(i), fmt.Sprintf(`{"g":1,"at":%q,"all":[%[1]q,"2030-01-01"]}`, at), 0)
}

func TestRevisionKeepsTheIndexMirrored(t *testing.T) {
	const records = 8
	random := seed.Rand(t)
	for _, c := range []struct {
		index   *fieldindex.Index
		entries int
	}{
		{fieldIndex(t, "", "time(at)"), records},
		{fieldIndex(t, "", "g", `time(at, "day")`), records},
		{fieldIndex(t, "", "time(all[*])"), 2 * records},
	} {
		r, x := newReplica(t), c.index
		for i := range records {
			r.runAtLevel(beforeRevision, putTime(i, revisedTimes[i%len(revisedTimes)]))
		}
		r.runAtLevel(beforeRevision, fieldStep(kv.IndexAdd, x), fieldStep(kv.IndexBuild, x))
		former := r.State().Indexes.AppendTo(nil)
		r.runAtLevel(beforeRevision, fieldStep(kv.IndexRevise, x))
		require.Equal(t, former, r.State().Indexes.AppendTo(nil))
		require.Equal(t, beforeRevision, r.State().Indexes.ReleaseLevel())

		for i := 1; r.State().Indexes.All[0].NeedsRevision(); i++ {
			for range 4 {
				at := revisedTimes[random.IntN(len(revisedTimes))]
				r.runAtLevel(beforeRevision+random.Int32N(2), putTime(random.IntN(records), at))
				r.requireMirrored(x)
			}
			step := fieldStep(kv.IndexRevise, x)
			if step.From = r.State().Indexes.All[0].RevisedTo; i < records {
				step.To = enc("h", fmt.Sprint(i))
			}
			r.runAtLevel(fromRevision, step, step) // a repeated step has no effect
			r.requireMirrored(x)
			stored, err := StoredIndex(r.engine, nil, x.ID())
			require.NoError(t, err)
			require.True(t, stored.Ready)
			require.Equal(t, string(step.To), string(stored.RevisedTo))
			require.Equal(t, i == records, stored.Revised)
			require.Equal(t, fromRevision, r.State().Indexes.ReleaseLevel())
		}
		require.Equal(t, c.entries, r.requireMirrored(x))
	}
}

func TestNewIndexHasTheKeysOfItsLevel(t *testing.T) {
	for level, entries := range map[int32]int{beforeRevision: 1, fromRevision: len(revisedTimes)} {
		r, x := newReplica(t), fieldIndex(t, "", "time(at)")
		for i, at := range revisedTimes {
			r.runAtLevel(level, putTime(i, at))
		}
		r.runAtLevel(level, fieldStep(kv.IndexAdd, x), fieldStep(kv.IndexBuild, x))
		require.Equal(t, entries, r.requireMirrored(x))
		require.Equal(t, level == beforeRevision, r.State().Indexes.All[0].NeedsRevision())
	}
}
