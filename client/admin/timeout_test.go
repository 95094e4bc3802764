package admin

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestTimeoutOfACallThatCannotBeRepeated(t *testing.T) {
	for name, fault := range map[string]fakekv.Action{"silence": {Silence: true}, "disconnect": {Disconnect: true}} {
		onFake(t, name, func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
			fake.Script(fakekv.Match{RPC: frame.RPCRenameApp}, 0, fault)
			err := a.RenameTable(t.Context(), "temp", "other")
			require.Equal(t, fault.Silence, os.IsTimeout(err), err)
			require.True(t, IsUnknownOutcome(err), err)
			require.NotErrorIs(t, err, client.ErrTimeout)
		})
	}
}
