package clients

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	as "github.com/aerospike/aerospike-client-go/v8"
	"github.com/aerospike/aerospike-client-go/v8/types"
	"github.com/stretchr/testify/require"
)

func requireCode(t *testing.T, want types.ResultCode, err as.Error) {
	t.Helper()
	require.Error(t, err)
	require.True(t, err.Matches(want), "want %v: %v", want, err)
}

// fill writes records whose bin n is 0.
func fill(t *testing.T, c *as.Client, set string, count int) {
	t.Helper()
	_, err := c.WarmUp(2)
	require.NoError(t, err)
	var rows []as.BatchRecordIfc
	for i := range count {
		rows = append(rows, as.NewBatchWrite(nil, keyOf(t, set, i), as.PutOp(as.NewBin("n", 0))))
	}
	policy := as.NewBatchPolicy()
	policy.TotalTimeout, policy.SocketTimeout = waitTimeout, waitTimeout
	require.NoError(t, c.BatchOperate(policy, rows))
}

// census counts the results of a query by their bin n.
func census(t *testing.T, c *as.Client, statement *as.Statement) map[any]int {
	t.Helper()
	policy := as.NewQueryPolicy()
	policy.MaxRetries, policy.SleepBetweenRetries = 100, 100*time.Millisecond
	results, err := c.Query(policy, statement)
	require.NoError(t, err)
	counts := map[any]int{}
	for r := range results.Results() {
		require.NoError(t, r.Err)
		counts[r.Record.Bins["n"]]++
	}
	return counts
}

func TestUsersAndRolesHoldOnEveryServer(t *testing.T) {
	admin := root(t)
	require.NoError(t, admin.CreateRole(nil, "go-carts", []as.Privilege{{Code: as.ReadWrite, Namespace: namespace, SetName: "carts"}}, nil, 0, 0))
	require.NoError(t, admin.CreateUser(nil, "go-user", "secret", []string{"go-carts"}))
	var c *as.Client
	await(t, "the login on all servers", func() bool {
		var err as.Error
		c, err = connect(t, "go-user", "secret")
		return err == nil && len(c.GetNodes()) == 3
	})
	require.NoError(t, c.Put(nil, keyOf(t, "carts", 1), as.BinMap{"n": 1}))
	requireCode(t, types.ROLE_VIOLATION, c.Put(nil, keyOf(t, "cards", 1), as.BinMap{"n": 1}))
	requireCode(t, types.ROLE_VIOLATION, c.DropUser(nil, "go-user"))
	_, err := connect(t, "go-user", "guess")
	require.Error(t, err)

	require.NoError(t, admin.RevokeRoles(nil, "go-user", []string{"go-carts"}))
	await(t, "the revocation", func() bool { return c.Put(nil, keyOf(t, "carts", 1), as.BinMap{"n": 2}) != nil })
}

func TestTruncationNeedsItsSet(t *testing.T) {
	c := root(t)
	fill(t, c, "kept", 3)
	fill(t, c, "gone", 3)
	for _, command := range []string{"truncate:namespace=test", "truncate:namespace=test;set=", "truncate:namespace=test;sets=gone"} {
		require.Regexp(t, "^ERROR:4:", info(c.GetNodes()[0], command))
	}
	require.NoError(t, c.Truncate(c.DefaultInfoPolicy, namespace, "gone", nil))
	require.Empty(t, census(t, c, as.NewStatement(namespace, "gone")))
	require.Equal(t, map[any]int{0: 3}, census(t, c, as.NewStatement(namespace, "kept")))
}

func TestRangeOverAListFindsARecordOnce(t *testing.T) {
	c := root(t)
	require.NoError(t, c.Put(nil, keyOf(t, "lists", 1), as.BinMap{"n": 1, "l": []any{10, 11, 12}}))
	task, err := c.CreateComplexIndex(nil, namespace, "lists", "elements", "l", as.NUMERIC, as.ICT_LIST)
	require.NoError(t, err)
	require.NoError(t, <-task.OnComplete())
	statement := as.NewStatement(namespace, "lists")
	require.NoError(t, statement.SetFilter(as.NewContainsRangeFilter("l", as.ICT_LIST, 0, 99)))
	require.Equal(t, map[any]int{1: 1}, census(t, c, statement))
}

func TestNodesCountTheirReplicas(t *testing.T) {
	c := root(t)
	fill(t, c, "counted", 30)
	for _, node := range c.GetNodes() {
		await(t, "the count", func() bool { return regexp.MustCompile(`^objects=30:`).MatchString(info(node, "sets/test/counted")) })
		require.Contains(t, info(node, "namespace/test"), ";effective_replication_factor=3;")
		require.Regexp(t, "^ERROR:7:", info(node, "cluster-stable:size=7"))
	}
}

// An increment that has failed may still have been applied, so the counter lies between two bounds.
func TestAcknowledgedWritesOutliveTheirLeader(t *testing.T) {
	c, acknowledged, sent := root(t), 0, 0
	key := keyOf(t, "counter", 1)
	policy := as.NewWritePolicy(0, 0)
	policy.MaxRetries = 0
	increment := func(times int) {
		for want := acknowledged + times; acknowledged < want; acknowledged++ {
			await(t, "an increment", func() bool { sent++; return c.Add(policy, key, as.BinMap{"n": 1}) == nil })
		}
	}
	increment(50)
	killLeader(t, c, key)
	increment(50)
	var record *as.Record
	await(t, "a read", func() bool {
		var err as.Error
		record, err = c.Get(nil, key)
		return err == nil
	})
	require.GreaterOrEqual(t, record.Bins["n"], acknowledged)
	require.LessOrEqual(t, record.Bins["n"], sent)
	await(t, "the loss to show", func() bool {
		return regexp.MustCompile(`^ERROR:7:`).MatchString(info(c.GetNodes()[0], "cluster-stable:"))
	})
}

func TestJobOutlivesItsServer(t *testing.T) {
	const records = 3000
	c := root(t)
	fill(t, c, "job", records)
	// A transaction holds the job up at one record, so that it is under way when its server dies.
	blocker := as.NewWritePolicy(0, 0)
	blocker.TotalTimeout, blocker.SocketTimeout = waitTimeout, waitTimeout
	blocker.Txn = as.NewTxn()
	blocker.Txn.SetTimeout(20 * time.Second) // if the abort is abandoned, the lock must end before the job gives up
	require.NoError(t, c.Touch(blocker, keyOf(t, "job", 0)))
	task, err := c.QueryExecute(nil, nil, as.NewStatement(namespace, "job"), as.AddOp(as.NewBin("n", 1)))
	require.NoError(t, err)
	await(t, "the first writes", func() bool { return written(c, task.TaskId()) > 0 })
	killLeader(t, c, keyOf(t, "job", 0))
	await(t, "the client to drop the server", func() bool { return len(c.GetNodes()) == 2 })
	await(t, "a new leader", func() bool { return c.Put(nil, keyOf(t, "probe", 0), as.BinMap{"n": 0}) == nil })
	await(t, "the end of the transaction", func() bool { _, err := c.Abort(blocker.Txn); return err == nil })
	await(t, "the end of the job", func() bool {
		done, err := task.IsDone()
		require.NoError(t, err)
		return done
	})
	require.Equal(t, map[any]int{1: records}, census(t, c, as.NewStatement(namespace, "job")))
}

// written adds up what the nodes report for a job.
func written(c *as.Client, id uint64) (sum int) {
	for _, node := range c.GetNodes() {
		if m := regexp.MustCompile(`recs-succeeded=(\d+)`).FindStringSubmatch(info(node, fmt.Sprint("query-show:id=", id))); m != nil {
			n, _ := strconv.Atoi(m[1]) // digits
			sum += n
		}
	}
	return sum
}
