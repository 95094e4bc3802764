package shell_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
)

// A table that takes longer to come up than a call may last is waited for, or the truth is told.
func TestSlowCreation(t *testing.T) {
	simulated(func(t *testing.T, st *stage) {
		st.session.Timeout = 100 * time.Millisecond
		st.cluster.Script(fakekv.Match{RPC: "RPC_CM_CREATE_APP"}, 0, fakekv.Action{Apply: true, Silence: true})
		require.Zero(t, st.run(t, "create many -p 256"), st.out.String())
		require.Contains(t, st.out.String(), "succeed")

		st.cluster.Script(fakekv.Match{RPC: "RPC_CM_CREATE_APP"}, 0, fakekv.Action{Silence: true})
		require.Equal(t, command.ExitInDoubt, st.run(t, "create none -p 256"), st.out.String())
	})(t)
}
