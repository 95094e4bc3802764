package wire

import (
	"context"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func digest(i int) []byte { d := sha1.Sum([]byte(fmt.Sprint(i))); return d[:] }

// startBins starts a cluster with the table `test` for clients of Aerospike.
func startBins(t *testing.T, replicas, shards int) (*cluster.Cluster, *admin.Admin) {
	c := cluster.Start(t, cluster.Options{})
	a := admin.New(cluster.Connect(t, c.Metas()))
	_, err := a.CreateTable(context.Background(), "test", admin.CreateOptions{
		Replicas: replicas, Partitions: 16, Envs: map[string]string{setting.ModelName: "bins", setting.Shards: fmt.Sprint(shards)},
	})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(context.Background(), "test"))
	return c, a
}

// dialAll connects to each replica server.
func dialAll(t *testing.T, c *cluster.Cluster) (conns []*Aerospike) {
	for _, name := range c.Replicas() {
		conns = append(conns, DialAerospike(t, c.Addr(name)))
	}
	return conns
}

// TestForwarded: every server answers for all records, whoever leads their shards, before and
// after a leader has died.
func TestForwarded(t *testing.T) {
	skip.IfShort(t)
	c, _ := startBins(t, 3, 4)
	conns := dialAll(t, c)
	const records = 60
	for i := range records {
		require.Equal(t, aerospike.OK, conns[i%3].Add("test", "few", digest(i), uint64(i)))
	}
	check := func(conns []*Aerospike) {
		t.Helper()
		for _, conn := range conns {
			for i := range records {
				n, result := conn.Number("test", "few", digest(i))
				require.Equal(t, aerospike.OK, result)
				require.EqualValues(t, i, n)
			}
			checkBatch(t, conn, records)
			require.Len(t, conn.Scan("test", "few"), records+1)
			require.Len(t, conn.Scan("test", "few", aerospike.AppendField(nil, aerospike.FieldMaxRecords, []byte{0, 0, 0, 0, 0, 0, 0, 7})), 7+1)
		}
	}
	check(conns)
	c.Stop(c.Replicas()[0])
	check(conns[1:])
	require.Equal(t, "ok", conns[1].Ask("truncate:namespace=test;set=few"))
	require.Len(t, conns[2].Scan("test", "few"), 1)
	require.Equal(t, "ok", conns[1].Ask("truncate:namespace=none;set=few"), "as a real server says")
}

// checkBatch reads all records at once.
func checkBatch(t *testing.T, conn *Aerospike, records int) {
	rows := append(binary.BigEndian.AppendUint32(nil, uint32(records+1)), 0)
	for i := range records + 1 {
		rows = append(binary.BigEndian.AppendUint32(rows, uint32(100+i)), digest(i)...)
		rows = append(rows, 0, aerospike.Info1Read|aerospike.Info1GetAll, 0, 2, 0, 0)
		rows = aerospike.AppendField(rows, aerospike.FieldNamespace, []byte("test"))
		rows = aerospike.AppendField(rows, aerospike.FieldSet, []byte("few"))
	}
	answers := conn.Call(aerospike.Message{Info1: aerospike.Info1Batch, FieldCount: 1}, aerospike.AppendField(nil, aerospike.FieldBatch, rows), nil)
	require.Len(t, answers, records+2)
	seen := map[uint32]bool{}
	for _, m := range answers[:records+1] {
		i := m.Timeout - 100
		seen[i] = true
		if int(i) == records {
			require.Equal(t, aerospike.NotFound, m.Result)
			continue
		}
		require.Equal(t, aerospike.OK, m.Result)
		require.EqualValues(t, i, m.Ops[len(m.Ops)-1])
	}
	require.Len(t, seen, records+1)
}

// TestServerWithoutTable: one that has nothing of a namespace lists it, and passes commands on.
func TestServerWithoutTable(t *testing.T) {
	skip.IfShort(t)
	c, _ := startBins(t, 1, 1)
	require.Len(t, c.Replicas(), 3, "two servers have no replica")
	for i, name := range c.Replicas() {
		conn := DialAerospike(t, c.Addr(name))
		c.Eventually("the namespace to be listed", func() error {
			if listed := conn.Ask("namespaces"); listed != "test" {
				return fmt.Errorf("%s lists %q", name, listed)
			}
			return nil
		})
		require.Equal(t, aerospike.OK, conn.Add("test", "few", digest(1), 1))
		n, result := conn.Number("test", "few", digest(1))
		require.Equal(t, aerospike.OK, result)
		require.EqualValues(t, i+1, n)
	}
}
