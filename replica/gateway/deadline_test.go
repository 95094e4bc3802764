package gateway

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLazyDeadlineEndsLikeAnyContext(t *testing.T) {
	for _, awaited := range []bool{false, true} {
		for _, cause := range []string{"time", "parent", "cancel"} {
			synctest.Test(t, func(t *testing.T) {
				parent, cancelParent := context.WithCancel(t.Context())
				defer cancelParent()
				d := &lazyDeadline{parent: parent, end: time.Now().Add(time.Second)}
				var ctx context.Context = d
				if awaited {
					derived, cancel := context.WithCancel(d)
					defer cancel()
					ctx = derived
				}
				require.NoError(t, d.Err())
				require.Equal(t, awaited, d.started != nil)
				want := context.Canceled
				switch cause {
				case "time":
					time.Sleep(2 * time.Second)
					want = context.DeadlineExceeded
				case "parent":
					cancelParent()
				case "cancel":
					d.cancel()
				}
				require.ErrorIs(t, ctx.Err(), want, cause)
				<-ctx.Done()
			})
		}
	}
}
