package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/shell/render"
)

func TestRejectedLoginOfAPinnedShellSuggestsAnotherCluster(t *testing.T) {
	rejected := fmt.Errorf("open client: %w: %w", client.ErrDenied, &code.Error{Code: code.Unauthenticated})
	printed := func(pin int64) string {
		var out strings.Builder
		s := &Session{Proof: Proof{ClusterID: pin}, Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table}}
		require.Equal(t, ExitRefused, (&Invocation{Session: s, Verb: "get"}).fail(rejected))
		return out.String()
	}
	require.Contains(t, printed(111), "may not belong to the pinned cluster 111")
	require.NotContains(t, printed(0), "pinned")
}
