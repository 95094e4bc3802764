package rocks

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// Each round takes its only snapshot at another point of an ingest, whose file overlaps nothing.
func TestASnapshotTakenDuringAnIngestDoesNotChange(t *testing.T) {
	s := open(t, newOpener(t, tiny()), t.TempDir())
	var took time.Duration
	for round := range 50 {
		k := strconv.Itoa(round)
		files := []string{tableOf(t, k)}
		done := make(chan error, 1)
		began := time.Now()
		go func() { done <- s.Ingest(files) }()
		time.Sleep(rand.N(took + 1))

		sn, err := s.NewSnapshot(engine.SnapshotOptions{})
		require.NoError(t, err)
		_, before, err := sn.Get([]byte(k), nil)
		require.NoError(t, err)
		require.NoError(t, <-done)
		took = min(time.Since(began), 20*time.Millisecond)
		_, after, err := sn.Get([]byte(k), nil)
		sn.Close()
		require.NoError(t, err)
		require.Equal(t, before, after, "round %d", round)
	}
}
