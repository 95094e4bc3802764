package oxia

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// Of four partitions, the Go client has the key a in partition 0 and the Python client in 1.
const goHome, pythonHome, neitherHome = 0, 1, 2

// tenants are partition keys that lead to the partitions 0, 1 and 3 of four.
var tenants = []string{"foo", "bar", "my-key"}

// fourPartitions returns a client of the keyed shard.
func fourPartitions(t *testing.T) (*node, client) {
	t.Parallel()
	n := serve(t, gatetest.Options{Shards: 4})
	return n, n.dialPython("root").at(keyedPartition)
}

func under(partitionKey, k, value string, expected *int64) *wire.WriteRequest {
	return only(&wire.PutRequest{Key: k, Value: []byte(value), PartitionKey: &partitionKey, ExpectedVersionId: expected})
}

func (c client) version(k string) *int64 {
	c.t.Helper()
	found, err := c.tryRead(gets(k)...)
	require.NoError(c.t, err)
	return &found[0].Version.VersionId
}

func TestKeyIsOneRecordUnderAnyPartitionKey(t *testing.T) {
	_, c := fourPartitions(t)
	for _, tenant := range append([]string{"bar", ""}, tenants...) {
		c.write(under(tenant, "a", tenant+"1", nil))
		require.Equal(t, []string{tenant + "1"}, c.values(gets("a")...))
		require.Equal(t, wire.Status_OK, c.write(under(tenant, "a", "2", c.version("a"))).Puts[0].Status)
		require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, c.write(under(tenant, "a", "3", new(int64(-1)))).Puts[0].Status)
	}
	require.Equal(t, []string{"a"}, c.list(bounds{}))
	require.Equal(t, []string{"2"}, c.at(1).values(gets("a")...), "it lies where the first partition key led")
	for _, want := range []wire.Status{wire.Status_OK, wire.Status_KEY_NOT_FOUND} {
		require.Equal(t, want, c.write(deletes("a")).Deletes[0].Status)
	}
	c.write(under("", "bar", "v", nil))
	require.Equal(t, []string{"bar"}, c.at(1).list(bounds{}), "an empty partition key is none")
}

func TestCopiedRecordIsWrittenWhereItLies(t *testing.T) {
	_, c := fourPartitions(t)
	c.at(pythonHome).write(under("", "a", "copied", nil))
	require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, c.write(under("", "a", "lock", new(int64(-1)))).Puts[0].Status)
	require.Equal(t, wire.Status_OK, c.write(under("", "a", "1", c.version("a"))).Puts[0].Status)
	c.write(puts("a"))
	require.Equal(t, []string{"a"}, c.list(bounds{}))
	c.write(deletes("a"))
	require.Empty(t, c.list(bounds{}))
}

func TestRecordThatAnEarlierReleaseDoubledIsOne(t *testing.T) {
	skip.IfShort(t)
	_, c := fourPartitions(t)
	for _, write := range []*wire.WriteRequest{deletes("a"), puts("a")} {
		c.at(pythonHome).write(under("", "a", "copied", nil))
		c.at(goHome).write(under("", "a", "later", nil))
		require.Equal(t, []string{"later"}, c.values(gets("a")...))
		require.Equal(t, []string{"later"}, c.values(&wire.GetRequest{Key: "b", ComparisonType: wire.KeyComparisonType_FLOOR, IncludeValue: true}))
		require.Equal(t, []string{"a"}, c.list(bounds{}))
		c.write(write)
		require.Empty(t, c.at(pythonHome).list(bounds{}))
		require.Len(t, c.list(bounds{}), len(write.Puts))
	}
}

func TestRefusedWriteLeavesALockAlone(t *testing.T) {
	_, c := fourPartitions(t)
	c.at(pythonHome).write(under("", "a", "holder", nil))
	c.at(goHome).write(under("", "a", "rival, who has not looked yet", nil))
	require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, c.write(under("", "a", "third", new(int64(-1)))).Puts[0].Status)
	require.Equal(t, []string{"holder"}, c.at(pythonHome).values(gets("a")...))
}

func TestKeyWithSeveralRecordsIsRefused(t *testing.T) {
	skip.IfShort(t)
	_, c := fourPartitions(t)
	c.at(goHome).write(puts("a"))
	c.at(neitherHome).write(puts("a"))
	for name, err := range map[string]error{
		"get":     errorOf(c.tryRead(gets("a")...)),
		"nearest": errorOf(c.tryRead(&wire.GetRequest{ComparisonType: wire.KeyComparisonType_HIGHER})),
		"put":     c.try(puts("a")),
		"delete":  c.try(deletes("a")),
	} {
		require.Equal(t, codes.FailedPrecondition, status.Code(err), name)
		require.ErrorContains(t, err, `"a" has 2 records`, name)
	}
	require.Equal(t, []string{"a", "a"}, c.list(bounds{}))
}

func TestOneOfSeveralCreatorsWins(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Shards: 4})
	clients := []client{leader.dial("root").at(keyedPartition), other.dial("root").at(keyedPartition)}
	for round := range 20 {
		k, winners := fmt.Sprint("lock", round), make(chan string, len(tenants))
		var wg sync.WaitGroup
		for i, tenant := range tenants {
			wg.Go(func() {
				c, q := clients[i%2], under(tenant, k, tenant, new(int64(-1)))
				q.Shard = &c.shard
				if out, err := c.Write(c.ctx, q); assert.NoError(t, err) && out.Puts[0].Status == wire.Status_OK {
					winners <- tenant
				}
			})
		}
		wg.Wait()
		require.Len(t, winners, 1)
		require.Equal(t, []string{<-winners}, clients[0].values(gets(k)...))
	}
}

func TestPutDoesNotRecreateARecordAwayFromItsPartition(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Shards: 4})
	direct := leader.dial("root")
	direct.at(neitherHome).write(puts("a"))
	var once sync.Once
	var looked sync.WaitGroup
	looked.Add(4)
	hops := make(chan struct{}, 4)
	other.intercept.Store(new(func(send func() error) error {
		select {
		case hops <- struct{}{}: // one of the reads that find the record
			defer looked.Done()
		default:
			looked.Wait()
			once.Do(func() { assert.NoError(t, direct.at(neitherHome).try(deletes("a"))) })
		}
		return send()
	}))
	other.dial("root").at(keyedPartition).write(puts("a"))
	require.Empty(t, direct.at(neitherHome).list(bounds{}))
	require.Equal(t, []string{"a"}, direct.at(goHome).list(bounds{}))
}

func TestFloorByIndexAmongEqualKeys(t *testing.T) {
	_, c := fourPartitions(t)
	for _, c := range []client{c, c.at(3)} {
		for _, k := range []string{"bar", "foo", "my-key"} {
			c.write(indexedAs(k, "red"))
		}
		for asked, want := range map[string]string{"red": "bar", "rose": "my-key", "pink": ""} {
			floor := &wire.GetRequest{Key: asked, SecondaryIndexName: new("x"), ComparisonType: wire.KeyComparisonType_FLOOR, IncludeValue: true}
			require.Equal(t, []string{want}, c.values(floor), asked)
		}
	}
}
