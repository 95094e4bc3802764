package gate_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/gatetest"
)

func TestEverySlowRequestIsKeptButFewAreLogged(t *testing.T) {
	n := node(t, gatetest.Options{})
	text, err := n.Gate.SlowLog().Run(nil)
	require.NoError(t, err)
	require.Equal(t, "[]", text)

	began := time.Now()
	for i := range 10 {
		p := put("root", strings.Repeat(fmt.Sprint(i), 1000), "SECRET")
		p.pass.Bind(n.Gate, p)
		p.pass.Enter(p.Request, time.Now().Add(-time.Minute))
		p.wait(t)
	}
	require.NotEmpty(t, n.Log.AllEntries())
	require.LessOrEqual(t, len(n.Log.AllEntries()), 1+int(time.Since(began)/time.Second))
	require.EqualValues(t, 10, sum(t, n, "slow_requests_total", "t"))

	var kept []ops.SlowRequest
	text, err = n.Gate.SlowLog().Run(nil)
	require.NoError(t, errors.Join(err, json.Unmarshal([]byte(text), &kept)))
	require.Len(t, kept, 10)
	require.Equal(t, "1.0", kept[0].Shard)
	require.Equal(t, strings.Repeat("9", 64)+"...", kept[0].HashKey)
	require.NotContains(t, text, "SECRET")
}

// A server on which tables come and go must not collect their series until it restarts.
func TestCountOfSlowRequestsGoesWithItsTable(t *testing.T) {
	n := node(t, gatetest.Options{})
	p := put("root", "k", "v")
	p.pass.Bind(n.Gate, p)
	p.pass.Enter(p.Request, time.Now().Add(-time.Minute))
	p.wait(t)
	require.Equal(t, map[string]float64{"t": 1}, series(t, n, "slow_requests_total"))

	n.Drain()
	n.Await("the table to go", func() bool { return len(series(t, n, "bytes_total")) == 0 })
	require.Empty(t, series(t, n, "slow_requests_total"))
}
