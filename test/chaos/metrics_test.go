package chaos

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/test/cluster"
)

func metricsOf(t *testing.T, by *client.Client, address string) metrics.Set {
	reply, err := by.HTTPGet(t.Context(), address, "/metrics")
	require.NoError(t, err)
	set, err := metrics.Parse(time.Now(), reply.Body)
	require.NoError(t, errors.Join(err, reply.Body.Close()))
	return set
}

// awaitReport returns once a replica server has told the meta servers the present position of its log. Only then can
// they recognise a copy that was made earlier in the same run, if that run ends with a kill.
func awaitReport(t *testing.T, by *client.Client, address string) {
	calls := func() float64 {
		set := metricsOf(t, by, address)
		return set.Sum("arion_rpc_client_calls_total", "name", frame.RPCArionSync, "code", code.OK.String())
	}
	want := calls() + 4 // one report may be on its way already, and each can take two calls
	cluster.Eventually(t, patience, "a report to the meta servers", func() error {
		sent := calls()
		if sent < want {
			return fmt.Errorf("%s has sent %v of %v calls", address, sent, want)
		}
		return nil
	})
}
