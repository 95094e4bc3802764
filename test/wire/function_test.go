package wire

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/cluster"
)

const counterModule = `
function bump(r)
  r.n = (r.n or 0) + 1
  if aerospike:exists(r) then aerospike:update(r) else aerospike:create(r) end
end
function regret(r) bump(r) error("no") end
function sum(s) return s:map(function(r) return r.n end):reduce(function(a, b) return a + b end) end`

// await repeats a command in text until its answer has a part.
func await(c *cluster.Cluster, conn *Aerospike, command, part string) {
	c.Eventually(command+" answers "+part, func() error {
		if answer := conn.Ask(command); !strings.Contains(answer, part) {
			return errors.New(answer)
		}
		return nil
	})
}

// function calls one of counterModule.
func (c *Aerospike) function(name string, m aerospike.Message, fields []byte) []aerospike.Message {
	fields = aerospike.AppendField(fields, aerospike.FieldModule, []byte("counter"))
	fields, m.FieldCount = aerospike.Fields(aerospike.AppendField(fields, aerospike.FieldFunction, []byte(name))).Without()
	return c.Call(m, fields, nil)
}

func queryFields(id uint64) []byte {
	fields := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte("test"))
	fields = aerospike.AppendField(fields, aerospike.FieldSet, []byte("few"))
	return aerospike.AppendField(fields, aerospike.FieldQueryID, binary.BigEndian.AppendUint64(nil, id))
}

func TestFunctions(t *testing.T) {
	c, _ := startBins(t, 3, 4)
	conns, write := dialAll(t, c), aerospike.Message{Info2: aerospike.Info2Write, Timeout: 10_000}
	require.Equal(t, "ok", conns[0].Ask("udf-put:filename=counter.lua;content="+base64.StdEncoding.EncodeToString([]byte(counterModule))))
	for _, conn := range conns {
		await(c, conn, "udf-list", "filename=counter.lua,")
	}

	// Functions and plain writes, through all servers, on one record: none is lost.
	const each, records = 30, 600
	var writers sync.WaitGroup
	for _, conn := range conns {
		writers.Go(func() {
			for range each {
				conn.function("bump", write, recordFields("test", "few", digest(0)))
				conn.Add("test", "few", digest(0), 1)
			}
		})
	}
	writers.Wait()
	require.Equal(t, aerospike.FunctionFailed, conns[0].function("regret", write, recordFields("test", "few", digest(0)))[0].Result)
	n, _ := conns[0].Number("test", "few", digest(0))
	require.EqualValues(t, 6*each, n)

	// In the background, and summed up.
	for i := 1; i < records; i++ {
		require.Equal(t, aerospike.OK, conns[i%3].Add("test", "few", digest(i), 0))
	}
	for _, conn := range conns {
		require.Equal(t, aerospike.OK, conn.function("bump", write, queryFields(1))[0].Result)
	}
	await(c, conns[0], "query-show:id=1", "status=done(ok)") // one server speaks for all
	sum, busy := uint64(0), 0
	for i, conn := range conns {
		if op, _, ok := kv.CutOp(conn.function("sum", aerospike.Message{Info1: aerospike.Info1Read}, queryFields(2))[0].Ops); ok {
			sum, busy = sum+binary.BigEndian.Uint64(op.Value), i
		}
	}
	require.Equal(t, n+records, sum)

	// A server ends with a share that would take minutes.
	slowly := aerospike.AppendField(queryFields(3), aerospike.FieldRecordsPerSec, []byte{0, 0, 0, 1})
	other, victim := conns[(busy+1)%3], c.Replicas()[busy]
	require.Equal(t, aerospike.OK, conns[busy].function("bump", write, slowly)[0].Result)
	require.Equal(t, aerospike.OK, other.function("bump", write, queryFields(3))[0].Result)
	require.Equal(t, aerospike.QueryDuplicate, conns[busy].function("bump", write, queryFields(3))[0].Result)
	c.Stop(victim)
	const failed = "ERROR:1:the job may have reached only some"
	await(c, other, "query-show:id=3", failed)
	c.Restart(victim)
	back := DialAerospike(t, c.Addr(victim))
	require.Contains(t, back.Ask("query-show:id=3"), failed)
	require.Contains(t, other.Ask("query-show:id=3"), failed)
	await(c, back, "udf-list", "filename=counter.lua,")
}
