package embedded

import (
	"context"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

// Copying again would only load the servers and fill the disk once more. The operator is told the
// sizes instead, and what was copied is removed.
func TestFirstCopyThatDoesNotFitFailsOpenAtOnce(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		// The copy goes to generation 2, which is created after the client has connected.
		fillDisk := client.WithDialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			_ = os.Symlink("/dev/full", indexPath(s.dir, 2)) // it is there from the second dial on
			return s.net.Dial(ctx, network, addr)
		})
		start := time.Now()

		_, err := Open(t.Context(), s.cluster.Metas(), "temp", s.dir, Options{Client: []client.Option{fillDisk}})
		require.ErrorIs(t, err, syscall.ENOSPC)
		require.Less(t, time.Since(start), retryPause)
		require.Regexp(t, `at least 0 MB.* \d+ MB`, err)
		require.NoFileExists(t, logPath(s.dir, 2))

		require.Equal(t, "a=1", contents(s.open(Options{})), "once there is room")
	})
}
