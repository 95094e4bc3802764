package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Only a few are named, and the oldest is the one most likely to have been forgotten.
func TestLeakedIteratorsAreFreedOnceAndNamedOldestFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s IterSet
		var freed []string
		ids := map[string]uint64{}
		for _, label := range []string{"old", "closed", "new"} {
			ids[label] = s.Add(IterOptions{Label: label}, func() {
				s.Remove(ids[label]) // the lock is not held
				freed = append(freed, label)
			})
			time.Sleep(time.Second)
		}
		s.Remove(ids["closed"])
		want := []OpenIter{{Label: "old", Age: 3 * time.Second}, {Label: "new", Age: time.Second}}
		require.Equal(t, &OpenItersError{Dir: "dir", Iters: want}, s.CloseAll("dir"))
		require.NoError(t, s.CloseAll("dir"))
		require.ElementsMatch(t, []string{"old", "new"}, freed)
	})
}
