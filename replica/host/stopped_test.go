package host

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/discovery"
)

// namedMetas are meta servers that behave as their addresses say.
type namedMetas struct{}

func (namedMetas) Call(ctx context.Context, addr, _ string, _, result frame.Message) error {
	switch addr {
	case "leader":
		return leads(result.(*arion.SyncResponse))
	case "follower":
		return refers("")(result.(*arion.SyncResponse))
	case "older":
		return &code.Error{Code: code.HandlerNotFound}
	case "codeless":
		return nil
	case "silent":
		<-ctx.Done()
		return ctx.Err()
	}
	return errors.New("connection refused")
}

func TestStopWaitsOnlyForASilentMetaServerThatMayLead(t *testing.T) {
	for _, tc := range []struct {
		metas     []string
		confirmed bool
		takes     time.Duration
	}{
		{metas: []string{"silent", "gone", "leader"}, confirmed: true},
		{metas: []string{"gone", "follower", "older", "codeless"}},
		{metas: []string{"silent", "follower"}, takes: stopReportTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := metaLink{pool: namedMetas{}, metas: discovery.Open(t.TempDir(), tc.metas)}
			began := time.Now()
			err := l.reportStop(arion.NewSyncRequest())
			require.Equal(t, tc.confirmed, err == nil, "%v: %v", tc.metas, err)
			require.Equal(t, tc.takes, time.Since(began), tc.metas)
		})
	}
}
