package route_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

func TestPanicInARetryEndsOnlyItsCall(t *testing.T) {
	t.Parallel()
	for c, want := range map[*route.Call]error{
		gatetest.PutCall("", "a", "v"): kv.ErrTimeout,
		gatetest.GetCall("", "a"):      panics.ErrInternal,
	} {
		p := twoNodes(t, gatetest.Options{})
		p.origin.SetLeader("")
		c.Stopped = func() bool { panic("planted") }
		require.ErrorIs(t, p.origin.Router.Do(t.Context(), c), want)

		p.origin.SetLeader(p.address)
		c.Stopped = nil
		require.NoError(t, p.origin.Router.Do(t.Context(), c))
	}
}
