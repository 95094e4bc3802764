package wire

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// between is a field that asks for records whose number n is in a range.
func between(from, to uint64) []byte {
	v := append([]byte{1, 1, 'n', bins.ParticleInteger}, 0, 0, 0, 8)
	v = append(binary.BigEndian.AppendUint64(v, from), 0, 0, 0, 8)
	return aerospike.AppendField(nil, aerospike.FieldIndexRange, binary.BigEndian.AppendUint64(v, to))
}

// TestQueries: an index gives the same records at every server, while it is made, after the shard has
// been split, and after a restart.
func TestQueries(t *testing.T) {
	skip.IfShort(t)
	c, a := startBins(t, 3, 1)
	conns := dialAll(t, c)
	const records = 900 // more than one step of the building takes
	for i := range records / 2 {
		require.Equal(t, aerospike.OK, conns[i%3].Add("test", "few", digest(i), uint64(i)))
	}
	require.Equal(t, aerospike.NoIndex, conns[0].Scan("test", "few", between(0, 9))[0].Result)
	require.Equal(t, "ok", conns[0].Ask("sindex-create:namespace=test;set=few;indexname=by_n;bin=n;type=NUMERIC"))
	for i := records / 2; i < records; i++ {
		require.Equal(t, aerospike.OK, conns[i%3].Add("test", "few", digest(i), uint64(i)))
	}
	check := func(conns []*Aerospike) {
		t.Helper()
		c.Eventually("all servers have the index", func() error {
			for _, conn := range conns {
				answers := conn.Scan("test", "few", between(0, records))
				if last := answers[len(answers)-1].Result; last != aerospike.OK || len(answers) != records+1 {
					return fmt.Errorf("%d records and result %d", len(answers)-1, last)
				}
			}
			return nil
		})
		for _, conn := range conns {
			require.Contains(t, conn.Ask("sindex/test/by_n"), "load_pct=100;")
			answers := conn.Scan("test", "few", between(records/2-5, records/2+4))
			require.Len(t, answers, 10+1)
			for _, m := range answers[:10] {
				n := binary.BigEndian.Uint64(m.Ops[len(m.Ops)-8:])
				require.InDelta(t, records/2, n, 5)
				require.Equal(t, n, binary.LittleEndian.Uint64(m.Fields.Get(aerospike.FieldResumeValues)))
			}
		}
	}
	check(conns)
	text, err := a.RemoteCommand(context.Background(), c.Metas()[0], "shard.split", "test.0")
	require.NoError(t, err)
	require.Contains(t, text, "split")
	c.Eventually("two shards", func() error {
		text, err := a.RemoteCommand(context.Background(), c.Metas()[0], "shard.list", "test")
		if err == nil && strings.Count(text, "serves") < 2 {
			err = fmt.Errorf("%s", text)
		}
		return err
	})
	check(conns)
	c.Stop(c.Replicas()[0])
	check(conns[1:])
	c.Restart(c.Replicas()[0])
	check(dialAll(t, c))
	require.Equal(t, "ok", conns[1].Ask("sindex-delete:namespace=test;set=few;indexname=by_n"))
}

// TestIndexesMadeAtOnce through different servers are all there.
func TestIndexesMadeAtOnce(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{})
	a := admin.New(cluster.Connect(t, c.Metas()))
	_, err := a.CreateTable(context.Background(), "test", admin.CreateOptions{Replicas: 3, Partitions: 16, Envs: map[string]string{setting.ModelName: "bins"}})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(context.Background(), "test"))
	const each = 10
	var clients sync.WaitGroup
	for _, name := range c.Replicas() {
		conn := DialAerospike(t, c.Addr(name))
		clients.Go(func() {
			for i := range each {
				assert.Equal(t, "ok", conn.Ask(fmt.Sprintf("sindex-create:namespace=test;indexname=%s-%d;bin=n;type=NUMERIC", name, i)))
			}
		})
	}
	clients.Wait()
	table, err := a.GetTable(context.Background(), "test")
	require.NoError(t, err)
	values, err := setting.Parse(table.Envs)
	require.NoError(t, err)
	require.Len(t, values.Indexes, each*len(c.Replicas()))
}
