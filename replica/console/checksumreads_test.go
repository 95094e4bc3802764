package console

import (
	"encoding/json"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/test/gatetest"
)

// heldChecksums returns a console whose reads of replicas wait in the job queue until release is called.
func heldChecksums(n *gatetest.Node) (s *Console, release func()) {
	s = New(Options{Host: n.Host})
	s.o.Host.Jobs().SetLimit(jobs.Checksum, 0)
	return s, func() { s.o.Host.Jobs().SetLimit(jobs.Checksum, 10) }
}

// startChecksum runs replica.checksum until it blocks. The result waits for its answer.
func startChecksum(t *testing.T, s *Console, limit string) func() checksumLine {
	answer := make(chan string, 1)
	go func() {
		text, _ := s.checksum([]string{"1.0", limit})
		answer <- text
	}()
	synctest.Wait()
	return func() checksumLine {
		var lines []checksumLine
		require.NoError(t, json.Unmarshal([]byte(<-answer), &lines))
		return lines[0]
	}
}

func checksumJobs(s *Console) (count int) {
	synctest.Wait()
	for _, kind := range s.o.Host.Jobs().Status() {
		if kind.Kind == jobs.Checksum.String() {
			count += len(kind.Jobs)
		}
	}
	return count
}

func TestCallersShareOneChecksum(t *testing.T) {
	gatetest.Virtual(t, gatetest.Options{Shards: 1}, func(t *testing.T, n *gatetest.Node) {
		s, release := heldChecksums(n)
		short, long := startChecksum(t, s, "1m"), startChecksum(t, s, "1h")
		require.Equal(t, 1, checksumJobs(s))
		require.True(t, short().TimedOut)
		require.Equal(t, 1, checksumJobs(s), "the read outlasts the caller that has started it")
		release()
		require.NotEmpty(t, long().Sum)
	})
}

func TestChecksumStopsWithItsLastCallerOrOnRequest(t *testing.T) {
	gatetest.Virtual(t, gatetest.Options{Shards: 1}, func(t *testing.T, n *gatetest.Node) {
		s, release := heldChecksums(n)
		require.True(t, startChecksum(t, s, "1m")().TimedOut)
		require.Zero(t, checksumJobs(s))

		answer := startChecksum(t, s, "1h")
		text, err := s.cancelChecksum([]string{"1.0"})
		require.NoError(t, err)
		require.Equal(t, "cancelled 1 checksum", text)
		line := answer()
		require.NotEmpty(t, line.Error)
		require.False(t, line.TimedOut, "a repair may accept a timeout as a success")
		require.Zero(t, checksumJobs(s))

		release()
		require.NotEmpty(t, startChecksum(t, s, "1h")().Sum)
	})
}
