package onebox

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
)

// slowServer is ready from a time on, and takes a second to close.
type slowServer struct {
	name              string
	readyAt, closedAt time.Time
	closeErr          error
}

func (s *slowServer) Addr() string { return s.name }

func (s *slowServer) Ready() error {
	if time.Now().Before(s.readyAt) {
		return errors.New("replaying")
	}
	return nil
}

func (s *slowServer) Close(context.Context) error {
	time.Sleep(time.Second)
	s.closedAt = time.Now()
	return s.closeErr
}

func TestServersThatStartedAreKeptWhenAnotherFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &box{options: usual("d"), shared: config.Default()}
		for _, failing := range b.options.replicas() {
			start := time.Now()
			servers, err := b.open(t.Context(), b.options.replicas(), func(_ context.Context, c *config.Config, _ *logrus.Logger) (server.Server, error) {
				if c.Node.Name == failing.name {
					return nil, errors.New("disk full")
				}
				time.Sleep(time.Second)
				return &slowServer{}, nil
			})
			require.EqualError(t, err, "start "+failing.name+" on "+failing.addr+": disk full")
			require.Len(t, servers, 2, "to be closed")
			require.Equal(t, time.Second, time.Since(start), "side by side")
		}
	})
}

func TestMetasCloseLastWhateverFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r1, r2 := &slowServer{name: "m"}, &slowServer{name: "r1", closeErr: errors.New("disk full")}, &slowServer{name: "r2"}
		b, start := &box{metas: []server.Server{m}, replicas: []server.Server{r1, r2}}, time.Now()
		require.EqualError(t, b.close(), "stop r1: disk full")
		for s, want := range map[*slowServer]time.Duration{r1: time.Second, r2: time.Second, m: 2 * time.Second} {
			require.Equal(t, want, s.closedAt.Sub(start), s.name)
		}
	})
}

func TestWaitingNamesTheServerThatIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := &slowServer{name: "r2", readyAt: time.Now().Add(2 * time.Second)}
		b := &box{metas: []server.Server{&slowServer{}}, replicas: []server.Server{&slowServer{}, late}}
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, errors.New("too slow"))
		defer cancel()
		require.EqualError(t, b.waitReady(ctx), "too slow\nr2 is not ready: replaying")
		require.NoError(t, b.waitReady(t.Context()))
		require.WithinDuration(t, late.readyAt, time.Now(), pollInterval)
	})
}

// The smallest budget that the settings allow, divided among the most servers, is still valid.
func TestSettingsOfServersInASmallBox(t *testing.T) {
	b := &box{options: usual("d"), shared: config.Default()}
	b.options.Replicas, b.shared.Replica.BlockCache, b.shared.Replica.WriteBuffer = maxReplicas, 5*config.MB, 4*config.MB
	first, last := b.config(b.options.metas()[0]), b.config(b.options.replicas()[maxReplicas-1])
	require.NoError(t, errors.Join(first.ValidateMeta(), last.Validate()))
	require.True(t, filepath.IsAbs(first.Backup.Dir))
	require.Equal(t, first.Backup.Dir, last.Backup.Dir, "one reads what another has saved")
	b.shared.Backup.Dir = "/mnt/backups"
	require.Equal(t, "/mnt/backups", b.config(b.options.metas()[0]).Backup.Dir)
}
