package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	as "github.com/aerospike/aerospike-client-go/v8"
	"github.com/aerospike/aerospike-client-go/v8/types"
	"github.com/stretchr/testify/require"
)

// throttle sets a throttle until the end of the test, and returns once it has refused a probe.
func throttle(t *testing.T, name, rule string, probe func() as.Error) {
	envs := func(args ...string) {
		asRoot := []string{"--meta", os.Getenv("CLUSTER_META"), "--cert", filepath.Join(os.Getenv("CLUSTER_DIR"), "certs", "clients", "root"), "--table", namespace, "envs"}
		out, err := exec.Command(os.Getenv("ARION"), append(asRoot, args...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	refused := func() bool {
		for range 200 {
			if err := probe(); err != nil {
				return err.Matches(types.DEVICE_OVERLOAD)
			}
		}
		return false
	}
	envs("set", name, rule)
	t.Cleanup(func() {
		envs("del", name)
		await(t, "the end of the throttle", func() bool { return !refused() })
	})
	await(t, "the throttle", refused)
}

func TestACommitIsWholeUnderAThrottle(t *testing.T) {
	const records = 100
	c := root(t)
	policy := *c.DefaultWritePolicy
	policy.Txn = as.NewTxn()
	policy.Txn.SetTimeout(waitTimeout)
	for i := range records {
		require.NoError(t, c.Put(&policy, keyOf(t, "committed", i), as.BinMap{"n": 1}))
	}
	probes := 0
	throttle(t, "replica.write_throttling", "5*reject*0", func() as.Error {
		probes++
		return c.Put(nil, keyOf(t, "probes", probes), as.BinMap{"n": 1})
	})
	status, err := c.Commit(policy.Txn)
	require.NoError(t, err)
	require.Equal(t, as.CommitStatusOK, status)
	require.Equal(t, map[any]int{1: records}, census(t, c, as.NewStatement(namespace, "committed")))
}

func TestAScanIsWholeUnderAThrottle(t *testing.T) {
	const records = 300
	c := root(t)
	for i := range records {
		require.NoError(t, c.Put(nil, keyOf(t, "scanned", i), as.BinMap{"n": 1, "b": make([]byte, 4000)}))
	}
	probes := 0
	throttle(t, "replica.read_throttling_by_size", "200K*reject*0", func() as.Error {
		probes++
		policy := *c.DefaultPolicy
		policy.MaxRetries = 0
		_, err := c.Get(&policy, keyOf(t, "scanned", probes%records))
		return err
	})
	results, err := c.ScanAll(nil, namespace, "scanned")
	require.NoError(t, err)
	found := 0
	for r := range results.Results() {
		require.NoError(t, r.Err)
		found++
	}
	require.Equal(t, records, found)
}
